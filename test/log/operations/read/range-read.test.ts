import { join } from 'node:path'
import * as fc from 'fast-check'
import t from 'tap'
import { ErrorCode } from '../../../../protocol/errors.ts'
import { type Chunk, type FileRange, isFileRange } from '../../../../src/base/chunks.ts'
import { DiskError } from '../../../../src/base/disk.ts'
import { giveBack } from '../../../../src/base/slabs.ts'
import { OpenFiles } from '../../../../src/log/files/open-files.ts'
import type { ReadOptions } from '../../../../src/log/operations/read/log-read.ts'
import { MemoryDisk } from '../../../../src/testing/memory-disk.ts'
import { batchOf, DIR, LogWorld } from '../../world.ts'

const BATCH_BYTES = 5000
const SEGMENT = '00000000000000000000.log'

/** A log on disk with one record in each batch, all of them committed. */
class World extends LogWorld {
  constructor(sizes: readonly number[] = Array(20).fill(BATCH_BYTES), config = {}, options = {}) {
    super(config, options)
    for (const bytes of sizes) this.append(batchOf(bytes))
    this.log.highWatermark = this.log.logEndOffset
    this.forgetTail()
  }

  async read(offset: number, more: Partial<ReadOptions> = {}) {
    const options = { offset, maxBytes: 10 * BATCH_BYTES, upTo: this.log.logEndOffset, minOneBatch: true, ...more }
    return this.log.readToSend(options, () => true)
  }

  async range(offset: number): Promise<FileRange> {
    return (await this.read(offset)).records.find(isFileRange)!
  }
}

function contentOf(chunk: Chunk): Buffer {
  if (!isFileRange(chunk)) return Buffer.from(chunk)
  const bytes = Buffer.alloc(chunk.length)
  return bytes.subarray(0, chunk.file.read(chunk.position, bytes))
}

t.test(
  'a read for sendfile returns a file position and length that cover the same committed records as an ordinary read into buffers',
  async (t) => {
    const sizes = fc.array(fc.integer({ min: 100, max: 30_000 }), { minLength: 1, maxLength: 30 })
    const read = fc.record({ at: fc.nat(), upTo: fc.nat(), maxBytes: fc.nat(80_000), minOneBatch: fc.boolean() })
    let ranges = 0
    const property = fc.property(sizes, fc.nat(), fc.array(read), async (sizes, committed, reads) => {
      const world = new World(sizes, { 'segment.bytes': 100_000 })
      const highWatermark = 1 + (committed % sizes.length)
      world.log.highWatermark = highWatermark
      for (const { at, upTo, ...limits } of reads) {
        const options = { ...limits, offset: at % sizes.length, upTo: 1 + (upTo % sizes.length) }
        const sent = await world.read(options.offset, options)
        if (!sent.records.some(isFileRange)) continue
        ranges++
        const copied = await world.log.read({ ...options, upTo: Math.min(options.upTo, highWatermark) })
        // The zero-copy read (`sent`) must return the same bytes as the buffered read (`copied`). One difference is
        // allowed: `sent` may end with an incomplete batch header, and so be up to 60 bytes longer.
        const isSame = contentOf(sent.records[0]!).subarray(0, copied.bytes).equals(Buffer.concat(copied.records))
        if (!isSame || sent.bytes - copied.bytes >= 61) return false
        if (sent.firstBatchIncomplete !== copied.firstBatchIncomplete) return false
        giveBack(sent.records)
      }
      return world.environment.files.leasedFiles === 0
    })
    await t.resolves(fc.assert(property, { numRuns: 100 }))
    t.ok(ranges > 50, `${ranges} reads have returned a range`)
  },
)

