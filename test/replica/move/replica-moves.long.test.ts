import path from 'node:path'
import t, { type Test } from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import { batches } from '../../../protocol/records/batch.ts'
import { buildBatch } from '../../../protocol/records/build.ts'
import { readRecords } from '../../../protocol/records/record.ts'
import type { Offset } from '../../../src/base/brand.ts'
import { DiskError } from '../../../src/base/disk.ts'
import type { MemoryDisk } from '../../../src/testing/memory-disk.ts'
import { batch, World } from '../world.ts'

const DIRS = ['/a', '/b', '/c']
/** With this config a segment holds about ten records. */
const SMALL = { 'internal.segment.bytes': '1500' }

/**
 * Returns a broker that leads partition 0 of topic t, and stores its replica in the log directory /a. The cluster
 * metadata records which log directory holds each replica.
 */
async function world(config: Record<string, string> = {}): Promise<World> {
  const w = await World.start({ dirs: DIRS, keepsDirectories: true })
  w.logs.moves.requestDir('t', 0, '/a')
  w.createTopic('t', { replicas: [1, 2], isr: [1], config })
  assignDirectory(w, 'a')
  await w.time.settle()
  return w
}

const idOf = (w: World, dir: string): string => w.logs.dirs.find(({ path }) => path === `/${dir}`)!.id!

/** Sets the directory of the replica in the metadata. */
const assignDirectory = (w: World, dir: string): void =>
  void w.change('t', 0, { directories: [idOf(w, dir), idOf(w, 'a')] })

const move = (w: World, dir: string, topic = 't', partition = 0): ErrorCode =>
  w.replicas.alterLogDirs([{ topic, partition, dir: dir.startsWith('/') ? dir : `/${dir}` }])[0]!

async function fill(w: World, count: number, from = 0): Promise<void> {
  for (let i = from; i < from + count; i++) await w.produce(batch([`value ${i}`.padEnd(100)]))
}

const dirOf = (w: World): string => path.dirname(w.partition('t').log.dir)
const asked = (w: World): (string | undefined)[] =>
  w.reported.map(({ directory }) => w.logs.dirs.find(({ id }) => id === directory)?.path)

/**
 * Lists the folders of partition t-0 on the disk. Each entry has the log directory and the kind of folder, such as '/b
 * future' for a future replica in /b.
 */
function folders(disk: MemoryDisk): string[] {
  const dirs = new Set([...disk.files().keys()].map((file) => path.dirname(file)))
  return [...dirs].flatMap((dir) => {
    const match = /^(\/[abc])\/t-0(?:\.[0-9a-f]{32}-(\w+))?$/.exec(dir)
    return match ? `${match[1]} ${match[2] ?? 'log'}` : []
  })
}

async function values(w: World): Promise<string[]> {
  const found: string[] = []
  const { log } = w.partition('t')
  for (let offset = log.logStartOffset; offset < log.logEndOffset;) {
    const { records } = await log.read({ offset, maxBytes: 1 << 20, upTo: log.logEndOffset, minOneBatch: true })
    for (const stored of batches(Buffer.concat(records))) {
      if (stored.baseOffset !== offset) throw new Error(`expected a batch at ${offset}, got ${stored.baseOffset}`)
      for (const record of readRecords(stored)) found.push(record.value!.toString().trim())
      offset = stored.nextOffset
    }
  }
  return found
}

/**
 * Completes a move by assigning the replica to the log directory /b in the metadata. Asserts that the replica is then
 * in /b, and that the values of its records equal `expected`.
 */
async function completeMove(t: Test, w: World, expected: string[]): Promise<void> {
  assignDirectory(w, 'b')
  await w.time.settle()
  t.equal(dirOf(w), '/b')
  t.same(await values(w), expected)
}

const numbered = (count: number, from = 0): string[] => Array.from({ length: count }, (_, i) => `value ${from + i}`)

