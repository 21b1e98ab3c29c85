import { assert } from '../base/assert.ts'
import { buffersOf, bytesOf, type Chunk, type FileRange, isFileRange } from '../base/chunks.ts'
import { MemoryFile } from './memory-disk.ts'

/** The unsent remainder of one `write` call on a simulated socket. */
export class QueuedWrite {
  readonly onTaken: (() => void) | undefined
  readonly hasRanges: boolean
  bytes: number
  #chunks: readonly Chunk[]

  constructor(chunks: readonly Chunk[], onTaken: (() => void) | undefined) {
    this.#chunks = chunks
    this.onTaken = onTaken
    this.hasRanges = chunks.some(isFileRange)
    this.bytes = bytesOf(chunks)
  }

  /**
   * Removes and returns up to `limit` unsent bytes. Bytes that come from a file are deliberately not copied, to imitate
   * sendfile(2): if the file is overwritten while the bytes are in transit, the receiver sees the new content.
   */
  take(limit: number): Buffer {
    const [first] = this.#chunks
    const part = isFileRange(first!) ? pagesOf(first, limit) : this.#copy(limit)
    this.bytes -= part.length
    let gone = part.length
    let whole = 0
    while (whole < this.#chunks.length && gone >= this.#chunks[whole]!.length) gone -= this.#chunks[whole++]!.length
    const [next, ...rest] = this.#chunks.slice(whole)
    this.#chunks = next === undefined ? [] : [withoutFirst(next, gone), ...rest]
    return part
  }

  /**
   * Returns a copy of the next unsent bytes. It stops after `limit` bytes, or at the first chunk that is a file range.
   */
  #copy(limit: number): Buffer {
    const range = this.#chunks.findIndex(isFileRange)
    const buffers = buffersOf(range < 0 ? this.#chunks : this.#chunks.slice(0, range))
    return Buffer.concat(buffers, Math.min(limit, bytesOf(buffers)))
  }
}

/**
 * Returns up to `limit` bytes from the start of a file range. The call fails if the file has been closed or truncated.
 */
function pagesOf({ file, position, length }: FileRange, limit: number): Buffer {
  assert(file.underlying instanceof MemoryFile, 'a simulated socket sends only simulated files')
  const pages = file.underlying.pages(position, Math.min(limit, length))
  assert(pages.length === Math.min(limit, length), `${file.path} was truncated while it was being sent`)
  return pages
}

const withoutFirst = (chunk: Chunk, bytes: number): Chunk =>
  isFileRange(chunk)
    ? { ...chunk, position: chunk.position + bytes, length: chunk.length - bytes }
    : chunk.subarray(bytes)
