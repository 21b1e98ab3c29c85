import { type ControlRecord, decodeControlRecord, encodeControlValue } from '../../protocol/control/index.ts'
import { DecodeError } from '../../protocol/errors.ts'
import { decodeMetadataRecord, encodeMetadataRecord, type MetadataRecord } from '../../protocol/metadata/index.ts'
import { type BatchView, batches } from '../../protocol/records/batch.ts'
import { buildBatch } from '../../protocol/records/build.ts'
import { buildControlBatch, parseControlKey } from '../../protocol/records/control.ts'
import { type DecodedRecord, readRecords } from '../../protocol/records/record.ts'
import type { Offset } from '../base/brand.ts'

/** A batch of the metadata log or of a snapshot: either metadata records or control records. */
export type MetadataBatch = {
  readonly baseOffset: Offset
  readonly lastOffset: Offset
  readonly epoch: number
  /** The time at which the batch was appended, in ms. */
  readonly timestamp: number
  readonly sizeInBytes: number
} & (
  | { readonly control: true; readonly records: readonly ControlRecord[] }
  | { readonly control: false; readonly records: readonly MetadataRecord[] }
)

interface BatchPlace {
  readonly baseOffset?: Offset
  readonly leaderEpoch: number
  /** The time at which the batch is appended, in ms. All records of the batch get this timestamp. */
  readonly timestamp: number
}

/** Encodes the records of one atomic write as one batch. */
export function encodeRecords(records: readonly MetadataRecord[], place: BatchPlace): Buffer {
  const { timestamp } = place
  return buildBatch({
    ...place,
    records: records.map((record) => ({ timestamp, key: null, value: encodeMetadataRecord(record) })),
  })
}

export function encodeControls(records: readonly ControlRecord[], place: BatchPlace): Buffer {
  return buildControlBatch({
    ...place,
    records: records.map(({ type, value }) => ({ type, value: encodeControlValue(type, value) })),
  })
}

/**
 * Validates and decodes the batches of a snapshot or of a part of the log.
 *
 * @throws ProtocolError CORRUPT_MESSAGE if a batch is damaged
 * @throws DecodeError if this release cannot read a record and must not skip it
 */
export function* decodeBatches(bytes: Buffer): Generator<MetadataBatch, void, undefined> {
  for (const batch of batches(bytes)) {
    batch.ensureValid()
    yield decodeBatch(batch)
  }
}

/** Decodes only the control batches. Other batches are skipped without being validated. */
export function* decodeControls(bytes: Buffer): Generator<MetadataBatch & { control: true }, void, undefined> {
  for (const batch of batches(bytes)) {
    if (!batch.isControl) continue
    batch.ensureValid()
    const decoded = decodeBatch(batch)
    if (decoded.control) yield decoded
  }
}

function decodeBatch(batch: BatchView): MetadataBatch {
  const { baseOffset, lastOffset, sizeInBytes } = batch
  const place = {
    baseOffset,
    lastOffset,
    epoch: batch.partitionLeaderEpoch,
    timestamp: batch.maxTimestamp,
    sizeInBytes,
  }
  if (batch.isControl) {
    return {
      ...place,
      control: true,
      records: [...readRecords(batch)].flatMap((record) => decodeControl(record) ?? []),
    }
  }
  return { ...place, control: false, records: [...readRecords(batch)].map(decodeRecord) }
}

function decodeControl({ key, value }: DecodedRecord): ControlRecord | undefined {
  return value === null ? undefined : decodeControlRecord(parseControlKey(key), value)
}

/** A metadata record has a value, but neither key nor headers. */
function decodeRecord({ offset, key, value, headers }: DecodedRecord): MetadataRecord {
  if (key !== null || value === null || headers.length > 0) {
    throw new DecodeError(`record ${offset} of the metadata log has a key, headers or no value`)
  }
  return decodeMetadataRecord(value)
}

/** A batch of one NoOpRecord has this size. Every other record has fields, and is larger. */
const NO_OP_BATCH_BYTES = 72

export const isNoOp = ({ isControl, sizeInBytes }: BatchView): boolean => !isControl && sizeInBytes <= NO_OP_BATCH_BYTES