t.test(
  'a replica move finishes once the future log has caught up and the controller has recorded the new log directory (KIP-113)',
  async (t) => {
    const w = await world(SMALL)
    await fill(w, 100)
    t.equal(move(w, 'b'), ErrorCode.NONE)
    t.same(folders(w.disk), ['/a log', '/b future'])
    await w.time.settle()
    t.same(asked(w), ['/b'], 'reported once, after catching up')
    t.equal(dirOf(w), '/a', 'not before the metadata has the new directory')
    t.equal(w.replicas.directoryOf('t', 0), idOf(w, 'b'), 'the new directory is reported in heartbeats and responses')
    await fill(w, 50, 100)
    assignDirectory(w, 'b')
    const pending = w.append([{ records: batch(['value 150'.padEnd(100)]) }])
    await w.time.settle()
    t.equal((await pending)[0]!.errorCode, ErrorCode.NONE)
    t.equal(dirOf(w), '/b')
    t.equal(w.partition('t').future, undefined)
    await fill(w, 9, 151)
    t.same(await values(w), numbered(160))
    t.match(w.partition('t').log, { highWatermark: 160, topicId: w.idOf('t'), isFuture: false, latestEpoch: 0 })
    t.same(folders(w.disk), ['/a delete', '/b log'])
    await w.time.run(61_000)
    t.same(folders(w.disk), ['/b log'])
  },
)

t.test(
  'a move between log directories is not reported to the controller if the metadata has no directory ids',
  async (t) => {
    const w = await World.start({ dirs: DIRS })
    w.logs.moves.requestDir('t', 0, '/a')
    w.createTopic('t')
    await fill(w, 3)
    t.equal(move(w, 'b'), ErrorCode.NONE)
    await w.time.settle()
    t.equal(dirOf(w), '/b')
    t.same(w.reported, [])
    t.same(await values(w), numbered(3))
  },
)

t.test(
  'a replica move completes during continuous appends, whether records are copied from memory or from disk',
  async (t) => {
    const w = await world(SMALL)
    await fill(w, 200)
    w.logs.environment.tails.evictIdle(Number.POSITIVE_INFINITY)
    t.equal(move(w, 'c'), ErrorCode.NONE)
    const appended = []
    for (let next = 200; next < 400;) {
      for (let i = 0; i < 4; i++) appended.push(w.append([{ records: batch([`value ${next++}`.padEnd(100)]) }]))
      w.time.advance(1)
      await Promise.resolve()
      if (next === 300) assignDirectory(w, 'c')
    }
    await w.time.settle()
    t.equal(dirOf(w), '/c')
    t.ok((await Promise.all(appended)).every(([result]) => result!.errorCode === ErrorCode.NONE))
    t.same(await values(w), numbered(400))
  },
)

t.test('a moved log keeps its producer state, leader epochs, log start offset and high watermark', async (t) => {
  const w = await world()
  const one = { producerId: 7, producerEpoch: 0, baseSequence: 0 }
  await w.produce(batch(['value 0', 'value 1'], one))
  await fill(w, 8, 2)
  w.partition('t').log.advanceLogStart(1)
  w.change('t', 0, { leader: 2 })
  w.change('t', 0, { leader: 1 })
  t.equal(w.partition('t').log.latestEpoch, 2, 'an epoch without records')
  const before = w.partition('t').log
  t.equal(move(w, 'b'), ErrorCode.NONE)
  await w.time.settle()
  assignDirectory(w, 'b')
  await w.time.settle()
  const { log } = w.partition('t')
  t.not(log, before)
  t.same(log.epochs.entries, before.epochs.entries)
  t.match(log, { logStartOffset: 1, highWatermark: before.highWatermark, logEndOffset: 10 })
  const again = await w.produce(batch(['value 0', 'value 1'], one))
  t.match(again, { errorCode: ErrorCode.NONE, baseOffset: 0 }, 'a duplicate is still detected')
  t.equal(log.logEndOffset, 10)
})

