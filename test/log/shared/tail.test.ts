import t from 'tap'
import { giveBack, release, SlabPool } from '../../../src/base/slabs.ts'
import type { Segment } from '../../../src/log/segment/segment.ts'
import { Tail, TailMemory } from '../../../src/log/shared/tail.ts'
import { WriteQueue } from '../../../src/log/state/write-queue.ts'

const KIB = 1024
const segment = (name: string) => ({ path: name }) as unknown as Segment
const S = segment('one')

class Feed {
  readonly memory: TailMemory
  readonly tail: Tail
  #offset = 0
  #position = 0

  constructor(limit = 1024 * KIB, total = 4096 * KIB, memory = new TailMemory(() => total)) {
    this.memory = memory
    this.tail = new Tail(memory, limit)
  }

  add(bytes: Buffer, of = S, nowMs = 0): number {
    const offset = this.#offset++
    release(this.tail.add(bytes, offset, offset, of, this.#position, nowMs).chunk.buffer)
    this.#position += bytes.length
    return offset
  }
}

const own = (bytes: number, fill = 1) => Buffer.from(new ArrayBuffer(bytes)).fill(fill)

t.test('the cache of recent batches keeps large batches by reference instead of copying them', async (t) => {
  const feed = new Feed()
  const batch = own(20 * KIB)
  feed.add(batch)
  t.equal(feed.tail.read(0, 100 * KIB, 1, true)?.records[0]?.buffer, batch.buffer)
  t.equal(feed.memory.pinnedBytes, 20 * KIB)
})

t.test(
  'the cache of recent batches copies consecutive small batches into one buffer of its own, instead of holding on to the large request buffer',
  async (t) => {
    const feed = new Feed()
    const slab = Buffer.alloc(64 * KIB, 7)
    for (let i = 0; i < 4; i++) feed.add(slab.subarray(i * 1000, i * 1000 + 1000))
    t.equal(feed.memory.pinnedBytes, 4 * KIB)
    const slice = feed.tail.read(1, 100 * KIB, 4, true)
    t.equal(slice?.records.length, 1)
    t.same([slice?.bytes, slice?.position], [3000, 1000])
    feed.add(slab.subarray(0, 8 * KIB))
    t.not(feed.tail.read(4, 100 * KIB, 5, true)?.records[0]?.buffer, slab.buffer)
  },
)

t.test(
  'the cache counts the full size of a pooled buffer only once, even if the buffer holds several cached batches',
  async (t) => {
    const feed = new Feed()
    const slab = own(160 * KIB)
    for (let i = 0; i < 8; i++) feed.add(slab.subarray(i * 20 * KIB, (i + 1) * 20 * KIB))
    t.equal(feed.memory.pinnedBytes, 160 * KIB)
    feed.tail.clear()
    t.equal(feed.memory.pinnedBytes, 0)
  },
)

t.test('the cache of a log keeps only the newest batches that fit within the memory limit for that log', async (t) => {
  const feed = new Feed(100 * KIB)
  for (let i = 0; i < 10; i++) feed.add(own(30 * KIB))
  t.equal(feed.tail.read(6, KIB, 10, true), undefined)
  t.ok(feed.tail.read(7, KIB, 10, true))
  feed.add(own(200 * KIB))
  t.equal(feed.tail.read(10, KIB, 11, true), undefined, 'larger than the limit')
})

t.test(
  "a log's cache grows beyond 256 KiB after a read misses the cache, and shrinks again once the log is idle",
  async (t) => {
    const feed = new Feed()
    const keptAfter = (...sizes: number[]) => {
      for (const kib of sizes) feed.add(own(kib * KIB))
      return feed.memory.pinnedBytes / KIB
    }
    t.equal(keptAfter(100, 100, 100), 200)
    t.ok(feed.tail.read(1, KIB, 3, true))
    t.equal(keptAfter(500), 500)
    t.equal(feed.tail.read(2, KIB, 4, true), undefined)
    t.equal(keptAfter(100, 100, 100), 800)
    feed.memory.evictIdle(Number.POSITIVE_INFINITY)
    t.equal(keptAfter(100, 100, 100), 200)
  },
)

t.test(
  'when all logs together exceed the cache limit, the oldest cached batches of any log are released',
  async (t) => {
    const memory = new TailMemory(() => 100 * KIB)
    const a = new Feed(1000 * KIB, 0, memory)
    const b = new Feed(1000 * KIB, 0, memory)
    a.add(own(40 * KIB))
    b.add(own(40 * KIB))
    b.add(own(40 * KIB))
    t.equal(a.tail.read(0, KIB, 1, true), undefined)
    t.ok(b.tail.read(0, KIB, 1, true))
    t.equal(memory.pinnedBytes, 80 * KIB)
  },
)

t.test('cached batches that are not read for a while are released', async (t) => {
  const feed = new Feed()
  feed.add(own(20 * KIB), S, 1000)
  feed.add(own(20 * KIB), S, 2000)
  feed.memory.evictIdle(1500)
  t.ok(feed.memory.pinnedBytes > 0)
  t.equal(feed.tail.read(0, KIB, 2, true), undefined)
  t.ok(feed.tail.read(1, KIB, 2, true))
  feed.memory.evictIdle(3000)
  t.notOk(feed.memory.pinnedBytes > 0)
})

t.test(
  'while no consumer lags, the caches of recent batches hold at most 256 KiB per log and 4 MiB for all logs together',
  async (t) => {
    const memory = new TailMemory(() => 65_536 * KIB)
    const feeds = Array.from({ length: 64 }, () => new Feed(undefined, undefined, memory))
    for (let round = 0; round < 20; round++) for (const feed of feeds) feed.add(own(16 * KIB))
    t.equal(memory.pinnedBytes, 4096 * KIB)
    memory.evictIdle(Number.POSITIVE_INFINITY)
    for (let round = 0; round < 20; round++) feeds[0]!.add(own(16 * KIB))
    t.equal(memory.pinnedBytes, 256 * KIB)
  },
)

t.test(
  'when the cache evicts idle batches, it keeps a recently read batch and all batches at higher offsets',
  async (t) => {
    let nowMs = 0
    const feed = new Feed(
      1000 * KIB,
      0,
      new TailMemory(
        () => 1000 * KIB,
        () => nowMs,
      ),
    )
    for (let count = 0; count < 3; count++) feed.add(own(20 * KIB), S, 1000)
    nowMs = 2000
    t.ok(feed.tail.read(1, KIB, 3, true))
    feed.memory.evictIdle(1500)
    t.ok(feed.memory.pinnedBytes > 0)
    t.equal(feed.tail.read(0, KIB, 3, true), undefined)
    t.ok(feed.tail.read(1, KIB, 3, true))
    t.ok(feed.tail.read(2, KIB, 3, true))
  },
)

t.test('a read from the cache returns batches of only one segment', async (t) => {
  const feed = new Feed()
  feed.add(own(100))
  feed.add(own(100))
  feed.add(own(100), segment('two'))
  t.equal(feed.tail.read(0, KIB, 3, true)?.bytes, 200)
  t.equal(feed.tail.read(2, KIB, 3, true)?.bytes, 100)
})

t.test('the cache counts its memory use correctly over many appends and evictions', async (t) => {
  const feed = new Feed(50 * KIB, 64 * KIB)
  for (let i = 0; i < 5000; i++) {
    feed.add(own(100 + ((i * 37) % 30000)))
    if (feed.memory.pinnedBytes > 64 * KIB) t.fail(`${feed.memory.pinnedBytes} bytes are pinned`)
  }
  feed.tail.clear()
  t.equal(feed.memory.pinnedBytes, 0)
})

t.test('a pooled buffer is not reused while a log caches it or a reader holds it', async (t) => {
  const pool = new SlabPool({ poison: true })
  const feed = new Feed()
  const slab = pool.take(64 * KIB).fill(7)
  feed.add(slab.subarray(0, 32 * KIB))
  feed.add(slab.subarray(32 * KIB))
  release(slab)
  t.equal(pool.freeBytes, 0, 'in the tail')
  const one = feed.tail.read(0, 64 * KIB, 2, true)!
  const two = feed.tail.read(1, 64 * KIB, 2, true)!
  feed.tail.clear()
  giveBack(one.records)
  t.equal(pool.freeBytes, 0, 'lent to the second reader')
  t.ok(two.records.every((part) => part.every((byte) => byte === 7)))
  giveBack(two.records)
  t.equal(pool.freeBytes, 64 * KIB)
  t.ok(slab.every((byte) => byte === 0xdb))
})

t.test(
  'the buffer of a batch in the write queue is not released until the batch is written to its segment, even if the cache evicts the batch',
  async (t) => {
    const pool = new SlabPool()
    const feed = new Feed(10 * KIB)
    const queue = new WriteQueue()
    const written: number[] = []
    const target = {
      write: (_: number, buffers: readonly Buffer[]) => written.push(buffers[0]![0]!),
    } as unknown as Segment
    for (const fill of [1, 2]) {
      const slab = pool.take(64 * KIB).fill(fill)
      queue.add(target, 0, 0, feed.tail.add(slab, fill, fill, target, 0, 0))
      release(slab)
    }
    t.equal(feed.memory.pinnedBytes, 0, 'larger than the limit')
    t.equal(pool.freeBytes, 0)
    queue.write({ before() {}, after() {} })
    t.same(written, [1])
    t.equal(pool.freeBytes, 128 * KIB)
    const slab = pool.take(64 * KIB)
    queue.add(target, 0, 0, feed.tail.add(slab, 3, 3, target, 0, 0))
    release(slab)
    queue.clear()
    t.equal(pool.freeBytes, 128 * KIB)
  },
)

t.test('the buffers for small batches are used again, but not before their batches are written and sent', async (t) => {
  for (const limit of [0, 100 * KIB]) {
    const pool = new SlabPool({ poison: true })
    const tail = new Tail(
      new TailMemory(
        () => limit,
        () => 0,
        pool,
      ),
    )
    const queue = new WriteQueue()
    const written: Buffer[] = []
    const target = { write: (_: number, parts: Buffer[]) => written.push(Buffer.concat(parts)) } as unknown as Segment
    const received = Buffer.alloc(64 * KIB, 7)
    const arenas = new Set<ArrayBufferLike>()
    let sent: Buffer[] = []
    for (let offset = 0; offset < 2000; offset++) {
      const kept = tail.add(received.subarray(0, 9000), offset, offset, target, offset * 9000, 0)
      arenas.add(kept.chunk.buffer.buffer)
      queue.add(target, offset * 9000, offset, kept)
      // An encoder copies so small a part, and never gives it back.
      tail.read(offset, 100, offset + 1, false)
      if (offset === 100) sent = tail.read(offset, 9000, offset + 1, true)?.records ?? []
      if (offset % 20 === 19) queue.write({ before() {}, after() {} })
    }
    t.ok(Buffer.concat([...written, ...sent]).equals(Buffer.alloc((2000 + sent.length) * 9000, 7)))
    t.ok(arenas.size <= 25, `${arenas.size} buffers for 18 MB`)
  }
})

t.test('a read behind the last cached batch is a cache miss', async (t) => {
  const feed = new Feed()
  feed.add(own(KIB))
  t.equal(feed.tail.read(1, KIB, 2, true), undefined)
})
