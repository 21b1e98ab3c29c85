import t from 'tap'
import { writeBatchCrc } from '../../../protocol/records/batch.ts'
import { buildBatch } from '../../../protocol/records/build.ts'
import { defaultsOf } from '../../../src/base/config.ts'
import { DiskError } from '../../../src/base/disk.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { LogManager } from '../../../src/log/dirs/log-manager.ts'
import type { Log } from '../../../src/log/log.ts'
import { type LogConfig, logConfig } from '../../../src/log/log-config.ts'
import { ManualTime } from '../../../src/testing/manual-time.ts'
import { MemoryDisk, type MemoryFile } from '../../../src/testing/memory-disk.ts'
import { SeededRandom } from '../../../src/testing/seeded-random.ts'
import { batchOf, configWith, failOn, offsetsIn, TOPIC_ID } from '../world.ts'

const BACKOFF_MS = 15_000
const COMPACT = { 'cleanup.policy': ['compact'] }

class World {
  readonly time = new ManualTime()
  readonly disk = new MemoryDisk({ wallMs: () => this.time.wallMs() })
  readonly warnings: [message: string, fields: object][] = []
  logs!: LogManager

  static async start(keys: Partial<LogConfig> = {}): Promise<World> {
    const world = new World()
    world.logs = await world.open(keys)
    return world
  }

  open(keys: Partial<LogConfig> = {}): Promise<LogManager> {
    const warn = (message: string, fields: object) => void this.warnings.push([message, fields])
    return LogManager.start({
      system: { clock: this.time, timers: this.time, random: new SeededRandom(7), disk: this.disk },
      dirs: ['/data'],
      config: { ...defaultsOf(logConfig), ...keys },
      logger: { ...silentLogger, warn } as typeof silentLogger,
      identity: { nodeId: 1 },
    })
  }

  create(topic: string, config: Record<string, unknown> = COMPACT): Log {
    return this.logs.getOrCreate(topic, 0, TOPIC_ID, configWith(config))
  }

  /** Appends one record for each character of `keys`, with that character as its key, and then rolls the segment. */
  fill(log: Log, keys: string): void {
    for (const key of keys) {
      const timestamp = this.time.wallMs()
      const records = [{ timestamp, key: Buffer.from(key), value: Buffer.from('value') }]
      log.appendAsLeader(buildBatch({ records }), { leaderEpoch: 0, origin: 'client', nowMs: timestamp })
    }
    log.write()
    log.highWatermark = log.logEndOffset
    log.roll()
  }
}

t.test('logs are compacted when their dirty ratio is high enough, the dirtiest log first', async (t) => {
  const w = await World.start()
  const [a, b, c] = [w.create('a'), w.create('b'), w.create('c', {})]
  for (const log of [a, b, c]) w.fill(log, 'xyxyxyxy')
  await w.time.run(BACKOFF_MS - 1)
  t.equal(a.compactedTo, undefined)
  await w.time.run(1)
  t.same([a.compactedTo, b.compactedTo, c.compactedTo], [8, 8, undefined])
  t.ok(a.sizeBytes < c.sizeBytes / 2)
  t.match(
    w.disk.readFile('/data/cleaner-offset-checkpoint').toString(),
    /^0\n3\na 0 8\nb 0 8\n#crc32c=[0-9a-f]{8} 0 0\n$/,
  )
  w.fill(a, 'x')
  w.fill(b, 'xyxyxyxy')
  await w.time.run(BACKOFF_MS)
  t.same([a.compactedTo, b.compactedTo], [8, 16], 'a has too few new records')
})

t.test(
  'if one log cannot be compacted because of a full disk or damaged records, the cleaner still compacts the other logs',
  async (t) => {
    const w = await World.start()
    const [full, damaged, fine] = [w.create('full'), w.create('damaged'), w.create('fine')]
    for (const log of [full, damaged, fine]) w.fill(log, 'xyxyxyxy')
    await w.time.settle()
    const file = w.disk.open(damaged.segments[0]!.path)
    file.write(file.size() - 1, [Buffer.from('?')])
    let isFull = true
    w.disk.hook = ({ path, kind }) =>
      isFull && kind === 'write' && path.includes('full-0') ? new DiskError('ENOSPC', 'no space') : undefined
    await w.time.run(BACKOFF_MS * 4)
    t.same([full.compactedTo, damaged.compactedTo, fine.compactedTo], [undefined, undefined, 8])
    t.equal(full.failure, undefined)
    t.notOk([...w.disk.files().keys()].some((name) => name.endsWith('.cleaned')))
    t.match(w.logs.get('damaged', 0)!.damage, { found: 1, ranges: [{ file: /damaged-0.0+\.log$/ }] })
    isFull = false
    await w.time.run(BACKOFF_MS)
    t.equal(full.compactedTo, 8)
  },
)

