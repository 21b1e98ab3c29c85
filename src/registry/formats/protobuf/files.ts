import type { FileRegistry } from '@bufbuild/protobuf'
import type { FileDescriptorProto } from '@bufbuild/protobuf/wkt'
import { shortened, shown } from '../json.ts'
import { Budget, MAX_DECLARATIONS } from '../limits.ts'
import { type Dependency, inReference, SchemaError } from '../schema.ts'
import { declarationBudget, tooManyDeclarations } from '../tasks.ts'
import { builtInFile } from './built-in.ts'
import type { ParsedFile } from './descriptors.ts'
import { pb } from './library.ts'
import { linkFile } from './link.ts'
import { Declarations, type Names } from './names.ts'
import { applyOption, isCustom } from './options.ts'
import { parseProto } from './parser.ts'
import type { LinkedFile } from './printer.ts'
import { checkWire } from './wire.ts'

/** The name of the file is no part of a schema. Confluent's clients use this one. */
const FILE_NAME = 'default'
/** A declaration of a descriptor takes about so many steps of `checkWire`. */
const STEPS_PER_DECLARATION = 40

/** Text that declares anything has a character that Base64 does not have. */
export const isSerialized = (text: string): boolean => /^[A-Za-z0-9+/]+={0,2}$/.test(text.trim())

/** Parses a schema in either form with the files that it imports. */
export function loadFile(text: string, dependencies: readonly Dependency[]): LinkedFile & { registry: FileRegistry } {
  const files = new Files(dependencies)
  const parsed = files.parse(text)
  const names = files.add(FILE_NAME, parsed, [])
  const registry = files.registry()
  const { file, options } = parsed
  for (const option of options.filter(isCustom)) applyOption(option, { registry, names, package: file.package })
  return { file, names, registry }
}

class Files {
  readonly #references: ReadonlyMap<string, Dependency>
  readonly #budget = declarationBudget()
  readonly #declarations = new Declarations()
  /** Each file follows those that it imports. */
  readonly #files: FileDescriptorProto[] = []
  /** For each file, itself and what it imports publicly. */
  readonly #exported = new Map<string, readonly string[]>()

  constructor(dependencies: readonly Dependency[]) {
    this.#references = new Map(dependencies.map((each) => [each.name, each]))
  }

  parse(text: string): ParsedFile {
    if (text.trim() === '') throw new SchemaError('the schema is empty')
    return isSerialized(text) ? { file: readDescriptor(text), options: [] } : parseProto(text, this.#budget)
  }

  add(path: string, { file, options }: ParsedFile, chain: readonly string[]): Names {
    file.name = path
    const imports = [...file.dependency, ...file.optionDependency]
    const visible = new Set([path, ...imports.flatMap((each) => this.#import(each, [...chain, path]))])
    if (new Set(imports).size < imports.length) throw new SchemaError('a file is imported twice')
    for (const option of options.filter((each) => !isCustom(each))) applyOption(option)
    this.#declarations.add(file)
    const names = this.#declarations.of(visible)
    linkFile(file, names)
    this.#files.push(file)
    const passedOn = [...new Set(file.publicDependency)].flatMap(
      (index) => this.#exported.get(file.dependency[index]!) ?? [],
    )
    this.#exported.set(path, [...new Set([path, ...passedOn])])
    return names
  }

  #import(path: string, chain: readonly string[]): readonly string[] {
    if (chain.includes(path))
      throw new SchemaError(`the imports form a cycle: ${[...chain.slice(1), path].join(' -> ')}`)
    if (this.#exported.has(path)) return this.#exported.get(path)!
    const reference = this.#references.get(path)
    const source = reference?.text ?? builtInFile(path)
    if (source === undefined)
      throw new SchemaError(`the import ${shown(path)} is not built in, and no reference has this name`)
    const parse = () =>
      typeof source === 'string'
        ? this.parse(source)
        : { file: pb().clone(pb().FileDescriptorProtoSchema, source.proto), options: [] }
    inReference({ name: path }, () => this.add(path, parse(), chain))
    return this.#exported.get(path)!
  }

  registry(): FileRegistry {
    try {
      return pb().createFileRegistry(pb().create(pb().FileDescriptorSetSchema, { file: this.#files }))
    } catch (cause) {
      throw new SchemaError(shortened((cause as Error).message, 300), { cause })
    }
  }
}

function readDescriptor(base64: string): FileDescriptorProto {
  const bytes = Buffer.from(base64, 'base64')
  const schema = pb().FileDescriptorProtoSchema
  try {
    checkWire(schema, bytes, new Budget(MAX_DECLARATIONS * STEPS_PER_DECLARATION, tooManyDeclarations))
    return pb().fromBinary(schema, bytes)
  } catch (cause) {
    if (cause instanceof SchemaError) throw cause
    throw new SchemaError(
      `the schema is neither .proto text nor a FileDescriptorProto in Base64: ${(cause as Error).message}`,
    )
  }
}
