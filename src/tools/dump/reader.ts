import { open, readFile, realpath, stat } from 'node:fs/promises'
import { dirname, join, resolve, sep } from 'node:path'
import { crc32c } from '../../../protocol/checksum.ts'
import { type BatchView, batches, claimedBatchSize, HEADER_UP_TO_MAGIC } from '../../../protocol/records/batch.ts'
import {
  checksumText,
  DumpError,
  type DumpedSegment,
  type DumpedTopic,
  decodeManifest,
  MANIFEST_FILE,
  MAX_MANIFEST_BYTES,
  type Manifest,
  segmentPath,
} from './manifest.ts'

const READ_BYTES = 1024 * 1024
const MISSING = 'the file is missing. A rule for *.log in .gitignore or .dockerignore may have left it out'

/** Statistics about the records of an exported topic. They are collected while the topic's files are verified. */
export interface TopicFacts {
  records: number
  /**
   * The maximum timestamp in the topic's oldest batch. This timestamp determines when retention first deletes records.
   * It is Infinity if no batch has a timestamp.
   */
  oldestMs: number
  /** The size of the topic's largest partition, in bytes. */
  partitionBytes: number
}

/** A dump: a directory of exported topics, groups and schemas. All of its files have been verified. */
export class Dump {
  readonly dir: string
  readonly manifest: Manifest
  /** Statistics about the records of each topic, keyed by topic name. */
  readonly facts = new Map<string, TopicFacts>()
  readonly #realDir: string

  private constructor(dir: string, realDir: string, manifest: Manifest) {
    this.dir = dir
    this.#realDir = realDir
    this.manifest = manifest
  }

  /** Reads the manifest and verifies every file. Throws a DumpError that names the first damaged file. */
  static async open(given: string): Promise<Dump> {
    const dir = resolve(given)
    const file = join(dir, MANIFEST_FILE)
    if (await isMissing(dir)) throw new DumpError(`The dump ${dir} does not exist.`)
    if (!(await stat(dir)).isDirectory()) throw new DumpError(`${dir} is a file: name the directory of the dump.`)
    if (await isMissing(file))
      throw new DumpError(`${file} is missing: the directory is not a dump, or odradek dump was interrupted.`)
    const realDir = await realpath(dir)
    let dump: Dump
    try {
      if ((await sizeInside(realDir, file)) > MAX_MANIFEST_BYTES)
        throw new Error(`a manifest has at most ${MAX_MANIFEST_BYTES / 2 ** 20} MiB`)
      dump = new Dump(dir, realDir, decodeManifest(await readFile(file)))
    } catch (cause) {
      throw await refusal(file, cause)
    }
    for (const topic of dump.manifest.topics) dump.facts.set(topic.name, await dump.#verify(topic))
    return dump
  }

  async #verify(topic: DumpedTopic): Promise<TopicFacts> {
    const facts = { records: 0, oldestMs: Number.POSITIVE_INFINITY, partitionBytes: 0 }
    for (const [partition, { segments }] of topic.partitions.entries()) {
      const bytes = segments.reduce((sum, segment) => sum + segment.bytes, 0)
      facts.partitionBytes = Math.max(facts.partitionBytes, bytes)
      for await (const chunk of this.batches(topic, partition)) {
        for (const { isControl, recordCount, maxTimestamp } of chunk) {
          if (!isControl) facts.records += recordCount
          if (maxTimestamp >= 0) facts.oldestMs = Math.min(facts.oldestMs, maxTimestamp)
        }
      }
    }
    return facts
  }

  /**
   * Yields the batches of a partition, about one MiB at a time. The caller may keep and change the batches. Each call
   * verifies the segment files again, since the files may have changed after `open`.
   *
   * @throws DumpError
   */
  async *batches(topic: DumpedTopic, partition: number): AsyncGenerator<BatchView[], void, undefined> {
    const { startOffset, endOffset, segments } = topic.partitions[partition]!
    let next: number | undefined
    for (const segment of segments) {
      const file = segmentPath(this.dir, topic.name, partition, segment.baseOffset)
      try {
        for await (const chunk of readSegment(this.#realDir, file, segment)) {
          for (const batch of chunk) {
            checkBatch(batch, next ?? 0, startOffset, endOffset)
            next = batch.nextOffset
          }
          yield chunk
        }
      } catch (cause) {
        throw await refusal(file, cause)
      }
    }
    if ((next ?? startOffset) === endOffset) return
    const problem = new Error(`the records of ${topic.name}-${partition} do not end at offset ${endOffset}`)
    throw await refusal(join(this.dir, MANIFEST_FILE), problem)
  }
}

/** Throws a DumpError if it cannot be told whether the path exists, as in a directory that this user may not enter. */
async function isMissing(path: string): Promise<boolean> {
  try {
    await stat(path)
    return false
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code === 'ENOENT') return true
    throw await refusal(path, cause)
  }
}