t.test(
  'a response that is being sent with sendfile keeps its original bytes, even if the log is truncated and appended to meanwhile',
  async (t) => {
    const world = new World()
    const before = world.file(SEGMENT)
    const range = await world.range(2)
    await world.log.truncate({ kind: 'cut', to: 5 })
    world.append(batchOf(BATCH_BYTES, { key: 'new' }))
    t.same(contentOf(range), before.subarray(2 * BATCH_BYTES, 12 * BATCH_BYTES))
    t.same(world.file(SEGMENT).subarray(0, 5 * BATCH_BYTES), before.subarray(0, 5 * BATCH_BYTES))
    t.equal(world.file(SEGMENT).length, 6 * BATCH_BYTES)
    t.equal(world.reopenUnclean().logEndOffset, 6)
  },
)

t.test(
  'a truncation shortens the segment file in place if none of the removed bytes were handed to sendfile',
  async (t) => {
    const world = new World()
    await world.range(0)
    world.disk.observer = ({ path }) => path.endsWith('.log.cut.deleted') && t.fail('the segment was copied')
    await world.log.truncate({ kind: 'cut', to: 10 })
    t.equal(world.file(SEGMENT).length, 10 * BATCH_BYTES)
  },
)

t.test(
  'a crash while a segment is being replaced by a truncated copy loses no record below the truncation offset',
  async (t) => {
    for (const kind of ['written', 'synced', 'journaled'] as const) {
      const world = new World()
      await world.log.flush()
      await world.range(2)
      const disks: MemoryDisk[] = []
      world.disk.observer = () => disks.push(world.disk.copy())
      await world.log.truncate({ kind: 'cut', to: 5 })
      const ends = [...disks, world.disk.copy()].map((disk) => {
        disk.crash(kind)
        const { log } = new LogWorld({}, { disk })
        return disk.exists(`${DIR}/${SEGMENT}.cut.deleted`) ? 'a copy is left' : log.logEndOffset
      })
      t.same([...new Set(ends)], [20, 5], kind)
    }
  },
)

t.test(
  'if a segment is truncated during sendfile and the disk has no room to copy the segment, sendfile stops at the truncation offset',
  async (t) => {
    const world = new World()
    const before = world.file(SEGMENT)
    const range = await world.range(2)
    world.disk.hook = ({ kind, path }) =>
      kind === 'write' && path.endsWith('.log.cut.deleted') ? new DiskError('ENOSPC', 'the disk is full') : undefined
    await world.log.truncate({ kind: 'cut', to: 5 })
    t.notOk(world.disk.exists(`${DIR}/${SEGMENT}.cut.deleted`))
    world.append(batchOf(BATCH_BYTES, { key: 'new' }))
    t.same(contentOf(range), before.subarray(2 * BATCH_BYTES, 5 * BATCH_BYTES), 'the range ends early')
    await world.log.truncate({ kind: 'cut', to: 5 })
    world.append(batchOf(BATCH_BYTES, { key: 'newer' }))
    t.equal(world.file(SEGMENT).length, 5 * BATCH_BYTES, 'a second truncation does not reopen the segment for appends')
    t.equal(world.reopenUnclean().logEndOffset, 6)
  },
)

t.test('if the log is closed during a read, the read does not open the segment file again', async (t) => {
  const world = new World()
  const reading = world.read(2)
  world.log.abandon()
  await t.rejects(reading, { code: ErrorCode.NOT_LEADER_OR_FOLLOWER })
  t.equal(world.environment.files.size, 0)
})

t.test(
  'a file range stays readable after its segment is deleted, and releasing the range closes the file',
  async (t) => {
    const world = new World()
    const range = await world.range(0)
    const expected = contentOf(range)
    await world.log.truncate({ kind: 'cut', to: 0 })
    await world.log.close()
    world.disk.removeTree(DIR)
    t.same(contentOf(range), expected)
    giveBack([range, range])
    t.throws(() => contentOf(range), DiskError)
    t.equal(world.environment.files.leasedFiles, 0)
  },
)

t.test(
  'after sendfile has failed to read a segment file, later reads of that segment copy the records into buffers instead',
  async (t) => {
    const world = new World()
    ;(await world.range(0)).onUnreadable()
    t.same((await world.read(0)).records.map(isFileRange), [false])
  },
)

