import { settle } from '../../../bench/compare/contender.ts'
import { within } from '../../../test/soak/waiting.ts'
import { Application } from './application.js'
import { Cluster } from './cluster.js'

const CASE_MS = 240_000
const END_MS = 10_000
/** Outlasts the pause that the narrator waits for. */
const QUIET_MS = 1000

/** Runs one case on one build. Resolves with the harms, and the brokers' CPU time: in each phase, and in all if it has ended. */
export async function play(drawn, binary) {
  const { work, event } = drawn
  const cluster = new Cluster(binary, drawn)
  const app = new Application(cluster, drawn.memory.size)
  const cpuSeconds = {}
  let allCpuSeconds

  async function phase(name, task) {
    const before = cluster.cpuSeconds
    await task()
    cpuSeconds[name] = cluster.cpuSeconds - before
  }

  async function run() {
    await phase('start', () => cluster.start((address) => app.startBehindCheck(address)).then(() => app.prepare(work)))
    await phase('writing', async () => {
      await app.attempt('the first half', () => work.half(app, 0))
      await event.around(app, () => app.attempt('the second half', () => work.half(app, 1)))
    })
    await phase('reading', async () => {
      await app.attempt('the end', () => work.end?.(app))
      await app.readAll()
    })
    await phase('until quiet', () => settle({ all: cluster.programs.map(({ child }) => child) }, QUIET_MS))
    allCpuSeconds = cluster.cpuSeconds
    if (drawn.memory.hasConsole) await app.openPages()
    if (drawn.memory.hasMetrics) await app.attempt('a scrape', () => app.scrape())
    if (cluster.hasLogins) await app.tryStranger('mallory')
  }

  await app.attempt('the case', () => within(CASE_MS, 'it has not ended', run()))
  for (const { exit } of cluster.programs)
    if (exit) app.harms.errors.push(`a broker ended: ${exit.code ?? exit.signal}`)
  const log = cluster.programs.flatMap(({ stderr }) => stderr.trim().split('\n').slice(-8)).concat(app.implicitAcks)
  const outcome = structuredClone({ harms: app.harms, outageMs: app.outageMs, cpuSeconds, allCpuSeconds, log })
  await within(END_MS, 'the clients have not ended', app.end()).catch(() => {})
  await cluster.remove()
  return outcome
}
