import { Codec } from '../../../../protocol/compression/index.ts'
import { ErrorCode, ProtocolError } from '../../../../protocol/errors.ts'
import { BatchView, batches, TimestampType } from '../../../../protocol/records/batch.ts'
import { invalidRecord } from '../../../../protocol/records/failures.ts'
import type { Int64 } from '../../../../protocol/records/integers.ts'
import { runSteps } from '../../../../protocol/steps.ts'
import type { AppendOrigin } from '../../state/producers/producer-state.ts'
import type { TopicConfig } from '../../topic-config.ts'
import { type CheckedRecords, checkPlainBatch, checkRecords, type SentRecords } from './record-checks.ts'

/**
 * A callback that runs the record validation during an append. It exists because compressed batches can be slow to
 * validate. If validation takes too long, the callback may abort the append by throwing UnfinishedCheck. The Produce
 * handler then finishes validating in the background and retries the append.
 */
export type CheckRunner = (records: SentRecords) => CheckedRecords

export interface ValidationContext {
  config: TopicConfig
  origin: AppendOrigin
  /**
   * The version of the Produce request, which determines the accepted record formats. It is undefined if the caller has
   * already checked the format.
   */
  version: number | undefined
  nowMs: number
  /** The offset to assign to the first record. */
  baseOffset: number
  leaderEpoch: number
  /**
   * Lets the caller control how record validation runs, for example to abort the append if validation takes too long.
   * By default, validation runs to completion.
   */
  runCheck?: CheckRunner | undefined
}

/** First Produce version that carries exactly one v2 batch for each partition. */
const BATCH_VERSION = 3
/** First Produce version that may carry zstd (KIP-110). */
const ZSTD_VERSION = 7
export const checkAtOnce: CheckRunner = (records) => runSteps(checkRecords(records))

/**
 * Validates records that are appended on the leader, and prepares them for storage. It assigns offsets and the leader
 * epoch, sets timestamps, and converts the compression codec or message format if necessary. It modifies `records` in
 * place.
 *
 * @returns the complete batches to store, in order. The list is empty if a Produce request of an old version contained
 *   no complete message.
 * @throws ProtocolError if the records are refused. If individual records are invalid, the error is a
 *   RecordValidationError that lists them.
 */
export function validateForLeader(records: Buffer, context: ValidationContext): BatchView[] {
  if (context.origin !== 'client') return assignTrusted(records, context)
  const sent = scan(records, context)
  const first = sent[0]
  if (first === undefined) {
    if ((context.version ?? 0) < BATCH_VERSION) return []
    throw invalidRecord('the request has no record batch for this partition')
  }
  if (first.magic === 2 && sent.length > 1)
    throw invalidRecord('the request has more than one record batch for this partition')
  if (first.magic === 2) checkHeader(first)
  else if (sent.some(({ magic }) => magic === 2))
    throw invalidRecord('a record batch of magic 2 in a legacy message set')
  const { config, nowMs, runCheck = checkAtOnce } = context
  const { maxTimestamp, rewritten } =
    (first.magic === 2 ? checkPlainBatch(first, config, nowMs) : undefined) ?? runCheck({ sent, config, nowMs })
  if (rewritten !== undefined) checkSize(rewritten.length, config)
  const batch = rewritten === undefined ? first : BatchView.at(rewritten)
  stamp(batch, maxTimestamp, context)
  place(batch, context.baseOffset, context.leaderEpoch)
  return [batch]
}

/** Splits the bytes into batches, and runs the checks that do not require decoding individual records. */
function scan(records: Buffer, { config, version }: ValidationContext): BatchView[] {
  const sent: BatchView[] = []
  for (const batch of batches(records)) {
    if (version !== undefined) checkLayout(batch, version)
    if (batch.magic === 2 && batch.baseOffset !== 0)
      throw invalidRecord(`the base offset of the batch is ${batch.baseOffset}, not 0`)
    checkSize(batch.sizeInBytes, config)
    batch.ensureValid()
    sent.push(batch)
  }
  return sent
}

