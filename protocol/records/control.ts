import { buildBatch } from './build.ts'
import { invalidRecord } from './failures.ts'

/** Types of control records (KIP-98, KIP-595, KIP-630, KIP-853). Readers skip unknown types. */
export const ControlType = {
  ABORT: 0,
  COMMIT: 1,
  LEADER_CHANGE: 2,
  SNAPSHOT_HEADER: 3,
  SNAPSHOT_FOOTER: 4,
  KRAFT_VERSION: 5,
  KRAFT_VOTERS: 6,
} as const
export type ControlType = (typeof ControlType)[keyof typeof ControlType]

const KEY_BYTES = 4
const KEY_VERSION = 0
const MARKER_BYTES = 6
const MARKER_VERSION = 0

/** Returns the key of a control record. The key consists of an int16 version and an int16 type. */
export function controlKey(type: ControlType): Buffer {
  const key = Buffer.alloc(KEY_BYTES)
  key.writeInt16BE(KEY_VERSION, 0)
  key.writeInt16BE(type, 2)
  return key
}

/**
 * Returns the type of a control record. The result may be a type that this code does not know, because later Kafka
 * releases may add types.
 *
 * @throws ProtocolError INVALID_RECORD if the key is missing or too short, or has a negative version
 */
export function parseControlKey(key: Buffer | null): number {
  if (key === null || key.length < KEY_BYTES)
    throw invalidRecord(`the key of a control record has ${key?.length ?? 'no'} bytes`)
  const version = key.readInt16BE(0)
  if (version < 0) throw invalidRecord(`the key of a control record has the negative version ${version}`)
  return key.readInt16BE(2)
}

export interface ControlBatchInput {
  baseOffset?: number
  leaderEpoch?: number
  /** The timestamp that every record gets, in milliseconds. */
  timestamp: number
  records: readonly { type: ControlType; value: Buffer }[]
}

/**
 * Builds a control batch for the metadata log. Such a batch holds, for example, a leader change, a snapshot header or
 * footer, or the set of voters.
 */
export function buildControlBatch({ timestamp, records, ...header }: ControlBatchInput): Buffer {
  return buildBatch({
    ...header,
    isControl: true,
    records: records.map(({ type, value }) => ({ timestamp, key: controlKey(type), value })),
  })
}

export interface TransactionMarker {
  isCommit: boolean
  /** The epoch of the coordinator that wrote the transaction marker. Coordinators with an older epoch are fenced. */
  coordinatorEpoch: number
}

export interface MarkerInput extends TransactionMarker {
  baseOffset?: number
  leaderEpoch?: number
  producerId: number
  producerEpoch: number
  /** The timestamp in milliseconds since 1970. */
  timestamp: number
}

/**
 * Builds the control batch that commits or aborts a producer's transaction in a partition. The batch has one record and
 * is 78 bytes long.
 */
export function buildMarker({ isCommit, coordinatorEpoch, timestamp, ...header }: MarkerInput): Buffer {
  const value = Buffer.alloc(MARKER_BYTES)
  value.writeInt16BE(MARKER_VERSION, 0)
  value.writeInt32BE(coordinatorEpoch, 2)
  const key = controlKey(isCommit ? ControlType.COMMIT : ControlType.ABORT)
  return buildBatch({ ...header, isTransactional: true, isControl: true, records: [{ timestamp, key, value }] })
}

/**
 * Decodes a transaction marker. Returns null for another type of control record.
 * @throws ProtocolError INVALID_RECORD if the key or the value is malformed
 */
export function parseMarker(record: { key: Buffer | null; value: Buffer | null }): TransactionMarker | null {
  const type = parseControlKey(record.key)
  if (type !== ControlType.ABORT && type !== ControlType.COMMIT) return null
  const { value } = record
  if (value === null || value.length < MARKER_BYTES) {
    throw invalidRecord(`the value of a transaction marker has ${value?.length ?? 'no'} bytes`)
  }
  if (value.readInt16BE(0) < 0) throw invalidRecord('the value of a transaction marker has a negative version')
  return { isCommit: type === ControlType.COMMIT, coordinatorEpoch: value.readInt32BE(2) }
}
