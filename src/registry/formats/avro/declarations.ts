import { isList, isObject, type Json, type JsonObject, parseJson } from '../json.ts'
import { SchemaError } from '../schema.ts'
import { fullName, namespaceOf } from './types.ts'

const NAMED_TYPES: readonly unknown[] = ['record', 'error', 'enum', 'fixed']
/**
 * The maximum length of an Avro name or namespace. It is checked early, because a long namespace would be copied into
 * the full name of every type that it contains.
 */
export const MAX_NAME_LENGTH = 1000

/** The JSON that declares a named Avro type, together with the enclosing namespace. */
export interface Declaration {
  readonly json: JsonObject
  readonly namespace: string
}

/** Parses the JSON of an Avro schema. Apache Avro for Java allows comments, so many `.avsc` files have them. */
export const parseAvroJson = (text: string, lines?: Map<Json, number>): Json =>
  parseJson(text, (problem) => new SchemaError(`the schema ${problem}`), { allowsComments: true, lines })

/**
 * Returns the type names that a schema uses, and the types that it declares, keyed by their full names. Invalid parts
 * of the schema are skipped.
 */
export function typeNamesIn(schema: Json): { used: Set<string>; declared: Map<string, Declaration> } {
  const [used, declared] = [new Set<string>(), new Map<string, Declaration>()]
  const visit = (json: Json | undefined, outer: string): void => {
    if (typeof json === 'string') used.add(json)
    const name = declaredName(json, outer)
    if (name !== undefined && !declared.has(name)) declared.set(name, { json: json as JsonObject, namespace: outer })
    const namespace = name === undefined ? outer : namespaceOf(name)
    for (const inner of innerTypes(json)) visit(inner, namespace)
  }
  visit(schema, '')
  return { used, declared }
}

function declaredName(json: Json | undefined, outer: string): string | undefined {
  if (!isObject(json) || !NAMED_TYPES.includes(json.type) || typeof json.name !== 'string') return undefined
  const name = fullName(json.name, typeof json.namespace === 'string' ? json.namespace : outer)
  return name.length > MAX_NAME_LENGTH ? undefined : name
}

function innerTypes(json: Json | undefined): readonly (Json | undefined)[] {
  if (!isObject(json)) return isList(json) ? json : []
  if (json.type === 'array') return [json.items]
  if (json.type === 'map') return [json.values]
  if (!NAMED_TYPES.includes(json.type)) return [json.type]
  const hasFields = isList(json.fields) && json.type !== 'enum' && json.type !== 'fixed'
  return hasFields ? (json.fields as Json[]).filter(isObject).map(({ type }) => type) : []
}