t.test(
  'an index that cannot be read takes the log offline, and the failed read leaves no file held open',
  async (t) => {
    const world = new World(undefined, { 'segment.bytes': 12 * BATCH_BYTES })
    await world.reopenClean({ highWatermark: 20 })
    world.disk.open = world.disk.readFile = () => {
      throw new DiskError('EIO', 'cannot read: EIO')
    }
    await t.rejects(world.read(3), { code: 'EIO' })
    await t.rejects(world.read(3), { code: ErrorCode.KAFKA_STORAGE_ERROR })
    t.equal(world.environment.files.leasedFiles, 0)
  },
)

t.test('the files that are held open for sendfile take up at most half of the limit on open files', async (t) => {
  const disk = new MemoryDisk()
  const paths = ['/a', '/b', '/c']
  for (const path of paths) disk.replaceFile(path, 'bytes')
  const files = new OpenFiles(disk, 4)
  const [a, b, c] = paths.map((path) => files.lease(path))
  t.same([a, b, c].map(Boolean), [true, true, false])
  t.ok(files.lease('/b'), 'a file that is already held open can be leased again')
  a!.release()
  t.ok(files.lease('/c'))
})

/** Reports every page of the segment as cached while `cache.has` is true, and flips a bit in the value at an offset. */
function cachedWorld(world: World) {
  const cache = { has: true }
  world.log.segments[0]!.isCached = () => cache.has
  const flip = (offset: number) =>
    world.disk.open(join(DIR, SEGMENT)).write(offset * BATCH_BYTES + 1000, [Buffer.of(1)])
  return { cache, flip }
}

t.test(
  'cached bytes that this process has neither written nor verified are verified before they are sent',
  async (t) => {
    const world = new World()
    await world.reopenClean({ highWatermark: 20 })
    cachedWorld(world).flip(12)
    t.equal((await world.range(0)).length, 10 * BATCH_BYTES)
    t.equal((await world.read(10)).bytes, 2 * BATCH_BYTES)
    await t.rejects(world.read(12), { code: ErrorCode.CORRUPT_MESSAGE })
  },
)

t.test('written and verified bytes are sent without a read, up to the end of a batch', async (t) => {
  const world = new World()
  for (const life of ['written', 'verified']) {
    cachedWorld(world)
    const reads = t.capture(world.log.segments[0]!, 'readLending')
    t.match(await world.read(3, { maxBytes: 12_000, enoughBytes: 1 }), { position: 15_000, bytes: 10_000 }, life)
    t.same(reads(), [])
    await world.reopenClean({ highWatermark: 20 })
    await world.read(0)
  }
})

t.test('bytes are verified again once pages have left the cache, and after ten minutes', async (t) => {
  for (const isEvicted of [true, false]) {
    const world = new World()
    const { cache, flip } = cachedWorld(world)
    cache.has = !isEvicted
    await (isEvicted ? world.read(15) : world.time.advance(600_000))
    cache.has = true
    flip(0)
    await t.rejects(world.read(0), { code: ErrorCode.CORRUPT_MESSAGE })
  }
})

t.test('a range that cannot be read has no next offset, and leaves the error to its sender', async (t) => {
  const world = new World()
  cachedWorld(world)
  const range = await world.range(0)
  t.equal(range.nextOffset?.(), 10)
  t.capture(range.file, 'read', () => {
    throw new DiskError('EBADF', 'cannot read')
  })
  t.same([range.nextOffset?.(), world.log.failure], [undefined, undefined])
})

t.test('records are copied into buffers while too many files are held open for sendfile', async (t) => {
  const disk = Object.assign(new MemoryDisk(), { maxOpenFiles: 2 })
  const world = new World(undefined, { 'segment.bytes': 10 * BATCH_BYTES }, { disk })
  const held = await world.range(0)
  t.same((await world.read(10)).records.map(isFileRange), [false])
  giveBack([held])
  t.ok(await world.range(10))
})
