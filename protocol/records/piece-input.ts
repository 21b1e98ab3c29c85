import type { Steps } from '../steps.ts'
import { invalidRecord } from './failures.ts'
import { Cursor } from './varint.ts'

/** The maximum number of decompressed bytes that `PieceInput` reads before it pauses to let other work run. */
const MAX_STEP_BYTES = 256 * 1024
/**
 * The reader counts decompressed bytes to decide when to pause for other work. Each chunk counts as at least this many
 * bytes, since even a tiny chunk costs a call to the codec.
 */
const MIN_STEP_BYTES = 512
const EMPTY: Buffer = Buffer.alloc(0)

/** A receiver of bytes. `write` gets the range [start, end) of a buffer that is valid only during that call. */
export interface ByteSink {
  write(bytes: Buffer, start: number, end: number): void
}

/**
 * Reads a decompressor's output, which arrives as a series of buffers ("pieces") that may end in the middle of a
 * record. `fill` and `skip` are generators, which pause between pieces so that the caller can let other work run.
 */
export class PieceInput {
  /**
   * Callers read the decompressed bytes through this cursor. Do not keep its buffer across a call of `fill` or `skip`,
   * which may overwrite the bytes.
   */
  readonly cursor = new Cursor(EMPTY, 0, 0)
  readonly #pieces: Iterator<Buffer>
  /** The most recent buffer of decompressed bytes that the codec has returned. */
  #piece = EMPTY
  /** The position in the current decompressed buffer at which to pause and let other work run. */
  #stepEnd = 0
  /** How many bytes of the current decompressed buffer have been passed to `cursor` so far. */
  #taken = 0
  /** The total size of all buffers that the codec has returned, except the most recent one. */
  #earlierBytes = 0
  #isDone = false

  constructor(pieces: Iterator<Buffer>) {
    this.#pieces = pieces
  }

  /** The number of bytes that can be read from `cursor` without another call of `fill`. */
  get available(): number {
    return this.cursor.end - this.cursor.at
  }

  /** The number of decompressed bytes that have been read so far. */
  get position(): number {
    return this.#earlierBytes + this.#taken - this.available
  }

  /** Frees the memory of the codec. */
  close(): void {
    this.#pieces.return?.()
  }

  /** Makes at least `bytes` decompressed bytes readable through `cursor`, or all remaining bytes if there are fewer. */
  *fill(bytes: number): Steps<void> {
    if (this.available >= bytes || this.#isDone || this.#readInPlace(bytes)) return
    const { cursor } = this
    const parts = [Buffer.from(cursor.buffer.subarray(cursor.at, cursor.end))]
    let have = this.available
    while (have < bytes) {
      if (this.#taken === this.#stepEnd) {
        if (!this.#nextStep()) break
        yield Math.max(this.#stepEnd - this.#taken, MIN_STEP_BYTES)
        if (have === 0 && this.#readInPlace(bytes)) return
      }
      const part = this.#piece.subarray(this.#taken, Math.min(this.#taken + bytes - have, this.#stepEnd))
      if (part.length > 0) parts.push(Buffer.from(part))
      this.#taken += part.length
      have += part.length
    }
    this.#point(parts.length === 1 ? parts[0]! : Buffer.concat(parts), 0, have)
  }

  /**
   * Advances past the next `bytes` bytes, and writes them to `sink` if one is given. Throws a ProtocolError with
   * INVALID_RECORD if the data ends before that.
   */
  *skip(bytes: number, sink?: ByteSink): Steps<void> {
    const { cursor } = this
    for (let left = bytes; left > 0;) {
      if (this.available === 0) yield* this.fill(1)
      const part = Math.min(left, this.available)
      if (part === 0) throw invalidRecord('truncated record')
      sink?.write(cursor.buffer, cursor.at, cursor.at + part)
      cursor.at += part
      left -= part
    }
  }

  /**
   * Tries to make the next `bytes` bytes readable without copying them. This works only if they all lie in the latest
   * buffer of decompressed data.
   */
  #readInPlace(bytes: number): boolean {
    const start = this.#taken - this.available
    if (start < 0 || this.#stepEnd - start < bytes) return false
    this.#point(this.#piece, start, this.#stepEnd)
    this.#taken = this.#stepEnd
    return true
  }

  #nextStep(): boolean {
    if (this.#stepEnd === this.#piece.length) {
      const next = this.#pieces.next()
      this.#isDone = next.done === true
      this.#earlierBytes += this.#stepEnd
      this.#piece = this.#isDone ? EMPTY : next.value
      this.#taken = 0
    }
    this.#stepEnd = Math.min(this.#taken + MAX_STEP_BYTES, this.#piece.length)
    return !this.#isDone
  }

  #point(buffer: Buffer, at: number, end: number): void {
    this.cursor.buffer = buffer
    this.cursor.at = at
    this.cursor.end = end
  }
}
