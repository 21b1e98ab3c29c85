// Finds the files that a file of Protobuf or Avro needs.
import { dirname, join, relative } from 'node:path'
import { parseAvroJson, typeNamesIn } from '../../registry/formats/avro/declarations.ts'
import { MAX_REFERENCES } from '../../registry/formats/limits.ts'
import { builtInFile } from '../../registry/formats/protobuf/built-in.ts'
import { parseProto } from '../../registry/formats/protobuf/parser.ts'
import { type Dependency, inReference, SchemaError } from '../../registry/formats/schema.ts'
import { declarationBudget } from '../../registry/formats/tasks.ts'

export interface SchemaFiles {
  /** Where relative paths begin. */
  readonly folder: string
  /** Returns undefined if there is no such file. @throws SchemaError if it cannot be read */
  read(path: string): string | undefined
  /** The same for a file that may be binary. */
  readBytes(path: string): Buffer | undefined
  /** Returns the paths of the files in a folder, and none if there is no such folder. */
  list(folder: string, withSubfolders: boolean): readonly string[]
}

/** Stands for an import that was not found. Projects often lack the files that declare their options. */
export const MISSING_FILE = 'syntax = "proto3";'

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
export function protoImports(text: string, own: string, imports: readonly string[], files: SchemaFiles): Dependency[] {
  const roots = [...imports, dirname(own)]
  for (let last = roots.at(-1)!; dirname(last) !== last; last = dirname(last)) roots.push(dirname(last))
  const find = (name: string): Dependency[] => {
    for (const root of name.startsWith('google/protobuf/') && builtInFile(name) ? [] : roots) {
      const found = files.read(join(root, name))
      if (found !== undefined) return [{ name, text: found }]
    }
    return builtInFile(name) ? [] : [{ name, text: MISSING_FILE }]
  }
  return collect(text, (source) => {
    const { dependency, optionDependency } = parseProto(source, declarationBudget()).file
    return [...dependency, ...optionDependency].flatMap(find)
  })
}

type AvroFile = Dependency & { readonly declared: readonly string[] }

/**
 * Avro has no imports. A type that a file uses without declaring it is searched in the other `.avsc` files of its folder
 * and of `imports`, and only then in the subfolders of `imports`, which may hold other versions of it.
 */
export function avroTypes(text: string, own: string, imports: readonly string[], files: SchemaFiles): Dependency[] {
  const readAll = (folders: readonly string[], withSubfolders: boolean): AvroFile[] =>
    folders.flatMap((folder) =>
      files
        .list(folder, withSubfolders)
        .filter((path) => /\.avsc$/i.test(path) && path !== own)
        .flatMap((path) => avroFile(relative(folder, path), () => files.read(path) ?? '')),
    )
  let near: AvroFile[] | undefined
  let below: AvroFile[] | undefined
  return collect(text, (source) =>
    missingTypes(source).flatMap((name) => {
      const declares = ({ declared }: AvroFile) => declared.includes(name)
      near ??= readAll([...imports, dirname(own)], false)
      if (!near.some(declares)) below ??= readAll(imports, true)
      const [first, ...others] = (near.some(declares) ? near : below!).filter(declares)
      const second = others.find((other) => other.text !== first!.text)
      if (second !== undefined) throw new SchemaError(`both ${first!.name} and ${second.name} declare the type ${name}`)
      return first === undefined ? [] : { name: first.name, text: first.text }
    }),
  )
}

function avroFile(name: string, read: () => string): AvroFile[] {
  try {
    const text = read()
    return [{ name, text, declared: [...typeNamesIn(parseAvroJson(text)).declared.keys()] }]
  } catch (error) {
    // A broken file matters only if it has a needed type, and the parser then names that type.
    if (error instanceof SchemaError) return []
    throw error
  }
}

function missingTypes(text: string): string[] {
  const { fullNames, declared } = typeNamesIn(parseAvroJson(text))
  return [...fullNames].filter((name) => !declared.has(name))
}
