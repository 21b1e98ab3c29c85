// Loads a file of Protobuf or Avro together with the files that it needs.
import { basename, dirname, join, resolve } from 'node:path'
import { listed } from '../../base/words.ts'
import { parseAvroJson, typeNamesIn } from '../../registry/formats/avro/declarations.ts'
import { MAX_REFERENCES } from '../../registry/formats/limits.ts'
import { checkSize, parseTexts } from '../../registry/formats/parse.ts'
import { builtInFile } from '../../registry/formats/protobuf/built-in.ts'
import { parseProto } from '../../registry/formats/protobuf/parser.ts'
import { type Dependency, inReference, type Schema, SchemaError } from '../../registry/formats/schema.ts'
import { declarationBudget } from '../../registry/formats/tasks.ts'
import { typeOfSchemaFile } from '../../registry/schema-files.ts'
import type { FileFormat } from './format-types.ts'
import type { LoadedFile } from './stated-formats.ts'

export interface SchemaFiles {
  /** Where relative paths begin. */
  readonly folder: string
  /** Returns undefined if there is no such file. @throws SchemaError if it cannot be read */
  read(path: string): string | undefined
  /** Returns the names in a folder, and none if there is no such folder. */
  list(folder: string): readonly string[]
}

/** @throws SchemaError or ValueError */
export function loadSchemaFile({ file, message, imports = [] }: FileFormat, files: SchemaFiles): LoadedFile {
  const path = resolve(files.folder, file)
  const text = files.read(path)
  if (text === undefined) throw new SchemaError(`there is no file ${path}`)
  const type = typeOfSchemaFile(path, text)
  if (type === 'JSON') throw new SchemaError('the file is neither Protobuf nor Avro; for JSON, state the format "json"')
  const folders = [...imports.map((folder) => resolve(files.folder, folder)), dirname(path)]
  const dependencies = type === 'AVRO' ? avroTypes(text, path, folders, files) : protoImports(text, folders, files)
  const texts = { type, text, dependencies }
  checkSize(texts)
  return { file: basename(path), texts, message: messageOf(parseTexts(texts), message) }
}

function messageOf(schema: Schema, given: string | undefined): string | undefined {
  if (schema.messageNamed === undefined) {
    if (given === undefined) return undefined
    throw new SchemaError('message is only for Protobuf')
  }
  if (given !== undefined) return schema.messageNamed(given)
  const names = schema.messages!()
  if (names.length === 1) return names[0]
  throw new SchemaError(names.length === 0 ? 'the file has no message' : `name the message, one of ${listed(names)}`)
}

/** Returns what `text` needs, each file after those that it needs itself. */
function collect(text: string, needs: (text: string) => readonly Dependency[]): Dependency[] {
  const seen = new Set<string>()
  const found: Dependency[] = []
  const visit = (source: string) => {
    for (const dependency of needs(source)) {
      if (seen.has(dependency.name)) continue
      if (seen.add(dependency.name).size > MAX_REFERENCES)
        throw new SchemaError(`the file needs more than ${MAX_REFERENCES} others`)
      inReference(dependency, () => visit(dependency.text))
      found.push(dependency)
    }
  }
  visit(text)
  return found
}

/** An import is a path from the root of a project's files, which is the file's folder or one above it. */
function protoImports(text: string, folders: readonly string[], files: SchemaFiles): Dependency[] {
  const roots = [...folders]
  for (let last = roots.at(-1)!; dirname(last) !== last; last = dirname(last)) roots.push(dirname(last))
  const find = (name: string): Dependency[] => {
    for (const root of name.startsWith('google/protobuf/') && builtInFile(name) ? [] : roots) {
      const found = files.read(join(root, name))
      if (found !== undefined) return [{ name, text: found }]
    }
    if (builtInFile(name)) return []
    throw new SchemaError(`the import ${name} is not beside the file or above it: name its folder in "imports"`)
  }
  return collect(text, (source) => {
    const { dependency, optionDependency } = parseProto(source, declarationBudget()).file
    return [...dependency, ...optionDependency].flatMap(find)
  })
}

/** Avro has no imports. A type that a file uses without declaring it is searched in the other `.avsc` files. */
function avroTypes(text: string, own: string, folders: readonly string[], files: SchemaFiles): Dependency[] {
  let others: (Dependency & { readonly declared: readonly string[] })[] | undefined
  const readOthers = () =>
    folders
      .flatMap((folder) => files.list(folder).map((name) => join(folder, name)))
      .filter((path) => /\.avsc$/i.test(path) && path !== own)
      .flatMap((path) => {
        try {
          const source = files.read(path) ?? ''
          return {
            name: basename(path),
            text: source,
            declared: [...typeNamesIn(parseAvroJson(source)).declared.keys()],
          }
        } catch (error) {
          // A broken file matters only if it has a needed type, and the parser then names that type.
          if (error instanceof SchemaError) return []
          throw error
        }
      })
  return collect(text, (source) =>
    missingTypes(source).flatMap((name) => {
      others ??= readOthers()
      const [first, second] = others.filter(({ declared }) => declared.includes(name))
      if (second !== undefined && second.text !== first!.text)
        throw new SchemaError(`both ${first!.name} and ${second.name} declare the type ${name}`)
      return first === undefined ? [] : { name: first.name, text: first.text }
    }),
  )
}

function missingTypes(text: string): string[] {
  const { fullNames, declared } = typeNamesIn(parseAvroJson(text))
  return [...fullNames].filter((name) => !declared.has(name))
}
