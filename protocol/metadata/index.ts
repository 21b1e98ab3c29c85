import { DecodeError } from '../errors.ts'
import type { AnyMessage } from '../schema/message.ts'
import { Reader } from '../wire/reader.ts'
import { Writer } from '../wire/writer.ts'
import { RegisterBrokerRecord } from './00-register-broker-record.ts'
import { UnregisterBrokerRecord } from './01-unregister-broker-record.ts'
import { TopicRecord } from './02-topic-record.ts'
import { PartitionRecord } from './03-partition-record.ts'
import { ConfigRecord } from './04-config-record.ts'
import { PartitionChangeRecord } from './05-partition-change-record.ts'
import { FenceBrokerRecord } from './07-fence-broker-record.ts'
import { UnfenceBrokerRecord } from './08-unfence-broker-record.ts'
import { RemoveTopicRecord } from './09-remove-topic-record.ts'
import { DelegationTokenRecord } from './10-delegation-token-record.ts'
import { UserScramCredentialRecord } from './11-user-scram-credential-record.ts'
import { FeatureLevelRecord } from './12-feature-level-record.ts'
import { ClientQuotaRecord } from './14-client-quota-record.ts'
import { ProducerIdsRecord } from './15-producer-ids-record.ts'
import { BrokerRegistrationChangeRecord } from './17-broker-registration-change-record.ts'
import { AccessControlEntryRecord } from './18-access-control-entry-record.ts'
import { RemoveAccessControlEntryRecord } from './19-remove-access-control-entry-record.ts'
import { NoOpRecord } from './20-no-op-record.ts'
import { ZkMigrationStateRecord } from './21-zk-migration-state-record.ts'
import { RemoveUserScramCredentialRecord } from './22-remove-user-scram-credential-record.ts'
import { BeginTransactionRecord } from './23-begin-transaction-record.ts'
import { EndTransactionRecord } from './24-end-transaction-record.ts'
import { AbortTransactionRecord } from './25-abort-transaction-record.ts'
import { RemoveDelegationTokenRecord } from './26-remove-delegation-token-record.ts'
import { RegisterControllerRecord } from './27-register-controller-record.ts'
import { ClearElrRecord } from './28-clear-elr-record.ts'
import { UnregisterControllerRecord } from './29-unregister-controller-record.ts'

/**
 * This file encodes and decodes the records of `__cluster_metadata` and its snapshots (KIP-631). Each record value
 * begins with three unsigned varints: the frame version (always 1), the record type and the record version. The
 * record's fields follow in the flexible encoding.
 */

const FRAME_VERSION = 1

const MESSAGES = {
  RegisterBrokerRecord,
  UnregisterBrokerRecord,
  TopicRecord,
  PartitionRecord,
  ConfigRecord,
  PartitionChangeRecord,
  FenceBrokerRecord,
  UnfenceBrokerRecord,
  RemoveTopicRecord,
  DelegationTokenRecord,
  UserScramCredentialRecord,
  FeatureLevelRecord,
  ClientQuotaRecord,
  ProducerIdsRecord,
  BrokerRegistrationChangeRecord,
  AccessControlEntryRecord,
  RemoveAccessControlEntryRecord,
  NoOpRecord,
  ZkMigrationStateRecord,
  RemoveUserScramCredentialRecord,
  BeginTransactionRecord,
  EndTransactionRecord,
  AbortTransactionRecord,
  RemoveDelegationTokenRecord,
  RegisterControllerRecord,
  ClearElrRecord,
  UnregisterControllerRecord,
} as const

type Messages = typeof MESSAGES
export type MetadataRecordType = keyof Messages

/** A decoded record, discriminated by `type`. */
export type MetadataRecord = {
  [Type in MetadataRecordType]: {
    readonly type: Type
    readonly version: number
    readonly value: Messages[Type]['T']
  }
}[MetadataRecordType]

/** The TypeScript type of the records that `encodeMetadataRecord` accepts. */
export type MetadataRecordInput = {
  [Type in MetadataRecordType]: {
    readonly type: Type
    readonly version: number
    readonly value: Messages[Type]['Input']
  }
}[MetadataRecordType]

const TYPE_BY_KEY: (MetadataRecordType | undefined)[] = []
for (const type of Object.keys(MESSAGES) as MetadataRecordType[]) TYPE_BY_KEY[MESSAGES[type].key] = type

export function encodeMetadataRecord({ type, version, value }: MetadataRecordInput): Buffer {
  const message: AnyMessage = MESSAGES[type]
  const writer = new Writer()
  writer.uvarint(FRAME_VERSION)
  writer.uvarint(message.key)
  writer.uvarint(version)
  message.encode(writer, version, value)
  return writer.finishContiguous()
}

/** Reads only the type of an encoded record. Returns undefined if the type or the frame version is unknown. */
export function metadataRecordType(bytes: Buffer): MetadataRecordType | undefined {
  const reader = new Reader(bytes)
  return reader.uvarint() === FRAME_VERSION ? TYPE_BY_KEY[reader.uvarint()] : undefined
}

/**
 * Decodes a record of the metadata log. Throws a DecodeError if the record is malformed, or if its frame version, type
 * or version is unknown. Unknown records cannot be skipped, because the node would then have wrong metadata.
 */
export function decodeMetadataRecord(bytes: Buffer): MetadataRecord {
  const reader = new Reader(bytes)
  const frameVersion = reader.uvarint()
  if (frameVersion !== FRAME_VERSION) throw new DecodeError(`metadata record: unknown frame version ${frameVersion}`)
  const key = reader.uvarint()
  const type = TYPE_BY_KEY[key]
  if (type === undefined) throw new DecodeError(`metadata record: unknown type ${key}`)
  const version = reader.uvarint()
  const message: AnyMessage = MESSAGES[type]
  const value = message.decode(reader, version)
  if (reader.remaining > 0) throw new DecodeError(`${reader.remaining} unexpected bytes after a ${type}`)
  return { type, version, value } as MetadataRecord
}
