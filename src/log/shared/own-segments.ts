import path from 'node:path'
import { crc32c } from '../../../protocol/checksum.ts'
import { BATCH_OVERHEAD } from '../../../protocol/records/batch.ts'
import { type Disk, type DiskFile, onDiskError, unlessFailed, withFile } from '../../base/disk.ts'
import { fileIn } from '../../base/file-in.ts'
import { type Mark, takeMark } from '../changes.ts'
import { parseDirName, partitionDirName } from '../file-names.ts'
import type { DiskWork } from '../files/disk-work.ts'
import type { Segment } from '../segment/segment.ts'

const FILE = 'own-segment-checkpoint'
const VERSION = '0\n'
const LINE = /^(\S+) (\d+)(?: (gone)| (\d+) (\d{1,4}) (\d+)(?: unsynced (\d+))?)?\n/gm
/** No partition has this name, so the release that lacks this line ignores it. */
const REGISTERED = '#broker-epoch'
const MAX_BYTES = 64 * 1024 * 1024
/** The file is written anew when it has doubled, and grown by this much. */
const GROWTH_BYTES = 1024 * 1024
/** A complete segment is known by this many of its last bytes, and by the absence of a further batch. */
const END_BYTES = 4096

/** The checksum of a range of a segment file. Bytes behind the end of the file count as zeros. */
interface Sample {
  readonly from: number
  readonly length: number
  readonly crc: number
  /** If this is set, the sample holds only for a file that a power failure has cut before this position. */
  readonly unsyncedEnd: number | undefined
}

interface Listed {
  logStartOffset: number
  readonly samples: Map<number, Sample[]>
}

interface List {
  brokerEpoch?: number
  readonly logs: Map<string, Listed>
}

interface ListedLog {
  readonly dir: string
  readonly logStartOffset: number
  readonly segments: readonly Segment[]
}

/** The lines for the ends of segments. Each holds until its segment grows or is cut. */
export type SegmentEnds = Map<Segment, { writtenBytes: number; mark: Mark; lines: string[] }>

/**
 * Lists the segments that a node has written, so that a start in development notices those of another run (ADR 30).
 * What a change adds is listed before it, and what it removes afterwards, so a kill never outdates the file. Its lines
 * are `PARTITION LOG_START`, `PARTITION BASE_OFFSET FROM LENGTH CRC32C [unsynced END]` and
 * `PARTITION BASE_OFFSET gone`, after `#broker-epoch EPOCH`.
 *
 * The file is never synced. It gets its new size before each write, and a journal keeps that size in order with the
 * changes to the segments. Lines that a power failure takes thus leave zeros, and such a list proves nothing.
 */
export class OwnSegments {
  /** The registration of this run, which `list` notes. */
  brokerEpoch: number | undefined
  readonly #disk: Disk
  /** The size of the file in each log directory, now and when it was written whole. It is 0 without a file. */
  readonly #sizes = new Map<string, { bytes: number; wholeBytes: number }>()
  readonly #stored = new Map<string, List | undefined>()

  constructor(disk: Disk) {
    this.#disk = disk
  }

  /** Returns whether a stored log has a segment that is not listed, or hides records below a start that is not. */
  hasForeignFiles({ dir, logStartOffset, segments }: ListedLog, { clean } = { clean: true }): boolean {
    const kind = parseDirName(path.basename(dir))?.kind
    const hasBytes = segments.some(({ sizeBytes }) => sizeBytes > 0)
    const stored = hasBytes && (kind === 'log' || kind === 'future') && this.#read(path.dirname(dir))
    const filled = stored ? segments.filter(hasHeader) : []
    if (!stored || filled.length === 0) return false
    const listed = stored.logs.get(nameOf(dir))
    if (listed === undefined) return true
    if (logStartOffset > Math.max(listed.logStartOffset, filled[0]!.baseOffset)) return true
    const applies = (segment: Segment, { unsyncedEnd: end }: Sample) =>
      end === undefined || (!clean && isCut(segment, end))
    return !filled.every((segment) =>
      listed.samples.get(segment.baseOffset)?.some((sample) => applies(segment, sample) && fits(segment, sample)),
    )
  }

