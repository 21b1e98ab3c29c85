import { writeSync, writevSync } from 'node:fs'
import type net from 'node:net'
import { areInMemory, bytesOf, type Chunk, type FileRange, isFileRange } from '../chunks.ts'
import { sendRange } from './range-sender.ts'
import { hasSendfile } from './sendfile.ts'
import { MIN_STEP_BYTES } from './steps.ts'

/**
 * A socket write of up to this size is not worth splitting. A larger write may be split into pieces, so that the event
 * loop can serve other connections in between.
 */
const WHOLE_BYTES = 2 * MIN_STEP_BYTES

/**
 * The smallest range of a log file that is sent with sendfile. A smaller range is read into memory and then written to
 * the socket, because that copy costs less than the system calls that sendfile needs.
 */
const MIN_RANGE_BYTES = 128 * 1024

/**
 * An entry in the send queue: either bytes to send, or a callback to run once the bytes before it have been written.
 */
type Part = Chunk | (() => void)

const isRange = (part: Part | undefined): part is FileRange => typeof part === 'object' && isFileRange(part)

/**
 * Writes to a socket. Large data is split into several writes ("steps"), so that the event loop can serve other
 * connections in between.
 */
export class SocketWriter {
  readonly #socket: net.Socket
  readonly #fd: number | undefined
  readonly #stepBytes: (waitedMs: number) => number
  /**
   * The queue of data that has not been written to the socket yet. Each write's `onTaken` callback is queued directly
   * after that write's bytes.
   */
  readonly #backlog: Part[] = []
  /** A TLS socket keeps a buffer as large as its largest write, for as long as it is open. */
  readonly #pieceBytes: number
  #backlogBytes = 0
  /** True if closing the socket has been postponed because file data is still queued for sending. */
  #isEnding = false
  /** True if the most recent write was large, which means that it had more than WHOLE_BYTES bytes. */
  isBulk = false
  /** Called when the operating system has accepted all queued bytes. */
  onDrain: () => void = () => {}

  /**
   * Creates a writer for a connected socket.
   *
   * @param stepBytes returns the size limit of the next write, given the time since the previous write
   * @param fd the descriptor of a plain TCP socket. While nothing is queued, data is written directly to this
   * descriptor, bypassing Node's stream.
   */
  constructor(socket: net.Socket, stepBytes: (waitedMs: number) => number, fd?: number) {
    this.#fd = fd
    this.#stepBytes = stepBytes
    this.#socket = socket
    this.#pieceBytes = 'encrypted' in socket ? MIN_STEP_BYTES : Number.POSITIVE_INFINITY
  }

  get queuedBytes(): number {
    return this.#backlogBytes + this.#socket.writableLength
  }

