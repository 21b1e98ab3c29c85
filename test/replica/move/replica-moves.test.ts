import { resolve } from 'node:path'
import t from 'tap'
import { BatchView } from '../../../protocol/records/batch.ts'
import { buildMessageSet } from '../../../protocol/records/legacy.ts'
import type { Offset } from '../../../src/base/brand.ts'
import { batch, storedAt, World } from '../world.ts'

const dirs = ['/a', '/b']

/** Returns a leader that has begun to move its log of two records from /a to /b. */
async function moving(options: { keepsDirectories: boolean }): Promise<World> {
  const w = await World.start({ dirs, ...options })
  w.logs.moves.requestDir('t', 0, resolve('/a'))
  w.createTopic('t', { replicas: [1, 2], isr: [1] })
  for (const value of 'xy') await w.produce(batch([value]))
  w.replicas.alterLogDirs([{ topic: 't', partition: 0, dir: resolve('/b') }])
  await w.time.settle()
  return w
}

t.test('a moved log still keeps its tombstones for a follower that lags', async (t) => {
  const w = await moving({ keepsDirectories: false })
  await w.fetchOne({ fetchOffset: 1 }, { replicaId: 2 })
  const { dir, compaction } = w.partition('t').log
  t.equal(dir, resolve('/b/t-0'))
  t.same([compaction.mayPurge(1), compaction.mayPurge(2)], [true, false])
})

t.test('the unfinished move of an earlier topic of the same name is not resumed', async (t) => {
  const { logs, disk } = await moving({ keepsDirectories: true })
  await logs.shutdown(1n)
  disk.removeTree('/a/t-0')
  const w = await World.start({ dirs, disk, keepsDirectories: true })
  w.createTopic('other')
  w.logs.moves.requestDir('t', 0, resolve('/a'))
  w.createTopic('t')
  t.same([w.partition('t').log.logEndOffset, w.partition('t').future !== undefined], [0, false])
})

t.test('a move waits at damage, and does not replace the log with a copy that hides it', async (t) => {
  const w = await World.start({ dirs })
  w.logs.moves.requestDir('t', 0, resolve('/a'))
  w.createTopic('t')
  for (const value of 'xy') await w.produce(batch([value]))
  w.evictTails()
  w.disk.open(w.partition('t').log.segments[0]!.path).write(30, [Buffer.of(9)])
  w.replicas.alterLogDirs([{ topic: 't', partition: 0, dir: resolve('/b') }])
  await w.time.run(1000)
  t.strictSame(
    [w.partition('t').log.dir, w.replicas.moves.of(w.partition('t'))?.log.logEndOffset],
    [resolve('/a/t-0'), 0],
  )
})

t.test('a copy repeats a truncation that it had to give up', async (t) => {
  const w = await moving({ keepsDirectories: true })
  const partition = w.partition('t')
  const { log } = w.replicas.moves.of(partition)!
  const truncate = log.truncate.bind(log)
  let attempts = 0
  log.truncate = async (...args) => ++attempts > 1 && truncate(...args)
  w.change('t', 0, { leader: 2 })
  // The same leader epoch and end offset, so that only the truncation tells the logs apart.
  partition.restartAt(0)
  for (const offset of [0, 1]) partition.log.appendAsFollower(storedAt(offset, 0, 'new').bytes, { leaderEpoch: 0 })
  w.replicas.writer.add(partition)
  await w.time.run(1000)
  t.strictSame([...log.batches()], [...partition.log.batches()])
})

t.test('the copy of a follower that restarts at a higher offset restarts there too', async (t) => {
  const w = await moving({ keepsDirectories: true })
  w.change('t', 0, { leader: 2 })
  void w.partition('t').truncate({ kind: 'restart', at: 9 })
  await w.time.run(1000)
  t.match(w.replicas.moves.of(w.partition('t'))!.log, { logStartOffset: 9, logEndOffset: 9, sizeBytes: 0 })
})

t.test('the controller is not told of a move that is cancelled while its copy is synced', async (t) => {
  const w = await World.start({ dirs, keepsDirectories: true })
  w.logs.moves.requestDir('t', 0, resolve('/a'))
  w.createTopic('t')
  await w.produce(batch(['x']))
  w.replicas.alterLogDirs([{ topic: 't', partition: 0, dir: resolve('/b') }])
  w.replicas.moves.of(w.partition('t'))!.log.flush = async () => w.replicas.moves.cancel(w.partition('t'))
  await w.time.run(100)
  t.strictSame([w.reported, w.replicas.moves.size, w.partition('t').log.dir], [[], 0, resolve('/a/t-0')])
})

t.test('a copy without leader epochs copies its uncommitted records again in a new leader epoch', async (t) => {
  const w = await World.start({ dirs, keepsDirectories: true })
  w.logs.moves.requestDir('t', 0, resolve('/a'))
  w.createTopic('t', { replicas: [1, 2], leader: 2 })
  const partition = w.partition('t')
  const future = w.logs.moves.createFuture(partition.log, resolve('/b'))
  for (const log of [partition.log, future]) {
    const records = [{ offset: 0, timestamp: w.time.wallMs(), key: null, value: Buffer.from(log.dir) }]
    log.appendAsFollower(buildMessageSet({ magic: 1, records }), { leaderEpoch: 0 })
    await log.write()
  }
  w.change('t', 0, { leader: 2 })
  await w.time.run(100)
  t.strictSame([...future.batches()], [...partition.log.batches()])
})

// The copy ends at offset 2. A new leader replaces the log by a batch of offsets 1 to 3, and one of offset 4.
for (const start of [1, 2, 3, 4])
  t.test(`a copy with an older epoch catches up with a log that starts at ${start}`, async (t) => {
    const w = await moving({ keepsDirectories: true })
    const partition = w.partition('t')
    const copy = w.replicas.moves.of(partition)!
    t.equal(copy.log.logEndOffset, 2)
    // As after a restart, the copy has not heard of the truncation.
    copy.truncated = () => {}
    w.change('t', 0, { leader: 2 })
    partition.restartAt(1)
    const { leaderEpoch, log } = partition
    for (const [baseOffset, values] of [
      [1, ['a', 'b', 'c']],
      [4, ['d']],
    ] as const)
      log.appendAsFollower(batch(values, { baseOffset, leaderEpoch }), { leaderEpoch })
    w.replicas.writer.add(partition)
    log.write()
    partition.applyLeaderOffsets(5 as Offset, start as Offset)
    t.equal(log.logStartOffset, start)
    await w.time.run(1000)
    const from = (one: typeof log) => [...one.batches()].filter((bytes) => BatchView.at(bytes).lastOffset >= start)
    t.strictSame([copy.log.logStartOffset, from(copy.log)], [start, from(log)])
  })

t.test("a change of the topic's config during a move holds for the copy too", async (t) => {
  const w = await moving({ keepsDirectories: true })
  const partition = w.partition('t')
  partition.configure({ ...partition.config, 'segment.index.bytes': 120, 'index.interval.bytes': 1 })
  for (let i = 0; i < 60; i++) {
    await w.produce(batch(['x']))
    await w.time.run(5)
  }
  const basesOf = ({ segments }: typeof partition.log) => segments.map(({ baseOffset }) => baseOffset)
  t.equal(partition.log.segments.length, 4)
  t.same(basesOf(w.replicas.moves.of(partition)!.log), basesOf(partition.log))
})
