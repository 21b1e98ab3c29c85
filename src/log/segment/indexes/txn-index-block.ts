import { crc32c } from '../../../../protocol/checksum.ts'
import { withRoom } from './index-file.ts'
import type { IndexMemory, Releasable } from './index-memory.ts'

/** A part of a transaction index, in the format of its file. Once it is stored there, it may leave the memory. */
export class TxnIndexBlock implements Releasable {
  readonly position: number
  sizeBytes = 0
  /** The offset of the last abort marker, so that a search need not load the block. */
  lastOffset = -1
  /** The CRC-32C of the file up to the end of this block; undefined while the file lacks a change. */
  checksum: number | undefined
  readonly #memory: IndexMemory
  #buffer: Buffer | undefined = Buffer.alloc(0)

  constructor(memory: IndexMemory, position: number) {
    this.#memory = memory
    this.position = position
  }

  /** Begins with the entries. It is undefined if they must be read from the file. */
  get buffer(): Buffer | undefined {
    return this.#buffer
  }

  /** Takes the bytes that the file has for this block, which follows `before`. */
  stored(bytes: Buffer, before: TxnIndexBlock | undefined): void {
    this.#buffer = bytes
    this.sizeBytes = bytes.length
    this.checksum = checksumAfter(before, bytes)
    this.#memory.add(this, bytes.buffer.byteLength)
  }

  /** Changes the size of a loaded block, and returns its buffer. */
  resize(sizeBytes: number): Buffer {
    this.#memory.remove(this)
    this.checksum = undefined
    this.sizeBytes = sizeBytes
    this.#buffer = withRoom(this.#buffer!, sizeBytes)
    return this.#buffer
  }

  release(): void {
    if (this.checksum === undefined) return
    this.#memory.remove(this)
    this.#buffer = undefined
  }
}

export const checksumAfter = (before: TxnIndexBlock | undefined, bytes: Buffer): number =>
  crc32c(bytes, 0, bytes.length, before?.checksum)