  /**
   * Queues the chunks for sending, as `Socket.write` describes. Returns false if the caller should wait for `onDrain`.
   */
  write(chunks: readonly Chunk[], onTaken?: () => void): boolean {
    if (!this.#isOpen() || this.#isEnding) return true
    const bytes = bytesOf(chunks)
    this.isBulk = bytes > WHOLE_BYTES
    const isFirst = this.#backlog.length === 0
    if (isFirst && (!this.isBulk || bytes <= this.#stepBytes(0)) && areInMemory(chunks)) {
      this.#send(chunks, onTaken)
    } else {
      for (const chunk of chunks) this.#backlog.push(chunk)
      if (onTaken !== undefined) this.#backlog.push(onTaken)
      this.#backlogBytes += bytes
      if (isFirst) this.#step(MIN_STEP_BYTES)
    }
    return this.queuedBytes < this.#socket.writableHighWaterMark
  }

  /**
   * Returns whether a file range of this size can be sent with sendfile, and is large enough for that to be cheaper
   * than sending a buffer.
   */
  acceptsRange(bytes: number): boolean {
    return this.#fd !== undefined && bytes >= MIN_RANGE_BYTES && hasSendfile()
  }

  /** Sends all queued bytes, then closes. */
  end(): void {
    this.#isEnding ||= this.#backlog.some(isRange)
    if (this.#isEnding) {
      // Allow a half-open socket. Otherwise Node would end the socket as soon as the peer closes its side, even while a
      // file range is still being sent.
      this.#socket.allowHalfOpen = true
      return
    }
    this.#step(Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY)
    this.#socket.destroySoon()
  }

  #isOpen(): boolean {
    return !this.#socket.destroyed && !this.#socket.writableEnded
  }

  #step(maxBytes: number, pieceBytes = this.#pieceBytes): void {
    if (!this.#isOpen() || this.#backlog.length === 0) return
    const [first] = this.#backlog
    if (isRange(first)) {
      void this.#sendRange(first)
      return
    }
    const parts = this.#take(Math.min(maxBytes, pieceBytes))
    const isLast = this.#backlog.length === 0
    this.#send(
      parts.filter((part) => typeof part !== 'function'),
      () => {
        for (const part of parts) if (typeof part === 'function') part()
        const takenMs = performance.now()
        if (this.#isEnding && this.#backlog.length === 0) this.#socket.destroySoon()
        else if (isLast) process.nextTick(this.onDrain)
        else if (isRange(this.#backlog[0])) this.#step(maxBytes)
        else if (maxBytes > pieceBytes) this.#step(maxBytes - pieceBytes)
        else setImmediate(() => this.#step(this.#stepBytes(performance.now() - takenMs)))
      },
    )
  }

  /**
   * Sends the file range that is at the front of `#backlog`. The range stays in `#backlog` until it has been sent
   * completely, so that later writes are queued behind the range.
   */
  async #sendRange(range: FileRange): Promise<void> {
    await sendRange(this.#socket, this.#fd, range, (bytes) => {
      this.#backlogBytes -= bytes
    })
    // The file range has been sent, but `#step` may still have to call `onDrain` or close the socket. `#step` does
    // nothing if the backlog is empty, so replace the range with a no-op instead of removing it.
    this.#backlog[0] = () => {}
    this.#step(MIN_STEP_BYTES)
  }

  /**
   * Removes and returns up to `maxBytes` from the front of the send queue. The queue holds buffers, write callbacks and
   * file ranges. This method takes only the buffers and callbacks before the first file range.
   */
  #take(maxBytes: number): (Uint8Array | (() => void))[] {
    const parts: (Uint8Array | (() => void))[] = []
    let room = maxBytes
    let wholeParts = 0
    for (const part of this.#backlog) {
      if (isRange(part)) break
      const bytes = typeof part === 'function' ? 0 : Math.min(part.length, room)
      room -= bytes
      this.#backlogBytes -= bytes
      if (typeof part !== 'function' && bytes < part.length) {
        parts.push(part.subarray(0, bytes))
        this.#backlog[wholeParts] = part.subarray(bytes)
        break
      }
      parts.push(part)
      wholeParts++
    }
    this.#backlog.splice(0, wholeParts)
    return parts
  }

  #send(chunks: readonly Uint8Array[], onTaken: (() => void) | undefined): void {
    const socket = this.#socket
    const isDirect = this.#fd !== undefined && socket.writableLength === 0 && chunks.length > 0
    const rest = isDirect ? withoutFirst(chunks, writeDirectly(this.#fd, chunks)) : chunks
    if (rest.length === 0) {
      onTaken?.()
      return
    }
    const done = onTaken === undefined ? undefined : (error?: Error | null) => void (error || onTaken())
    socket.cork()
    rest.forEach((chunk, place) => void socket.write(chunk, place === rest.length - 1 ? done : undefined))
    socket.uncork()
  }
}

/**
 * Writes to the descriptor without blocking, and returns the number of bytes that the operating system has accepted.
 */
function writeDirectly(fd: number, chunks: readonly Uint8Array[]): number {
  try {
    return chunks.length === 1 ? writeSync(fd, chunks[0]!) : writevSync(fd, chunks)
  } catch {
    // Report 0 bytes written. The caller then retries through Node's stream, which waits if the socket is full and
    // reports any real error.
    return 0
  }
}

function withoutFirst(chunks: readonly Uint8Array[], bytes: number): readonly Uint8Array[] {
  if (bytes === 0) return chunks
  let left = bytes
  for (let at = 0; at < chunks.length; left -= chunks[at++]!.length) {
    if (left < chunks[at]!.length) return [chunks[at]!.subarray(left), ...chunks.slice(at + 1)]
  }
  return []
}
