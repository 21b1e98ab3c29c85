import t from 'tap'
import { BatchView, batches } from '../../../protocol/records/batch.ts'
import { DiskError } from '../../../src/base/disk.ts'
import { giveBack } from '../../../src/base/slabs.ts'
import { processMemory } from '../../../src/base/system/memory.ts'
import { MIN_AHEAD_BYTES } from '../../../src/log/segment/read-ahead.ts'
import { batchOf, cutAtOnce, LogWorld } from '../world.ts'

const MAX_AHEAD_BYTES = processMemory().limitOf('readAhead')

const BATCH_BYTES = 50_000
/** A read of this size ends in the middle of the fifth batch. */
const READ_BYTES = 4.5 * BATCH_BYTES

/** A log on disk with one record in each batch. */
class World extends LogWorld {
  constructor(count = 40, config = {}) {
    super(config)
    this.fill(count)
    this.time.soon = setImmediate
  }

  fill(count: number, key = 'k'): void {
    for (let i = 0; i < count; i++) this.append(batchOf(BATCH_BYTES, { key }))
    this.forgetTail()
  }

  get aheadBytes(): number {
    return this.environment.readAhead.bytes
  }

  async read(offset: number, maxBytes = READ_BYTES): Promise<Buffer> {
    const { records } = await this.log.read({ offset, maxBytes, upTo: this.log.logEndOffset, minOneBatch: true })
    const bytes = Buffer.concat(records)
    giveBack(records)
    return bytes
  }

  stored(offset: number, bytes = READ_BYTES): Buffer {
    return this.file('00000000000000000000.log').subarray(offset * BATCH_BYTES, offset * BATCH_BYTES + bytes)
  }

  /** Makes two consecutive reads, which cause the log to read ahead from offset 8. */
  async beginSequence(): Promise<void> {
    await this.read(0)
    await this.read(4)
  }
}

t.test('read-ahead begins when a read starts at the offset where an earlier read ended', async (t) => {
  const world = new World()
  await world.read(0)
  await world.read(20)
  t.equal(world.aheadBytes, 0)
  await world.read(4)
  t.equal(world.aheadBytes, READ_BYTES)
})

t.test('a reader with sendfile is read ahead only from the disk, and those bytes are verified', async (t) => {
  for (const isCached of [true, false]) {
    const world = new World()
    const { log, environment } = world
    log.highWatermark = log.logEndOffset
    const file = environment.files.use(log.segments[0]!.path, ({ underlying }) => underlying)
    const read = async (offset: number) =>
      log.readToSend({ offset, maxBytes: READ_BYTES, upTo: log.logEndOffset, minOneBatch: true }, () => true)
    file.isCached = () => isCached
    file.write(9 * BATCH_BYTES + 100, [Buffer.from('damage')])
    for (const offset of [0, 4]) await read(offset)
    t.equal(world.aheadBytes, isCached ? 0 : READ_BYTES)
    file.isCached = () => true
    t.equal((await read(8)).bytes, isCached ? READ_BYTES : BATCH_BYTES)
  }
})

t.test(
  'a sequential reader gets every batch of a multi-segment log once, and the read-ahead buffer is empty after the last batch',
  async (t) => {
    const world = new World(60, { 'segment.bytes': 23 * BATCH_BYTES })
    const offsets: number[] = []
    while (offsets.length < 60) {
      for (const batch of batches(await world.read(offsets.length))) {
        batch.ensureValid()
        offsets.push(batch.baseOffset)
      }
      if (world.aheadBytes > READ_BYTES) t.fail(`${world.aheadBytes} bytes wait at offset ${offsets.length}`)
    }
    t.strictSame(offsets, [...Array(60).keys()])
    t.equal(world.aheadBytes, 0)
  },
)

t.test(
  'a sequential reader that changes its maxBytes gets as many bytes as it asks for, regardless of how many were read ahead',
  async (t) => {
    for (const maxBytes of [BATCH_BYTES + 1000, 2 * READ_BYTES]) {
      const world = new World()
      await world.beginSequence()
      t.ok((await world.read(8, maxBytes)).equals(world.stored(8, maxBytes)))
      t.equal(world.aheadBytes, maxBytes < MIN_AHEAD_BYTES ? 0 : maxBytes)
    }
  },
)

t.test('bytes that were read ahead are not returned after a truncation', async (t) => {
  const world = new World()
  await world.beginSequence()
  const before = Buffer.from(world.stored(8))
  cutAtOnce(world.log, 9)
  world.fill(20, 'n')
  const read = await world.read(8)
  t.notOk(read.equals(before))
  t.ok(read.equals(world.stored(8)))
})

t.test(
  'a read that is in progress during a truncation does not cache the file position of a removed batch, so later reads find the right batch',
  async (t) => {
    const world = new World()
    await world.beginSequence()
    const reading = world.read(8)
    cutAtOnce(world.log, 9)
    await reading
    for (let i = 0; i < 40; i++) world.append(batchOf(BATCH_BYTES / 2))
    world.forgetTail()
    t.equal(BatchView.at(await world.read(12)).baseOffset, 12)
  },
)

t.test('after a read-ahead fails, the next read makes its own disk read, and the log stays online', async (t) => {
  const world = new World()
  world.log.segments[0]!.readInto = () => Promise.reject(new DiskError('EIO', 'cannot read'))
  await world.beginSequence()
  t.ok((await world.read(8)).equals(world.stored(8)))
  t.equal(world.log.failure, undefined)
})

t.test('if a reader stops reading, its read-ahead buffer is returned to the pool of free buffers', async (t) => {
  const world = new World()
  const { readAhead, slabs } = world.environment
  await world.beginSequence()
  const { freeBytes } = slabs
  readAhead.evictIdle(world.time.monotonicMs())
  t.equal(world.aheadBytes, READ_BYTES)
  readAhead.evictIdle(world.time.monotonicMs() + 1)
  await world.time.settle()
  t.equal(world.aheadBytes, 0)
  t.ok(slabs.freeBytes >= freeBytes + READ_BYTES)
})

t.test('the read-ahead buffers of many readers together stay within the memory limit of the node', async (t) => {
  const world = new World()
  for (let reader = 0; reader < MAX_AHEAD_BYTES / READ_BYTES + 10; reader++) await world.beginSequence()
  t.equal(world.aheadBytes, MAX_AHEAD_BYTES - (MAX_AHEAD_BYTES % READ_BYTES))
  t.ok((await world.read(8)).equals(world.stored(8)))
})
