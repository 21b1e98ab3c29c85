import { DecodeError } from '../../../protocol/errors.ts'
import { type Disk, DiskError, type DiskFile } from '../../base/disk.ts'
import { ForwardingFile } from '../../base/forwarding-file.ts'
import { readLimited } from '../../base/read-limited.ts'

/** The unit in which a disk fails to read. */
const BLOCK_BYTES = 4096
/** Each failed read may take seconds. A disk with more bad blocks than this counts as failed. */
const MAX_BAD_BLOCKS = 64
/** Zeros would often equal the first or last bytes of a batch, which would then pass as readable. */
const UNREAD_BYTE = 0xa5

export const isBadBlock = (error: unknown): error is DiskError => error instanceof DiskError && error.code === 'EIO'

export const isUndecodable = (error: unknown): error is DecodeError => error instanceof DecodeError

/** Reads a file that the node can do without. @throws DecodeError for a bad block, as for any other damage */
export function readOrDamage(disk: Disk, path: string, maxBytes?: number): Buffer {
  try {
    return readLimited(disk, path, maxBytes)
  } catch (error) {
    throw isBadBlock(error) ? new DecodeError(error.message) : error
  }
}

/**
 * A segment file whose bad blocks read as bytes that are no batch. They are then repaired like any other damage, and
 * cost no log directory. A block that has failed twice is not tried again while the file is open.
 */
export class SalvagingFile extends ForwardingFile {
  readonly #badOfDisk: Set<string>
  readonly #maxBad: number
  #bad: Set<number> | undefined

  /** `badOfDisk` collects the bad blocks of all files that share the limit. */
  constructor(file: DiskFile, badOfDisk = new Set<string>(), maxBad = MAX_BAD_BLOCKS) {
    super(file)
    this.#maxBad = maxBad
    this.#badOfDisk = badOfDisk
  }

  override read(position: number, into: Uint8Array): number {
    try {
      if (!this.#touchesBad(position, into)) return super.read(position, into)
    } catch (error) {
      if (!isBadBlock(error)) throw error
    }
    let bytes = 0
    for (const [at, block] of this.#blocks(position, into)) {
      try {
        bytes += this.#touchesBad(at, block) ? block.fill(UNREAD_BYTE).length : super.read(at, block)
      } catch (error) {
        bytes += this.#giveUp(at, block, error)
      }
    }
    return bytes
  }

  override async readAsync(position: number, into: Uint8Array): Promise<number> {
    try {
      if (!this.#touchesBad(position, into)) return await super.readAsync(position, into)
    } catch (error) {
      if (!isBadBlock(error)) throw error
    }
    let bytes = 0
    for (const [at, block] of this.#blocks(position, into)) {
      if (this.#touchesBad(at, block)) bytes += block.fill(UNREAD_BYTE).length
      else bytes += await super.readAsync(at, block).catch((error: unknown) => this.#giveUp(at, block, error))
    }
    return bytes
  }

  get hasBadBlocks(): boolean {
    return this.#bad !== undefined
  }

  *#blocks(position: number, into: Uint8Array): Generator<[number, Uint8Array]> {
    const end = Math.min(position + into.length, this.size())
    for (let at = position; at < end; at = blockOf(at) + BLOCK_BYTES)
      yield [at, into.subarray(at - position, Math.min(blockOf(at) + BLOCK_BYTES, end) - position)]
  }

  #touchesBad(position: number, { length }: Uint8Array): boolean {
    if (this.#bad === undefined) return false
    for (let at = blockOf(position); at < position + length; at += BLOCK_BYTES) if (this.#bad.has(at)) return true
    return false
  }

  #giveUp(position: number, block: Uint8Array, error: unknown): number {
    if (!isBadBlock(error) || this.#badOfDisk.add(`${this.path} ${blockOf(position)}`).size > this.#maxBad) throw error
    this.#bad ??= new Set()
    this.#bad.add(blockOf(position))
    return block.fill(UNREAD_BYTE).length
  }

  override write(position: number, buffers: readonly Uint8Array[]): void {
    this.#bad?.delete(blockOf(position))
    super.write(position, buffers)
  }

  override truncate(size: number): void {
    this.#bad = undefined
    super.truncate(size)
  }
}

const blockOf = (position: number): number => position - (position % BLOCK_BYTES)
