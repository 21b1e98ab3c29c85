import { parseAvroJson } from './avro/declarations.ts'
import { isList, isObject, type Json } from './json.ts'
import type { SchemaType } from './schema.ts'

const AVRO_ONLY_TYPES: readonly unknown[] = [
  'record',
  'error',
  'enum',
  'fixed',
  'map',
  'int',
  'long',
  'float',
  'double',
  'bytes',
]
const JSON_SCHEMA_ONLY_TYPES: readonly unknown[] = ['object', 'integer', 'number']

/**
 * Guesses from a schema's text whether it is Avro, Protobuf or JSON Schema. Returns undefined if the text is ambiguous,
 * such as `{"type":"string"}`.
 */
export function apparentType(text: string): SchemaType | undefined {
  const code = withoutLeadingComments(text)
  if (/^(?:syntax|edition|package|import|option|message|enum)\b/.test(code)) return 'PROTOBUF'
  if (/^["[]/.test(code)) return 'AVRO'
  try {
    return typeOfJson(parseAvroJson(code))
  } catch {
    // The text is not valid JSON. If it seems to declare a record, treat it as Avro, so that the Avro parser reports
    // the syntax error.
    return /"type"\s*:\s*"record"/.test(code) ? 'AVRO' : undefined
  }
}

function withoutLeadingComments(text: string): string {
  const blank = /\s+|\/\/[^\r\n]*|\/\*.*?\*\//sy
  let start = 0
  while (blank.test(text)) start = blank.lastIndex
  return text.slice(start)
}

function typeOfJson(json: Json | undefined): SchemaType | undefined {
  // Only Avro allows a bare type name as a schema, like the "int" in `{"type": "array", "items": "int"}`.
  if (typeof json === 'string') return 'AVRO'
  if (isList(json)) return json.map(typeOfJson).find((type) => type !== undefined)
  if (!isObject(json)) return undefined
  if (json.$schema !== undefined || JSON_SCHEMA_ONLY_TYPES.includes(json.type)) return 'JSON'
  if (AVRO_ONLY_TYPES.includes(json.type) || json.logicalType !== undefined) return 'AVRO'
  return json.type === 'array' ? typeOfJson(json.items) : undefined
}
