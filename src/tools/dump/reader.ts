import { crc32c } from '../../../protocol/checksum.ts'
import { type BatchView, batches, claimedBatchSize, HEADER_UP_TO_MAGIC } from '../../../protocol/records/batch.ts'
import { IdRanges } from '../../registry/id-ranges.ts'
import { scanSchemaNames } from '../../registry/records/batch-ids.ts'
import { isUrl } from '../../tiered/store/config.ts'
import { bucketSource } from './bucket-source.ts'
import { directorySource } from './directory-source.ts'
import {
  checksumText,
  type DumpedSegment,
  type DumpedTopic,
  decodeManifest,
  MANIFEST_FILE,
  type Manifest,
  segmentKey,
} from './manifest.ts'
import type { BucketAccess } from './open-bucket.ts'
import { asDumpError, type DumpSource } from './source.ts'

const READ_BYTES = 1024 * 1024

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
  /** The path of the directory, or the address in a bucket. */
  readonly dir: string
  readonly manifest: Manifest
  /** Statistics about the records of each topic, keyed by topic name. */
  readonly facts = new Map<string, TopicFacts>()
  /** The schema ids that the source had given out, and those that the records seem to carry. */
  readonly schemaIds = new IdRanges()
  readonly #source: DumpSource

  private constructor(source: DumpSource, manifest: Manifest) {
    this.dir = source.name
    this.#source = source
    this.manifest = manifest
    this.schemaIds.add(
      1,
      manifest.schemas.reduce((most, { id }) => Math.max(most, id), manifest.highestSchemaId ?? 0),
    )
  }

  /** Reads the manifest and verifies every file. Throws a DumpError that names the first damaged file. */
  static async open(given: string, access: () => BucketAccess = () => ({})): Promise<Dump> {
    const source = isUrl(given) ? await bucketSource(given, access()).catch(asDumpError) : await directorySource(given)
    let dump: Dump
    try {
      dump = new Dump(source, decodeManifest(await source.readManifest()))
    } catch (cause) {
      throw await source.refusal(MANIFEST_FILE, cause)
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
        for (const batch of chunk) {
          const { isControl, recordCount, maxTimestamp } = batch
          scanSchemaNames(batch, (name) => typeof name === 'number' && this.schemaIds.add(name))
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
   * @param from lets it skip the files that end before this offset
   * @throws DumpError
   */
  async *batches(topic: DumpedTopic, partition: number, from = 0): AsyncGenerator<BatchView[], void, undefined> {
    const { startOffset, endOffset, segments } = topic.partitions[partition]!
    let next: number | undefined
    for (const segment of segments.filter((_, at) => (segments[at + 1]?.baseOffset ?? from + 1) > from)) {
      const key = segmentKey(topic.name, partition, segment.baseOffset)
      try {
        for await (const chunk of readSegment(this.#source, key, segment)) {
          for (const batch of chunk) {
            checkBatch(batch, next ?? 0, startOffset, endOffset)
            next = batch.nextOffset
          }
          yield chunk
        }
      } catch (cause) {
        throw await this.#source.refusal(key, cause)
      }
    }
    if ((next ?? startOffset) === endOffset) return
    const problem = new Error(`the records of ${topic.name}-${partition} do not end at offset ${endOffset}`)
    throw await this.#source.refusal(MANIFEST_FILE, problem)
  }
}

/**
 * Yields the batches of a segment file. Verifies the file's size before the first batch, and the file's checksum after
 * the last batch.
 */
async function* readSegment(source: DumpSource, key: string, segment: DumpedSegment): AsyncGenerator<BatchView[]> {
  const file = await source.open(key)
  const { size } = file
  try {
    if (size !== segment.bytes) throw new Error(`it has ${size} bytes, but the manifest says ${segment.bytes}`)
    let crc = 0
    for (let position = 0, wanted = READ_BYTES; position < size;) {
      const buffer = Buffer.allocUnsafeSlow(Math.min(wanted, size - position))
      const bytesRead = await file.read(position, buffer)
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
    await file.close?.()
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
