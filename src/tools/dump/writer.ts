import {
  closeSync,
  existsSync,
  fsyncSync,
  mkdirSync,
  openSync,
  readdirSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import type { BatchView } from '../../../protocol/records/batch.ts'
import { checksumOfBatches } from './file-checksum.ts'
import {
  checksumText,
  type DumpContent,
  DumpError,
  type DumpedSegment,
  encodeManifest,
  MANIFEST_FILE,
  MAX_MANIFEST_BYTES,
  segmentPath,
} from './manifest.ts'

/** Exported records may be production data, so only the owner may read the directories and files that hold them. */
const DIRECTORY_MODE = 0o700
const FILE_MODE = 0o600
const SEGMENT_BYTES = 128 * 1024 * 1024
/** In Apache Kafka's segments, every offset must be within this distance of the base offset. */
const MAX_RELATIVE_OFFSET = 2 ** 31 - 1
/** These files keep a repository's rules from ignoring the segments of a committed dump, or changing their line ends. */
const GIT_FILES = { '.gitignore': '!*.log\n', '.gitattributes': '*.log binary\n' }

/**
 * Creates the directory of a dump (an export of topics, groups and schemas), and writes the manifest that lists its
 * contents. Every method throws a DumpError if the disk fails.
 */
export class DumpWriter {
  readonly #dir: string
  /** The files and directories that this writer has created. `discard` removes them. */
  readonly #created: string[] = []
  readonly #segmentFiles: string[] = []
  /** The directories in which this writer has created a file or another directory. */
  readonly #changedDirs = new Set<string>()

  /**
   * Creates the output directory. Throws a DumpError if the directory exists and is not empty, so that the exported
   * files never replace other files or mix with them.
   */
  constructor(dir: string) {
    this.#dir = dir
    if (writing(dir, () => existsSync(dir) && readdirSync(dir).length > 0))
      throw new DumpError(`${dir} is not empty: name a new directory, or remove this directory first.`)
    this.#makeDirectory(dir)
  }

  partition(topic: string, partition: number): PartitionWriter {
    return new PartitionWriter((baseOffset) => {
      const file = segmentPath(this.#dir, topic, partition, baseOffset)
      this.#makeDirectory(dirname(file))
      this.#segmentFiles.push(file)
      return file
    })
  }

  /**
   * Writes the manifest, which completes the export. If an export is interrupted before the manifest is written, its
   * files cannot be imported.
   */
  finish(content: DumpContent): void {
    const file = join(this.#dir, MANIFEST_FILE)
    const unfinished = `${file}.tmp`
    const bytes = Buffer.from(encodeManifest(content))
    if (bytes.length > MAX_MANIFEST_BYTES)
      throw new DumpError(`${file} would be larger than ${MAX_MANIFEST_BYTES / 2 ** 20} MiB: dump fewer topics.`)
    for (const [name, text] of Object.entries(GIT_FILES)) {
      const path = join(this.#dir, name)
      this.#created.push(path)
      writing(path, () => writeFileSync(path, text, { mode: FILE_MODE, flag: 'wx' }))
    }
    this.#created.push(unfinished, file)
    writing(file, () => {
      writeFileSync(unfinished, bytes, { mode: FILE_MODE, flag: 'wx' })
      renameSync(unfinished, file)
    })
  }

  /** Syncs the files and directories of the finished export to disk, so that they survive a power failure. */
  sync(): void {
    const others = [...Object.keys(GIT_FILES), MANIFEST_FILE].map((name) => join(this.#dir, name))
    // Open the files with 'r+', because Windows syncs only files that are open for writing. Skip the directories on
    // Windows, which cannot sync them.
    for (const file of [...this.#segmentFiles, ...others]) syncPath(file, 'r+')
    if (process.platform !== 'win32') for (const dir of this.#changedDirs) syncPath(dir, 'r')
  }

  /**
   * Removes the files and directories of a failed export. If the export has filled the disk, this frees the space
   * again.
   */
  discard(): void {
    for (const path of this.#created) writing(path, () => rmSync(path, { recursive: true, force: true }))
  }

  #makeDirectory(dir: string): void {
    const firstNew = writing(dir, () => mkdirSync(dir, { recursive: true, mode: DIRECTORY_MODE }))
    this.#changedDirs.add(resolve(dir))
    if (firstNew === undefined) return
    this.#created.push(dir)
    for (
      let made = resolve(dir);
      made.length >= resolve(firstNew).length && made !== dirname(made);
      made = dirname(made)
    )
      this.#changedDirs.add(dirname(made))
  }
}

function syncPath(path: string, flags: string): void {
  writing(path, () => {
    const descriptor = openSync(path, flags)
    try {
      fsyncSync(descriptor)
    } finally {
      closeSync(descriptor)
    }
  })
}

interface OpenSegment {
  readonly file: string
  readonly baseOffset: number
  bytes: number
  crc: number
}

/**
 * Writes the segment files of one partition. It keeps no file open, since thousands of partitions may be exported
 * together.
 */
export class PartitionWriter {
  readonly #fileFor: (baseOffset: number) => string
  readonly #segments: OpenSegment[] = []

  constructor(fileFor: (baseOffset: number) => string) {
    this.#fileFor = fileFor
  }

  get segments(): DumpedSegment[] {
    return this.#segments.map(({ baseOffset, bytes, crc }) => ({ baseOffset, bytes, crc32c: checksumText(crc) }))
  }

  /**
   * Appends batches whose checksums have been verified. Batches that follow each other in one buffer are written with
   * one system call.
   */
  append(batches: readonly BatchView[]): void {
    for (let from = 0, to = 0; from < batches.length; from = to) {
      const first = batches[from]!
      const segment = this.#segmentFor(first)
      while (++to < batches.length) {
        const batch = batches[to]!
        if (batch.buffer !== first.buffer || batch.start !== batches[to - 1]!.end || !reaches(segment, batch)) break
      }
      appendTo(segment, batches.slice(from, to))
    }
  }

  #segmentFor(batch: BatchView): OpenSegment {
    const active = this.#segments.at(-1)
    if (active !== undefined && active.bytes < SEGMENT_BYTES && reaches(active, batch)) return active
    const { baseOffset } = batch
    const segment = { file: this.#fileFor(baseOffset), baseOffset, bytes: 0, crc: 0 }
    this.#segments.push(segment)
    return segment
  }
}

const reaches = ({ baseOffset }: OpenSegment, { lastOffset }: BatchView): boolean =>
  lastOffset - baseOffset <= MAX_RELATIVE_OFFSET

function appendTo(segment: OpenSegment, batches: readonly BatchView[]): void {
  const { buffer, start } = batches[0]!
  const bytes = buffer.subarray(start, batches.at(-1)!.end)
  writing(segment.file, () => {
    // Fail if a new segment's file exists already. On a case-insensitive file system, the topics `Orders` and `orders`
    // would otherwise write to the same files.
    const descriptor = openSync(segment.file, segment.bytes === 0 ? 'wx' : 'a', FILE_MODE)
    try {
      writeFileSync(descriptor, bytes)
    } finally {
      closeSync(descriptor)
    }
  })
  segment.bytes += bytes.length
  segment.crc = checksumOfBatches(batches, segment.crc)
}

function writing<T>(path: string, operation: () => T): T {
  try {
    return operation()
  } catch (cause) {
    const { code, message } = cause as NodeJS.ErrnoException
    throw new DumpError(`${path} cannot be written: ${code === 'ENOSPC' ? 'the disk is full' : message}.`, { cause })
  }
}
