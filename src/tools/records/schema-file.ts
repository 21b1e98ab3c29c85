// Loads a file of Protobuf or Avro together with the files that it needs.
import { basename, resolve } from 'node:path'
import { listed } from '../../base/words.ts'
import { AvroSchema } from '../../registry/formats/avro/avro.ts'
import { checkSize, parseTexts, type SchemaTexts } from '../../registry/formats/parse.ts'
import { type Schema, SchemaError } from '../../registry/formats/schema.ts'
import { typeOfSchemaFile } from '../../registry/schema-files.ts'
import { descriptorSetOf, textsOfSet } from './descriptor-set.ts'
import type { FileFormat } from './format-types.ts'
import { avroTypes, MISSING_FILE, protoImports, type SchemaFiles } from './schema-imports.ts'
import type { LoadedFile } from './stated-formats.ts'

const parsedFiles = new WeakMap<SchemaTexts, Schema>()

export function schemaOfFile({ texts }: Pick<LoadedFile, 'texts'>): Schema {
  if (!parsedFiles.has(texts)) parsedFiles.set(texts, parseTexts(texts))
  return parsedFiles.get(texts)!
}

/** @throws SchemaError or ValueError */
export function loadSchemaFile(format: FileFormat, files: SchemaFiles, warn: (problem: string) => void): LoadedFile {
  const path = resolve(files.folder, format.file)
  const bytes = /\.(?:proto|avsc)$/i.test(path) ? undefined : files.readBytes(path)
  const set = bytes && descriptorSetOf(bytes)
  const { texts, message } = set
    ? textsOfSet(set, format.message)
    : { texts: textsOfFile(path, format, files), message: format.message }
  checkSize(texts)
  const schema = parsed(texts, set !== undefined)
  if (message === undefined && schema instanceof AvroSchema && schema.listedRecords.length > 0)
    warn(
      `the file is read as a union of ${listed(schema.listedRecords)}, so each value begins with the number of its ` +
        'record. If the topic holds one of these records, name it in "message"',
    )
  return { file: basename(path), texts, message: messageOf(schema, message) }
}

function textsOfFile(path: string, { imports = [] }: FileFormat, files: SchemaFiles): SchemaTexts {
  const text = files.read(path)
  if (text === undefined) throw new SchemaError(`there is no file ${path}`)
  const type = typeOfSchemaFile(path, text)
  if (type === 'JSON') throw new SchemaError('the file is neither Protobuf nor Avro; for JSON, state the format "json"')
  const folders = imports.map((folder) => resolve(files.folder, folder))
  const dependencies = (type === 'AVRO' ? avroTypes : protoImports)(text, path, folders, files)
  return { type, text, dependencies, isOnlyForData: dependencies.some((one) => one.text === MISSING_FILE) }
}

/** For an unknown type, the parsers give advice that is meant for the registry. */
function parsed(texts: SchemaTexts, isSet: boolean): Schema {
  try {
    return schemaOfFile({ texts })
  } catch (error) {
    if (!(error instanceof SchemaError)) throw error
    const missing = texts.dependencies.flatMap(({ name, text }) => (text === MISSING_FILE ? name : []))
    const imports = missing.length === 1 ? `the import ${missing[0]} is` : `the imports ${listed(missing)} are`
    const advice = isSet
      ? `${imports} not in the descriptor set: build it with its imports, as protoc --include_imports does`
      : `${imports} not beside the file or above it: name the folder in "imports"`
    error.message = error.message.replace('add a reference', 'name the folder of its file in "imports"')
    if (missing.length > 0) error.message = error.message.replace('; declare it, or import its file', `, and ${advice}`)
    throw error
  }
}

function messageOf(schema: Schema, given: string | undefined): string | undefined {
  if (given !== undefined) return schema.messageNamed!(given)
  const names = schema.messages?.()
  if (names === undefined || names.length === 1) return names?.[0]
  throw new SchemaError(names.length === 0 ? 'the file has no message' : `name the message, one of ${listed(names)}`)
}
