import { readInt64, writeInt64 } from '../../../../protocol/records/integers.ts'
import { countWhile } from '../../../base/count-while.ts'
import { type Disk, DiskError, isUnreadable, syncFile, unless, withFile } from '../../../base/disk.ts'
import { isBadBlock } from '../../files/bad-blocks.ts'
import { type IndexMemory, indexMemory } from './index-memory.ts'
import { checksumAfter, TxnIndexBlock } from './txn-index-block.ts'

export const TXN_ENTRY_BYTES = 34
const VERSION = 0
const LAST_OFFSET_AT = 18
const BLOCK_ENTRIES = 4096
const BLOCK_BYTES = BLOCK_ENTRIES * TXN_ENTRY_BYTES

/** An aborted transaction: its records lie in [firstOffset, lastOffset], and its abort marker is at lastOffset. */
export interface AbortedTxn {
  producerId: number
  firstOffset: number
  lastOffset: number
  /**
   * The partition's last stable offset when the abort marker was written. All later index entries are for transactions
   * that begin at or above this offset, so a fetch of lower offsets can skip those entries.
   */
  lastStableOffset: number
}

/**
 * Manages a segment's `.txnindex` file, which lists the aborted transactions whose abort markers are in that segment.
 * As with the other indexes, new entries are kept in memory and are written to the file when the segment is closed. The
 * file is created only if there is an entry to write. Written entries count towards the memory limit of all
 * indexes, and are read again block by block.
 */
export class TxnIndex {
  path: string
  /** The CRC-32C of the file as it was read or last written. It is undefined for a file without entries. */
  checksum: number | undefined
  readonly #disk: Disk
  readonly #memory: IndexMemory
  #blocks: TxnIndexBlock[] | undefined
  #persisted = 0
  #unsynced = false
  /** Set when a change has met damage. Each read then throws it, which has the index rebuilt. */
  #damage: DiskError | undefined

  constructor(disk: Disk, path: string, fresh: boolean, memory = indexMemory) {
    this.#disk = disk
    this.#memory = memory
    this.path = path
    if (fresh) this.#blocks = []
  }

  get count(): number {
    const last = this.#all().at(-1)
    return last === undefined ? 0 : (last.position + last.sizeBytes) / TXN_ENTRY_BYTES
  }