t.test(
  'retention removes old segments at each periodic check, and also right after a compaction if cleanup.policy is compact,delete',
  async (t) => {
    const w = await World.start({ 'log.retention.check.interval.ms': 60_000 })
    const old = w.create('old', { 'retention.ms': 10_000 })
    const both = w.create('both', { 'cleanup.policy': ['compact', 'delete'], 'retention.ms': 10_000 })
    for (const log of [old, both]) w.fill(log, 'xyz')
    await w.time.run(BACKOFF_MS)
    t.same([old.logStartOffset, both.logStartOffset], [0, 3])
    await w.time.run(15_000)
    t.equal(old.logStartOffset, 3, 'the first check is after 30 s')
    w.fill(old, 'xyz')
    await w.time.run(59_999)
    t.equal(old.logStartOffset, 3)
    await w.time.run(1)
    t.equal(old.logStartOffset, 6)
  },
)

t.test('without log.cleaner.enable nothing is compacted', async (t) => {
  const w = await World.start({ 'log.cleaner.enable': false })
  const log = w.create('a')
  w.fill(log, 'xyxyxyxy')
  await w.time.run(BACKOFF_MS * 3)
  await Promise.all([w.logs.cleaner.compactNow(), w.time.run(1000)])
  t.equal(log.compactedTo, undefined)
})

t.test(
  'after a start, the cleaner removes nothing from a log until the configuration of its topic is known',
  async (t) => {
    const w = await World.start()
    const config = { 'retention.ms': -1 }
    w.fill(w.create('a', config), 'xyz')
    await w.logs.shutdown()
    w.logs = await w.open({ 'log.retention.ms': 1000, 'log.retention.check.interval.ms': 60_000 })
    await w.time.run(10 * 60_000)
    t.equal(w.logs.get('a', 0)!.logStartOffset, 0, 'the broker waits for the controllers')
    const log = w.create('a', config)
    await w.time.run(60_000)
    t.equal(log.logStartOffset, 0)
    log.config = configWith({ 'retention.ms': 1000 })
    await w.time.run(60_000)
    t.equal(log.logStartOffset, 3)
  },
)

t.test('a log is not compacted while it is copied to another directory', async (t) => {
  const w = await World.start()
  const log = w.create('a')
  w.fill(log, 'xyxyxyxy')
  w.logs.moves.createFuture(log, '/data')
  await w.time.run(BACKOFF_MS * 2)
  t.equal(log.compactedTo, undefined)
  w.logs.deleteFuture('a', 0)
  await w.time.run(BACKOFF_MS)
  t.equal(log.compactedTo, 8)
})

t.test('a log is compacted even if the broker was killed between a segment roll and the next checkpoint', async (t) => {
  const w = await World.start()
  w.fill(w.create('a'), 'xx')
  w.logs.abandon()
  w.disk.crash('written')
  w.logs = await w.open()
  const log = w.create('a')
  log.highWatermark = log.logEndOffset
  await w.time.run(BACKOFF_MS)
  t.equal(log.compactedTo, 2)
})

t.test('a log directory goes offline if the disk fails while the cleaner is choosing what to compact', async (t) => {
  // The timestamps of several segments are read in slices, before the plan is made.
  for (const segments of [['xx'], ['xx', 'yy']]) {
    const w = await World.start()
    for (const keys of segments) w.fill(w.create('a'), keys)
    await w.logs.shutdown()
    w.logs = await w.open()
    w.create('a')
    w.disk.open = () => {
      throw new DiskError('EIO', 'broken')
    }
    t.equal(await w.logs.cleaner.compactDirtiest(), false)
    t.notOk(w.logs.dirs[0]!.isOnline)
  }
})

