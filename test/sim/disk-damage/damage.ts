import { BatchField } from '../../../protocol/records/batch.ts'
import { SIDE_FILES } from '../../../src/log/file-names.ts'
import type { CrashKind, MemoryDisk } from '../../../src/testing/memory-disk.ts'
import type { SeededRandom } from '../../../src/testing/seeded-random.ts'
import type { SimNode } from '../sim-node.ts'
import type { World } from '../world.ts'
import type { CopyChecker } from './copy-checker.ts'
import type { ReferenceLog } from './reference-log.ts'
import { ReturnedBatches } from './returned-batches.ts'
import { DATA_DIR, intactBatches, logOfSegment, METADATA_LOG } from './stored-records.ts'
import type { Undecidable } from './undecidable.ts'

const FILE_DAMAGE = [
  'flipped bit',
  'flipped bit',
  'zeroed block',
  'read error',
  'cut file',
  'lost file',
  'earlier file',
] as const
/** These happen only while a node is down. */
const TREE_DAMAGE = ['lost segments', 'lost directory', 'earlier directory', 'empty disk', 'earlier disk'] as const
type FileDamage = (typeof FILE_DAMAGE)[number]
type TreeDamage = (typeof TREE_DAMAGE)[number]

/** Blocks are as much smaller than real ones as the segments are. */
const BLOCK_BYTES = [32, 128, 512]
/** A node reads around an error in the real unit of such errors. */
const PAGE_BYTES = 4096

const PROGRESS_FILE = `${DATA_DIR}/${METADATA_LOG}/quorum-progress`
const noteOf = (disk: MemoryDisk) => disk.exists(PROGRESS_FILE) && disk.peek(PROGRESS_FILE).toString('latin1')

type Change = (disk: MemoryDisk) => void

/** Names the kind of a file by what is left of its name without offsets, so that new kinds of files are hit too. */
function kindOfFile(path: string): string {
  const name = path.slice(path.lastIndexOf('/') + 1).replace(/^[\d-]+/, '*')
  if (path.includes('aside') || /-(stray|delete)\/|\.deleted$/.test(path)) return 'set aside or deleted'
  if (path.includes(METADATA_LOG)) return `${name} of the metadata log`
  if (name !== '*.log') return name
  return path.includes('/__') ? '*.log of an internal topic' : '*.log of a topic'
}

/** Damages disks. Each damage is first tried on a copy of the disk, and left out if it would take a last intact copy. */
export class Damage {
  /** Set in a run in which no node may report damage. */
  mustLookIntact = false
  readonly #world: World
  readonly #random: SeededRandom
  readonly #copies: CopyChecker
  readonly #logs: ReadonlyMap<string, ReferenceLog>
  readonly #undecidable: Undecidable
  readonly #returned: ReturnedBatches
  readonly #backups = new Map<SimNode, MemoryDisk[]>()
  /** The boot count at which each node's PROGRESS_FILE was last damaged or set back. */
  readonly #lostNotes = new Map<SimNode, number>()
  /** The nodes with a damaged transaction index, and those that may lack its checksum. */
  readonly #lostAborts = new Set<SimNode>()
  readonly #lostChecksums = new Set<SimNode>()
  readonly #unlinked = new Map<string, { node: SimNode; bootCount: number }>()
  /** By node and compacted log. */
  readonly #falseWitnesses = new Map<string, 'list' | 'index'>()

  constructor(world: World, copies: CopyChecker, logs: ReadonlyMap<string, ReferenceLog>, undecidable: Undecidable) {
    this.#world = world
    this.#random = world.random.fork()
    this.#copies = copies
    this.#logs = logs
    this.#returned = new ReturnedBatches(logs)
    this.#undecidable = undecidable
  }

  /** Takes a copy of the disk, which may come back later. */
  backUp(node: SimNode): void {
    this.#backups.set(node, [...(this.#backups.get(node) ?? []), node.disk.copy()])
  }