  /** @throws DiskError if the entry has left the memory, and the file no longer has it */
  at(entry: number): AbortedTxn | undefined {
    if (this.#damage !== undefined) throw this.#damage
    if (entry >= this.count) return undefined
    return decode(this.#load(Math.floor(entry / BLOCK_ENTRIES)), (entry % BLOCK_ENTRIES) * TXN_ENTRY_BYTES)
  }

  /** Yields the transactions whose abort markers are at or above `offset`. */
  *from(offset: number): Generator<AbortedTxn, void, undefined> {
    for (let entry = this.#countBelow(offset); entry < this.count; entry++) yield this.at(entry)!
  }

  /** Returns all entries as objects, which no memory limit counts. A serving node uses `from`. */
  entries(): readonly AbortedTxn[] {
    return Array.from({ length: this.count }, (_, entry) => this.at(entry)!)
  }

  append(entry: AbortedTxn): void {
    this.#change(() => {
      const { count } = this
      const blocks = this.#all()
      const at = (count % BLOCK_ENTRIES) * TXN_ENTRY_BYTES
      if (at === 0) blocks.push(new TxnIndexBlock(this.#memory, count * TXN_ENTRY_BYTES))
      const last = blocks.at(-1)!
      this.#load(blocks.length - 1)
      encode(entry, last.resize(at + TXN_ENTRY_BYTES), at)
      last.lastOffset = entry.lastOffset
    })
  }

  #change(change: () => void): void {
    try {
      if (this.#damage === undefined) change()
    } catch (error) {
      if (!isUnreadable(error)) throw error
      this.#giveUp(error)
    }
  }

  /** The log has all that the index has, so it stays online. One invalid entry tells a start and the scrubber. */
  #giveUp(damage: DiskError): void {
    this.clear()
    this.#damage = damage
    const block = new TxnIndexBlock(this.#memory, 0)
    block.resize(TXN_ENTRY_BYTES).fill(0xff)
    block.lastOffset = Number.POSITIVE_INFINITY
    this.#blocks = [block]
  }

  /**
   * Checks the transaction index file for damage. Every entry must be complete and have a known version, and the
   * entries must be in increasing order of last offset, from `baseOffset` on. If the check fails, the segment must be
   * recovered.
   */
  isSane(baseOffset: number): boolean {
    let last = baseOffset - 1
    const isValid = (bytes: Buffer): boolean => {
      if (bytes.length % TXN_ENTRY_BYTES !== 0) return false
      for (let at = 0; at < bytes.length; at += TXN_ENTRY_BYTES) {
        const lastOffset = readInt64(bytes, at + LAST_OFFSET_AT)
        if (bytes.readInt16BE(at) !== VERSION || lastOffset <= last) return false
        last = lastOffset
      }
      return true
    }
    // The entries stay while there is room: a second read could meet a bad block, when nothing can rebuild the index.
    return unless(isBadBlock, false, () => this.#readAll(isValid))
  }

  clear(): void {
    this.release()
    this.#blocks = []
    this.#persisted = 0
    this.#damage = undefined
  }

  /** Frees the memory of the entries that are in the file. */
  release(): void {
    for (const block of this.#blocks ?? []) block.release()
  }

  /** Removes the transactions whose abort markers are at or above `offset`. */
  truncateTo(offset: number): void {
    this.#change(() => {
      const kept = this.#countBelow(offset)
      if (kept === this.count) return
      const blocks = this.#all()
      for (const block of blocks.splice(Math.ceil(kept / BLOCK_ENTRIES))) block.release()
      if (kept % BLOCK_ENTRIES > 0) {
        const last = blocks.at(-1)!
        last.lastOffset = this.at(kept - 1)!.lastOffset
        last.resize((kept % BLOCK_ENTRIES) * TXN_ENTRY_BYTES)
      }
      this.#persisted = Math.min(this.#persisted, kept)
    })
  }

  /** Writes the entries that are not in the index file yet. */
  persist(): void {
    this.#change(() => this.#persist())
    // If it was the write that has failed, it fails again here.
    if (this.#damage !== undefined) this.#persist()
  }

  #persist(): void {
    const blocks = this.#blocks
    if (blocks === undefined) return
    const { count } = this
    if (count === 0) this.checksum = undefined
    if (count === 0 && !this.#disk.exists(this.path)) return
    const file = this.#disk.open(this.path, { create: true })
    try {
      const size = count * TXN_ENTRY_BYTES
      if (this.#persisted === count && file.size() === size) return
      if (file.size() < this.#persisted * TXN_ENTRY_BYTES) this.#persisted = 0
      for (let index = Math.floor(this.#persisted / BLOCK_ENTRIES); index < blocks.length; index++) {
        const block = blocks[index]!
        const bytes = this.#load(index).subarray(0, block.sizeBytes)
        const from = Math.max(0, this.#persisted * TXN_ENTRY_BYTES - block.position)
        if (from < bytes.length) file.write(block.position + from, [bytes.subarray(from)])
        block.stored(bytes, blocks[index - 1])
      }
      file.truncate(size)
      this.checksum = blocks.at(-1)?.checksum
      this.#persisted = count
      this.#unsynced = size > 0
      // A power failure may bring a removed file back.
      if (size === 0) file.sync()
    } finally {
      file.close()
    }
    // A start takes an empty file for damage.
    if (count === 0) this.#disk.remove(this.path)
  }

  sync(): Promise<void> {
    if (!this.#unsynced) return Promise.resolve()
    this.#unsynced = false
    return syncFile(this.#disk, this.path)
  }

  #countBelow(offset: number): number {
    const blocks = this.#all()
    const index = countWhile(blocks.length, (at) => blocks[at]!.lastOffset < offset)
    if (index === blocks.length) return this.count
    const first = index * BLOCK_ENTRIES
    return (
      first + countWhile(blocks[index]!.sizeBytes / TXN_ENTRY_BYTES, (at) => this.at(first + at)!.lastOffset < offset)
    )
  }

  #all(): TxnIndexBlock[] {
    if (this.#blocks === undefined) this.#readAll(() => true)
    return this.#blocks!
  }

  /** Returns whether all blocks of the file are valid. If so, an index that is not loaded yet takes them. */
  #readAll(isValid: (bytes: Buffer) => boolean): boolean {
    const blocks: TxnIndexBlock[] = []
    const size = this.#disk.stat(this.path)?.size ?? 0
    for (let position = 0; position < size; position += BLOCK_BYTES) {
      const bytes = this.#read(position, Math.min(BLOCK_BYTES, size - position))
      if (!isValid(bytes)) return false
      const end = bytes.length - (bytes.length % TXN_ENTRY_BYTES)
      if (end === 0) break
      const block = new TxnIndexBlock(this.#memory, position)
      block.stored(bytes.subarray(0, end), blocks.at(-1))
      block.lastOffset = decode(bytes, end - TXN_ENTRY_BYTES).lastOffset
      blocks.push(block)
    }
    if (this.#blocks !== undefined) return true
    this.#blocks = blocks
    this.checksum = blocks.at(-1)?.checksum
    this.#persisted = this.count
    return true
  }

  /** Returns the buffer of a block. One that is read again is verified, since a wrong entry hides committed records. */
  #load(index: number): Buffer {
    const blocks = this.#all()
    const block = blocks[index]!
    if (block.buffer !== undefined) return block.buffer
    const bytes = this.#read(block.position, block.sizeBytes)
    if (checksumAfter(blocks[index - 1], bytes) !== block.checksum)
      throw new DiskError('EIO', `${this.path} does not match its checksum`)
    block.stored(bytes, blocks[index - 1])
    return bytes
  }

  #read(position: number, length: number): Buffer {
    const bytes = Buffer.alloc(length)
    return withFile(this.#disk.open(this.path, { readOnly: true }), (file) =>
      bytes.subarray(0, file.read(position, bytes)),
    )
  }
}

export function encodeTxnIndex(entries: readonly AbortedTxn[]): Buffer {
  const bytes = Buffer.allocUnsafe(entries.length * TXN_ENTRY_BYTES)
  for (const [i, entry] of entries.entries()) encode(entry, bytes, i * TXN_ENTRY_BYTES)
  return bytes
}

export const decodeTxnIndex = (bytes: Buffer): AbortedTxn[] => [...abortsFrom(bytes, Number.NEGATIVE_INFINITY)]

/** Yields the entries of an index file whose abort markers are at or above `offset`. */
export function* abortsFrom(bytes: Buffer, offset: number): Generator<AbortedTxn, void, undefined> {
  const count = Math.floor(bytes.length / TXN_ENTRY_BYTES)
  const at = (entry: number): AbortedTxn => decode(bytes, entry * TXN_ENTRY_BYTES)
  for (let entry = countWhile(count, (one) => at(one).lastOffset < offset); entry < count; entry++) yield at(entry)
}

function encode(entry: AbortedTxn, into: Buffer, at: number): void {
  into.writeInt16BE(VERSION, at)
  writeInt64(into, entry.producerId, at + 2)
  writeInt64(into, entry.firstOffset, at + 10)
  writeInt64(into, entry.lastOffset, at + LAST_OFFSET_AT)
  writeInt64(into, entry.lastStableOffset, at + 26)
}

function decode(from: Buffer, at: number): AbortedTxn {
  return {
    producerId: readInt64(from, at + 2),
    firstOffset: readInt64(from, at + 10),
    lastOffset: readInt64(from, at + LAST_OFFSET_AT),
    lastStableOffset: readInt64(from, at + 26),
  }
}
