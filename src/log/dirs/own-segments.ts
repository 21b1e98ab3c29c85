import path from 'node:path'
import { crc32c } from '../../../protocol/checksum.ts'
import { BATCH_OVERHEAD } from '../../../protocol/records/batch.ts'
import { type Disk, DiskError, type DiskFile, unlessFailed } from '../../base/disk.ts'
import { fileIn } from '../../base/file-in.ts'
import { parseDirName, partitionDirName } from '../file-names.ts'
import type { Segment } from '../segment.ts'

const FILE = 'own-segment-checkpoint'
const VERSION = '0\n'
const LINE = /^(\S+) (\d+)(?: (\d+) (\d{1,4}) (\d+))?\n/gm
const MAX_BYTES = 64 * 1024 * 1024
/** The file is written anew when it has doubled, and grown by this much. */
const GROWTH_BYTES = 1024 * 1024
/** A complete segment is known by this many of its last bytes, and by the absence of a further batch. */
const END_BYTES = 4096

/** The checksum of a range of a segment file. Bytes behind the end of the file count as zeros. */
type Sample = readonly [from: number, length: number, crc: number]

interface Listed {
  logStartOffset: number
  readonly samples: Map<number, Sample[]>
}

interface ListedLog {
  readonly dir: string
  readonly logStartOffset: number
  readonly segments: readonly Segment[]
}

/**
 * Lists the segments that a node has written, so that a start in development notices those of another run (ADR 30).
 * A line is added before the change that it describes, and the earlier lines stay true, so a kill never outdates the
 * file. Its lines are `PARTITION LOG_START` and `PARTITION BASE_OFFSET FROM LENGTH CRC32C`.
 */
export class OwnSegments {
  readonly #disk: Disk
  /** The size of the file in each log directory, now and when it was written whole. It is 0 without a file. */
  readonly #sizes = new Map<string, { bytes: number; wholeBytes: number }>()
  readonly #stored = new Map<string, Map<string, Listed> | undefined>()

  constructor(disk: Disk) {
    this.#disk = disk
  }

  /** Returns whether a stored log has a segment that is not listed, or hides records below a start that is not. */
  hasForeignFiles({ dir, logStartOffset, segments }: ListedLog): boolean {
    const filled = segments.filter(({ sizeBytes }) => sizeBytes > 0)
    const stored = filled.length > 0 && this.#read(path.dirname(dir))
    if (!stored) return false
    const listed = stored.get(nameOf(dir))
    if (listed === undefined) return true
    if (logStartOffset > Math.max(listed.logStartOffset, filled[0]!.baseOffset)) return true
    const fits = (segment: Segment, [from, length, crc]: Sample) => crc32c(segment.peek(from, length)) === crc
    return !filled.every((segment) => listed.samples.get(segment.baseOffset)?.some((sample) => fits(segment, sample)))
  }

