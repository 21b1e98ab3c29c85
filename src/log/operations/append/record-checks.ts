import { Codec, codecOf, decompressToScratch } from '../../../../protocol/compression/index.ts'
import { ErrorCode, ProtocolError } from '../../../../protocol/errors.ts'
import { type BatchView, NO_TIMESTAMP, TimestampType } from '../../../../protocol/records/batch.ts'
import { BatchWriter, producerFields, recompress } from '../../../../protocol/records/batch-writer.ts'
import { checkTimestamp } from '../../../../protocol/records/build.ts'
import { RecordLimitError } from '../../../../protocol/records/failures.ts'
import type { Int64 } from '../../../../protocol/records/integers.ts'
import { type RecordScan, scanRecords } from '../../../../protocol/records/record.ts'
import { MAX_SMALL_TIMESTAMP, type RecordView } from '../../../../protocol/records/record-view.ts'
import { walkRecords } from '../../../../protocol/records/walk.ts'
import { REQUEST_LIMITS } from '../../../../protocol/request-limits.ts'
import type { Steps } from '../../../../protocol/steps.ts'
import { isCompacted, type TopicConfig } from '../../topic-config.ts'

/** Index of an invalid record in its batch, and what is wrong with it (KIP-467). */
export interface RecordError {
  batchIndex: number
  message: string
}

/** Thrown if some records of a batch are invalid. In that case nothing is appended. */
export class RecordValidationError extends ProtocolError {
  readonly recordErrors: readonly RecordError[]

  constructor(code: ErrorCode, message: string, recordErrors: readonly RecordError[]) {
    super(code, message)
    this.recordErrors = recordErrors
  }
}

/** The topic configs on which the check of records depends. */
export const CHECK_KEYS = [
  'cleanup.policy',
  'compression.gzip.level',
  'compression.type',
  'compression.zstd.level',
  'max.decompressed.message.bytes',
  'max.message.bytes',
  'message.timestamp.after.max.ms',
  'message.timestamp.before.max.ms',
  'message.timestamp.type',
] as const

export type CheckConfig = Pick<TopicConfig, (typeof CHECK_KEYS)[number]>

/** What a producer has sent to one partition, with all that its check depends on. */
export interface SentRecords {
  /** One v2 batch or several legacy messages, which follow each other in one buffer. */
  readonly sent: readonly BatchView[]
  readonly config: CheckConfig
  readonly nowMs: number
}

/** The result of validating a producer's records, if they are valid. */
export interface CheckedRecords {
  readonly maxTimestamp: Int64
  /**
   * If the records had to be converted to another codec or format, this is the converted batch, which is stored in
   * place of the original.
   */
  readonly rewritten: Buffer | undefined
}

/** The error message for a batch lists at most this many of its invalid records, as in Apache Kafka. */
const MAX_LISTED_ERRORS = 3
const NO_KEY = 'a compacted topic needs a key in every record'

/**
 * Validates an uncompressed batch on a fast path. Returns the result if the batch is valid and can be stored unchanged,
 * and otherwise undefined.
 */
export function checkPlainBatch(batch: BatchView, config: CheckConfig, nowMs: number): CheckedRecords | undefined {
  if (batch.isCompressed || !isStoredAsSent(batch, config)) return undefined
  const scan = checkByScan(batch, undefined, config, nowMs)
  return scan && { maxTimestamp: scan.maxTimestamp, rewritten: undefined }
}

const isStoredAsSent = (batch: BatchView, config: CheckConfig): boolean =>
  targetCodec(batch.codec, config) === batch.codec && batch.timestampType === TimestampType.CREATE_TIME

/**
 * Validates the records in one quick pass. Returns undefined if a record may be invalid, in which case the caller must
 * run the full check.
 */
