import type { IndexCounting, SchemaSource } from '../formats/schema.ts'

export interface StoredSchema extends SchemaSource {
  /**
   * Whether producers count the types generated for Protobuf `map` fields when they compute message indexes for this
   * schema. Undefined if the answer is unknown, differs between clients, or makes no difference.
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
