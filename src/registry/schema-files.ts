import { basename, extname } from 'node:path'
import type { SchemaRequest } from './candidate.ts'
import { apparentType } from './formats/apparent-type.ts'
import { parseAvroJson, typeNamesIn } from './formats/avro/declarations.ts'
import { isObject, type Json, type JsonObject } from './formats/json.ts'
import type { SchemaReference, SchemaType } from './formats/schema.ts'

/** A schema that is registered when the broker starts, and again whenever a test resets the broker. */
export interface StartSchema {
  readonly subject: string
  readonly text: string
  /** The file that the schema was read from, or undefined if the text was given directly. */
  readonly file?: string | undefined
  /** The format of the schema. By default it is detected from the extension of the file and from the text. */
  readonly schemaType?: SchemaType | undefined
  /**
   * The schemas that this schema refers to. By default, references are detected automatically: each name that this
   * schema uses is looked up in the schemas that were registered earlier during startup.
   */
  readonly references?: readonly SchemaReference[] | undefined
}

const TYPES_BY_EXTENSION: Readonly<Record<string, SchemaType>> = { '.avsc': 'AVRO', '.proto': 'PROTOBUF' }

/**
 * Returns the format of a schema file, judging by its extension. A .json file may hold an Avro schema or a JSON Schema,
 * so in that case the format is inferred from the content.
 */
export const typeOfSchemaFile = (file: string, text: string): SchemaType =>
  TYPES_BY_EXTENSION[extname(file).toLowerCase()] ?? apparentType(text) ?? 'JSON'

function jsonOf(text: string): Json {
  try {
    return parseAvroJson(text.trim())
  } catch {
    // Invalid JSON is ignored here. The schema parser reports the syntax error later, with its position.
    return null
  }
}

function topOf(text: string): JsonObject {
  const json = jsonOf(text)
  return isObject(json) ? json : {}
}

/** A schema that has already been registered during startup. Later schemas can refer to it. */
export interface EarlierSchema extends StartSchema {
  readonly schemaType: SchemaType
  readonly version: number
}

/**
 * Builds the request that registers a schema at startup. If the schema has no explicit list of references, the list is
 * inferred from the schema's Avro type names, Protobuf imports or `$ref`s. Each name is looked up in `earlier`, the
 * schemas registered so far. If several schemas match, the last one wins.
 */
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

/**
 * Finds out whether the Avro schema `text` refers to the top-level type of the schema `other`. If so, returns that
 * type's full name, as in `['com.shop.Address']`. Otherwise returns `[]`.
 */
function avroNames(text: string, other: EarlierSchema): string[] {
  const top = jsonOf(other.text)
  const [fullName] = [...typeNamesIn(top).declared].find(([, { json }]) => json === top) ?? []
  if (fullName === undefined) return []
  const names = [fullName, fullName.split('.').at(-1)!]
  const { used, declared } = typeNamesIn(jsonOf(text))
  return names.some((each) => used.has(each)) && !declared.has(fullName) ? [fullName] : []
}

/**
 * Returns the Protobuf imports and `$ref` URLs in `text` that point to the schema `other`, whether by its subject, its
 * `$id` or its file name.
 */
function fileNames(text: string, other: EarlierSchema): string[] {
  const pattern = /\bimport\s+(?:public\s+|weak\s+)?["']([^"']+)|"\$ref"\s*:\s*"([^"#]+)/g
  const named = [...text.matchAll(pattern)].map(([, path, url]) => path ?? url!)
  const known = named.length > 0 ? [other.subject, topOf(other.text).$id] : []
  const path = `/${other.file ?? ''}`.replaceAll('\\', '/')
  const isFile = (name: string) =>
    other.schemaType === 'PROTOBUF' ? path.endsWith(`/${name}`) : basename(path) === basename(name)
  return named.filter((name) => known.includes(name) || isFile(name))
}
