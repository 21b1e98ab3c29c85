import { isProxyHeader, PROXY_HEADER_PROBLEM } from '../../protocol/proxy-header.ts'
import { hold, release, type SlabPool } from '../base/slabs.ts'

/** Length of the size field in front of every request and response. */
export const SIZE_BYTES = 4

/**
 * A frame's full buffer is allocated only once a quarter of the frame has arrived. Otherwise a peer could exhaust
 * memory just by announcing large frames.
 */
export const MAX_ALLOCATION_FACTOR = 4
/**
 * Limits how many bytes of a large frame are read from the socket at once, so that other connections are not delayed.
 */
const MAX_READ_BYTES = 1024 * 1024

/**
 * Thrown if the peer does not use the Kafka protocol, or if a frame is too large. The rest of the stream cannot be
 * read.
 */
export class FrameError extends Error {
  override name = 'FrameError'
}

/** Splits a byte stream into frames. Each frame is an int32 size followed by that many bytes. */
export class FrameReader {
  #maxBytes: number
  /** The configuration key that sets `#maxBytes`. The error message for an oversized frame names this key. */
  #limitKey: string | undefined
  readonly #slabs: SlabPool | undefined
  /**
   * Copies of the bytes from each socket read. Each copy is retained with `hold` (base/slabs.ts), so that the buffer
   * pool does not reuse its memory.
   */
  readonly #chunks: Buffer[] = []
  /** Position of the first unread byte in the first chunk. */
  #start = 0
  /** The number of unread bytes in the received chunks. */
  #waitingBytes = 0
  /** Size of the next frame, or -1 while it is unknown. */
  #size = -1
  /**
   * The buffer for a frame that spans several socket reads. Once this buffer exists, the socket reads the rest of the
   * frame directly into it. Until then, the received bytes wait in `#chunks`.
   */
  #frame: Buffer | undefined
  #filled = 0
  /**
   * True if the buffer for the whole frame was taken from the pool early, before most of the frame had arrived. The
   * pool limits these early allocations, so it must be told when the frame is complete or abandoned.
   */
  #isAhead = false

  /**
   * Creates a reader for frames of up to `maxBytes`. If the buffer pool `slabs` is given, the frames use its memory,
   * and the caller of `take` must release each frame.
   */
  constructor(maxBytes: number, slabs?: SlabPool) {
    this.#maxBytes = maxBytes
    this.#slabs = slabs
  }

  /**
   * Changes the size limit for later frames. `key` is the config key that sets the limit, and is named in the error
   * message for an oversized frame.
   */
  limit(bytes: number, key: string): void {
    this.#maxBytes = bytes
    this.#limitKey = key
  }

  /** Bytes received and not returned by `take` yet. */
  get bufferedBytes(): number {
    return this.#waitingBytes + this.#filled
  }

