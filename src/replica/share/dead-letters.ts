import { ErrorCode, ProtocolError } from '../../../protocol/errors.ts'
import { BATCH_OVERHEAD, type BatchView } from '../../../protocol/records/batch.ts'
import { buildBatch, type RecordInput } from '../../../protocol/records/build.ts'
import { readRecords } from '../../../protocol/records/record.ts'
import type { ShareKey, StateBatch } from '../../../protocol/share/state.ts'
import { AssertionFailure } from '../../base/assert.ts'
import { ownCopy } from '../../base/own-copy.ts'
import { pause } from '../../base/time.ts'
import type { Partition } from '../partition.ts'
import { sizeOf } from './in-flight.ts'
import { LogBatches } from './log-batches.ts'
import type { ShareContext } from './ports.ts'

/**
 * The size limit for a batch written to a dead-letter topic. The limit applies even if the topic allows larger batches.
 */
const MAX_BATCH_BYTES = 4 * 1024 * 1024
/**
 * To copy a record's key and value to a dead-letter topic, the broker decompresses the batch that holds the record. If
 * that batch decompresses to more than this limit, the dead-letter record is written without key and value.
 */
const MAX_DECOMPRESSED_BYTES = 16 * 1024 * 1024
/** An upper bound on the size of a dead-letter record in bytes, not counting its key, value and header values. */
const RECORD_OVERHEAD = 200
const STORE_RETRY_MS = 1000

interface Source {
  readonly key: ShareKey
  readonly partition: Partition
  readonly ended: object | undefined
}

type Range = StateBatch & { readonly isRejected?: boolean }
type Content = Pick<RecordInput, 'key' | 'value'>
const NO_CONTENT: Content = { key: null, value: null }

/**
 * Writes one record to the share group's dead-letter topic for each offset in the ranges (KIP-1191). The headers of
 * each record identify the original record. If a write fails, the error is logged and the remaining offsets are
 * skipped.
 */
export async function writeDeadLetters(context: ShareContext, source: Source, ranges: readonly Range[]): Promise<void> {
  const { deadLetters, counters, logger } = context
  const { groupId, partition } = source.key
  const topic = context.settingsOf(groupId).deadLetterTopic
  let unwritten = ranges.reduce((sum, range) => sum + sizeOf(range), 0)
  try {
    const maxBytes = Math.min(await deadLetters.prepare(topic), MAX_BATCH_BYTES) - BATCH_OVERHEAD
    for await (const records of deadLetterBatches(context, source, ranges, maxBytes)) {
      if (source.ended) return
      await deadLetters.produce(topic, partition, buildBatch({ records }))
      counters.deadLetters += records.length
      unwritten -= records.length
    }
  } catch (error) {
    if (error instanceof AssertionFailure) throw error
    if (source.ended) return
    counters.failedDeadLetters += unwritten
    const what = `${unwritten} records of ${source.partition.topic}-${partition} in share group ${groupId}`
    logger.warn(`${what} are archived without a dead letter in ${topic}: ${(error as Error).message}`)
  }
}

async function* deadLetterBatches(context: ShareContext, source: Source, ranges: readonly Range[], maxBytes: number) {
  const { groupId, partition } = source.key
  const { deliveryLimit, copiesDeadLetters } = context.settingsOf(groupId)
  const originals = copiesDeadLetters ? new Originals(context, source) : undefined
  let records: RecordInput[] = []
  let bytes = 0
  for (const { firstOffset, lastOffset, deliveryCount, isRejected } of ranges) {
    const message =
      isRejected || deliveryCount < deliveryLimit
        ? 'Offset rejected by client.'
        : 'Offset delivery count exceeded the threshold.'
    for (let offset = firstOffset; offset <= lastOffset; offset++) {
      const fields = {
        topic: source.partition.topic,
        partition,
        offset,
        group: groupId,
        'delivery.count': deliveryCount,
        message,
      }
      const headers = Object.entries(fields).map(([name, value]) => ({
        key: `__dlq.errors.${name}`,
        value: Buffer.from(String(value)),
      }))
      const bare = headers.reduce((sum, { value }) => sum + value.length, RECORD_OVERHEAD)
      const original = (await originals?.at(offset)) ?? NO_CONTENT
      // If the record is too large for the dead-letter topic, only its headers are written.
      const content = bare + bytesOf(original) <= maxBytes ? original : NO_CONTENT
      if (records.length > 0 && bytes + bare + bytesOf(content) > maxBytes) {
        yield records
        records = []
        bytes = 0
      }
      records.push({ timestamp: context.clock.wallMs(), ...content, headers })
      bytes += bare + bytesOf(content)
    }
  }
  if (records.length > 0) yield records
}

const bytesOf = ({ key, value }: Content): number => (key?.length ?? 0) + (value?.length ?? 0)

/**
 * Looks up the keys and values of the original records that are copied to a dead-letter topic. Offsets must be
 * requested in ascending order, so that each batch is read only once.
 */
class Originals {
  readonly #context: ShareContext
  readonly #source: Source
  #contents = new Map<number, Content>()
  #nextOffset = 0

  constructor(context: ShareContext, source: Source) {
    this.#context = context
    this.#source = source
  }

  /**
   * Returns the key and value of the record at this offset, or undefined if the record was deleted or cannot be read.
   */
  async at(offset: number): Promise<Content | undefined> {
    while (offset >= this.#nextOffset && !this.#source.ended && !(await this.#read(offset)))
      await pause(this.#context.replicas.timers, STORE_RETRY_MS)
    return this.#contents.get(offset)
  }

  /** Returns false if the record is in tiered storage, and the store is down. */
  async #read(offset: number): Promise<boolean> {
    const read = new LogBatches(this.#context.replicas, this.#source.partition, offset)
    try {
      if (await read.read(1, false)) this.#contents = contentsOf(read.batches[0]!.view)
      return true
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error
      return error.code !== ErrorCode.KAFKA_STORAGE_ERROR || offset >= this.#source.partition.log.localLogStartOffset
    } finally {
      this.#nextOffset = read.nextOffset
      read.release()
    }
  }
}

/**
 * Returns a map from each offset in a batch to the record's key and value. The keys and values are copies, because the
 * batch's memory is reused.
 */
function contentsOf(batch: BatchView): Map<number, Content> {
  if (batch.magic !== 2 || batch.isControl) return new Map()
  const copy = (bytes: Buffer | null) => bytes && ownCopy(bytes)
  const records = readRecords(batch, { maxBytes: MAX_DECOMPRESSED_BYTES, headers: false })
  return new Map(Array.from(records, ({ offset, key, value }) => [offset, { key: copy(key), value: copy(value) }]))
}
