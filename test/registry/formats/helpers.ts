import { parseSchema } from '../../../src/registry/formats/parse.ts'
import type { Schema, SchemaType } from '../../../src/registry/formats/schema.ts'

const textOf = (schema: unknown) => (typeof schema === 'string' ? schema : JSON.stringify(schema))

/**
 * Returns a function that parses a schema, which may be given as text or as a JSON value. That function's second
 * argument holds the referenced schemas, keyed by the name of the reference.
 */
const parser =
  (schemaType: SchemaType) =>
  (schema: unknown, referred: Record<string, unknown> = {}): Schema =>
    parseSchema(
      {
        schemaType,
        schema: textOf(schema),
        references: Object.keys(referred).map((name) => ({ name, subject: name, version: 1 })),
      },
      ({ subject }) => ({ schemaType, schema: textOf(referred[subject]) }),
    )

export const avro = parser('AVRO')
export const protobuf = parser('PROTOBUF')
export const jsonSchema = parser('JSON')

/**
 * Lists the incompatibilities that keep the schema `reader` from reading data written with the schema `writer`. Each is
 * given as its code and its path in the schema.
 */
export const problems = (reader: Schema, writer: Schema): string[] =>
  reader.incompatibilities(writer).map(({ code, path }) => `${code} ${path}`)

export const hex = (text: string): Buffer => Buffer.from(text.replaceAll(' ', ''), 'hex')