  #read(logDir: string): Map<string, Listed> | undefined {
    if (!this.#stored.has(logDir)) {
      const { bytes } = this.#sizeIn(logDir)
      const read = () => (bytes === 0 || bytes > MAX_BYTES ? '' : String(this.#disk.readFile(fileIn(logDir, FILE))))
      this.#stored.set(logDir, parse(unlessFailed('', read).replaceAll('\r', '')))
    }
    return this.#stored.get(logDir)
  }

  /** Takes all logs of a directory for the node's own. Call it when the start has acted on `hasForeignFiles`. */
  list(logDir: string, logs: readonly ListedLog[]): void {
    this.#stored.delete(logDir)
    this.#write(logDir, { create: true }, (file) => {
      const lines = logs.flatMap(({ dir, logStartOffset, segments }) => {
        for (const segment of segments) segment.areWritesListed = false
        const filled = segments.filter(({ writtenBytes }) => writtenBytes > 0)
        const fields = [...(logStartOffset > 0 ? [logStartOffset] : []), ...filled.map(endOf)]
        return fields.map((field) => `${nameOf(dir)} ${field}\n`)
      })
      // Writing in place needs no sync: what a kill leaves of the former lines is still true.
      const text = Buffer.from(VERSION + lines.join(''))
      file.write(0, [text])
      file.truncate(text.length)
      this.#sizes.set(logDir, { bytes: text.length, wholeBytes: text.length })
    })
  }

  /** Stops listing the segments of a directory. */
  forget(logDir: string): void {
    this.#sizes.set(logDir, { bytes: 0, wholeBytes: 0 })
    this.#stored.delete(logDir)
    if (this.#disk.exists(fileIn(logDir, FILE))) this.#disk.remove(fileIn(logDir, FILE))
  }

  /** Returns whether `list` is due again, since most lines may be about removed segments. */
  isLong(logDir: string): boolean {
    const { bytes, wholeBytes } = this.#sizeIn(logDir)
    return bytes > 2 * wholeBytes + GROWTH_BYTES
  }

  /** The header of the first batch that a run adds to a segment stands for all that it adds. */
  beforeWrite(dir: string, segment: Segment, position: number, batches: Buffer): void {
    segment.areWritesListed = true
    const length = Math.min(batches.length, BATCH_OVERHEAD)
    this.#add(dir, () => `${segment.baseOffset} ${position} ${length} ${crc32c(batches, 0, length)}`)
  }

  /** Lists a segment that was cut, or that is to replace others. */
  addComplete(dir: string, segment: Segment): void {
    segment.areWritesListed = false
    if (segment.writtenBytes > 0) this.#add(dir, () => endOf(segment))
  }

  beforeLogStart(dir: string, offset: number): void {
    this.#add(dir, () => String(offset))
  }

  #add(dir: string, fields: () => string): void {
    const logDir = path.dirname(dir)
    const size = this.#sizeIn(logDir)
    if (size.bytes === 0) return
    this.#write(logDir, {}, (file) => {
      const line = Buffer.from(`${nameOf(dir)} ${fields()}\n`)
      file.write(size.bytes, [line])
      size.bytes += line.length
    })
  }

  /** A list that lacks a line would disown a healthy segment, so a failed write, as on a full disk, ends it. */
  #write(logDir: string, options: { create?: boolean }, write: (file: DiskFile) => void): void {
    try {
      const file = this.#disk.open(fileIn(logDir, FILE), options)
      try {
        write(file)
      } finally {
        file.close()
      }
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      unlessFailed(undefined, () => this.forget(logDir))
    }
  }

  #sizeIn(logDir: string) {
    if (!this.#sizes.has(logDir)) {
      const bytes = unlessFailed(0, () => this.#disk.stat(fileIn(logDir, FILE))?.size ?? 0)
      this.#sizes.set(logDir, { bytes, wholeBytes: bytes })
    }
    return this.#sizes.get(logDir)!
  }
}

/** A future log is listed under the name that it will get. */
const nameOf = (dir: string): string => partitionDirName(parseDirName(path.basename(dir))!)

function endOf(segment: Segment): string {
  const from = Math.max(0, segment.writtenBytes - END_BYTES)
  const length = segment.writtenBytes - from + BATCH_OVERHEAD
  return `${segment.baseOffset} ${from} ${length} ${crc32c(segment.peek(from, length))}`
}

function parse(text: string): Map<string, Listed> | undefined {
  if (!text.startsWith(VERSION)) return undefined
  const logs = new Map<string, Listed>()
  for (const [, name, offset, from, length, crc] of text.matchAll(LINE)) {
    const log = logs.get(name!) ?? { logStartOffset: 0, samples: new Map<number, Sample[]>() }
    logs.set(name!, log)
    if (from === undefined) log.logStartOffset = Math.max(log.logStartOffset, Number(offset))
    else {
      const samples = log.samples.get(Number(offset)) ?? []
      log.samples.set(Number(offset), samples)
      samples.push([Number(from), Number(length), Number(crc)])
    }
  }
  return logs
}
