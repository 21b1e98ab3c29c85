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
import {
  type DumpContent,
  DumpError,
  encodeManifest,
  MANIFEST_FILE,
  MAX_MANIFEST_BYTES,
  segmentKey,
} from './manifest.ts'
import { PartitionWriter, type SegmentOutput } from './partition-writer.ts'

/** Exported records may be production data, so only the owner may read the directories and files that hold them. */
const DIRECTORY_MODE = 0o700
const FILE_MODE = 0o600
const SEGMENT_BYTES = 128 * 1024 * 1024
/** These files keep a dump out of a repository unless it is added by force, and then keep its line ends. */
const GIT_FILES = { '.gitignore': '*\n', '.gitattributes': '*.log binary\n' }

/** The directory or bucket into which a dump is written. */
export interface DumpOutput {
  partition(topic: string, partition: number): PartitionWriter
  finish(content: DumpContent): void | Promise<void>
  /** Absent if what is written is durable already. */
  sync?(): void
}

export function manifestBytes(content: DumpContent, file: string): Buffer {
  const bytes = Buffer.from(encodeManifest(content))
  if (bytes.length <= MAX_MANIFEST_BYTES) return bytes
  throw new DumpError(`${file} would be larger than ${MAX_MANIFEST_BYTES / 2 ** 20} MiB: dump fewer topics.`)
}

/**
 * Creates the directory of a dump (an export of topics, groups and schemas), and writes the manifest that lists its
 * contents. Every method throws a DumpError if the disk fails.
 */
export class DumpWriter implements DumpOutput {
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
      const file = join(this.#dir, segmentKey(topic, partition, baseOffset))
      this.#makeDirectory(dirname(file))
      this.#segmentFiles.push(file)
      return segmentFile(file)
    })
  }

  /**
   * Writes the manifest, which completes the export. If an export is interrupted before the manifest is written, its
   * files cannot be imported.
   */
  finish(content: DumpContent): void {
    const file = join(this.#dir, MANIFEST_FILE)
    const unfinished = `${file}.tmp`
    const bytes = manifestBytes(content, file)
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

/** Keeps no file open, since thousands of partitions may be exported together. */
function segmentFile(file: string): SegmentOutput {
  let size = 0
  return {
    isFull: () => size >= SEGMENT_BYTES,
    write: (bytes) => {
      // Fail if a new segment's file exists already. On a case-insensitive file system, the topics `Orders` and `orders`
      // would otherwise write to the same files.
      writing(file, () => writeFileSync(file, bytes, { flag: size === 0 ? 'wx' : 'a', mode: FILE_MODE }))
      size += bytes.length
    },
  }
}

function writing<T>(path: string, operation: () => T): T {
  try {
    return operation()
  } catch (cause) {
    const { code, message } = cause as NodeJS.ErrnoException
    throw new DumpError(`${path} cannot be written: ${code === 'ENOSPC' ? 'the disk is full' : message}.`, { cause })
  }
}
