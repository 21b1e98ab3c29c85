import { createHash } from 'node:crypto'
import { isObject } from '../base/json/value.ts'
import type { SchemaReference, SchemaType } from './formats/schema.ts'

export type JsonObject = Readonly<Record<string, unknown>>

/**
 * The metadata and rules that can be attached to a schema. Confluent calls this feature a data contract. The registry
 * only stores the rules; clients execute them.
 */
export interface Contract {
  readonly metadata?: JsonObject | undefined
  readonly ruleSet?: JsonObject | undefined
}

/** Everything that a schema id identifies: the schema, its type, its references, its metadata and its rules. */
export interface Content extends Contract {
  readonly schemaType: SchemaType
  readonly schema: string
  readonly references: readonly SchemaReference[]
}

/**
 * Returns the JSON form of a schema as it appears in `_schemas` records and in REST responses. The type is omitted if
 * it is the default, AVRO, and the references are omitted if there are none.
 */
export const contentJson = ({ schemaType, references, metadata, ruleSet, schema }: Content): JsonObject => ({
  ...(schemaType !== 'AVRO' && { schemaType }),
  ...(references.length > 0 && { references }),
  ...(metadata && { metadata }),
  ...(ruleSet && { ruleSet }),
  schema,
})

/**
 * Returns a digest of the content, formatted as a UUID. Equal contents have equal digests. The digest also serves as
 * the GUID of a new schema.
 */
export function fingerprintOf({ schemaType, schema, references, metadata, ruleSet }: Content): string {
  const named = references.map(({ name, subject, version }) => [name, subject, version])
  const contract = metadata || ruleSet ? sortedJson([metadata, ruleSet]) : ''
  return createHash('sha256')
    .update(`${JSON.stringify([schemaType, named, contract])}${schema}`)
    .digest('hex')
    .replace(/^(.{8})(.{4})(.{4})(.{4})(.{12}).*/, '$1-$2-$3-$4-$5')
}

/** Serializes a value as JSON with its object keys sorted, so that equal values give equal text. */
export const sortedJson = (json: unknown): string =>
  JSON.stringify(json, (_, value) =>
    isObject(value) ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1))) : value,
  )

/**
 * Merges several metadata objects or rule sets into one. Later arguments override earlier ones. Object properties are
 * matched by key, and rules in a list are matched by name.
 */
export function merged(...layers: readonly (JsonObject | undefined)[]): JsonObject | undefined {
  return layers.reduce(mergedPair as (base: unknown, layer: unknown) => JsonObject | undefined, undefined)
}

function mergedPair(base: unknown, layer: unknown): unknown {
  if (Array.isArray(base) && Array.isArray(layer)) {
    const nameOf = (item: unknown) => (isObject(item) ? item.name : item)
    const replaced = new Set(layer.map(nameOf))
    return [...base.filter((item) => !replaced.has(nameOf(item))), ...layer]
  }
  if (!isObject(base) || !isObject(layer)) return layer ?? base
  const entries = new Map<string, unknown>(Object.entries(base))
  for (const [key, value] of Object.entries(layer)) entries.set(key, mergedPair(entries.get(key), value))
  return Object.fromEntries(entries)
}

/** Returns a property, such as `owner`, from the metadata that is attached to a schema. */
export function propertyOf({ metadata }: Contract, key: string): unknown {
  const properties = metadata?.properties
  return isObject(properties) && Object.hasOwn(properties, key) ? properties[key] : undefined
}