t.test('a truncation of the current log is also applied to the future log', async (t) => {
  const w = await world(SMALL)
  await fill(w, 100)
  const { log } = w.partition('t')
  move(w, 'b')
  await w.time.settle()
  const future = w.logs.future('t', 0)!
  t.equal(future.logEndOffset, 100)
  w.change('t', 0, { leader: 2 })
  const appendAs = (from: number, to: number, leaderEpoch: number) => {
    for (let i = from; i < to; i++) {
      const records = batch([`value ${i}`.padEnd(100)], { baseOffset: i, leaderEpoch })
      log.appendAsFollower(records, { leaderEpoch })
    }
    log.write()
  }
  await t.test(
    'the future log gets the right end offset and leader epochs, even if new records arrive right after the truncation',
    async (t) => {
      await w.partition('t').truncate({ kind: 'cut', to: 60 })
      for (let i = 60; i < 70; i++) {
        const records = batch([`other ${i}`.padEnd(100)], { baseOffset: i, leaderEpoch: 1 })
        log.appendAsFollower(records, { leaderEpoch: 1 })
      }
      appendAs(70, 110, 1)
      w.replicas.changed(w.partition('t'))
      await w.time.settle()
      t.same(future.epochs.entries, log.epochs.entries)
      t.equal(future.logEndOffset, 110)
    },
  )
  await t.test(
    'both logs end up identical, even if the records appended after the truncation have the same leader epoch as the removed records',
    async (t) => {
      await w.partition('t').truncate({ kind: 'cut', to: 105 })
      for (let i = 105; i < 112; i++) {
        log.appendAsFollower(batch([`third ${i}`.padEnd(100)], { baseOffset: i, leaderEpoch: 1 }), { leaderEpoch: 1 })
      }
      log.write()
      w.replicas.changed(w.partition('t'))
      await w.time.settle()
      t.same(Buffer.concat([...future.batches()]), Buffer.concat([...log.batches()]))
    },
  )
  await t.test(
    'if the current log is truncated fully and gets a new start offset, the future log gets the same start offset',
    async (t) => {
      w.partition('t').restartAt(500)
      appendAs(500, 505, 1)
      w.replicas.changed(w.partition('t'))
      await w.time.settle()
      t.match(future, { logStartOffset: 500, logEndOffset: 505 })
    },
  )
  assignDirectory(w, 'b')
  await w.time.settle()
  t.equal(dirOf(w), '/b')
  t.same(await values(w), numbered(5, 500))
})

t.test(
  'a future log that has diverged from the current log is truncated to the end of their common epoch',
  async (t) => {
    const w = await world()
    await fill(w, 10)
    const future = w.logs.moves.createFuture(w.partition('t').log, '/b')
    for (let i = 0; i < 6; i++) {
      const [leaderEpoch, value] = i < 4 ? [0, `value ${i}`] : [3, `other ${i}`]
      future.appendAsFollower(batch([value.padEnd(100)], { baseOffset: i, leaderEpoch }), {
        leaderEpoch,
      })
    }
    future.write()
    w.change('t', 0, { leader: 2 })
    for (let i = 0; i < 3; i++) {
      w.change('t', 0, { leader: 1 })
      w.change('t', 0, { leader: 2 })
    }
    w.change('t', 0, { leader: 1 })
    await w.time.settle()
    await completeMove(t, w, numbered(10))
  },
)

t.test('during a replica move, DeleteRecords waits for the future log to reach the new log start offset', async (t) => {
  const w = await world()
  await fill(w, 10)
  move(w, 'b')
  const deletion = w.replicas.deleteRecords(1000, [{ topic: 't', partition: 0, offset: 4 }])
  let isAnswered = false
  deletion.then(() => {
    isAnswered = true
  })
  await Promise.resolve()
  t.equal(w.partition('t').leaderState!.lowWatermark, 0)
  t.notOk(isAnswered)
  await w.time.settle()
  t.match(await deletion, [{ errorCode: ErrorCode.NONE, lowWatermark: 4 }])
  t.equal(w.logs.future('t', 0)!.logStartOffset, 4)
})

t.test(
  'an invalid request to move a replica to another log directory is refused, and a move in progress can be cancelled',
  async (t) => {
    const w = await world()
    await fill(w, 3)
    t.equal(move(w, '/nowhere'), ErrorCode.LOG_DIR_NOT_FOUND)
    t.equal(w.replicas.alterLogDirs([{ topic: 't', partition: 0, dir: 'b' }])[0], ErrorCode.LOG_DIR_NOT_FOUND)
    t.equal(move(w, 'b', 'x'.repeat(220)), ErrorCode.INVALID_TOPIC_EXCEPTION)
    t.equal(move(w, 'a'), ErrorCode.NONE, 'the replica is there already')
    t.same(folders(w.disk), ['/a log'])

    t.equal(move(w, 'b'), ErrorCode.NONE)
    t.equal(move(w, 'b'), ErrorCode.NONE, 'the move is running already')
    t.same(folders(w.disk), ['/a log', '/b future'])
    await w.time.settle()
    assignDirectory(w, 'b')
    t.equal(move(w, 'c'), ErrorCode.NONE)
    t.same(asked(w), ['/b', '/a'], 'the reported directory is taken back')
    t.same(folders(w.disk), ['/a log', '/b delete', '/c future'])
    t.equal(move(w, 'a'), ErrorCode.NONE, 'the replica stays')
    t.same(folders(w.disk), ['/a log', '/b delete', '/c delete'])
    assignDirectory(w, 'a')
    await w.time.settle()
    t.equal(dirOf(w), '/a')
    t.same(await values(w), numbered(3))
  },
)

