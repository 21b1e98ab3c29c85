import { apparentType } from './apparent-type.ts'
import { AvroSchema } from './avro/avro.ts'
import { JsonSchema } from './json-schema/json-schema.ts'
import { MAX_REFERENCES, MAX_SCHEMA_BYTES } from './limits.ts'
import { ProtobufSchema } from './protobuf/protobuf.ts'
import {
  type Dependency,
  type Format,
  type Schema,
  SchemaError,
  type SchemaReference,
  type SchemaSource,
  SchemaTooLargeError,
  type SchemaType,
} from './schema.ts'

const FORMATS: Record<SchemaType, Format> = { AVRO: AvroSchema, JSON: JsonSchema, PROTOBUF: ProtobufSchema }

/** Returns the schema that a reference names, or undefined if its subject has no such version. */
export type FindReference = (reference: SchemaReference) => SchemaSource | undefined

/** The unparsed text of a schema, together with the texts of all schemas that it refers to. */
export interface SchemaTexts {
  readonly type: SchemaType
  readonly text: string
  readonly dependencies: readonly Dependency[]
  /** Ignores the custom options and the services of Protobuf, which may need imports that are missing. */
  readonly isOnlyForData?: boolean
}

/**
 * Parses a schema together with all the schemas that it refers to. The libraries for a format are loaded when that
 * format is first used.
 * @throws SchemaError if the schema or one of its references is invalid
 */
export const parseSchema = (source: SchemaSource, find: FindReference = () => undefined): Schema =>
  parseTexts(textsOf(source, find))

/** Parses a schema whose references have already been collected. Throws a SchemaError if the schema is invalid. */
export function parseTexts({ type, text, dependencies, isOnlyForData }: SchemaTexts): Schema {
  try {
    return new FORMATS[type](text, dependencies, isOnlyForData)
  } catch (error) {
    const apparent = error instanceof SchemaError ? (apparentType(text) ?? type) : type
    if (apparent !== type)
      (error as Error).message +=
        `. The text was read as ${type}, but looks like ${apparent}: set schemaType to ${apparent}`
    throw error
  }
}

/**
 * Collects the texts of a schema and all its references.
 * @throws SchemaError if a reference cannot be resolved, or if the texts together exceed the size limit for a schema
 */
export function textsOf(source: SchemaSource, find: FindReference): SchemaTexts {
  const dependencies = dependenciesOf(source, find)
  const texts = { type: source.schemaType ?? 'AVRO', text: withoutMark(source.schema), dependencies }
  checkSize(texts)
  return texts
}

export const sizeOf = ({ text, dependencies }: SchemaTexts): number =>
  dependencies.reduce((sum, each) => sum + Buffer.byteLength(each.text), Buffer.byteLength(text))

/**
 * Estimates how much heap a schema will occupy once it is parsed, without parsing it. The estimate counts brackets and
 * commas in JSON, and declarations and imports in Protobuf. Each import adds a large amount to the estimate, because an
 * import may load a large built-in file such as descriptor.proto.
 */
export function memoryWhenParsed({ type, text, dependencies }: SchemaTexts): number {
  const all = [text, ...dependencies.map((each) => each.text)].join('')
  const count = (pattern: RegExp) => all.length - all.replace(pattern, '').length
  const parts = type === 'PROTOBUF' ? 1500 * count(/[;{]/g) + 200_000 * count(/i(?=mport\b)/g) : 150 * count(/[[{,]/g)
  return 4 * all.length + parts
}

/**
 * Throws if a schema exceeds the size limit.
 * @param when extra words for the error message, such as " when printed"
 */
export function checkSize(texts: SchemaTexts, when = ''): void {
  const bytes = sizeOf(texts)
  if (bytes <= MAX_SCHEMA_BYTES) return
  const what = texts.dependencies.length === 0 ? 'the schema has' : 'the schema and its references have'
  throw new SchemaTooLargeError(`${what} ${bytes} bytes${when}; the limit is ${MAX_SCHEMA_BYTES}`)
}

/** Removes the byte-order mark, which a client sends along if its schema file has one. */
const withoutMark = (text: string): string => text.replace(/^\uFEFF/, '')

function dependenciesOf(root: SchemaSource, find: FindReference): Dependency[] {
  const type = root.schemaType ?? 'AVRO'
  const dependencies = new Map<string, Dependency>()
  let count = 0
  const visit = (source: SchemaSource, chain: readonly string[]) => {
    for (const reference of source.references ?? []) {
      const { name, subject, version } = reference
      const place = `version ${version} of subject ${subject}`
      if (chain.includes(place))
        throw new SchemaError(
          `the references form a cycle: ${[...chain.slice(chain.indexOf(place)), place].join(' -> ')}`,
        )
      const key = JSON.stringify([name, subject, version])
      if (dependencies.has(key)) continue
      if (++count > MAX_REFERENCES)
        throw new SchemaError(`the schema refers to more than ${MAX_REFERENCES} schemas, directly or through others`)
      const found = find(reference)
      if (found === undefined) throw new SchemaError(`the reference ${name} names ${place}, which does not exist`)
      if ((found.schemaType ?? 'AVRO') !== type)
        throw new SchemaError(`the reference ${name} names ${place}, which is not of type ${type}`)
      visit(found, [...chain, place])
      dependencies.set(key, { name, text: withoutMark(found.schema) })
    }
  }
  visit(root, [])
  return [...dependencies.values()]
}
