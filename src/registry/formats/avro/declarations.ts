import { isList, isObject, type Json, type JsonObject, parseJson } from '../json.ts'
import { SchemaError } from '../schema.ts'
import { fullName, namespaceOf } from './types.ts'

const PRIMITIVE = /^(?:null|boolean|int|long|float|double|bytes|string)$/
const NAMED_TYPES: readonly unknown[] = ['record', 'error', 'enum', 'fixed']
/**
 * The maximum length of an Avro name or namespace. A huge namespace would be copied into the full name of every type
 * inside it, so its length is checked before those types are parsed.
 */
export const MAX_NAME_LENGTH = 1000

/** The JSON that declares a named Avro type, together with the enclosing namespace. */
export interface Declaration {
  readonly json: JsonObject
  readonly namespace: string
}

/**
 * Parses the JSON of an Avro schema. Comments are accepted, because Apache Avro for Java allows them and many `.avsc`
 * files have them.
 */
export const parseAvroJson = (text: string, lines?: Map<Json, number>): Json =>
  parseJson(text, (problem) => new SchemaError(`the schema ${problem}`), { allowsComments: true, lines })

/**
 * Finds the type names in a schema. `used` holds the names that the schema uses, as they are written, and `fullNames` those of
 * them that are no primitive types, with their namespaces. `declared` maps
 * the full name of each declared type to its declaration. Invalid parts of the schema are skipped.
 */
export function typeNamesIn(schema: Json): {
  used: Set<string>
  fullNames: Set<string>
  declared: Map<string, Declaration>
} {
  const [used, fullNames, declared] = [new Set<string>(), new Set<string>(), new Map<string, Declaration>()]
  const visit = (json: Json | undefined, outer: string): void => {
    if (typeof json === 'string') used.add(json)
    if (typeof json === 'string' && !PRIMITIVE.test(json)) fullNames.add(fullName(json, outer))
    const name = declaredName(json, outer)
    if (name !== undefined && !declared.has(name)) declared.set(name, { json: json as JsonObject, namespace: outer })
    const namespace = name === undefined ? outer : namespaceOf(name)
    for (const inner of innerTypes(json)) visit(inner, namespace)
  }
  visit(schema, '')
  return { used, fullNames, declared }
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