  /** Cuts the power. If the page cache holds a last copy, the operating system has written it back just in time. */
  cutPower(node: SimNode): void {
    const kind = this.#random.pick<CrashKind>(['synced', 'journaled', 'written'])
    const isAllowed = this.#copies.allows(
      node,
      changed(node.disk, (disk) => disk.crash(kind)),
    )
    const note = noteOf(node.disk)
    this.#world.network.loseHost(node.host)
    node.kill(isAllowed ? kind : 'written')
    if (noteOf(node.disk) !== note) this.#lostNotes.set(node, node.bootCount)
  }

  /** Does one random damage. Half of those to files hit segments. */
  any(node: SimNode): void {
    const random = this.#random
    if (node.state === 'down' && random.below(8) === 0) this.toTree(node, random.pick(TREE_DAMAGE))
    else this.toFile(node, random.below(2) === 0 ? (path) => logOfSegment(path) !== undefined : () => true)
  }

  toFile(node: SimNode, isTarget: (path: string) => boolean, only?: FileDamage): void {
    const random = this.#random
    const paths = node.disk.paths().filter((path) => isTarget(path) && node.disk.peek(path).length > 0)
    if (paths.length === 0) return
    const kinds = paths.map(kindOfFile)
    const file = random.pick([...new Set(kinds)])
    const path = random.pick(paths.filter((_, index) => kinds[index] === file))
    const kind = only ?? random.pick(FILE_DAMAGE)
    const at = this.#position(node.disk.peek(path))
    const change = this.#fileChange(node, path, kind, at)
    if (!change || (this.mustLookIntact && this.#fakesLoss(node, path, kind))) return
    if (!this.#apply(node, kind, path, change, ` at ${at} of ${node.disk.stat(path)!.size}`)) return
    this.#world.count(`file: ${file}`)
    if (kind === 'earlier file' && file.endsWith('-checkpoint')) this.#world.count(`outdated: ${file}`)
    const log = this.#logs.get(path.split('/').at(-2)!)
    if (path.endsWith(SIDE_FILES.txnChecksums.name)) this.#lostChecksums.add(node)
    if (path.endsWith('.txnindex')) this.#lostAborts.add(node)
    if (this.#lostChecksums.has(node) && this.#lostAborts.has(node)) log?.mayLackAborts.add(node.host)
    if (log?.isCompacted && kind === 'earlier file' && logOfSegment(path)) log.mayHaveDeletedValues = true
    if (log && log.name !== METADATA_LOG && kind === 'flipped bit' && isInLastEpoch(node.disk.peek(path), at))
      this.#undecidable.add(this.#copies.missing(log, [node.disk]), 'the last batch of a log has a flipped epoch')
  }

  /** An index from before a compaction, beside a list that lacks its gap, is just what a cut segment leaves (ADR 26). */
  #fakesLoss({ host }: SimNode, path: string, kind: FileDamage): boolean {
    const name = path.split('/').at(-2)!
    const isIndex = kind === 'earlier file' && path.endsWith('index')
    if (!this.#logs.get(name)?.isCompacted || !(isIndex || path.endsWith(SIDE_FILES.gaps.name))) return false
    const witness = isIndex ? 'index' : 'list'
    if (this.#falseWitnesses.getOrInsert(`${host}:${name}`, witness) === witness) return false
    this.#world.count('left out: side files would show a lost segment')
    return true
  }

  /** Takes back the writes to one segment that have replaced bytes of `earlier`. */
  loseOverwrites(node: SimNode, earlier: MemoryDisk): void {
    const isOverwritten = (path: string) =>
      logOfSegment(path) !== undefined &&
      node.disk.exists(path) &&
      node.disk.peek(path).indexOf(earlier.peek(path)) !== 0
    const paths = earlier.paths().filter(isOverwritten)
    if (paths.length === 0) return
    const path = this.#random.pick(paths)
    const [old, content] = [earlier.peek(path), node.disk.peek(path)]
    const log = this.#logs.get(logOfSegment(path)!)
    // Compaction writes a new file, so its former content can only return as a whole.
    const rest = this.#random.below(2) === 0 && !log?.isCompacted ? [content.subarray(old.length)] : []
    if (!this.#apply(node, 'lost overwrite', path, (disk) => disk.tamper(path, Buffer.concat([old, ...rest])))) return
    this.#world.count(`file: ${kindOfFile(path)}`)
    if (log?.isCompacted) log.mayHaveDeletedValues = true
  }

  toTree(node: SimNode, kind: TreeDamage): void {
    if (kind === 'lost segments') {
      this.#loseSegments(node)
      return
    }
    const backup = this.#random.pick(this.#backups.get(node)!)
    const dirs = backup.list(DATA_DIR).filter(({ isDirectory }) => isDirectory)
    if (dirs.length === 0) return
    const path = kind.endsWith('disk') ? DATA_DIR : `${DATA_DIR}/${this.#random.pick(dirs).name}`
    const isDone = this.#apply(node, kind, path, (disk) => {
      if (kind === 'lost directory') disk.lose(path)
      else if (kind === 'empty disk') disk.unmount(path)
      else restore(disk, backup, path)
    })
    const log = this.#logs.get(path.split('/').at(-1)!)
    if (isDone && kind === 'earlier directory' && log?.isCompacted) log.mayHaveDeletedValues = true
  }

  /** Removes neighbouring segments with their indexes and snapshots, mostly at one end of a log. */
  #loseSegments(node: SimNode): void {
    const random = this.#random
    const all = node.disk.paths().filter((path) => logOfSegment(path) !== undefined)
    if (all.length === 0) return
    const log = logOfSegment(random.pick(all))
    const stems = all
      .filter((path) => logOfSegment(path) === log)
      .map((path) => path.replace(/log$/, ''))
      .sort()
    const count = 1 + random.below(Math.min(3, stems.length))
    const from = random.pick([0, 0, stems.length - count, random.below(stems.length)])
    const lost = stems.slice(from, from + count)
    const paths = node.disk.paths().filter((path) => lost.some((stem) => path.startsWith(stem)))
    const lose: Change = (disk) => {
      for (const path of paths) disk.lose(path)
    }
    this.#apply(node, 'lost segments', `${lost[0]}*`, lose, ` and ${lost.length - 1} more`)
  }

  /** Prefers the fields of a batch that its checksum does not cover, and the borders between batches. */
  #position(content: Buffer): number {
    const random = this.#random
    const batches = [...intactBatches(content)]
    if (batches.length === 0 || random.below(2) === 0) return random.below(content.length)
    return random.pick(batches).start + (random.below(4) === 0 ? 0 : random.below(BatchField.CRC))
  }

  #fileChange(node: SimNode, path: string, kind: FileDamage, at: number): Change | undefined {
    const random = this.#random
    const content = node.disk.peek(path)
    if (kind === 'lost file') return this.#mayUnlink(node, path) ? (disk) => disk.lose(path) : undefined
    if (kind === 'cut file') return (disk) => disk.tamper(path, content.subarray(0, at))
    if (kind === 'earlier file') {
      const backup = this.#backups.get(node)!.findLast((disk) => disk.exists(path) && !disk.peek(path).equals(content))
      if (backup === undefined) return undefined
      return (disk) => {
        disk.tamper(path, backup.peek(path), backup.stat(path)!.size)
        disk.failReads(path, undefined)
      }
    }
    const blockBytes = kind === 'read error' ? PAGE_BYTES : random.pick(BLOCK_BYTES)
    const start = at - (at % blockBytes)
    const end = Math.min(content.length, start + blockBytes)
    if (kind === 'flipped bit') content[at]! ^= 1 << random.below(8)
    else content.fill(0, start, end)
    return (disk) => {
      disk.tamper(path, content, disk.stat(path)!.size)
      if (kind === 'read error') disk.failReads(path, { start, end })
    }
  }

  /** A node goes on writing to a lost file that is open. If two did, a later commit could have no copy at all. */
  #mayUnlink(node: SimNode, path: string): boolean {
    const log = logOfSegment(path)
    if (log === undefined || node.state === 'down') return true
    const last = this.#unlinked.get(log)
    if (last !== undefined && last.node !== node && last.node.bootCount === last.bootCount) return false
    this.#unlinked.set(log, { node, bootCount: node.bootCount })
    return true
  }

  #apply(
    node: SimNode,
    kind: FileDamage | TreeDamage | 'lost overwrite',
    path: string,
    change: Change,
    where = '',
  ): boolean {
    const world = this.#world
    if (this.#undecidable.hasHappened) return false
    const after = changed(node.disk, change)
    if (!this.#copies.allows(node, after)) {
      world.count('left out: it would take a last copy')
      return false
    }
    if (!this.#returned.admits(node, path, after, kind === 'earlier file' || kind === 'lost overwrite')) {
      world.count('left out: truncated batches would return to a log whose list of them is damaged')
      return false
    }
    this.#noteLostTail(node, after)
    change(node.disk)
    // Newer batches would push these out of memory in a busy cluster.
    node.components?.logs.environment.tails.evictIdle(Number.POSITIVE_INFINITY)
    world.trace.note('nemesis', `${kind}: ${node.host}:${path}${where}`)
    world.count(`damage: ${kind}`)
    world.count(`node: ${node.state === 'down' ? 'stopped' : 'running'}`)
    return true
  }

  /** Excuses an election without the records that only this node has, since it stays away beyond the wait. */
  noteLongAbsence(absent: SimNode): void {
    const disks = this.#world.nodes.filter((node) => node !== absent).map(({ disk }) => disk)
    for (const log of this.#logs.values()) {
      if (log.name !== METADATA_LOG)
        this.#undecidable.add(this.#copies.missing(log, disks), 'the only complete replica is away too long')
    }
  }

  /** A voter that loses the end of its log, and also its note of that end, looks like one that never got the records. */
  #noteLostTail(node: SimNode, after: MemoryDisk): void {
    const metadata = this.#logs.get(METADATA_LOG)!
    if (noteOf(after) !== noteOf(node.disk)) this.#lostNotes.set(node, node.bootCount)
    if (this.#lostNotes.get(node) !== node.bootCount) return
    const missing = new Set(this.#copies.missing(metadata, [after]))
    const lastKept = metadata.records.findLastIndex((record) => !missing.has(record))
    if (lastKept >= 0) this.#undecidable.add(metadata.records.slice(lastKept + 1), 'a voter has gone back in time')
  }
}

/** No later batch can contradict the epoch of the last one, which counts first in an election. */
function isInLastEpoch(content: Buffer, at: number): boolean {
  const field = at - ([...intactBatches(content)].at(-1)?.start ?? at)
  return BatchField.PARTITION_LEADER_EPOCH <= field && field < BatchField.MAGIC
}

function changed(disk: MemoryDisk, change: Change): MemoryDisk {
  const copy = disk.copy()
  change(copy)
  return copy
}

function restore(disk: MemoryDisk, backup: MemoryDisk, path: string): void {
  disk.lose(path)
  disk.mount(path, backup.copy().unmount(path))
}