  /**
   * Returns the unfilled part of the current frame's buffer, so that the socket can read directly into it. Returns
   * undefined if there is no such buffer, or if it is full.
   */
  space(): Buffer | undefined {
    const frame = this.#frame
    if (frame === undefined || this.#filled === frame.length) return undefined
    return frame.subarray(this.#filled, this.#filled + MAX_READ_BYTES)
  }

  /** Adds received bytes. They are copied, unless they were read directly into the buffer that `space` returned. */
  push(chunk: Buffer): void {
    const rest = this.#frame === undefined ? chunk : chunk.subarray(this.#fill(this.#frame, chunk))
    if (rest.length === 0 || this.#begin(rest)) return
    const copy = this.#allocate(rest.length)
    rest.copy(copy)
    this.#chunks.push(copy)
    this.#waitingBytes += copy.length
    if (this.#size >= 0 && this.#frame === undefined) this.#allocateFrame()
  }

  /**
   * Adds received bytes to the buffer of the incomplete frame. Returns how many bytes of `chunk` belong to that frame.
   */
  #fill(frame: Buffer, chunk: Buffer): number {
    const isThere = chunk.buffer === frame.buffer && chunk.byteOffset === frame.byteOffset + this.#filled
    const bytes = isThere ? chunk.length : chunk.copy(frame, this.#filled)
    this.#filled += bytes
    return bytes
  }

  /**
   * Tries to start assembling a frame that spans several chunks: gets a buffer for the whole frame and copies this
   * first chunk into it. Returns whether the chunk was copied.
   */
  #begin(chunk: Buffer): boolean {
    if (this.#size >= 0 || this.#waitingBytes > 0 || chunk.length < SIZE_BYTES) return false
    const size = chunk.readInt32BE(0)
    const arrived = chunk.length - SIZE_BYTES
    if (size > this.#maxBytes || size <= arrived) return false
    const frame = this.#place(size, arrived)
    if (frame === undefined) return false
    this.#size = size
    this.#frame = frame
    this.#filled = chunk.copy(frame, 0, SIZE_BYTES)
    return true
  }

  /**
   * Returns the size of the next frame, or undefined if its size field has not fully arrived. Throws a FrameError if
   * the size is negative or above the limit.
   */
  nextSize(): number | undefined {
    if (this.#size >= 0) return this.#size
    if (this.#waitingBytes < SIZE_BYTES) return undefined
    const first = this.#chunks[0]!
    const isWhole = first.length - this.#start >= SIZE_BYTES
    const size = isWhole ? first.readInt32BE(this.#start) : this.#peek(Buffer.allocUnsafe(SIZE_BYTES)).readInt32BE(0)
    if (size < 0 || size > this.#maxBytes) throw new FrameError(describeSize(size, this.#maxBytes, this.#limitKey))
    this.#drop(SIZE_BYTES)
    this.#size = size
    this.#allocateFrame()
    return size
  }

  /** Returns the first field of the next frame, whose size must be known and whose first two bytes must have arrived. */
  apiKey(): number {
    return (this.#frame ?? this.#peek(Buffer.allocUnsafe(2))).readInt16BE(0)
  }

  /** Returns the first field of the next frame if it has arrived, and leaves the frame's size unchecked. */
  peekApiKey(): number | undefined {
    if (this.#size >= 0) return this.bufferedBytes < 2 ? undefined : this.apiKey()
    if (this.#waitingBytes < SIZE_BYTES + 2) return undefined
    return this.#peek(Buffer.allocUnsafe(SIZE_BYTES + 2)).readInt16BE(SIZE_BYTES)
  }

  /** Returns what has arrived of the next frame's first `bytes`, and leaves the frame's size unchecked. */
  peekStart(bytes: number): Buffer {
    if (this.#frame !== undefined) return this.#frame.subarray(0, Math.min(bytes, this.#filled))
    const skipped = this.#size >= 0 ? 0 : SIZE_BYTES
    return this.#peek(Buffer.allocUnsafe(Math.min(skipped + bytes, this.#waitingBytes))).subarray(skipped)
  }

  /**
   * Returns the next frame without its size prefix, or undefined if the frame is incomplete. The caller must release
   * the frame's buffer.
   *
   * @throws FrameError if the frame's size is negative or above the limit
   */
  take(): Buffer | undefined {
    const size = this.nextSize()
    if (size === undefined || this.bufferedBytes < size) return undefined
    let frame = this.#frame
    if (frame !== undefined) {
      this.#forgetFrame()
    } else {
      const first = this.#chunks[0]
      if (first !== undefined && first.length - this.#start >= size) {
        // Avoid another copy: frames that arrived in the same socket read share one buffer.
        frame = first.subarray(this.#start, this.#start + size)
        hold(frame)
      } else {
        frame = this.#peek(this.#allocate(size))
      }
      this.#drop(size)
    }
    this.#size = -1
    return frame
  }

  /**
   * Drops all received bytes. The buffer of an incomplete frame is not returned to the buffer pool, because the
   * operating system may still write to that buffer.
   */
  clear(): void {
    this.#forgetFrame()
    this.#forgetChunks()
    this.#size = -1
  }

  #forgetFrame(): void {
    if (this.#isAhead) this.#slabs!.arrived(this.#size)
    this.#isAhead = false
    this.#frame = undefined
    this.#filled = 0
  }

  #forgetChunks(): void {
    for (const chunk of this.#chunks) release(chunk)
    this.#chunks.length = 0
    this.#waitingBytes = 0
    this.#start = 0
  }

  #allocate(bytes: number): Buffer {
    return this.#slabs?.take(bytes) ?? Buffer.allocUnsafe(bytes)
  }

  /**
   * Returns a buffer that can hold the whole frame. New memory is allocated only after a sizable part of the frame has
   * arrived, since the rest may never come. Before that, the result is undefined unless the pool can lend a free
   * buffer.
   */
  #place(size: number, arrived: number): Buffer | undefined {
    if (arrived >= size / MAX_ALLOCATION_FACTOR) return this.#allocate(size)
    // Most of the frame is still missing and may never arrive. So borrow a free buffer from the pool if there is one,
    // but allocate no new memory.
    const slab = this.#slabs?.takeAhead(size)
    this.#isAhead = slab !== undefined
    return slab
  }

  #allocateFrame(): void {
    const size = this.#size
    // The whole frame has already arrived, so no receive buffer is needed.
    if (this.#waitingBytes >= size) return
    const frame = this.#place(size, this.#waitingBytes)
    if (frame === undefined) return
    this.#filled = this.#copyTo(frame)
    this.#frame = frame
    this.#forgetChunks()
  }

  /** Fills `target` with the first unread bytes. */
  #peek(target: Buffer): Buffer {
    this.#copyTo(target)
    return target
  }

  #copyTo(target: Buffer): number {
    let at = 0
    let start = this.#start
    for (const chunk of this.#chunks) {
      at += chunk.copy(target, at, start)
      start = 0
      if (at === target.length) break
    }
    return at
  }

  #drop(bytes: number): void {
    this.#waitingBytes -= bytes
    let end = this.#start + bytes
    let gone = 0
    while (gone < this.#chunks.length && end >= this.#chunks[gone]!.length) {
      release(this.#chunks[gone]!)
      end -= this.#chunks[gone++]!.length
    }
    if (gone === 1) this.#chunks.shift()
    else if (gone > 0) this.#chunks.splice(0, gone)
    this.#start = end
  }
}

/**
 * Returns the error message for an invalid frame size. If the size bytes look like the start of HTTP or TLS traffic,
 * the message says so.
 */
function describeSize(size: number, maxBytes: number, key: string | undefined): string {
  const bytes = Buffer.alloc(SIZE_BYTES)
  bytes.writeInt32BE(size)
  if (isProxyHeader(bytes)) return PROXY_HEADER_PROBLEM
  const limit = `a frame of ${size} bytes; the limit is ${maxBytes}${key === undefined ? '' : ` (${key})`}`
  if (/^(GET|POST|PUT|HEAD|OPTI) ?$/.test(bytes.toString('latin1'))) return `${limit}: this looks like HTTP`
  if (bytes[0] === 0x16 && bytes[1] === 0x03) return `${limit}: this looks like TLS, which this listener does not use`
  return size < 0 ? `a frame of negative size ${size}` : limit
}