function checkByScan(
  batch: BatchView,
  body: Buffer | undefined,
  config: CheckConfig,
  nowMs: number,
): RecordScan | undefined {
  const scan = scanRecords(batch, body)
  const { minTimestamp, maxTimestamp, hasNullKey, isDense } = scan
  if (body !== undefined && (!isDense || body.length > config['max.decompressed.message.bytes'])) return undefined
  const [earliest, latest] = timestampBounds(config, nowMs)
  if (minTimestamp < earliest || maxTimestamp > latest || (hasNullKey && isCompacted(config))) return undefined
  const isExact = Math.abs(batch.baseTimestamp) + maxTimestamp < MAX_SMALL_TIMESTAMP
  return isExact ? scan : undefined
}

/** The fast path for a v2 batch that is compressed or must be. Returns undefined if the full check must run. */
function* checkQuickly(batch: BatchView, config: CheckConfig, nowMs: number): Steps<CheckedRecords | undefined> {
  const codec = targetCodec(batch.codec, config)
  const isRewritten = codec !== batch.codec
  if (batch.timestampType !== TimestampType.CREATE_TIME) return undefined
  if (isRewritten ? batch.hasDeleteHorizon : !batch.isCompressed) return undefined
  const body = batch.isCompressed ? decompressToScratch(batch.codec, batch.recordBytes) : batch.recordBytes
  if (body === undefined) return undefined
  const scan = checkByScan(batch, body, config, nowMs)
  // Other batches overwrite the shared buffer between the steps.
  const lasting = scan && isRewritten && batch.isCompressed ? Buffer.from(body) : body
  yield body.length
  if (scan === undefined) return undefined
  if (!isRewritten) return { maxTimestamp: scan.maxTimestamp, rewritten: undefined }
  checkTimestamp(scan.minTimestamp)
  return { maxTimestamp: scan.maxTimestamp, rewritten: yield* recompress(batch, optionsOf(codec, config), lasting) }
}

/**
 * Checks the records of one v2 batch or of several legacy messages. If necessary, it converts them to the v2 format and
 * to the topic's compression codec.
 *
 * @throws ProtocolError if the records are refused. If individual records are invalid, the error is a
 *   RecordValidationError that lists them.
 */
export function* checkRecords({ sent, config, nowMs }: SentRecords): Steps<CheckedRecords> {
  const first = sent[0]!
  // Try a fast path first, since nearly all batches are small and valid.
  const checked = first.magic === 2 ? yield* checkQuickly(first, config, nowMs) : undefined
  if (checked !== undefined) return checked
  const check = new RecordCheck(config, nowMs)
  let sentCodec: number = Codec.NONE
  for (const entry of sent) {
    if (entry.isCompressed) sentCodec = entry.codec
    const maxSize = entry.isCompressed ? config['max.decompressed.message.bytes'] : Number.POSITIVE_INFINITY
    const { baseOffset } = entry
    yield* walkRecords(entry, (record) => check.visit(record, baseOffset, maxSize), { verify: true })
  }
  check.ensureValid()
  const codec = targetCodec(sentCodec, config)
  const { maxTimestamp } = check
  if (first.magic < 2 || codec !== sentCodec)
    return { maxTimestamp, rewritten: yield* rewrite(sent, check, codec, config) }
  if (codec !== Codec.NONE && !check.isDense)
    throw new ProtocolError(
      ErrorCode.UNKNOWN_SERVER_ERROR,
      'the offsets in the compressed batch are not consecutive from 0',
    )
  return { maxTimestamp, rewritten: undefined }
}

/** Checks keys, timestamps and sizes, one record at a time. */
class RecordCheck {
  maxTimestamp: Int64 = NO_TIMESTAMP
  minTimestamp = 0
  /** True as long as the offset deltas are 0, 1, 2 and so on, without gaps. */
  isDense = true
  readonly #needsKeys: boolean
  readonly #isCreateTime: boolean
  readonly #earliest: number
  readonly #latest: number
  readonly #errors: RecordError[] = []
  #errorCount = 0
  #hasWrongTime = false
  #index = 0

  constructor(config: CheckConfig, nowMs: number) {
    this.#needsKeys = isCompacted(config)
    this.#isCreateTime = config['message.timestamp.type'] === 'CreateTime'
    const [earliest, latest] = timestampBounds(config, nowMs)
    this.#earliest = earliest
    this.#latest = latest
  }

