// A Protobuf record identifies its message type by indexes into the schema. Some clients count the hidden entry types
// of map fields in these indexes, and others do not. A record does not say how its producer counted. This file
// therefore stores, for each schema, how the clients of that schema count.
import { isSerialized } from './formats/protobuf/files.ts'
import type { IndexCounting } from './formats/schema.ts'
import type { RegistryState, Version } from './state.ts'
import { changedVersionRecord, type TopicRecord } from './topic-records.ts'

export type ClientCounting = IndexCounting | 'unknown'

/**
 * Returns whether the client that sends a Protobuf schema counts map entry types in the message indexes of its records.
 *
 * @param client the value of the HTTP header Confluent-Client-Version, such as `python/2.16.2`, or else of User-Agent
 */
export function countingOf(schema: string, client = ''): ClientCounting {
  // Confluent's serializers for Python and JavaScript send the same descriptor, but only Python's counts map entry
  // types in its message indexes.
  if (isSerialized(schema))
    return client.startsWith('python/')
      ? 'withMapEntries'
      : client.startsWith('javascript/')
        ? 'withoutMapEntries'
        : 'unknown'
  // The way of counting is unknown for Confluent's Go serializer. That serializer computes message indexes from its own
  // descriptor, and the schema text that it sends does not reveal the order of the messages in the descriptor.
  if (/^go[/-]/i.test(client)) return 'unknown'
  // Other clients number the messages that their schema text declares. These clients therefore count map entry types
  // only if the text declares the entry types explicitly.
  return /\boption\s+map_entry\b/.test(schema) ? 'withMapEntries' : 'withoutMapEntries'
}

/**
 * Returns the `_schemas` record that stores, for a schema version, how a client numbers nested Protobuf messages.
 * Returns an empty list if that is already stored, or if the version is deleted or read-only.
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
