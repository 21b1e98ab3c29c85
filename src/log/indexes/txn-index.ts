import { crc32c } from '../../../protocol/checksum.ts'
import { readInt64, writeInt64 } from '../../../protocol/records/integers.ts'
import type { Disk } from '../../base/disk.ts'
import { isBadBlock } from '../damage/bad-blocks.ts'

export const TXN_ENTRY_BYTES = 34
const VERSION = 0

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
 * file is created only if there is an entry to write.
 */
export class TxnIndex {
  path: string
  /** The CRC-32C of the file as it was read or last written. It is undefined for a file without entries. */
  checksum: number | undefined
  readonly #disk: Disk
  #entries: AbortedTxn[] | undefined
  #persisted = 0
  #unsynced = false

  constructor(disk: Disk, path: string, fresh: boolean) {
    this.#disk = disk
    this.path = path
    if (fresh) this.#entries = []
  }

  entries(): readonly AbortedTxn[] {
    return this.#all()
  }

  append(entry: AbortedTxn): void {
    this.#all().push(entry)
  }

  /**
   * Checks the transaction index file for damage. Every entry must be complete and have a known version, and the
   * entries must be in increasing order of last offset, from `baseOffset` on. If the check fails, the segment must be
   * recovered.
   */
  isSane(baseOffset: number): boolean {
    let bytes: Buffer
    try {
      bytes = this.#read()
    } catch (error) {
      if (!isBadBlock(error)) throw error
      return false
    }
    if (bytes.length % TXN_ENTRY_BYTES !== 0) return false
    let last = baseOffset - 1
    for (let at = 0; at < bytes.length; at += TXN_ENTRY_BYTES) {
      const { lastOffset } = decode(bytes, at)
      if (bytes.readInt16BE(at) !== VERSION || lastOffset <= last) return false
      last = lastOffset
    }
    // A second read could meet a bad block, when nothing can rebuild the index at once.
    if (this.#entries === undefined) this.#take(bytes)
    return true
  }

  clear(): void {
    this.#entries = []
    this.#persisted = 0
  }

  /** Removes the transactions whose abort markers are at or above `offset`. */
  truncateTo(offset: number): void {
    const entries = this.#all()
    const kept = entries.findIndex((entry) => entry.lastOffset >= offset)
    if (kept < 0) return
    entries.length = kept
    this.#persisted = Math.min(this.#persisted, kept)
  }

  /** Writes the entries that are not in the index file yet. */
  persist(): void {
    const entries = this.#entries
    if (entries === undefined) return
    const bytes = encodeTxnIndex(entries)
    this.checksum = checksumOf(bytes)
    if (entries.length === 0 && !this.#disk.exists(this.path)) return
    const file = this.#disk.open(this.path, { create: true })
    try {
      const size = bytes.length
      if (this.#persisted === entries.length && file.size() === size) return
      if (file.size() < this.#persisted * TXN_ENTRY_BYTES) this.#persisted = 0
      const from = this.#persisted * TXN_ENTRY_BYTES
      if (from < size) file.write(from, [bytes.subarray(from)])
      file.truncate(size)
      this.#persisted = entries.length
      this.#unsynced = size > 0
      // A power failure may bring a removed file back.
      if (size === 0) file.sync()
    } finally {
      file.close()
    }
    // A start takes an empty file for damage.
    if (entries.length === 0) this.#disk.remove(this.path)
  }

  async sync(): Promise<void> {
    if (!this.#unsynced) return
    this.#unsynced = false
    const file = this.#disk.open(this.path)
    try {
      await file.syncAsync()
    } finally {
      file.close()
    }
  }

  #all(): AbortedTxn[] {
    return this.#entries ?? this.#take(this.#read())
  }

  #read(): Buffer {
    return this.#disk.exists(this.path) ? this.#disk.readFile(this.path) : Buffer.alloc(0)
  }

  #take(bytes: Buffer): AbortedTxn[] {
    const entries = decodeTxnIndex(bytes)
    this.checksum = checksumOf(bytes)
    this.#entries = entries
    this.#persisted = entries.length
    return entries
  }
}

const checksumOf = (bytes: Buffer): number | undefined => (bytes.length > 0 ? crc32c(bytes) : undefined)

export function encodeTxnIndex(entries: readonly AbortedTxn[]): Buffer {
  const bytes = Buffer.allocUnsafe(entries.length * TXN_ENTRY_BYTES)
  for (const [i, entry] of entries.entries()) encode(entry, bytes, i * TXN_ENTRY_BYTES)
  return bytes
}

export function decodeTxnIndex(bytes: Buffer): AbortedTxn[] {
  const entries: AbortedTxn[] = []
  for (let at = 0; at + TXN_ENTRY_BYTES <= bytes.length; at += TXN_ENTRY_BYTES) entries.push(decode(bytes, at))
  return entries
}

function encode(entry: AbortedTxn, into: Buffer, at: number): void {
  into.writeInt16BE(VERSION, at)
  writeInt64(into, entry.producerId, at + 2)
  writeInt64(into, entry.firstOffset, at + 10)
  writeInt64(into, entry.lastOffset, at + 18)
  writeInt64(into, entry.lastStableOffset, at + 26)
}

function decode(from: Buffer, at: number): AbortedTxn {
  return {
    producerId: readInt64(from, at + 2),
    firstOffset: readInt64(from, at + 10),
    lastOffset: readInt64(from, at + 18),
    lastStableOffset: readInt64(from, at + 26),
  }
}
