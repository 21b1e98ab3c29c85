import { DecodeError } from '../errors.ts'
import { ControlType } from '../records/control.ts'
import type { AnyMessage } from '../schema/message.ts'
import { Reader } from '../wire/reader.ts'
import { Writer } from '../wire/writer.ts'
import { EndTxnMarker } from './end-txn-marker.ts'
import { KRaftVersionRecord } from './kraft-version-record.ts'
import { LeaderChangeMessage } from './leader-change-message.ts'
import { SnapshotFooterRecord } from './snapshot-footer-record.ts'
import { SnapshotHeaderRecord } from './snapshot-header-record.ts'
import { VotersRecord } from './voters-record.ts'

/**
 * Encodes and decodes the values of control records: transaction markers and the KRaft control records. Every value
 * starts with an int16 version. The KRaft schemas declare it as a field. The EndTxnMarker schema does not, so for
 * markers this file reads and writes the version itself.
 */

const MESSAGES = {
  [ControlType.ABORT]: EndTxnMarker,
  [ControlType.COMMIT]: EndTxnMarker,
  [ControlType.LEADER_CHANGE]: LeaderChangeMessage,
  [ControlType.SNAPSHOT_HEADER]: SnapshotHeaderRecord,
  [ControlType.SNAPSHOT_FOOTER]: SnapshotFooterRecord,
  [ControlType.KRAFT_VERSION]: KRaftVersionRecord,
  [ControlType.KRAFT_VOTERS]: VotersRecord,
} as const

type Messages = typeof MESSAGES
type ControlValue<Type extends ControlType = ControlType> = Messages[Type]['T']

const MARKER_VERSION = 0

export type ControlRecord = {
  [Type in ControlType]: { readonly type: Type; readonly value: ControlValue<Type> }
}[ControlType]

/** Encodes the value of a control record for `buildControlBatch`. */
export function encodeControlValue<Type extends ControlType>(type: Type, value: Messages[Type]['Input']): Buffer {
  const message: AnyMessage = MESSAGES[type]
  const writer = new Writer()
  if (isMarker(type)) {
    writer.int16(MARKER_VERSION)
    message.encode(writer, MARKER_VERSION, value)
  } else {
    message.encode(writer, (value as { version: number }).version, value)
  }
  return writer.finishContiguous()
}

/**
 * Decodes a control record. Returns undefined for an unknown type, which readers skip. Throws a DecodeError if the
 * value is malformed.
 */
export function decodeControlRecord(type: number, value: Buffer): ControlRecord | undefined {
  if (!Object.hasOwn(MESSAGES, type)) return undefined
  const message: AnyMessage = MESSAGES[type as ControlType]
  const reader = new Reader(value)
  const version = reader.int16()
  if (version < 0) throw new DecodeError(`control record: invalid version ${version}`)
  // Rewind, because the schema reads the version again as its first field. Transaction markers are the exception: their
  // schema starts after the version.
  if (!isMarker(type)) reader.position = 0
  return {
    type: type as ControlType,
    // An unknown, newer version is decoded as the newest known one. This assumes that the newer version only appends
    // fields to the end of the value.
    value: message.decode(reader, Math.min(version, message.newest)),
  } as ControlRecord
}

const isMarker = (type: number): boolean => type === ControlType.ABORT || type === ControlType.COMMIT