function checkLayout(batch: BatchView, version: number): void {
  if (batch.magic === 2 ? version < BATCH_VERSION : version >= BATCH_VERSION) {
    throw invalidRecord(`Produce v${version} does not accept records of magic ${batch.magic}`)
  }
  if (batch.codec === Codec.ZSTD && version < ZSTD_VERSION) {
    throw new ProtocolError(ErrorCode.UNSUPPORTED_COMPRESSION_TYPE, `zstd needs Produce v${ZSTD_VERSION}`)
  }
}

function checkSize(bytes: number, config: TopicConfig): void {
  const limit = config['max.message.bytes']
  if (bytes > limit) {
    throw new ProtocolError(
      ErrorCode.MESSAGE_TOO_LARGE,
      `a batch of ${bytes} bytes is larger than max.message.bytes (${limit})`,
    )
  }
}

/** Checks that the header is consistent and has no values that only brokers may set. */
function checkHeader(batch: BatchView): void {
  const { recordCount, lastOffsetDelta } = batch
  if (recordCount <= 0) throw invalidRecord(`the record count of the batch is ${recordCount}`)
  if (lastOffsetDelta + 1 !== recordCount) {
    throw invalidRecord(`the batch has ${recordCount} records but ${lastOffsetDelta + 1} offsets`)
  }
  if (batch.isControl) throw invalidRecord('clients may not send control batches')
  if (batch.hasProducerId && batch.baseSequence < 0)
    throw invalidRecord(`producer ${batch.producerId} sent the invalid sequence ${batch.baseSequence}`)
  if (!Number.isSafeInteger(batch.producerId)) throw invalidRecord('the producer id is out of range')
}

/** Writes the topic's timestamp type and the largest timestamp into the header of the batch. */
function stamp(batch: BatchView, maxTimestamp: Int64, { config, nowMs }: ValidationContext): void {
  if (config['message.timestamp.type'] === 'LogAppendTime') batch.setTimestamps(TimestampType.LOG_APPEND_TIME, nowMs)
  else batch.setTimestamps(TimestampType.CREATE_TIME, maxTimestamp)
}

/**
 * Assigns offsets and the leader epoch to batches from a coordinator or the Raft layer, without validating their
 * records. The topic's size limit and timestamp type still apply to a coordinator's batches.
 */
function assignTrusted(records: Buffer, context: ValidationContext): BatchView[] {
  const { config, origin, leaderEpoch } = context
  const found = [...batches(records)]
  let { baseOffset } = context
  for (const batch of found) {
    if (batch.magic !== 2) throw invalidRecord(`expected a batch of magic 2, got ${batch.magic}`)
    if (origin === 'coordinator') {
      checkSize(batch.sizeInBytes, config)
      stamp(batch, batch.maxTimestamp, context)
    }
    place(batch, baseOffset, leaderEpoch)
    baseOffset = batch.nextOffset
  }
  const bytes = found.at(-1)?.end ?? 0
  if (bytes !== records.length) throw invalidRecord(`${records.length - bytes} bytes after the last whole batch`)
  return found
}

function place(batch: BatchView, baseOffset: number, leaderEpoch: number): void {
  batch.setBaseOffset(baseOffset)
  batch.setPartitionLeaderEpoch(leaderEpoch)
}

/**
 * Validates a follower's fetched batches, and returns those to append. Checksums must match, and offsets must increase,
 * starting at `nextOffset` or later. Stops at an incomplete batch, or at a batch from a later epoch than the fetch's
 * `leaderEpoch`.
 */
export function validateForFollower(records: Buffer, nextOffset: number, leaderEpoch: number): BatchView[] {
  const accepted: BatchView[] = []
  let next = nextOffset
  for (const batch of batches(records)) {
    if (batch.partitionLeaderEpoch > leaderEpoch) break
    batch.ensureValid()
    if (batch.baseOffset < next || batch.lastOffset < batch.baseOffset) {
      throw new ProtocolError(
        ErrorCode.CORRUPT_MESSAGE,
        `fetched a batch of offsets ${batch.baseOffset} to ${batch.lastOffset}, expected offset ${next}`,
      )
    }
    accepted.push(batch)
    next = batch.nextOffset
  }
  return accepted
}
