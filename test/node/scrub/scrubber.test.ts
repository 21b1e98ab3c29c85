import t from 'tap'
import { DiskError } from '../../../src/base/disk.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { setUp } from '../../../src/node/config/options.ts'
import { Node } from '../../../src/node/node.ts'
import { createMemorySystem, type MemorySystem } from '../../../src/testing/memory-system.ts'
import { batchOf, holesOf } from '../../log/world.ts'
import { DAMAGE, flip } from '../../quorum/damage/harness.ts'

const MIB = 1024 * 1024
const INTERVAL_MS = 2000

async function finished(system: MemorySystem, work: Promise<void>): Promise<void> {
  let isDone = false
  void Promise.allSettled([work]).then(() => (isDone = true))
  while (!isDone) await system.time.run(10)
  return work
}

async function start(system: MemorySystem, intervalMs: number) {
  const flags = {
    'odradek.profile': 'production',
    'odradek.scrub.interval.ms': `${intervalMs}`,
    'offsets.topic.num.partitions': '1',
  }
  const topics = [{ name: 't', partitions: 1, replicationFactor: 1, configs: {} }]
  const node = new Node(system, setUp({ flags, topics, dataDir: '/data' }), silentLogger, (error) => {
    throw error
  })
  await finished(system, node.start())
  const { scrubber, logs, quorum } = node.components!
  return { scrubber, quorum, log: logs.get('t', 0)!, stop: () => finished(system, node.stop()) }
}

/** Returns the machine of a stopped node with 4 MiB in eight segments, of which the first and the last are damaged. */
async function damaged(): Promise<MemorySystem> {
  const system = createMemorySystem(1)
  const { log, stop } = await start(system, 0)
  for (let i = 0; i < 8; i++) {
    log.appendAsLeader(batchOf(MIB / 2), { leaderEpoch: 0, origin: 'client', nowMs: system.time.wallMs() })
    log.roll()
  }
  await stop()
  for (const index of [0, 7]) flip(system.disk, log.segments[index]!.path, 100)
  return system
}

t.test('a round is spread over its interval, ends within it, and is repeated', async (t) => {
  const system = await damaged()
  const { scrubber, log } = await start(system, INTERVAL_MS)
  await system.time.run(INTERVAL_MS / 2)
  t.same(holesOf(log), [{ from: 0, to: 1 }])
  await system.time.run(INTERVAL_MS / 2)
  t.equal(holesOf(log).length, 2)
  const { startedMs, bytes } = scrubber.evidence.last!
  t.equal(Math.floor(bytes / MIB), 4)
  await system.time.run(INTERVAL_MS)
  t.equal(scrubber.evidence.last!.startedMs, startedMs + INTERVAL_MS)
})

t.test('a round continues after a restart, and begins anew if its checkpoint is damaged', async (t) => {
  const system = await damaged()
  const first = await start(system, INTERVAL_MS)
  await system.time.run(INTERVAL_MS / 2)
  const { startedMs } = first.scrubber.evidence.running!
  await first.stop()
  flip(system.disk, first.log.segments[2]!.path, 100)
  const second = await start(system, 100 * INTERVAL_MS)
  await system.time.run(3 * INTERVAL_MS)
  t.same([second.scrubber.evidence.last?.startedMs, holesOf(second.log).map(({ from }) => from)], [startedMs, [0, 7]])
  await second.stop()
  flip(system.disk, '/data/scrub-checkpoint', 0)
  const third = await start(system, 100 * INTERVAL_MS)
  await system.time.run(3 * INTERVAL_MS)
  t.equal(holesOf(third.log).length, 3)
})

t.test('damage in the metadata log or its snapshot is replaced while the only controller runs', async (t) => {
  const system = createMemorySystem(1)
  let node = await start(system, 0)
  for (const [name, damage] of Object.entries(DAMAGE)) {
    const { quorum, scrubber } = node
    damage(system.disk, quorum.log.segments.at(-1)!.path, 0)
    await finished(system, scrubber.runNow())
    t.match(scrubber.evidence, { repairedFiles: 1, flaws: { length: 1 } }, name)
    damage(system.disk, quorum.snapshots.pathOf(quorum.snapshots.ids.at(-1)!), 100)
    await finished(system, scrubber.runNow())
    t.equal(scrubber.evidence.repairedFiles, 2, `${name} in the snapshot`)
    await node.stop()
    node = await start(system, 0)
    t.same([node.quorum.damage, node.log.topic], [[], 't'])
  }
})

t.test('requests during a requested round let it end, and share one more round', async (t) => {
  const system = createMemorySystem(1)
  const { scrubber } = await start(system, 0)
  void scrubber.runNow()
  void scrubber.runNow()
  await finished(system, scrubber.runNow())
  t.match(scrubber.evidence, { requestedRounds: 2, pendingRounds: 0 })
})

t.test('an index that could not be rebuilt is tried again without a further round', async (t) => {
  const system = await damaged()
  const { scrubber, log } = await start(system, 0)
  system.disk.lose(log.segments[3]!.timeIndex.path)
  system.disk.hook = ({ kind, path }) =>
    kind === 'write' && path.endsWith('.cleaned') ? new DiskError('EBUSY', 'busy') : undefined
  await finished(system, scrubber.runNow())
  t.match(scrubber.evidence.flaws, [{ isRepaired: false }])
  system.disk.hook = undefined
  await system.time.run(61_000)
  t.match(scrubber.evidence.flaws, [{ isRepaired: true }])
})
