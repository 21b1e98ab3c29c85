import type { IndexCounting, SchemaSource } from '../formats/schema.ts'

export interface StoredSchema extends SchemaSource {
  /**
   * How producers number the schema's Protobuf message types. Each `map` field generates a hidden message type, which
   * some producers count and others skip. Undefined if the numbering is unknown, varies by client, or does not matter.
   */
  readonly messageIndexes?: IndexCounting | undefined
}

export interface RegisteredSchema extends StoredSchema {
  readonly id: number
  readonly version: number
}

type Found<T> = T | undefined | Promise<T | undefined>

/**
 * Looks up schemas in a registry that runs in this process or is reached over HTTP. Each method returns undefined if
 * the requested item does not exist.
 */
export interface SchemaLookup {
  byId(id: number): Found<StoredSchema>
  byGuid(guid: string): Found<StoredSchema>
  /**
   * Returns a version of a subject. A soft-deleted version can still be looked up by its number, since other schemas
   * may refer to it.
   */
  byVersion(subject: string, version: number | 'latest'): Found<RegisteredSchema>
  /** Returns the subjects under which this schema is registered. Deleted versions do not count. */
  subjectsOf(schema: { readonly id: number } | { readonly guid: string }): Found<readonly string[]>
  /** Returns the versions that are this schema, without deleted ones. */
  versionsOf(
    schema: { readonly id: number } | { readonly guid: string },
  ): Found<readonly { readonly subject: string; readonly version: number }[]>
}
