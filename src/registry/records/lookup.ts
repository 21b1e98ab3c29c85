import type { IndexCounting, SchemaSource } from '../formats/schema.ts'

export interface StoredSchema extends SchemaSource {
  /**
   * A Protobuf record names its message type by the type's position in the schema. This field says whether the
   * positions include the types that Protobuf generates for `map` fields, a point on which serializers differ. The
   * field is set only if that matters for this schema, and all clients that have sent the schema agree.
   */
  readonly messageIndexes?: IndexCounting | undefined
}

export interface RegisteredSchema extends StoredSchema {
  readonly id: number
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
   * Returns a version of a subject. If `version` is a number, a soft-deleted version is returned too, since other
   * schemas may still refer to that version.
   */
  byVersion(subject: string, version: number | 'latest'): Found<RegisteredSchema>
  /** Returns the subjects under which this schema is registered. Deleted versions do not count. */
  subjectsOf(schema: { readonly id: number } | { readonly guid: string }): Found<readonly string[]>
}
