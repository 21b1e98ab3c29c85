import * as fc from 'fast-check'
import t from 'tap'
import { release, SlabPool } from '../../src/base/slabs.ts'
import { FrameError, FrameReader } from '../../src/net/frames.ts'

function framed(payload: Buffer): Buffer {
  const size = Buffer.alloc(4)
  size.writeInt32BE(payload.length)
  return Buffer.concat([size, payload])
}

function takeAll(reader: FrameReader): Buffer[] {
  const frames: Buffer[] = []
  for (let frame = reader.take(); frame !== undefined; frame = reader.take()) frames.push(frame)
  return frames
}

t.test('frames that arrive in two chunks are reassembled, no matter where the first chunk ends', async (t) => {
  const payloads = [Buffer.from('first'), Buffer.alloc(0), Buffer.from('x'), Buffer.alloc(300, 7), Buffer.from('last')]
  const stream = Buffer.concat(payloads.map(framed))
  for (let split = 0; split <= stream.length; split++) {
    const reader = new FrameReader(1000)
    const frames: Buffer[] = []
    for (const part of [stream.subarray(0, split), stream.subarray(split)]) {
      reader.push(Buffer.from(part))
      frames.push(...takeAll(reader))
    }
    if (frames.length !== 5 || !frames.every((frame, i) => frame.equals(payloads[i]!))) t.fail(`split at ${split}`)
    if (reader.bufferedBytes !== 0) t.fail(`split at ${split} leaves ${reader.bufferedBytes} bytes`)
  }
  t.pass('all split points')
})

t.test(
  'FrameReader reassembles frames from chunks of any size, whether the caller collects the frames after each chunk or later',
  async () => {
    await fc.assert(
      fc.property(
        fc.array(fc.uint8Array({ maxLength: 2000, size: 'max' }), { maxLength: 12 }),
        fc.array(fc.integer({ min: 1, max: 900 }), { minLength: 1, maxLength: 40 }),
        fc.array(fc.boolean(), { minLength: 1, maxLength: 10 }),
        (payloads, sizes, takes) => {
          const stream = Buffer.concat(payloads.map((payload) => framed(Buffer.from(payload))))
          const reader = new FrameReader(2000)
          const frames: Buffer[] = []
          for (let at = 0, turn = 0; at < stream.length; turn++) {
            const size = sizes[turn % sizes.length]!
            reader.push(Buffer.from(stream.subarray(at, at + size)))
            at += size
            if (takes[turn % takes.length]) frames.push(...takeAll(reader))
          }
          frames.push(...takeAll(reader))
          return (
            reader.bufferedBytes === 0 &&
            frames.length === payloads.length &&
            frames.every((frame, i) => frame.equals(payloads[i]!))
          )
        },
      ),
    )
  },
)

t.test(
  'frames stay intact when pooled buffers are reused, also when the socket reads directly into the buffers',
  async () => {
    const pool = new SlabPool({ poison: true })
    await fc.assert(
      fc.property(
        fc.array(fc.integer({ min: 0, max: 60_000 }), { maxLength: 10 }),
        fc.array(fc.integer({ min: 1, max: 50_000 }), { minLength: 1, maxLength: 20 }),
        fc.array(fc.boolean(), { minLength: 1, maxLength: 10 }),
        (lengths, sizes, choices) => {
          const payloads = lengths.map((length, index) => Buffer.alloc(length, index + 1))
          const stream = Buffer.concat(payloads.map(framed))
          const reader = new FrameReader(60_000, pool)
          const held: Buffer[] = []
          const scratch = Buffer.alloc(50_000)
          let seen = 0
          let isRight = true
          const letGo = () => {
            for (const frame of held.splice(0)) {
              isRight &&= frame.equals(payloads[seen++]!)
              release(frame)
            }
          }
          for (let at = 0, turn = 0; at < stream.length; turn++) {
            const room = reader.space()
            const into = room !== undefined && choices[turn % choices.length] ? room : scratch
            const bytes = stream.copy(into, 0, at, at + Math.min(into.length, sizes[turn % sizes.length]!))
            reader.push(into.subarray(0, bytes))
            if (into === scratch) scratch.fill(0xee)
            at += bytes
            if (choices[(turn + 1) % choices.length]) held.push(...takeAll(reader))
            if (choices[(turn + 3) % choices.length]) letGo()
          }
          held.push(...takeAll(reader))
          letGo()
          return isRight && seen === payloads.length && reader.bufferedBytes === 0 && reader.space() === undefined
        },
      ),
    )
  },
)

