import { basename, extname } from 'node:path'
import type { SchemaRequest } from './candidate.ts'
import { isObject, type JsonObject } from './content.ts'
import type { SchemaReference, SchemaType } from './formats/schema.ts'

/** A schema that the registry has from the start, and after each reset. */
export interface StartSchema {
  readonly subject: string
  readonly text: string
  /** Undefined if the text was given directly. */
  readonly file?: string | undefined
  /** Default: by the file's extension and the text. */
  readonly schemaType?: SchemaType | undefined
  /** Default: the earlier schemas that the text names. */
  readonly references?: readonly SchemaReference[] | undefined
}

const TYPES_BY_EXTENSION: Readonly<Record<string, SchemaType>> = { '.avsc': 'AVRO', '.proto': 'PROTOBUF' }
const NAMED_AVRO_TYPES: readonly unknown[] = ['record', 'enum', 'fixed']

/** A file with the extension .json may hold an Avro schema or a JSON Schema. */
export function typeOfSchemaFile(file: string, text: string): SchemaType {
  const known = TYPES_BY_EXTENSION[extname(file).toLowerCase()]
  if (known !== undefined) return known
  if (/^\s*(?:syntax|edition|package|import|message|\/[/*])/.test(text)) return 'PROTOBUF'
  const isAvro = /^\s*["[]/.test(text) || NAMED_AVRO_TYPES.includes(topOf(text).type)
  return isAvro ? 'AVRO' : 'JSON'
}

function jsonOf(text: string): unknown {
  try {
    return JSON.parse(text.trim())
  } catch {
    // The parser of the format reports the error, with its place.
    return undefined
  }
}

function topOf(text: string): JsonObject {
  const json = jsonOf(text)
  return isObject(json) ? json : {}
}

/** A start schema that is registered. */
export interface EarlierSchema extends StartSchema {
  readonly schemaType: SchemaType
  readonly version: number
}

/** Returns the request that registers a start schema. Of several earlier schemas with one name, the last counts. */
export function requestOf(schema: StartSchema, earlier: readonly EarlierSchema[]): SchemaRequest {
  const { text, file = '', schemaType = typeOfSchemaFile(file, text) } = schema
  const others = earlier.filter((other) => other.schemaType === schemaType && other.subject !== schema.subject)
  const references = new Map<string, SchemaReference>()
  for (const other of schema.references ? [] : others) {
    const names = schemaType === 'AVRO' ? avroNames(text, other) : fileNames(text, other)
    for (const name of names) references.set(name, { name, subject: other.subject, version: other.version })
  }
  return { schema: text, schemaType, references: schema.references ?? [...references.values()] }
}

/** Returns the full name of the other schema, if the text uses that type and does not define it. */
function avroNames(text: string, other: EarlierSchema): string[] {
  const { name, namespace } = topOf(other.text)
  if (typeof name !== 'string') return []
  const fullName = fullNameOf(name, namespace)
  const names = [fullName, fullName.split('.').at(-1)!]
  const { used, declared } = avroTypesOf(text)
  return names.some((each) => used.has(each)) && !declared.has(fullName) ? [fullName] : []
}

/** Returns the names that stand for types in an Avro schema, and the full names that it declares. */
function avroTypesOf(text: string): { used: Set<string>; declared: Set<string> } {
  const [used, declared] = [new Set<string>(), new Set<string>()]
  const places: [json: unknown, namespace: unknown][] = [[jsonOf(text), undefined]]
  for (const [json, outer] of places) {
    if (typeof json === 'string') used.add(json)
    if (Array.isArray(json)) for (const item of json) places.push([item, outer])
    if (!isObject(json)) continue
    let namespace = outer
    if (NAMED_AVRO_TYPES.includes(json.type) && typeof json.name === 'string') {
      const fullName = fullNameOf(json.name, json.namespace ?? outer)
      declared.add(fullName)
      namespace = fullName.split('.').slice(0, -1).join('.')
    }
    for (const key of ['type', 'items', 'values', 'fields']) places.push([json[key], namespace])
  }
  return { used, declared }
}

const fullNameOf = (name: string, namespace: unknown): string =>
  name.includes('.') || !namespace ? name : `${namespace}.${name}`

/** Returns the imports and `$ref` URLs of the text that name the other schema: by its subject, `$id` or file. */
function fileNames(text: string, other: EarlierSchema): string[] {
  const pattern = /\bimport\s+(?:public\s+|weak\s+)?["']([^"']+)|"\$ref"\s*:\s*"([^"#]+)/g
  const named = [...text.matchAll(pattern)].map(([, path, url]) => path ?? url!)
  const known = named.length > 0 ? [other.subject, topOf(other.text).$id] : []
  const path = `/${other.file ?? ''}`.replaceAll('\\', '/')
  const isFile = (name: string) =>
    other.schemaType === 'PROTOBUF' ? path.endsWith(`/${name}`) : basename(path) === basename(name)
  return named.filter((name) => known.includes(name) || isFile(name))
}