t.test('the cleaner metrics report the dirty bytes and the logs that cannot be compacted', async (t) => {
  const w = await World.start()
  const log = w.create('a')
  w.fill(log, 'xx')
  w.disk.open(log.segments[0]!.path).write(65, [Buffer.from('!!')])
  await w.time.run(2 * BACKOFF_MS)
  const bytes = log.sizeBytes
  t.same(w.logs.cleaner.metrics.dirtyBytes, bytes)
  t.same([...w.logs.cleaner.metrics.uncleanable.values()], [{ partitions: 1, bytes }])
})

t.test(
  'only one warning is logged when a timestamp in the future keeps retention from removing a segment',
  async (t) => {
    const w = await World.start()
    const log = w.create('a', {})
    const nowMs = w.time.wallMs()
    const records = [{ timestamp: nowMs + 3_000_000, key: null, value: null }]
    log.appendAsLeader(buildBatch({ records }), { leaderEpoch: 0, origin: 'client', nowMs })
    await w.logs.cleaner.removeOldSegments()
    await w.logs.cleaner.removeOldSegments()
    t.match(w.warnings, [[/future timestamps/, { baseOffset: 0 }]])
    t.equal(w.warnings.length, 1)
  },
)

t.test('retention removes a large number of segments in several steps, not all at once', async (t) => {
  const w = await World.start()
  const log = w.create('a', { 'retention.bytes': 0 })
  for (let i = 0; i < 100; i++) w.fill(log, 'x')
  await w.time.settle()
  let workedMs = 0
  const monotonicMs = w.time.monotonicMs.bind(w.time)
  w.time.monotonicMs = () => monotonicMs() + workedMs
  w.disk.hook = () => void workedMs++
  const removing = w.logs.cleaner.removeOldSegments()
  t.ok(log.segments.length > 80, `${log.segments.length} are left after the first turn`)
  await w.time.run(1000)
  await removing
  t.equal(log.segments.length, 1)
})

t.test('a log with a malformed record under a valid checksum stays whole, and is not tried again', async (t) => {
  const w = await World.start()
  const log = w.create('a')
  const malformed = batchOf(100, { leaderEpoch: 0 }).fill(0xff, 61)
  writeBatchCrc(malformed, 0, malformed.length)
  log.appendAsFollower(malformed, { leaderEpoch: 0 })
  w.fill(log, 'xx')
  await w.time.run(3 * BACKOFF_MS)
  t.same([offsetsIn(log), w.warnings.length], [[0, 1, 2], 1])
})

t.test('a tiered log is not compacted, even on request', async (t) => {
  const w = await World.start()
  const logs = [w.create('a'), w.create('b', { ...COMPACT, 'remote.storage.enable': true })]
  for (const log of logs) w.fill(log, 'xx')
  await w.time.settle()
  await Promise.all([w.logs.cleaner.compactNow(), w.time.run(1000)])
  t.same(
    logs.map((log) => offsetsIn(log)),
    [[1], [0, 1]],
  )
})

t.test('compaction keeps to log.cleaner.io.max.bytes.per.second', async (t) => {
  const w = await World.start({ 'log.cleaner.io.max.bytes.per.second': 100 })
  const log = w.create('a')
  w.fill(log, 'xx')
  // It reads two batches of 74 bytes twice, and writes one.
  await w.time.run(BACKOFF_MS + 3500)
  t.equal(log.compactedTo, undefined)
  await w.time.run(500)
  t.equal(log.compactedTo, 2)
})

t.test('a disk error during retention takes the log offline, and does not end the cleaner', async (t) => {
  const w = await World.start()
  const log = w.create('a', { 'retention.bytes': 0 })
  w.fill(log, 'x')
  failOn(w.disk, 'rename', /log$/, 'EIO')
  await w.logs.cleaner.removeOldSegments()
  t.equal(log.failure?.code, 'EIO')
})

