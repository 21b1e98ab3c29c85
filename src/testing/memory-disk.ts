import { assert } from '../base/assert.ts'
import { type DirEntry, type Disk, DiskError, type DiskFile, type FileStat } from '../base/disk.ts'

/** Describes an operation that is about to change the simulated disk. */
export interface DiskOperation {
  kind: 'create' | 'write' | 'truncate' | 'sync' | 'rename' | 'remove' | 'makeDir' | 'syncDir' | 'lock'
  path: string
  /** The number of bytes to write, or the new file size for a truncation. It is 0 for other operations. */
  bytes: number
}

/**
 * Decides the result of an operation: undefined lets it succeed, an Error makes it fail without effect, and `{ written,
 * error }` makes a write fail after that many bytes.
 */
export type DiskHook = (operation: DiskOperation) => Error | { written: number; error: Error } | undefined

/**
 * The kind of a simulated crash, which decides what data survives it.
 *
 * - written: the process died; everything it wrote remains.
 * - synced: the machine lost power; files and directories are as of their last sync.
 * - journaled: the machine lost power, but the file system's journal had recorded all renames and truncations, as on
 *   XFS. A renamed file keeps its new name, but has only the content of its last sync. If it was never synced, it is
 *   empty.
 */
export type CrashKind = 'written' | 'synced' | 'journaled'

/** Returns a random integer in [0, limit). */
type Below = (limit: number) => number

/** An entry of the simulated file system journal: the names of all files at one moment. */
interface JournalEntry {
  /** How many changes the simulated disk had undergone when this journal entry was recorded. */
  readonly change: number
  readonly entries: Map<string, Node>
  /**
   * True if the next journal entry can reuse this entry's list of files, because the only change in between is a file
   * truncation.
   */
  readonly keepsNames?: boolean
}

/** Holds the content of a simulated directory while it is unmounted, so that it can be mounted again. */
export interface Volume {
  /**
   * The files and directories, keyed by their path below the mount point. `entries` holds them as programs see them,
   * and `durable` holds them as they would be after a power failure.
   */
  readonly entries: ReadonlyMap<string, Node>
  readonly durable: ReadonlyMap<string, Node>
}

interface ByteRange {
  readonly start: number
  /** Exclusive. */
  readonly end: number
}

/** The default host name for the holder of a lock. */
const LOCAL_HOST = 'localhost'

/**
 * A disk in memory, with the interface and errors of the real disk. `crash` discards the data that the chosen kind of
 * crash would lose, invalidates open file handles, and releases locks.
 */
export class MemoryDisk implements Disk {
  /**
   * Called before every operation that changes the disk. The hook can make the operation fail by returning an error.
   */
  hook: DiskHook | undefined
  /**
   * Called before every operation that changes the disk, and before `hook`. This callback only observes the operation.
   * To inject errors, use `hook`.
   */
  observer: ((operation: DiskOperation) => void) | undefined
  /** The current files and directories by path, including those that have not been synced yet. */
  #entries = new Map<string, Node>()
  /**
   * The files and directories that would survive a power failure, by path. The `Node` objects are shared with the
   * current directory tree, not copied.
   */
  #durable = new Map<string, Node>()
  /** Maps the new path of a renamed directory to its old path, until the parent directory is synced. */
  readonly #renamed = new Map<string, string>()
  /** Maps the path of each held lock to the host on which the holding process runs. */
  #locks = new Map<string, string>()
  /** The running syncs of directories that have not taken effect. */
  readonly #dirSyncs = new Set<{ readonly name: string }>()
  #now: () => number
  /**
   * The simulated file system journal. A snapshot of the directory tree is added before each creation, rename, removal
   * or truncation. `losePower` may roll the tree back to any of these snapshots. Syncing any file or directory makes
   * the whole journal durable, and so empties this list.
   */
  readonly #journal: JournalEntry[] | undefined
  /**
   * The number of journaled operations so far: creations, renames, removals, truncations and syncs. Stays 0 on a disk
   * without a journal.
   */
  #changes = 0
  /**
   * The number of simulated crashes so far. It is used to reject file handles that were opened before the last crash.
   */
  life = 0
  /** If true, paths that differ only in case refer to the same file, as on macOS and Windows. */
  ignoresCase = false
  /** If true, an open file cannot be replaced, and its directory cannot be renamed or removed, as on Windows. */
  locksOpenFiles = false
  /** If set, a write fails with ENOSPC where `usedBytes` would exceed it. */
  capacityBytes: number | undefined

