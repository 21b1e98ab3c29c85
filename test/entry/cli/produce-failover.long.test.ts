// `produce` has several requests in flight while leaders are killed and moved, and while requests fail.
import { Readable } from 'node:stream'
import * as fc from 'fast-check'
import t from 'tap'
import { startBroker } from '../../../src/entry/library/start-broker.ts'
import { startCluster } from '../../../src/entry/library/start-cluster.ts'
import { runCommand } from './command.ts'

/** For a larger run, set LINES. */
const LINES = Number(process.env.LINES ?? 200_000)
const STEPS = 8

const linesFrom = (from: number, count: number, width: number): Buffer =>
  Buffer.from(Array.from({ length: count }, (_, at) => `${String(from + at).padEnd(width)}\n`).join(''))

/** Yields numbered lines, and begins a disturbance before each part but the first. */
async function* disturbed(lines: number, width: number, disturb: (step: number) => Promise<unknown>) {
  let running: Promise<unknown> | undefined
  for (let step = 0; step < STEPS; step++) {
    await running
    running = step > 0 ? disturb(step) : undefined
    yield linesFrom((step * lines) / STEPS, lines / STEPS, width)
  }
  await running
}

/** Returns the number of stored lines, and those that are stored twice or behind a later line of their partition. */
async function stored(servers: string, topic: string) {
  const { stdout } = await runCommand(['consume', topic, '--exit', '-f', '%p %s\\n', '-b', servers])
  const [last, wrong, seen] = [new Map<string, number>(), [] as number[], new Set<number>()]
  for (const [, partition = '', text] of stdout.matchAll(/^(\d+) (\d+)/gm)) {
    const line = Number(text)
    if (seen.has(line) || line < (last.get(partition) ?? -1)) wrong.push(line)
    seen.add(line)
    last.set(partition, line)
  }
  return { count: seen.size, wrong: wrong.slice(0, 10) }
}

for (const partitions of [100, 1]) {
  t.test(`with acks=all, each line is stored once and in order in ${partitions} partitions`, async (t) => {
    t.setTimeout(600_000)
    await using cluster = await startCluster({ topics: { a: { partitions } }, logLevel: 'error' })
    const disturb = async (step: number) => {
      const id = 1 + (step % 3)
      for (let partition = 0; partition < Math.min(partitions, 5); partition++)
        await cluster.moveLeader('a', partition, id)
      if (step % 2 === 0) return
      await cluster.node(id).kill()
      await cluster.node(id).start()
    }
    const input = Readable.from(disturbed(LINES, 100, disturb))
    t.match(await runCommand(['produce', 'a', '-b', cluster.bootstrapServers], input), { code: 0 })
    t.strictSame(await stored(cluster.bootstrapServers, 'a'), { count: LINES, wrong: [] })
  })
}

t.test('whichever requests fail, order holds, and an error states a true count', async (t) => {
  const FAULTS = [
    'NOT_LEADER_OR_FOLLOWER',
    'NOT_ENOUGH_REPLICAS',
    'MESSAGE_TOO_LARGE',
    'lost request',
    'lost response',
  ] as const
  const cases = fc.record({
    acks: fc.constantFrom('all', '1'),
    partitions: fc.constantFrom(1, 3, 40),
    faults: fc.array(fc.option(fc.constantFrom(...FAULTS)), { minLength: STEPS, maxLength: STEPS }),
  })
  const [lines, width] = [16_000, 1000]
  for (const { acks, partitions, faults } of await fc.sample(cases, { numRuns: 12 })) {
    const title = `acks=${acks}, ${partitions} partitions, ${faults}`
    await using broker = await startBroker({ topics: { a: partitions }, logLevel: 'error' })
    const disturb = async (step: number) => {
      const fault = faults[step]
      if (fault?.startsWith('lost'))
        broker.faults.disconnect('Produce', { handled: fault === 'lost response', times: 1 })
      else if (fault) broker.faults.error('Produce', fault as 'MESSAGE_TOO_LARGE', { times: 1 })
    }
    const input = Readable.from(disturbed(lines, width, disturb))
    const { code, stderr } = await runCommand(['produce', 'a', '--acks', acks, '-b', broker.bootstrapServers], input)
    const { count, wrong } = await stored(broker.bootstrapServers, 'a')
    t.strictSame(wrong, [], title)
    // The injected error can hit a single record, or a batch that is stored already. Neither can be split.
    const cannotSplit = /MESSAGE_TOO_LARGE|OUT_OF_ORDER/.test(stderr) && faults.includes('MESSAGE_TOO_LARGE')
    if (code === 0 || (acks === 'all' && !cannotSplit)) {
      t.strictSame([code, count], [0, lines], `${title} ${stderr}`)
      continue
    }
    const [unknown, confirmed] = [/(\d+) records? may or may not/, /before this error: (\d+)/].map((text) =>
      Number(text.exec(stderr)?.[1] ?? 0),
    )
    t.ok(confirmed! <= count && count <= confirmed! + unknown!, `${title}: ${count} are stored. ${stderr}`)
  }
})