t.test('a frame gets a free pooled buffer as soon as its size is known, and is read into that buffer', async (t) => {
  const pool = new SlabPool()
  release(pool.take(100_000))
  const { freeBytes } = pool
  const reader = new FrameReader(1 << 20, pool)
  const payload = Buffer.alloc(100_000, 9)
  reader.push(framed(payload).subarray(0, 10))
  t.equal(pool.freeBytes, 0)
  const space = reader.space()!
  t.equal(space.length, 100_000 - 6)
  reader.push(space.fill(9))
  const frame = reader.take()!
  t.ok(frame.equals(payload))
  t.equal(frame.buffer, space.buffer)
  release(frame)
  t.equal(pool.freeBytes, freeBytes)
})

t.test(
  'frames received in one chunk share a pooled buffer, which is free once all these frames are released',
  async (t) => {
    const pool = new SlabPool()
    const reader = new FrameReader(1 << 20, pool)
    reader.push(Buffer.concat([1, 2, 3].map((fill) => framed(Buffer.alloc(5000, fill)))))
    const frames = takeAll(reader)
    t.equal(new Set(frames.map(({ buffer }) => buffer)).size, 1)
    for (const frame of frames) {
      t.equal(pool.freeBytes, 0)
      release(frame)
    }
    t.ok(pool.freeBytes > 15_000)
  },
)

t.test(
  'when the reader drops an incomplete frame, the buffer of the frame does not return to the pool, because the socket may still read into that buffer',
  async (t) => {
    const pool = new SlabPool()
    release(pool.take(100_000))
    const reader = new FrameReader(1 << 20, pool)
    reader.push(framed(Buffer.alloc(100_000)).subarray(0, 10))
    reader.clear()
    t.equal(pool.freeBytes, 0)
    t.equal(reader.space(), undefined)
    release(pool.take(100_000))
    t.ok(pool.takeAhead(100_000), 'its size no longer counts as allocated ahead')
  },
)

t.test(
  'frames received in one chunk share one copy of the chunk, and a frame that spans chunks has its own buffer',
  async (t) => {
    const reader = new FrameReader(1 << 20)
    const chunk = Buffer.concat([framed(Buffer.alloc(5000, 1)), framed(Buffer.alloc(6000, 2))])
    reader.push(chunk)
    chunk.fill(0)
    const [one, two] = takeAll(reader)
    t.equal(one?.buffer, two?.buffer)
    t.same([one?.length, one?.at(-1), two?.length, two?.at(-1)], [5000, 1, 6000, 2])
    const large = framed(Buffer.alloc(100_000, 1))
    for (let at = 0; at < large.length; at += 10_000) reader.push(Buffer.from(large.subarray(at, at + 10_000)))
    const frame = reader.take()
    t.equal(frame?.length, 100_000)
    t.equal(frame?.buffer.byteLength, 100_000, 'exactly its size')
  },
)

t.test('a frame size that is negative or above the limit fails as soon as the size is read', async (t) => {
  for (const size of [-1, -2147483648, 1001, 2147483647]) {
    const reader = new FrameReader(1000)
    const bytes = Buffer.alloc(4)
    bytes.writeInt32BE(size)
    reader.push(bytes.subarray(0, 3))
    t.equal(reader.nextSize(), undefined)
    reader.push(bytes.subarray(3))
    t.throws(() => reader.nextSize(), FrameError)
  }
  const reader = new FrameReader(1000)
  reader.push(framed(Buffer.alloc(1000)))
  t.equal(reader.take()?.length, 1000, 'the limit itself is accepted')
})

t.test('the start of an HTTP request or of a TLS handshake is recognized as not being a Kafka frame', async (t) => {
  for (const [bytes, expected] of [
    [Buffer.from('GET / HTTP/1.1'), /looks like HTTP/],
    [Buffer.from([0x16, 0x03, 0x01, 0x02, 0x00]), /looks like TLS/],
  ] as const) {
    const reader = new FrameReader(1000)
    reader.push(bytes)
    t.throws(() => reader.take(), expected)
  }
})

t.test(
  'a size prefix of 100 MB followed by only a few bytes does not make the reader allocate memory for the whole frame',
  async (t) => {
    const announced = Buffer.alloc(4)
    announced.writeInt32BE(100_000_000)
    const before = process.memoryUsage().arrayBuffers
    const readers = Array.from({ length: 1000 }, () => {
      const reader = new FrameReader(104857600)
      reader.push(Buffer.from(announced))
      reader.push(Buffer.alloc(1000))
      t.equal(reader.take(), undefined)
      return reader
    })
    const grown = process.memoryUsage().arrayBuffers - before
    t.ok(grown < 10_000_000, `${grown} bytes for ${readers.length} announcements`)
  },
)

t.test('the API key of the next frame is known as soon as its two bytes have arrived', async (t) => {
  for (const isSizeRead of [false, true]) {
    const reader = new FrameReader(1000)
    const keys = [...framed(Buffer.from([1, 2, 3]))].map((byte) => {
      reader.push(Buffer.from([byte]))
      if (isSizeRead) reader.nextSize()
      return reader.peekApiKey()
    })
    t.strictSame(keys, [...Array(5).fill(undefined), 0x0102, 0x0102])
  }
})