  constructor(options: { wallMs?: () => number; hasJournal?: boolean } = {}) {
    this.#now = options.wallMs ?? (() => 0)
    this.#journal = options.hasJournal ? [] : undefined
  }

  /** Returns an independent disk with the same content, on which no file is open or locked. */
  copy(): MemoryDisk {
    const disk = new MemoryDisk({ wallMs: this.#now, hasJournal: this.#journal !== undefined })
    const copies = new Map<Node, Node>([[DIRECTORY, DIRECTORY]])
    const copyAll = (entries: Map<string, Node>) => {
      const copied = new Map<string, Node>()
      for (const [path, node] of entries) {
        if (!copies.has(node)) copies.set(node, (node as FileNode).copy())
        copied.set(path, copies.get(node)!)
      }
      return copied
    }
    disk.#entries = copyAll(this.#entries)
    disk.#durable = copyAll(this.#durable)
    for (const { change, entries } of this.#journal ?? []) disk.#journal!.push({ change, entries: copyAll(entries) })
    for (const [to, from] of this.#renamed) disk.#renamed.set(to, from)
    disk.#changes = this.#changes
    return disk
  }

  get hasJournal(): boolean {
    return this.#journal !== undefined
  }

  /**
   * Simulates a power failure on a journaling file system. A random moment is chosen, no earlier than the last sync of
   * any file or directory. Creations, renames and removals after that moment are undone. Each file may also lose the
   * writes and truncations made since its own last sync.
   */
  losePower(below: Below): void {
    assert(this.#journal !== undefined, 'the disk has no journal')
    this.life++
    this.#locks.clear()
    this.#dirSyncs.clear()
    this.#renamed.clear()
    const journaled = this.#journal[below(this.#journal.length + 1)]
    if (journaled !== undefined) this.#entries = journaled.entries
    const lastChange = journaled?.change ?? this.#changes
    for (const node of new Set(this.#entries.values())) if (node instanceof FileNode) node.losePower(lastChange, below)
    this.#durable = new Map(this.#entries)
    this.#journal.length = 0
  }

  crash(kind: CrashKind): void {
    this.life++
    this.#locks.clear()
    this.#dirSyncs.clear()
    if (kind === 'written') return
    this.#journal?.splice(0)
    this.#renamed.clear()
    if (kind === 'journaled') this.#durable = new Map(this.#entries)
    else this.#entries = new Map(this.#durable)
    for (const node of this.#entries.values()) {
      if (node instanceof FileNode) node.revert(kind)
    }
  }

  /** Removes the content of a directory, as if its volume were not mounted; an empty directory remains. */
  unmount(path: string): Volume {
    const prefix = `${normal(path)}/`
    return { entries: takeBelow(this.#entries, prefix), durable: takeBelow(this.#durable, prefix) }
  }

  /** Restores the content that `unmount` removed from `path`. Anything written under `path` since then is lost. */
  mount(path: string, { entries, durable }: Volume): void {
    this.removeTree(path)
    this.makeDir(path)
    const name = normal(path)
    takeBelow(this.#durable, `${name}/`)
    for (let dir = name; dir !== ''; dir = parentOf(dir)) this.#durable.set(dir, DIRECTORY)
    for (const [below, node] of entries) this.#entries.set(`${name}/${below}`, node)
    for (const [below, node] of durable) this.#durable.set(`${name}/${below}`, node)
  }

  /** Returns all files with their content, in order of path. */
  files(): Map<string, Buffer> {
    const files = [...this.#entries].filter((entry): entry is [string, FileNode] => entry[1] instanceof FileNode)
    return new Map(files.sort(([a], [b]) => (a < b ? -1 : 1)).map(([path, node]) => [path, node.content()]))
  }

  /** The paths of all files. */
  paths(): string[] {
    const paths: string[] = []
    for (const [path, node] of this.#entries) if (node !== DIRECTORY) paths.push(path)
    return paths
  }

  /** Returns the content of a file, even if reads of it fail. Preallocated space at its end may be left out. */
  peek(path: string): Buffer {
    return Buffer.from(this.#file(path).pages(0, Number.POSITIVE_INFINITY))
  }

  /** Changes the synced content of a file, as a bad disk does. Open handles see the change, and hooks do not. */
  tamper(path: string, content: Buffer, size = content.length): void {
    this.#file(path).tamper(content, size)
  }

  /** Removes a file or a directory tree for good, unseen by hooks. Open handles keep their content. */
  lose(path: string): void {
    const name = this.#name(path)
    for (const entries of [this.#entries, this.#durable, ...(this.#journal ?? []).map((entry) => entry.entries)]) {
      entries.delete(name)
      takeBelow(entries, `${name}/`)
    }
  }

  /** Makes reads of a part of a file fail with EIO, until that part is cut off or overwritten. Undefined ends that. */
  failReads(path: string, range: ByteRange | undefined): void {
    this.#file(path).unreadable = range
  }

  #file(path: string): FileNode {
    const node = this.#entries.get(this.#name(path))
    if (node === undefined) throw missing('read', path)
    if (node === DIRECTORY) throw new DiskError('EISDIR', `cannot read ${path}: EISDIR`)
    return node
  }

  open(path: string, options?: { create?: boolean }): DiskFile {
    const name = this.#name(path)
    const found = this.#entries.get(name)
    if (found === DIRECTORY) throw new DiskError('EISDIR', `cannot open ${path}: EISDIR`)
    if (found !== undefined) return new MemoryFile(this, path, found)
    if (!options?.create) throw missing('open', path)
    this.#needParent('open', name)
    this.apply({ kind: 'create', path: name, bytes: 0 })
    const node = new FileNode(this.#now())
    this.#entries.set(name, node)
    return new MemoryFile(this, path, node)
  }

  exists(path: string): boolean {
    return this.#entries.has(this.#name(path))
  }

  stat(path: string): FileStat | undefined {
    const node = this.#entries.get(this.#name(path))
    if (node === undefined) return undefined
    if (node === DIRECTORY) return { size: 0, modifiedMs: 0, isDirectory: true }
    return { size: node.size, modifiedMs: node.modifiedMs, isDirectory: false }
  }

  /** The bytes that all files take. A preallocated range takes none until it is written. */
  get usedBytes(): number {
    let bytes = 0
    for (const node of this.#entries.values()) if (node !== DIRECTORY) bytes += node.usedBytes
    return bytes
  }

  /** Without `capacityBytes`, the space is unlimited and entirely free. */
  space(_path: string): { totalBytes: number; usableBytes: number } {
    const totalBytes = this.capacityBytes
    if (totalBytes !== undefined) return { totalBytes, usableBytes: Math.max(0, totalBytes - this.usedBytes) }
    return { totalBytes: Number.MAX_SAFE_INTEGER, usableBytes: Number.MAX_SAFE_INTEGER }
  }

  trafficOf(_path: string): (() => number) | undefined {
    return () => 0
  }

  makeDir(path: string): void {
    const name = this.#name(path)
    const found = this.#entries.get(name)
    if (found === DIRECTORY || name === '') return
    if (found !== undefined) throw new DiskError('EEXIST', `cannot create directory ${path}: EEXIST`)
    this.makeDir(parentOf(name))
    this.apply({ kind: 'makeDir', path: name, bytes: 0 })
    this.#entries.set(name, DIRECTORY)
  }

  list(path: string): DirEntry[] {
    const name = this.#name(path)
    if (this.#entries.get(name) !== DIRECTORY) throw missing('list', path)
    const entries: DirEntry[] = []
    for (const [entry, node] of this.#entries) {
      if (parentOf(entry) === name)
        entries.push({ name: entry.slice(name.length + 1), isDirectory: node === DIRECTORY })
    }
    return entries
  }

  async listAsync(path: string): Promise<DirEntry[]> {
    return this.list(path)
  }

  rename(from: string, to: string): void {
    const [source, target] = [this.#name(from), this.#name(to)]
    const node = this.#entries.get(source)
    if (node === undefined) throw missing('rename', from)
    this.#needParent('rename', target)
    const replaced = this.#entries.get(target)
    if ((node === DIRECTORY || replaced === DIRECTORY) && replaced !== undefined) {
      throw new DiskError('ENOTEMPTY', `cannot rename ${from}: ENOTEMPTY`)
    }
    if (this.#holdsOpenFile(node === DIRECTORY ? source : target)) throw busy('rename', from)
    this.apply({ kind: 'rename', path: source, bytes: 0 })
    if (node === DIRECTORY) this.#renamed.set(target, source)
    for (const [path, moved] of node === DIRECTORY ? [...this.#entries] : [[source, node] as const]) {
      if (path !== source && !path.startsWith(`${source}/`)) continue
      this.#entries.delete(path)
      this.#entries.set(target + path.slice(source.length), moved)
    }
  }

  setModified(path: string, modifiedMs: number): void {
    const node = this.#entries.get(this.#name(path))
    if (!(node instanceof FileNode)) throw missing('change the time of', path)
    node.modifiedMs = modifiedMs
  }

  remove(path: string): void {
    const name = this.#name(path)
    const node = this.#entries.get(name)
    if (node === undefined) return
    if (node === DIRECTORY) throw new DiskError('EISDIR', `cannot remove ${path}: EISDIR`)
    this.apply({ kind: 'remove', path: name, bytes: 0 })
    this.#entries.delete(name)
  }

  removeTree(path: string, maxFiles = Number.POSITIVE_INFINITY): boolean {
    const name = this.#name(path)
    if (this.#holdsOpenFile(name)) throw busy('remove', path)
    const all = [...this.#entries.keys()].filter((entry) => entry === name || entry.startsWith(`${name}/`))
    const files = all.filter((entry) => this.#entries.get(entry) !== DIRECTORY && parentOf(entry) === name)
    for (const entry of files.length > maxFiles ? files.slice(0, maxFiles) : all) {
      this.apply({ kind: 'remove', path: entry, bytes: 0 })
      this.#entries.delete(entry)
    }
    return files.length <= maxFiles
  }

  readFile(path: string): Buffer {
    const node = this.#file(path)
    node.ensureReadable(path, 0, node.size)
    return node.content()
  }

  replaceFile(path: string, data: Buffer | string, options?: { sync?: boolean }): void {
    const file = this.open(`${path}.tmp`, { create: true })
    file.truncate(0)
    file.write(0, [Buffer.from(data as string)])
    if (options?.sync) file.sync()
    file.close()
    this.rename(`${path}.tmp`, path)
    if (options?.sync) this.syncDir(parentOf(this.#name(path)))
  }

  /**
   * Syncs a directory, so that its list of files survives a power failure. The files' contents must be synced
   * separately.
   */
  syncDir(path: string): void {
    this.beginDirSync(path)()
  }

  /** Returns the function that ends the sync. It takes effect then, or just before a change that it must not cover. */
  beginDirSync(path: string): () => void {
    const sync = { name: this.#name(path) }
    if (this.#entries.get(sync.name) !== DIRECTORY) throw missing('sync directory', path)
    this.#dirSyncs.add(sync)
    return () => {
      const isPending = this.#dirSyncs.delete(sync)
      this.apply({ kind: 'syncDir', path: sync.name, bytes: 0 })
      if (isPending) this.#makeDurable(sync.name)
    }
  }

  #endDirSyncsBefore({ kind, path }: DiskOperation): void {
    if (kind !== 'create' && kind !== 'makeDir' && kind !== 'remove' && kind !== 'rename') return
    for (const sync of this.#dirSyncs) {
      // The operation does not name the target of a rename.
      if (kind !== 'rename' && parentOf(path) !== sync.name) continue
      this.#dirSyncs.delete(sync)
      this.#makeDurable(sync.name)
    }
  }

  #makeDurable(name: string): void {
    if (!this.#entries.has(name)) return
    this.#moveDurable(name)
    for (const entry of [...this.#durable.keys()]) {
      if (parentOf(entry) !== name || this.#entries.has(entry)) continue
      for (const below of [...this.#durable.keys()]) {
        if (below === entry || below.startsWith(`${entry}/`)) this.#durable.delete(below)
      }
    }
    for (const [entry, node] of this.#entries) {
      if (parentOf(entry) === name) this.#durable.set(entry, node)
    }
    // On ext4 and XFS, syncing a new directory also makes the directories above it survive a power failure.
    for (let dir = name; dir !== ''; dir = parentOf(dir)) this.#durable.set(dir, DIRECTORY)
  }

  /** Commits the directory renames inside `parent`, so that a simulated power failure no longer undoes them. */
  #moveDurable(parent: string): void {
    for (const [to, from] of this.#renamed) {
      if (parentOf(to) !== parent) continue
      this.#renamed.delete(to)
      for (const [path, node] of [...this.#durable]) {
        if (path.startsWith(`${from}/`)) this.#durable.set(to + path.slice(from.length), node)
      }
    }
  }

  async syncDirAsync(path: string): Promise<void> {
    this.syncDir(path)
  }

  /** A lock excludes all other processes, on any host, and is released when its holder dies. */
  lock(path: string, host = LOCAL_HOST): { release(): void } {
    const name = this.#name(path)
    this.#needParent('lock', name)
    const holder = this.#locks.get(name)
    if (holder !== undefined) {
      const holderName = holder === host ? 'this process' : `a process on ${holder}`
      throw new DiskError('ELOCKED', `${parentOf(name)} is in use by ${holderName} (it holds ${path})`)
    }
    this.apply({ kind: 'lock', path: name, bytes: 0 })
    this.#locks.set(name, host)
    const { life } = this
    return {
      release: () => {
        if (this.life === life) this.#locks.delete(name)
      },
    }
  }

  /** Reports an operation to `observer` and `hook`. If `hook` returns an error, this method throws it. */
  apply(operation: DiskOperation): void {
    this.observer?.(operation)
    const verdict = this.hook?.(operation)
    if (verdict !== undefined) throw verdict instanceof Error ? verdict : verdict.error
    this.#endDirSyncsBefore(operation)
    if (this.#journal === undefined || operation.kind === 'lock') return
    if (operation.kind === 'sync' || operation.kind === 'syncDir') this.#journal.length = 0
    else {
      const last = this.#journal.at(-1)
      const entries = last?.keepsNames ? last.entries : new Map(this.#entries)
      this.#journal.push({ change: this.#changes, entries, keepsNames: operation.kind === 'truncate' })
    }
    this.#changes++
  }

  /**
   * Counts create, rename, remove, truncate and sync operations. A simulated power failure uses the count to tell which
   * operations came first. The count stays 0 unless the disk simulates a journal (`hasJournal`).
   */
  get changes(): number {
    return this.#changes
  }

  now(): number {
    return this.#now()
  }

  /**
   * Normalizes a path. On a case-insensitive disk, existing names keep their stored spelling: `/data/Foo` resolves to
   * an existing `/data/foo`.
   */
  #name(path: string): string {
    const name = normal(path)
    if (!this.ignoresCase || name === '' || this.#entries.has(name)) return name
    for (const known of this.#entries.keys()) if (known.toLowerCase() === name.toLowerCase()) return known
    return this.#name(parentOf(name)) + name.slice(parentOf(name).length)
  }

  #holdsOpenFile(name: string): boolean {
    if (!this.locksOpenFiles) return false
    return [...this.#entries].some(
      ([path, node]) =>
        (path === name || path.startsWith(`${name}/`)) &&
        node !== DIRECTORY &&
        [...node.handles].some(({ life }) => life === this.life),
    )
  }

  #needParent(what: string, name: string): void {
    if (this.#entries.get(parentOf(name)) !== DIRECTORY && parentOf(name) !== '') throw missing(what, name)
  }
}

const PAGE_BYTES = 4096
const DIRECTORY = Symbol('directory')
type Node = FileNode | typeof DIRECTORY

/** Removes the entries whose path begins with `prefix`, and returns them with that prefix stripped from their paths. */
function takeBelow(entries: Map<string, Node>, prefix: string): Map<string, Node> {
  const taken = new Map<string, Node>()
  for (const [path, node] of entries) {
    if (!path.startsWith(prefix)) continue
    entries.delete(path)
    taken.set(path.slice(prefix.length), node)
  }
  return taken
}

/** A file's state from before an unsynced truncation, saved so that the truncation can be undone. */
interface Cut {
  /** When the truncation happened, as a position in the sequence of all changes to the disk. */
  readonly change: number
  readonly cutAt: number
  readonly journaledSize: number
}

/** What a running sync of a file will make durable: the changes and the size that the file had at its start. */
interface RunningSync {
  readonly position: number
  readonly bytes: Buffer
  readonly size: number
  /** True if the file has been written since. */
  isOutdated: boolean
}

/**
 * Holds the content of a simulated file. Zeros at the end of the file need not be stored, so a preallocated file takes
 * no memory.
 */
class FileNode {
  #data = Buffer.alloc(0)
  #synced = Buffer.alloc(0)
  #syncedSize = 0
  /**
   * The file's size as recorded in the file system's journal. Syncing or truncating the file updates this size, but
   * writing does not.
   */
  #journaledSize = 0
  /** The lowest size to which the file has been truncated since its last sync. */
  #cutAt = Number.POSITIVE_INFINITY
  /**
   * The file's truncations since its last sync, oldest first. They are tracked only when a journaling file system is
   * simulated.
   */
  #cuts: readonly Cut[] = []
  /** The bytes from `#dirtyFrom` up to `#dirtyTo` have changed since the last sync. */
  #dirtyFrom = 0
  #dirtyTo = 0
  /** Oldest first. Each covers those before it. */
  #syncs: RunningSync[] = []
  readonly handles = new Set<MemoryFile>()
  unreadable: ByteRange | undefined
  /** True if `tamper` has shortened the file, which the program that has it open cannot know. */
  wasCut = false
  tamperings = 0
  size = 0
  modifiedMs: number
  #ackableEnd = 0

  constructor(nowMs: number) {
    this.modifiedMs = nowMs
  }

  get usedBytes(): number {
    return Math.min(this.size, this.#ackableEnd)
  }

  write(position: number, bytes: Uint8Array): void {
    const end = position + bytes.length
    this.#ackableEnd = Math.max(this.usedBytes, end)
    if (end > this.#data.length) {
      const grown = Buffer.alloc(Math.max(end, 2 * this.#data.length))
      this.#data.copy(grown)
      this.#data = grown
    }
    this.#data.set(bytes, position)
    this.size = Math.max(this.size, end)
    this.#touch(position, end)
    // A disk writes whole pages, and replaces a bad one when it does.
    const pageStart = position - (position % PAGE_BYTES)
    if (this.unreadable && pageStart <= this.unreadable.start && end >= this.unreadable.end) this.unreadable = undefined
  }

  tamper(content: Buffer, size: number): void {
    this.wasCut ||= size < this.size
    this.tamperings++
    this.#synced = Buffer.from(content)
    this.#syncedSize = size
    this.revert('synced')
  }

  ensureReadable(path: string, position: number, length: number): void {
    if (this.unreadable && position < this.unreadable.end && position + length > this.unreadable.start)
      throw new DiskError('EIO', `cannot read ${path}: EIO`)
  }

  read(position: number, into: Uint8Array): number {
    const length = Math.max(0, Math.min(into.length, this.size - position))
    into.fill(0, 0, length)
    into.set(this.#data.subarray(position, position + length))
    return length
  }

  pages(position: number, length: number): Buffer {
    return this.#data.subarray(position, Math.min(this.size, position + length))
  }

  truncate(size: number, change = 0): void {
    for (const sync of this.#syncs) this.endSync(sync)
    if (change > 0) this.#cuts = [...this.#cuts, { change, cutAt: this.#cutAt, journaledSize: this.#journaledSize }]
    if (size < this.#data.length) {
      this.#data.fill(0, size)
      this.#touch(size, this.#data.length)
    }
    if (this.unreadable && size <= this.unreadable.start) this.unreadable = undefined
    this.size = this.#journaledSize = size
    this.#cutAt = Math.min(this.#cutAt, size)
  }

  content(): Buffer {
    const content = Buffer.alloc(this.size)
    this.read(0, content)
    return content
  }

  sync(): void {
    this.endSync(this.beginSync())
  }

  beginSync(): RunningSync {
    const bytes = Buffer.from(this.#data.subarray(this.#dirtyFrom, this.#dirtyTo))
    const sync = { position: this.#dirtyFrom, bytes, size: this.size, isOutdated: false }
    this.#syncs.push(sync)
    return sync
  }

  endSync(sync: RunningSync): void {
    if (!this.#syncs.includes(sync)) return
    this.#syncs = this.#syncs.slice(this.#syncs.indexOf(sync) + 1)
    if (this.#synced.length < this.#data.length) {
      const grown = Buffer.alloc(this.#data.length)
      this.#synced.copy(grown)
      this.#synced = grown
    }
    sync.bytes.copy(this.#synced, sync.position)
    this.#syncedSize = this.#journaledSize = sync.size
    this.#cutAt = Number.POSITIVE_INFINITY
    this.#cuts = []
    if (!sync.isOutdated) this.#dirtyFrom = this.#dirtyTo = 0
  }

  copy(): FileNode {
    const node = new FileNode(this.modifiedMs)
    node.#data = Buffer.from(this.#data)
    node.#synced = Buffer.from(this.#synced)
    node.#syncedSize = this.#syncedSize
    node.#journaledSize = this.#journaledSize
    node.#cutAt = this.#cutAt
    node.#cuts = this.#cuts
    node.#dirtyFrom = this.#dirtyFrom
    node.#dirtyTo = this.#dirtyTo
    node.size = this.size
    node.#ackableEnd = this.#ackableEnd
    node.unreadable = this.unreadable
    return node
  }

  /**
   * Simulates a power failure for this file. Unsynced overwrites are lost, and unsynced appends are cut off at a random
   * point.
   *
   * @param lastChange the sequence number of the last disk operation that survives. Later truncations are undone.
   */
  losePower(lastChange: number, below: Below): void {
    // All disk operations numbered higher than `lastChange` are lost in the power failure. If any of those operations
    // truncated this file, go back to the state before the first such truncation.
    const undone = this.#cuts.find(({ change }) => change > lastChange)
    if (undone !== undefined) {
      this.#cutAt = undone.cutAt
      this.#journaledSize = undone.journaledSize
    }
    const written = this.content()
    this.revert('journaled')
    // `lost` counts the bytes that were appended but not synced. The power failure cuts these bytes off at a random
    // point. If a truncation was rolled back, they are all dropped, because they may have been appended after that
    // truncation.
    const lost = undone === undefined ? written.length - this.size : 0
    if (lost > 0) this.write(this.size, written.subarray(this.size, this.size + below(lost + 1)))
    this.sync()
  }

  revert(kind: 'synced' | 'journaled'): void {
    if (kind === 'journaled') {
      if (this.#cutAt < this.#synced.length) this.#synced.fill(0, this.#cutAt)
      this.#syncedSize = this.#journaledSize
    }
    this.#syncs = []
    this.#data = Buffer.from(this.#synced)
    this.size = this.#journaledSize = this.#syncedSize
    this.#cutAt = Number.POSITIVE_INFINITY
    this.#cuts = []
    this.#dirtyFrom = this.#dirtyTo = 0
  }

  #touch(from: number, to: number): void {
    for (const sync of this.#syncs) sync.isOutdated = true
    const isClean = this.#dirtyFrom === this.#dirtyTo
    this.#dirtyFrom = isClean ? from : Math.min(from, this.#dirtyFrom)
    this.#dirtyTo = isClean ? to : Math.max(to, this.#dirtyTo)
  }
}

/** An open file of a `MemoryDisk`. */
export class MemoryFile implements DiskFile {
  readonly path: string
  readonly underlying: DiskFile = this
  readonly #disk: MemoryDisk
  readonly #node: FileNode
  readonly life: number
  #closed = false
  /** A bad disk does not change the pages that a read has just brought into the cache. */
  #lastRead: { position: number; pages: Buffer; tamperings: number } | undefined

  constructor(disk: MemoryDisk, path: string, node: FileNode) {
    this.#disk = disk
    this.path = path
    this.#node = node
    this.life = disk.life
    if (disk.locksOpenFiles) node.handles.add(this)
  }

  size(): number {
    this.#check()
    return this.#node.size
  }

  write(position: number, buffers: readonly Uint8Array[]): void {
    this.#check()
    const all = buffers.length === 1 ? buffers[0]! : Buffer.concat(buffers)
    const operation: DiskOperation = { kind: 'write', path: normal(this.path), bytes: all.length }
    this.#disk.observer?.(operation)
    const verdict = this.#disk.hook?.(operation) ?? this.#lackOfSpace(position, all.length)
    if (verdict instanceof Error) throw verdict
    this.#node.write(position, verdict === undefined ? all : all.subarray(0, verdict.written))
    this.#node.modifiedMs = this.#disk.now()
    if (verdict !== undefined) throw verdict.error
  }

  #lackOfSpace(position: number, bytes: number): ReturnType<DiskHook> {
    if (this.#disk.capacityBytes === undefined) return undefined
    const written = this.#node.usedBytes + this.#disk.space(this.path).usableBytes - position
    if (written >= bytes) return undefined
    const error = new DiskError('ENOSPC', `cannot write ${this.path}: ENOSPC`)
    return written > 0 ? { written, error } : error
  }

  read(position: number, into: Uint8Array): number {
    this.#check()
    this.#node.ensureReadable(this.path, position, into.length)
    this.#lastRead = { position, pages: this.#node.pages(position, into.length), tamperings: this.#node.tamperings }
    return this.#node.read(position, into)
  }

  /**
   * Returns a live view of the file's bytes, not a copy. This imitates sendfile, where writing to a file also changes
   * data that is still queued on a socket.
   */
  pages(position: number, length: number): Buffer {
    this.#check()
    this.#node.ensureReadable(this.path, position, length)
    if (this.#node.wasCut && position + length > this.#node.size)
      throw new DiskError('EIO', `cannot send ${this.path}: the file ends early`)
    const read = this.#lastRead
    const isCached = read && read.tamperings < this.#node.tamperings && read.position <= position
    const cached = isCached ? read.pages.subarray(position - read.position).subarray(0, length) : undefined
    return cached?.length === length ? cached : this.#node.pages(position, length)
  }

  async readAsync(position: number, into: Uint8Array): Promise<number> {
    return this.read(position, into)
  }

  truncate(size: number): void {
    this.#check()
    this.#disk.apply({ kind: 'truncate', path: normal(this.path), bytes: size })
    this.#node.truncate(size, this.#disk.changes)
  }

  sync(): void {
    this.#check()
    this.#disk.apply({ kind: 'sync', path: normal(this.path), bytes: 0 })
    this.#node.sync()
  }

  /** Returns the function that ends the sync, which covers nothing that is written in between. */
  beginSync(): () => void {
    this.#check()
    const sync = this.#node.beginSync()
    return () => {
      this.#check()
      this.#disk.apply({ kind: 'sync', path: normal(this.path), bytes: 0 })
      this.#node.endSync(sync)
    }
  }

  async syncAsync(): Promise<void> {
    this.sync()
  }

  close(): void {
    this.#closed = true
    this.#node.handles.delete(this)
  }

  #check(): void {
    if (this.#closed || this.life !== this.#disk.life) throw new DiskError('EBADF', `${this.path} is closed: EBADF`)
  }
}

/** Normalizes a path to use forward slashes, with no trailing slash. The root becomes the empty string. */
function normal(path: string): string {
  // Remove the drive letter that `path.resolve` adds on Windows.
  return path
    .replace(/^[A-Z]:/i, '')
    .replaceAll('\\', '/')
    .replace(/\/+$/, '')
}

function parentOf(name: string): string {
  return name.slice(0, Math.max(0, name.lastIndexOf('/')))
}

const busy = (what: string, path: string): DiskError => new DiskError('EPERM', `cannot ${what} ${path}: EPERM`)

function missing(what: string, path: string): DiskError {
  return new DiskError('ENOENT', `cannot ${what} ${path}: ENOENT`)
}