  visit(record: RecordView, baseOffset: number, maxSize: number): void {
    const { timestamp, size } = record
    if (size > maxSize) {
      const message = `a record decompresses to ${size} bytes, more than max.decompressed.message.bytes (${maxSize})`
      throw new RecordLimitError(ErrorCode.INVALID_RECORD, message)
    }
    this.maxTimestamp = record.laterTimestamp(this.maxTimestamp)
    if (timestamp < this.minTimestamp) this.minTimestamp = timestamp
    if (record.offset - baseOffset !== this.#index) this.isDense = false
    if (this.#needsKeys && record.keyBytes === null) {
      this.#addError(NO_KEY)
    } else if (this.#isCreateTime && timestamp !== NO_TIMESTAMP) {
      if (timestamp < this.#earliest || timestamp > this.#latest) this.#addTimeError(this.#outOfRange(timestamp))
    } else if (record.isStamped) {
      this.#addTimeError('a producer may not set the timestamp type LogAppendTime')
    }
    this.#index++
  }

  #outOfRange(timestamp: number): string {
    return `timestamp ${timestamp} is out of range: must be between ${this.#earliest} and ${this.#latest}`
  }

  #addTimeError(message: string): void {
    this.#hasWrongTime = true
    this.#addError(message)
  }

  #addError(message: string): void {
    if (this.#errorCount++ < REQUEST_LIMITS.recordErrors) this.#errors.push({ batchIndex: this.#index, message })
  }

  ensureValid(): void {
    const errors = this.#errors
    if (errors.length === 0) return
    if (this.#hasWrongTime)
      throw new RecordValidationError(ErrorCode.INVALID_TIMESTAMP, 'some records have invalid timestamps', errors)
    const listed = errors
      .slice(0, MAX_LISTED_ERRORS)
      .map(({ batchIndex, message }) => `record ${batchIndex}: ${message}`)
    const count = `${this.#errorCount} record ${this.#errorCount === 1 ? 'error' : 'errors'}`
    throw new RecordValidationError(ErrorCode.INVALID_RECORD, `${count}: ${listed.join('; ')}`, errors)
  }
}

/** Returns the accepted range of timestamps, inclusive. */
function timestampBounds(config: CheckConfig, nowMs: number): [earliest: number, latest: number] {
  return [nowMs - config['message.timestamp.before.max.ms'], nowMs + config['message.timestamp.after.max.ms']]
}

/**
 * Returns the compression codec with which a batch is stored, according to the topic's compression.type. If that config
 * is set to `producer`, the batch keeps the codec that the producer used.
 */
export function targetCodec(sent: number, config: CheckConfig): Codec {
  const type = config['compression.type']
  return type === 'producer' ? (sent as Codec) : codecOf(type)
}

export function levelOf(codec: Codec, config: CheckConfig): number | undefined {
  if (codec === Codec.GZIP) return config['compression.gzip.level']
  return codec === Codec.ZSTD ? config['compression.zstd.level'] : undefined
}

const optionsOf = (codec: Codec, config: CheckConfig) => ({
  codec,
  level: levelOf(codec, config),
  maxBytes: config['max.message.bytes'],
})

/**
 * Rewrites a producer's records as one v2 batch with consecutive offsets. Gives up as soon as that batch becomes too
 * large.
 */
function* rewrite(sent: readonly BatchView[], check: RecordCheck, codec: Codec, config: CheckConfig): Steps<Buffer> {
  checkTimestamp(check.minTimestamp)
  const first = sent[0]!
  const options = optionsOf(codec, config)
  const isUnchanged = first.timestampType === TimestampType.CREATE_TIME && !first.hasDeleteHorizon
  if (first.magic === 2 && check.isDense && isUnchanged) return yield* recompress(first, options)
  const writer = new BatchWriter(options)
  for (const entry of sent) yield* walkRecords(entry, (record) => writer.add(record))
  return writer.finish(producerFields(first))
}