async function refusal(file: string, cause: unknown): Promise<DumpError> {
  const { code, message } = cause as NodeJS.ErrnoException
  const problem = code === 'ENOENT' ? MISSING : code === 'EACCES' || code === 'EPERM' ? await denial(file) : message
  return new DumpError(`${file} cannot be loaded: ${problem}.`, { cause })
}

/** Names the owner of the file, or of the directory above it that denies the access. */
async function denial(path: string): Promise<string> {
  const user = process.geteuid?.()
  if (user === undefined || path === dirname(path)) return 'permission is denied'
  const found = await stat(path).catch(() => undefined)
  if (found === undefined) return denial(dirname(path))
  return (
    `permission is denied to uid ${user}. The owner of ${path} is uid ${found.uid}, and its mode is ` +
    `${(found.mode & 0o777).toString(8)}: run as the owner, or give access with chown -R or chmod -R`
  )
}

/**
 * Returns the size of a file. Throws if it is not a regular file, or if a symbolic link leads out of the directory
 * `realDir`.
 */
async function sizeInside(realDir: string, file: string): Promise<number> {
  const real = await realpath(file)
  if (!real.startsWith(join(realDir, sep))) throw new Error('a symbolic link leads out of the directory of the dump')
  const found = await stat(real)
  if (!found.isFile()) throw new Error('it is not a regular file')
  return found.size
}

/**
 * Yields the batches of a segment file. Verifies the file's size before the first batch, and the file's checksum after
 * the last batch.
 */
async function* readSegment(realDir: string, file: string, segment: DumpedSegment): AsyncGenerator<BatchView[]> {
  const size = await sizeInside(realDir, file)
  if (size !== segment.bytes) throw new Error(`it has ${size} bytes, but the manifest says ${segment.bytes}`)
  const handle = await open(file)
  try {
    let crc = 0
    for (let position = 0, wanted = READ_BYTES; position < size; ) {
      const buffer = Buffer.allocUnsafeSlow(Math.min(wanted, size - position))
      const { bytesRead } = await handle.read(buffer, 0, buffer.length, position)
      const chunk = [...batches(buffer, 0, bytesRead)]
      if (chunk.length === 0) {
        // The first batch does not fit in the buffer, so read it again into a buffer of the size that its header
        // states.
        wanted = bytesRead < HEADER_UP_TO_MAGIC ? Number.POSITIVE_INFINITY : claimedBatchSize(buffer, 0)
        if (wanted > size - position) throw new Error(`the batch at byte ${position} is cut short`)
        continue
      }
      const { end } = chunk.at(-1)!
      crc = crc32c(buffer, 0, end, crc)
      position += end
      wanted = READ_BYTES
      yield chunk
    }
    if (checksumText(crc) !== segment.crc32c) throw new Error('its checksum is wrong, so it was changed after the dump')
  } finally {
    await handle.close()
  }
}

/**
 * Throws if the batch is damaged, is not in record format v2, or has the wrong offsets. The batch must start at offset
 * `next` or later, and its last offset must be in [startOffset, endOffset).
 */
function checkBatch(batch: BatchView, next: number, startOffset: number, endOffset: number): void {
  const { baseOffset, lastOffset } = batch
  if (batch.magic !== 2) throw new Error(`the batch at offset ${baseOffset} has the record format ${batch.magic}`)
  batch.ensureValid()
  if (baseOffset < next || lastOffset < Math.max(baseOffset, startOffset) || lastOffset >= endOffset)
    throw new Error(`the batch with the offsets ${baseOffset} to ${lastOffset} is out of place`)
}
