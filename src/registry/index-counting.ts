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
 * Works out how a client numbers the nested message types of the Protobuf schema that it has sent. Records name their
 * message type by these numbers. Some clients also number the type that Protobuf generates for each `map` field
 * (`withMapEntries`), and others skip that type (`withoutMapEntries`).
 *
 * @param client the HTTP header Confluent-Client-Version, such as `python/2.16.2`. If that is missing, User-Agent.
 */
export function countingOf(schema: string, client = ''): ClientCounting {
  // Confluent's serializers for Python and JavaScript both send the schema as a FileDescriptorProto in Base64, so only
  // the client's name tells them apart. When numbering nested types, the Python serializer includes the types generated
  // for `map` fields, and the JavaScript serializer skips them.
  if (isSerialized(schema))
    return client.startsWith('python/')
      ? 'withMapEntries'
      : client.startsWith('javascript/')
        ? 'withoutMapEntries'
        : 'unknown'
  // Confluent's Go serializer numbers the message types by their order in its compiled descriptor. The `.proto` text
  // that it sends does not reveal that order, so the registry cannot tell which number stands for which type.
  if (/^go[/-]/i.test(client)) return 'unknown'
  // Except in Go, a client that sends `.proto` text numbers only the message types written out in that text. The types
  // generated for `map` fields are among them only if the text declares them with `option map_entry`.
  return /\boption\s+map_entry\b/.test(schema) ? 'withMapEntries' : 'withoutMapEntries'
}

/**
 * Returns the `_schemas` records that add `counting` to the list `version.countings`, which is later used to decode
 * Protobuf records. Returns none if the list already has that value, or if the version is deleted or read-only.
 *
 * @param counting how a client numbers the nested message types of a Protobuf schema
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