  /** Returns whether the list is from before this registration, which a program that keeps no list has then made. */
  precedes(logDir: string, brokerEpoch: number): boolean {
    return (this.#read(logDir)?.brokerEpoch ?? brokerEpoch) < brokerEpoch
  }

  #read(logDir: string): List | undefined {
    return this.#stored.getOrInsertComputed(logDir, () => {
      const { bytes } = this.#sizeIn(logDir)
      const read = () => (bytes === 0 || bytes > MAX_BYTES ? '' : String(this.#disk.readFile(fileIn(logDir, FILE))))
      return parse(unlessFailed('', read).replaceAll('\r', ''))
    })
  }

  /** Takes all logs of a directory for the node's own. Call it when the start has acted on `hasForeignFiles`. */
  list(logDir: string, logs: readonly ListedLog[], ends?: SegmentEnds): void {
    this.#stored.delete(logDir)
    this.#write(logDir, { create: true }, (file) => {
      const head = this.brokerEpoch === undefined ? '' : `${REGISTERED} ${this.brokerEpoch}\n`
      const lines = Buffer.from(head + logs.map((log) => linesOf(log.dir, contentOf(log, ends))).join(''))
      // A rename would need a sync. The version comes last, so that a list which a kill has cut is none.
      file.truncate(0)
      append(file, VERSION.length, lines)
      file.write(0, [Buffer.from(VERSION)])
      const bytes = VERSION.length + lines.length
      this.#sizes.set(logDir, { bytes, wholeBytes: bytes })
    })
  }

  addLog(log: ListedLog): void {
    this.#add(log.dir, () => contentOf(log))
  }

  /** Stops listing the segments of a directory. */
  forget(logDir: string): void {
    this.#sizes.set(logDir, { bytes: 0, wholeBytes: 0 })
    this.#stored.delete(logDir)
    if (this.#disk.exists(fileIn(logDir, FILE))) this.#disk.remove(fileIn(logDir, FILE))
  }

  /** Returns whether `list` is due again, after a failed write, or since most lines may be about removed segments. */
  isDue(logDir: string): boolean {
    const { bytes, wholeBytes } = this.#sizeIn(logDir)
    return bytes > 2 * wholeBytes + GROWTH_BYTES
  }

  /** The header of the first batch that a run adds to a segment stands for all that it adds. */
  beforeWrite(dir: string, segment: Segment, position: number, batches: Buffer): void {
    segment.areWritesListed = true
    const length = Math.min(batches.length, BATCH_OVERHEAD)
    this.#add(dir, () => [`${segment.baseOffset} ${position} ${length} ${crc32c(batches, 0, length)}`])
  }

  /** Lists a segment that is to be cut at `position`, or to replace others. */
  beforeEnd(dir: string, segment: Segment, position = segment.writtenBytes): void {
    this.#add(dir, () => endOf(segment, position))
  }

  /** Files that come back after this are foreign. `successor` may have the base offset of a removed segment. */
  afterRemoval(dir: string, removed: readonly Segment[], successor?: Segment): void {
    this.#add(dir, () => [
      ...removed.map(({ baseOffset }) => `${baseOffset} gone`),
      ...(successor ? endOf(successor) : []),
    ])
  }

  beforeLogStart(dir: string, offset: number): void {
    this.#add(dir, () => [String(offset)])
  }

  #add(dir: string, fields: () => readonly string[]): void {
    const logDir = path.dirname(dir)
    const size = this.#sizeIn(logDir)
    if (size.bytes === 0) return
    this.#write(logDir, {}, (file) => {
      const lines = Buffer.from(linesOf(dir, fields()))
      append(file, size.bytes, lines)
      size.bytes += lines.length
    })
  }

  /** A list that lacks a line would disown a healthy segment, so a failed write, as on a full disk, ends it. */
  #write(logDir: string, options: { create?: boolean }, write: (file: DiskFile) => void): void {
    const attempt = () => withFile(this.#disk.open(fileIn(logDir, FILE), options), write)
    onDiskError(attempt, () => {
      unlessFailed(undefined, () => this.forget(logDir))
      this.#sizes.set(logDir, { bytes: 0, wholeBytes: Number.NEGATIVE_INFINITY })
    })
  }

  #sizeIn(logDir: string) {
    return this.#sizes.getOrInsertComputed(logDir, () => {
      const bytes = unlessFailed(0, () => this.#disk.stat(fileIn(logDir, FILE))?.size ?? 0)
      return { bytes, wholeBytes: bytes }
    })
  }
}