t.test('a stop during a compaction leaves the same offset in the checkpoint and in the list of gaps', async (t) => {
  const w = await World.start()
  const log = w.create('a', { ...COMPACT, 'internal.segment.bytes': 400, 'min.cleanable.dirty.ratio': 0 })
  for (const keys of ['abcd', 'efgh']) w.fill(log, keys)
  await w.time.run(BACKOFF_MS)
  w.fill(log, 'adeh')
  const { sizeBytes } = log
  let stopped: Promise<void> | undefined
  w.disk.observer = () => {
    if (log.sizeBytes < sizeBytes) stopped ??= Promise.resolve().then(() => w.logs.shutdown())
  }
  await w.time.run(BACKOFF_MS)
  await stopped
  t.match(w.disk.readFile('/data/a-0/segment-gap-checkpoint').toString(), /^7 7$/m)
  t.match(w.disk.readFile('/data/cleaner-offset-checkpoint').toString(), /^a 0 7$/m)
})

t.test('retention goes on with the next log if one is deleted or misread while its age is read', async (t) => {
  for (const fault of ['deleted', 'misread']) {
    const w = await World.start()
    const config = { 'retention.ms': 100_000 }
    const nowMs = w.time.wallMs()
    for (const topic of ['a', 'b']) {
      const log = w.create(topic, config)
      for (let i = 0; i < 4; i++)
        log.appendAsLeader(batchOf(100, { timestamp: nowMs - 200_000 }), { leaderEpoch: 0, origin: 'client', nowMs })
      w.fill(log, '')
    }
    await w.logs.shutdown()
    w.logs = await w.open()
    const [log, next] = [w.create('a', config), w.create('b', config)]
    let reads = 0
    async function readAsync(this: MemoryFile, position: number, into: Uint8Array): Promise<number> {
      await undefined
      if (!this.path.includes('a-0')) return this.read(position, into)
      if (fault === 'deleted') w.logs.delete('a', 0)
      // The scan between two attempts gets the right bytes, and so finds no damage.
      else if (++reads % 2 === 1) return into.fill(0xff).length
      if (log.isClosed) throw new DiskError('EBADF', 'closed')
      return this.read(position, into)
    }
    w.logs.environment.files.dropAll()
    const { open } = w.disk
    w.disk.open = (path, options) => Object.assign(open.call(w.disk, path, options), { readAsync })
    await w.logs.cleaner.removeOldSegments()
    t.same([log.logStartOffset, next.logStartOffset, w.logs.dirs[0]!.isOnline], [0, 4, true], fault)
  }
})

t.test('retention opens no file of a log that is deleted between two of its steps', async (t) => {
  const w = await World.start()
  const config = { 'retention.ms': 1 }
  for (let i = 0; i < 10; i++) w.fill(w.create('a', config), 'x')
  await w.logs.shutdown()
  w.logs = await w.open()
  w.create('a', config)
  await w.time.run(10)
  let workedMs = 0
  const monotonicMs = w.time.monotonicMs.bind(w.time)
  w.time.monotonicMs = () => monotonicMs() + workedMs
  w.disk.hook = () => void workedMs++
  const removing = w.logs.cleaner.removeOldSegments()
  w.logs.delete('a', 0)
  const opens = t.capture(w.disk, 'open', w.disk.open)
  await Promise.all([removing, w.time.run(10)])
  t.same(
    opens().filter(({ args }) => String(args[0]).includes('a-0')),
    [],
  )
})

t.test('retention does not hide an error that is neither a disk error nor damage', async (t) => {
  const w = await World.start()
  w.fill(w.create('a', { 'retention.bytes': 0 }), 'x')
  await w.time.settle()
  w.disk.hook = ({ kind, path }) => (kind === 'rename' && path.endsWith('.log') ? new TypeError('a bug') : undefined)
  await t.rejects(w.logs.cleaner.removeOldSegments(), { message: 'a bug' })
})

t.test('a log that is deleted while its timestamps are read gets no plan', async (t) => {
  const w = await World.start()
  const log = w.create('a')
  for (const keys of ['xx', 'yy']) w.fill(log, keys)
  await w.time.settle()
  t.capture(log.segments[1]!, 'firstTimestamp', () => {
    w.logs.delete('a', 0)
    return w.time.wallMs()
  })
  await w.logs.cleaner.compactDirtiest()
  t.equal(w.logs.cleaner.metrics.dirtyBytes, 0)
})
