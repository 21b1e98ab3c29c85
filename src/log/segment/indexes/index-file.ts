import { type Disk, type DiskFile, syncFile, unless, withFile } from '../../../base/disk.ts'
import { isBadBlock } from '../../files/bad-blocks.ts'
import { indexMemory, type Releasable } from './index-memory.ts'

/** Number of entries that are read from a file at once. */
const BLOCK_ENTRIES = 4096
const NO_ENTRIES = Buffer.alloc(0)

/**
 * The base class of a segment's indexes. It holds the entries in memory as the file has them, and a subclass knows their
 * fields. Entries have a fixed size, and are added and removed only at the end.
 */
export abstract class IndexFile implements Releasable {
  path: string
  /** True if the disk could not read the entries. The index then has none, like one whose file is missing. */
  hasBadBlock = false
  readonly baseOffset: number
  /** Begins with the entries, once `count` has loaded them. */
  protected bytes: Buffer = NO_ENTRIES
  readonly #disk: Disk
  readonly #entryBytes: number
  #count: number | undefined
  /** The first `#persisted` entries in memory are already in the index file. */
  #persisted = 0
  #unsynced = false
  /** True if the index file holds exactly the entries that are in memory. */
  #isStored = false

  /** Creates the index object. With `fresh`, the index starts empty and any existing file content is ignored. */
  constructor(disk: Disk, path: string, baseOffset: number, entryBytes: number, fresh: boolean) {
    this.#disk = disk
    this.path = path
    this.baseOffset = baseOffset
    this.#entryBytes = entryBytes
    if (fresh) this.#count = 0
  }

  /**
   * Returns whether the slot at position `entry` holds a real index entry, as opposed to the zero padding of a
   * preallocated file.
   */
  protected abstract isEntry(entry: number): boolean

  /**
   * The number of entries in the index. If the entries are not in memory, this getter first reads them from the file.
   */
  get count(): number {
    return this.#count ?? this.#load()
  }

  /** The size in bytes of a closed segment's index file. Getting the size does not load the entries. */
  get sizeBytes(): number {
    if (this.#count === undefined) return this.#disk.stat(this.path)?.size ?? 0
    return this.#count * this.#entryBytes
  }

  /** Adds an entry, and returns its position in `bytes`. */
  protected grow(): number {
    const entry = this.count
    this.#changed()
    this.bytes = withRoom(this.bytes, (entry + 1) * this.#entryBytes)
    this.#count = entry + 1
    return entry * this.#entryBytes
  }

  protected cut(count: number): void {
    this.#count = Math.min(this.count, count)
    this.#changed()
    this.#persisted = Math.min(this.#persisted, count)
  }

  clear(): void {
    this.#count = 0
    this.#persisted = 0
    this.#changed()
  }

  #changed(): void {
    if (!this.#isStored) return
    this.#isStored = false
    indexMemory.remove(this)
  }

  #stored(): void {
    this.#isStored = true
    indexMemory.add(this, this.sizeBytes)
  }

  /** Frees the memory of a closed segment's index. The entries are read from the file again when they are needed. */
  release(): void {
    if (!this.#isStored) return
    this.#changed()
    this.#count = undefined
    this.#persisted = 0
    this.bytes = NO_ENTRIES
  }

  /**
   * Prepares for appends, and creates the file if it is missing. Apache Kafka extends the file to its maximum size, which
   * takes that space where files are not sparse, as on Windows.
   */
  open(): void {
    this.#changed()
    this.#write(() => {})
  }

  /**
   * Writes the buffered entries to the file, and cuts off the unused space. This can safely wait until the segment is
   * closed, because crash recovery rebuilds the active segment's indexes.
   */
  trim(): void {
    const { count } = this
    const [from, to] = [this.#persisted * this.#entryBytes, count * this.#entryBytes]
    this.#write((file) => {
      if (from < to) file.write(from, [this.bytes.subarray(from, to)])
      this.#persisted = count
      file.truncate(to)
    })
    this.#stored()
  }

  /**
   * Removes the index file, so that the index is rebuilt from the segment when the broker restarts. The entries stay in
   * memory.
   */
  discard(): void {
    this.#changed()
    this.#disk.remove(this.path)
    this.#persisted = 0
  }

  /**
   * Syncs the file to disk if the file has changed since the last sync. An empty index needs no sync, because a lost
   * index file is also read as an empty index.
   */
  async sync(): Promise<void> {
    if (!this.#unsynced || this.count === 0) return
    this.#unsynced = false
    await syncFile(this.#disk, this.path)
  }

  #write(action: (file: DiskFile) => void): void {
    withFile(this.#disk.open(this.path, { create: true }), (file) => {
      action(file)
      this.#unsynced = true
    })
  }

  /**
   * Reads only the last entry of the index file, or returns undefined if the file is empty. Use it only for a closed
   * segment, because the active segment's index file lacks entries, or ends in Apache Kafka's padding.
   */
  protected readLastSlot(): Buffer | undefined {
    if (!this.#disk.exists(this.path)) return undefined
    const read = (file: DiskFile): Buffer | undefined => {
      const slots = Math.floor(file.size() / this.#entryBytes)
      if (slots === 0) return undefined
      const slot = Buffer.alloc(this.#entryBytes)
      file.read((slots - 1) * this.#entryBytes, slot)
      return slot
    }
    return withFile(this.#disk.open(this.path, { readOnly: true }), (file) =>
      unless(isBadBlock, undefined, () => read(file)),
    )
  }

  /** Whether the entries are in memory. */
  protected get isLoaded(): boolean {
    return this.#count !== undefined
  }

  #load(): number {
    let count = this.#readEntries()
    while (count > 0 && !this.isEntry(count - 1)) count--
    this.#persisted = count
    this.#count = count
    this.#stored()
    return count
  }

  /**
   * Reads the index file into memory, and returns the number of entries read. A preallocated file ends in zero padding,
   * so the count may include all-zero entries, which the caller must drop.
   */
  #readEntries(): number {
    const size = this.#disk.stat(this.path)?.size ?? 0
    const slots = Math.floor(size / this.#entryBytes)
    if (slots === 0) return 0
    const file = this.#disk.open(this.path, { readOnly: true })
    try {
      let count = 0
      while (count < slots) {
        const [from, to] = [count * this.#entryBytes, Math.min(slots, count + BLOCK_ENTRIES) * this.#entryBytes]
        this.bytes = withRoom(this.bytes, to)
        const read = Math.floor(file.read(from, this.bytes.subarray(from, to)) / this.#entryBytes)
        count += read
        if (read === 0 || !this.isEntry(count - 1)) break
      }
      return count
    } catch (error) {
      if (!isBadBlock(error)) throw error
      this.hasBadBlock = true
      return 0
    } finally {
      file.close()
    }
  }
}

/** Returns the buffer, or a copy with at least `bytes`. Its size at least doubles then, so that appends stay cheap. */
export function withRoom(old: Buffer, bytes: number): Buffer {
  if (bytes <= old.length) return old
  const grown = Buffer.alloc(Math.max(bytes, 2 * old.length))
  old.copy(grown)
  return grown
}
