// A Kafka record in Confluent's Protobuf format names its message type by "message indexes": [0, 1] means the second
// type nested in the schema's first message. Protobuf also generates a nested type for each `map` field, the "map entry
// type". Some serializers include these generated types in the numbering and others skip them, so the same indexes can
// mean different types. A record does not say which numbering it uses. The registry therefore notes the numbering of
// each client that registers or looks up a schema.
import { isSerialized } from './formats/protobuf/files.ts'
import type { IndexCounting } from './formats/schema.ts'
import type { RegistryState, Version } from './state.ts'
import { changedVersionRecord, type TopicRecord } from './topic-records.ts'

export type ClientCounting = IndexCounting | 'unknown'

/**
 * Works out how a client numbers the nested message types of a Protobuf schema. Protobuf generates a nested type for
 * each `map` field. Some clients count these types (`withMapEntries`), and others skip them (`withoutMapEntries`).
 *
 * @param client the HTTP header Confluent-Client-Version, such as `python/2.16.2`, or else the User-Agent header
 */
export function countingOf(schema: string, client = ''): ClientCounting {
  // A Base64 schema can come from either Confluent's Python serializer or its JavaScript serializer, and only the
  // client name tells them apart. They differ in how they number nested Protobuf types: Python counts the types
  // generated for `map` fields, and JavaScript skips those types.
  if (isSerialized(schema))
    return client.startsWith('python/')
      ? 'withMapEntries'
      : client.startsWith('javascript/')
        ? 'withoutMapEntries'
        : 'unknown'
  // Confluent's Go serializer numbers the message types by their order in its compiled descriptor. The `.proto` text
  // that it sends does not reveal that order, so the registry cannot tell which number stands for which type.
  if (/^go[/-]/i.test(client)) return 'unknown'
  // This client numbers only the message types declared in its `.proto` text. Check whether the text also declares the
  // entry types that Protobuf generates for `map` fields. Those types are marked with `option map_entry`.
  return /\boption\s+map_entry\b/.test(schema) ? 'withMapEntries' : 'withoutMapEntries'
}

/**
 * Clients differ in how they number the nested message types of a Protobuf schema. Returns the `_schemas` records that
 * save one client's numbering with the schema version. The list is empty if the numbering is already saved, or if the
 * version is deleted or read-only.
 */
export function countingRecords(
  state: RegistryState,
  version: Version,
  counting: ClientCounting | undefined,
): TopicRecord[] {
  if (counting === undefined || version.countings.includes(counting)) return []
  if (version.deleted || state.modeOf(version.subject).startsWith('READONLY')) return []
  return [changedVersionRecord(version, { messageIndexes: [...version.countings, counting] })]
}