t.test(
  'if a move is requested for a replica that does not exist yet, the replica is later created in the requested log directory',
  async (t) => {
    const w = await world()
    t.equal(move(w, 'c', 'nope'), ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
    w.createTopic('u', { replicas: [2], leader: 2 })
    t.equal(move(w, 'c', 'u'), ErrorCode.REPLICA_NOT_AVAILABLE)
    w.createTopic('nope', { partitions: 3 })
    w.change('u', 0, { isr: [2] })
    t.equal(path.dirname(w.partition('nope').log.dir), '/c')
    t.not(path.dirname(w.partition('nope', 1).log.dir), '/c', 'the request applies to one partition only')
  },
)

t.test('deleting a partition removes both its current log and its future log', async (t) => {
  const w = await world()
  await fill(w, 3)
  move(w, 'b')
  await w.time.settle()
  assignDirectory(w, 'b')
  w.apply(w.deleteRecord('t'))
  t.same(folders(w.disk), ['/a delete', '/b delete'])
  t.same(asked(w), ['/b'], 'nothing is reported')
  t.equal(w.replicas.moves.size, 0)
  await w.time.run(61_000)
  t.same(folders(w.disk), [])
})

t.test(
  'if the target directory of a move fails, the replica stays in its source directory, and any assignment already sent to the controller is reverted',
  async (t) => {
    for (const when of ['copying', 'swap']) {
      const w = await world(SMALL)
      await fill(w, 50)
      const failing = when === 'copying' ? 'write' : 'rename'
      w.disk.hook = ({ kind, path: at }) =>
        kind === failing && at.startsWith('/b') && at.includes('-future') && !at.includes('.tmp')
          ? new DiskError('EIO', `cannot ${kind} ${at}`)
          : undefined
      move(w, 'b')
      await w.time.settle()
      assignDirectory(w, 'b')
      await w.time.settle()
      t.same(asked(w), when === 'copying' ? [] : ['/b', '/a'], when)
      t.match(w.partition('t'), { isLeader: true, future: undefined })
      t.equal(w.partition('t').log.dir, '/a/t-0')
      await fill(w, 1, 50)
      t.same(await values(w), numbered(51))
      t.equal(move(w, 'c'), ErrorCode.KAFKA_STORAGE_ERROR, 'no move starts while a directory is offline')
      t.equal(move(w, 'b'), ErrorCode.KAFKA_STORAGE_ERROR)
      t.equal(move(w, 'a'), ErrorCode.NONE)
    }
  },
)

t.test(
  'if the source directory fails during a move, the replica goes offline, and the broker tells the controller that the replica is still in the source directory',
  async (t) => {
    const w = await world()
    await fill(w, 3)
    move(w, 'b')
    await w.time.settle()
    assignDirectory(w, 'b')
    w.logs.failDir('/a', new DiskError('EIO', 'gone'))
    await w.time.settle()
    t.equal(w.partition('t').state, 'offline')
    t.same(asked(w), ['/b', '/a'])
    t.same(folders(w.disk), ['/a log', '/b future'], 'the copy is kept until the next start')
    t.equal(move(w, 'b'), ErrorCode.KAFKA_STORAGE_ERROR)
  },
)

t.test(
  'a disk read that is in progress succeeds although a move replaces the log, and later fetches succeed too',
  async (t) => {
    const w = await world(SMALL)
    await fill(w, 100)
    move(w, 'b')
    await w.time.settle()
    w.logs.environment.tails.evictIdle(Number.POSITIVE_INFINITY)
    const old = w.partition('t').log
    assignDirectory(w, 'b')
    const read = old.read({ offset: 0, maxBytes: 1000, upTo: 100, minOneBatch: true })
    await w.time.settle()
    t.equal(dirOf(w), '/b')
    t.ok((await read).bytes > 0)
    t.ok((await old.read({ offset: 50, maxBytes: 1000, upTo: 100, minOneBatch: true })).bytes > 0)
    t.equal((await w.fetchOne({ fetchOffset: 50 })).errorCode, ErrorCode.NONE)
  },
)

t.test('replicas move one at a time, in order of topic names, within the configured rate', async (t) => {
  const config = {
    'num.replica.alter.log.dirs.threads': 1,
    'replica.alter.log.dirs.io.max.bytes.per.second': 100_000,
  }
  const w = await World.start({ dirs: DIRS, config })
  for (const topic of ['b', 'd', 'a']) {
    w.logs.moves.requestDir(topic, 0, '/a')
    w.createTopic(topic, { config: { 'internal.segment.bytes': '50000' } })
    for (let i = 0; i < 100; i++) await w.produce(batch(['x'.repeat(5000)]), { topic })
    t.equal(move(w, 'b', topic), ErrorCode.NONE)
  }
  const copied = (topic: string) => (w.logs.future(topic, 0) ?? w.partition(topic).log).logEndOffset
  await w.time.run(1_000)
  t.ok(copied('b') > 0 && copied('b') < 100, `${copied('b')} of b`)
  t.equal(copied('a') + copied('d'), 0)
  const startMs = w.time.monotonicMs()
  while (w.logs.future('b', 0) !== undefined) await w.time.run(100)
  await w.time.run(2_000)
  t.ok(copied('a') > 0)
  t.equal(copied('d'), 0, 'first b, which was alone at the start, then a')
  while (w.replicas.moves.size > 0) await w.time.run(100)
  const seconds = (w.time.monotonicMs() - startMs) / 1000
  t.ok(seconds > 8 && seconds < 30, `copied a megabyte in ${seconds} s`)
  for (const topic of ['a', 'b', 'd']) t.equal(path.dirname(w.partition(topic).log.dir), '/b')
})

/** Restarts the broker on the same disk, with metadata that assigns the replica to the log directory `dir`. */
async function restarted(
  w: World,
  dir: string,
  crash: 'written' | 'synced' | undefined,
  config = SMALL,
): Promise<World> {
  if (crash) w.disk.crash(crash)
  const next = await World.start({ dirs: DIRS, keepsDirectories: true, disk: w.disk })
  const home = idOf(next, dir)
  next.logs.found.retainOnly(({ topicId }) => topicId === w.idOf('t'))
  await next.logs.moves.promoteFutures((_log, id) => id === home)
  next.createTopic('t', { replicas: [1, 2], isr: [1], directories: [home, home], config })
  return next
}

t.test(
  'a restarted broker resumes moving a replica to another log directory, whether or not the metadata already names that directory',
  async (t) => {
    for (const hasAgreed of [false, true]) {
      const w = await world(SMALL)
      await fill(w, 100)
      move(w, 'b')
      await w.time.settle()
      w.replicas.moves.close()
      await fill(w, 20, 100)
      const next = await restarted(w, hasAgreed ? 'b' : 'a', 'written')
      t.equal(dirOf(next), '/a')
      await next.time.settle()
      t.same(asked(next), hasAgreed ? [] : ['/b'])
      t.not(next.logs.future('t', 0)?.hasTopicConfig, false, 'the copy has the configuration of the topic')
      assignDirectory(next, 'b')
      await next.time.settle()
      t.equal(dirOf(next), '/b')
      t.same(await values(next), numbered(120), 'including records that had not been copied')
      t.same(folders(next.disk), ['/a delete', '/b log'])
    }
  },
)

t.test('a move loses no record if a power failure leaves a gap in the future log', async (t) => {
  const w = await world(SMALL)
  await fill(w, 100)
  move(w, 'b')
  await w.time.settle()
  w.replicas.moves.close()
  const second = w.logs.future('t', 0)!.segments[1]!
  w.disk.open(second.path).truncate(0)
  const next = await restarted(w, 'a', 'written')
  t.equal(next.logs.future('t', 0)?.repair.holeOffset, second.baseOffset)
  await next.time.settle()
  await completeMove(t, next, numbered(100))
})

t.test(
  'if compaction removes a key from the current log while the future log is offline, the key does not reappear when the move continues',
  async (t) => {
    const config = { ...SMALL, 'cleanup.policy': 'compact', 'delete.retention.ms': '0' }
    const w = await world(config)
    const put = (key: string, value: Buffer | null) =>
      w.produce(buildBatch({ records: [{ timestamp: w.time.wallMs(), key: Buffer.from(key), value }] }))
    const keysOf = async (of: World) => {
      const { log } = of.partition('t')
      const { records } = await log.read({ offset: 0, maxBytes: 1 << 20, upTo: log.logEndOffset, minOneBatch: true })
      return [...batches(Buffer.concat(records))].flatMap((stored) =>
        [...readRecords(stored)].map(({ key }) => `${key}`),
      )
    }
    await put('deleted', Buffer.from('value'))
    move(w, 'b')
    await w.time.settle()
    w.logs.failDir('/b', new DiskError('EIO', 'the disk has failed'))
    await put('deleted', null)
    for (let round = 0; round < 2; round++) {
      for (let i = 0; i < 3; i++) await put('other', Buffer.alloc(1000))
      await Promise.all([w.logs.cleaner.compactNow(), w.time.run(1000)])
    }
    t.notOk((await keysOf(w)).includes('deleted'), 'the tombstone is gone')
    const next = await restarted(w, 'b', 'written', config)
    await next.time.settle()
    t.equal(dirOf(next), '/b')
    t.notOk((await keysOf(next)).includes('deleted'))
  },
)

t.test(
  'a move to another log directory does not finish while a lost segment leaves a hole in the source log, but finishes once truncation removes the hole',
  async (t) => {
    const w = await world(SMALL)
    await fill(w, 100)
    const second = w.partition('t').log.segments[1]!
    w.disk.open(second.path).truncate(0)
    w.disk.crash('written')
    const next = await World.start({ dirs: DIRS, keepsDirectories: true, disk: w.disk })
    const home = idOf(next, 'a')
    next.createTopic('t', { replicas: [2, 1], isr: [2], leader: 2, directories: [home, home], config: SMALL })
    t.equal(next.partition('t').log.repair.holeOffset, second.baseOffset)
    move(next, 'b')
    await next.time.settle()
    t.same(asked(next), [])
    await next.partition('t').truncate({ kind: 'cut', to: second.baseOffset as Offset })
    await next.time.settle()
    t.same(asked(next), ['/b'])
  },
)

/**
 * Moves a replica to another log directory while records are being produced. The disk fails at operation number `at`,
 * counted from the start of the move, and all later disk operations fail too.
 */
async function moveOnFailingDisk(at: number, config: Record<string, string>) {
  const w = await world(config)
  await fill(w, 10)
  let operations = 0
  let [acknowledged, agreed] = [10, false]
  w.disk.hook = () => (++operations >= at ? new DiskError('EIO', 'dead') : undefined)
  move(w, 'b')
  for (let i = 10; i < 30; i++) {
    const result = await w.produce(batch([`value ${i}`.padEnd(100)])).catch((error: Error) => error)
    if (result instanceof Error || result.errorCode !== ErrorCode.NONE) break
    acknowledged = i + 1
    agreed ||= i === 24
    if (i === 24) assignDirectory(w, 'b')
  }
  await w.time.settle()
  const isOver = operations < at
  w.disk.hook = undefined
  w.replicas.moves.close()
  return { w, acknowledged, agreed, isOver }
}

/**
 * Lets the move of the replica to directory `b` finish, and checks the outcome. The replica must have all acknowledged
 * records, and only one copy of its log may remain on disk. Returns a description of what is wrong, or undefined if
 * nothing is.
 */
async function problem(w: World, acknowledged: number): Promise<string | undefined> {
  await w.time.settle()
  assignDirectory(w, 'b')
  await w.time.settle()
  const found = await values(w)
  if (found.length < acknowledged) return `${found.length} records of ${acknowledged}`
  if (found.some((value, i) => value !== `value ${i}`)) return `other records: ${found}`
  if (w.logs.future('t', 0) !== undefined) return 'it is still moving'
  const logs = folders(w.disk).filter((folder) => folder.endsWith('log'))
  return logs.length === 1 ? undefined : logs.join()
}

t.test(
  'a broker that is killed at any disk operation of a replica move restarts with exactly one copy of each acknowledged record',
  async (t) => {
    for (const crash of ['written', 'synced'] as const) {
      const config = crash === 'synced' ? { ...SMALL, 'flush.messages': '1' } : SMALL
      let at = 1
      for (; ; at++) {
        const { w, acknowledged, agreed, isOver } = await moveOnFailingDisk(at, config)
        if (isOver) break
        const wrong = await problem(await restarted(w, agreed ? 'b' : 'a', crash), acknowledged)
        if (wrong !== undefined) t.fail(`killed at operation ${at} (${crash}): ${wrong}`)
      }
      t.ok(at > 50, `${at} steps`)
    }
  },
)