function append(file: DiskFile, position: number, lines: Buffer): void {
  if (lines.length === 0) return
  file.truncate(position + lines.length)
  file.write(position, [lines])
}

const isCut = (segment: Segment, end: number): boolean =>
  segment.sizeBytes < end || !segment.peek(Math.max(0, end - BATCH_OVERHEAD), BATCH_OVERHEAD).some(Boolean)

/** A preallocated segment has only zeros until its first write, and a power failure may tear that write. */
const hasHeader = (segment: Segment): boolean =>
  segment.sizeBytes >= BATCH_OVERHEAD && segment.peek(0, BATCH_OVERHEAD).some(Boolean)

function fits(segment: Segment, { from, length, crc }: Sample): boolean {
  const bytes = segment.peek(from, length)
  // A torn header after a listed end is no further batch.
  if (length > BATCH_OVERHEAD && segment.sizeBytes < from + length) bytes.fill(0, length - BATCH_OVERHEAD)
  return crc32c(bytes) === crc
}

/** A future log is listed under the name that it will get. */
const nameOf = (dir: string): string => partitionDirName(parseDirName(path.basename(dir))!)

const linesOf = (dir: string, fields: readonly string[]): string =>
  fields.map((field) => `${nameOf(dir)} ${field}\n`).join('')

const contentOf = ({ logStartOffset, segments }: ListedLog, ends?: SegmentEnds): string[] => [
  ...(logStartOffset > 0 ? [String(logStartOffset)] : []),
  ...segments.flatMap((segment) => {
    const known = ends?.get(segment)
    if (known?.writtenBytes !== segment.writtenBytes || segment.hasChangedSince(known.mark)) return endOf(segment)
    return known.lines
  }),
]

/** Reads ahead for `list`, which then reads only the segments that have changed since. */
export function* readSegmentEnds(logs: readonly (ListedLog & { readonly isClosed: boolean })[]): DiskWork<SegmentEnds> {
  const ends: SegmentEnds = new Map()
  for (const log of logs) {
    for (const segment of [...log.segments]) {
      if (log.isClosed || segment.isRemoved) continue
      const { writtenBytes } = segment
      // `list` meets a disk error again, and handles it.
      unlessFailed(undefined, () => void ends.set(segment, { writtenBytes, mark: takeMark(), lines: endOf(segment) }))
      yield
    }
  }
  return ends
}

/** This sample holds only until the next append, which must therefore add its own. */
function endOf(segment: Segment, end = segment.writtenBytes): string[] {
  segment.areWritesListed = false
  if (end === 0) return []
  const from = Math.max(0, end - END_BYTES)
  const bytes = segment.peek(from, end - from + BATCH_OVERHEAD).fill(0, end - from)
  const line = `${segment.baseOffset} ${from} ${bytes.length} ${crc32c(bytes)}`
  if (end <= segment.flushedBytes) return [line]
  return [line, `${segment.baseOffset} 0 ${BATCH_OVERHEAD} ${crc32c(segment.peek(0, BATCH_OVERHEAD))} unsynced ${end}`]
}

function parse(text: string): List | undefined {
  if (!text.startsWith(VERSION) || text.includes('\0')) return undefined
  const logs = new Map<string, Listed>()
  const list: List = { logs }
  for (const [, name, offset, isGone, from, length, crc, end] of text.matchAll(LINE)) {
    if (name === REGISTERED) {
      list.brokerEpoch = Number(offset)
      continue
    }
    const log = logs.getOrInsertComputed(name!, () => ({ logStartOffset: 0, samples: new Map() }))
    if (isGone) log.samples.delete(Number(offset))
    else if (from === undefined) log.logStartOffset = Math.max(log.logStartOffset, Number(offset))
    else {
      const samples = log.samples.getOrInsert(Number(offset), [])
      const unsyncedEnd = end === undefined ? undefined : Number(end)
      samples.push({ from: Number(from), length: Number(length), crc: Number(crc), unsyncedEnd })
    }
  }
  return list
}
