// Plays the scenarios side by side, and prints one line of TAP for each client in each of them.
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { clientsOf, play } from './play.js'
import { SCENARIOS } from './scenarios.js'

/** The start of a scenario takes both cores of a small machine. Several at once would outlast the clients' timeouts. */
const STAGGER_MS = 6000

const list = { type: 'string', multiple: true }
const { values, positionals } = parseArgs({
  options: {
    on: { ...list, default: ['development', 'production'] },
    client: { ...list, default: [] },
    jobs: { type: 'string', default: '3' },
  },
  allowPositionals: true,
})
const queue = SCENARIOS.filter(({ name }) => positionals.length === 0 || positionals.some((one) => name.includes(one)))
  .flatMap((scenario) => values.on.map((target) => ({ scenario, target, clients: clientsOf(scenario, values.client) })))
  .filter(({ scenario, target, clients }) => clients.length > 0 && (target !== 'apache' || !scenario.isOurs))
const counts = { passed: 0, failed: 0 }

async function work(_, place) {
  await sleep(place * STAGGER_MS)
  while (queue.length > 0) {
    const { scenario, target, clients } = queue.shift()
    const startMs = Date.now()
    const { results, log } = await play(scenario, { target, clients })
    for (const { client, differences } of results) {
      const isSame = differences.length === 0
      counts[isSame ? 'passed' : 'failed']++
      console.log(`${isSame ? 'ok' : 'not ok'} - ${target}: ${scenario.name}: ${client}`)
      for (const difference of differences) console.log(`  # ${difference}`)
    }
    if (results.some(({ differences }) => differences.length > 0)) console.log(log.replace(/^/gm, '  #   '))
    console.log(`# ${Math.round((Date.now() - startMs) / 1000)} s`)
  }
}

await Promise.all(Array.from({ length: Number(values.jobs) }, work))
console.log(`${counts.passed} passed, ${counts.failed} failed, 0 skipped`)
process.exit(counts.failed > 0 || counts.passed === 0 ? 1 : 0)
