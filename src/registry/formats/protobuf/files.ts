import type { FileRegistry } from '@bufbuild/protobuf'
import type { FileDescriptorProto } from '@bufbuild/protobuf/wkt'
import { shortened, shown } from '../json.ts'
import { Budget, MAX_DECLARATIONS } from '../limits.ts'
import { type Dependency, inReference, SchemaError } from '../schema.ts'
import { declarationBudget, tooManyDeclarations } from '../tasks.ts'
import { builtInFile } from './built-in.ts'
import { DeclarationError, type ParsedFile, withLine } from './descriptors.ts'
import { pb } from './library.ts'
import { linkFile } from './link.ts'
import { Declarations, type Names } from './names.ts'
import { applyOption, isCustom } from './options.ts'
import { parseProto } from './parser.ts'
import type { LinkedFile } from './printer.ts'
import { checkWire } from './wire.ts'

/** A registered schema has no file name, so its descriptor gets this name, as in Confluent's clients. */
export const FILE_NAME = 'default'
/**
 * A rough estimate of how many steps it takes to validate one declaration, such as a field. The work budget for
 * validating a binary Protobuf descriptor is this number times MAX_DECLARATIONS.
 */
const STEPS_PER_DECLARATION = 40
const META_FILE = 'confluent/meta.proto'
/**
 * The Protobuf wire tag of field number 1088. Confluent's custom options, declared in confluent/meta.proto, use that
 * number.
 */
const META_TAG = Buffer.from([0x82, 0x44])

/**
 * Returns whether a schema is a Base64-encoded file descriptor and not `.proto` text. The two cannot be confused,
 * because `.proto` text always contains a character that Base64 does not use.
 */
export const isSerialized = (text: string): boolean => /^[A-Za-z0-9+/]+={0,2}$/.test(text.trim())

export type LoadedFile = ParsedFile & LinkedFile & { readonly registry: FileRegistry }

/** Parses a schema, given as `.proto` text or as a descriptor in Base64, together with the files that it imports. */
export function loadFile(text: string, dependencies: readonly Dependency[], isOnlyForData = false): LoadedFile {
  const files = new Files(dependencies, isOnlyForData)
  const parsed = files.parse(text)
  const visible = files.add(FILE_NAME, parsed, [])
  const names = files.names(usesMetaOptions(text, parsed) ? [...visible, files.metaFile()] : visible)
  if (isOnlyForData) files.addUnimported()
  const registry = files.registry()
  const { file, options } = parsed
  for (const option of options.filter(isCustom)) applyOption(option, { registry, names, package: file.package })
  return { ...parsed, names, registry }
}

/**
 * Returns whether a schema uses the custom options of confluent/meta.proto. Looking for an import of that file would
 * not be enough, because Kafka Connect's converter uses the options without importing the file.
 */
const usesMetaOptions = (text: string, { options }: ParsedFile): boolean =>
  isSerialized(text)
    ? Buffer.from(text, 'base64').includes(META_TAG)
    : options.some(({ name }) => /^\(\.?confluent\.\w+_meta\)$/.test(name[0]!))

class Files {
  readonly #references: ReadonlyMap<string, Dependency>
  readonly #budget = declarationBudget()
  readonly #declarations = new Declarations()
  /** The loaded files. Each file comes after the files that it imports. */
  readonly #files: FileDescriptorProto[] = []
  /** Maps the path of each file to the files that an importer can see: the file itself and its public imports. */
  readonly #exported = new Map<string, readonly string[]>()

  readonly #isOnlyForData: boolean

  constructor(dependencies: readonly Dependency[], isOnlyForData: boolean) {
    this.#isOnlyForData = isOnlyForData
    this.#references = new Map(dependencies.map((each) => [each.name, each]))
  }

  parse(text: string): ParsedFile {
    if (text.trim() === '') throw new SchemaError('the schema is empty')
    const parsed = isSerialized(text) ? { file: readDescriptor(text), options: [] } : parseProto(text, this.#budget)
    if (!this.#isOnlyForData) return parsed
    parsed.file.service = []
    return { ...parsed, options: parsed.options.filter(({ name }) => !name.some((part) => part.startsWith('('))) }
  }

  names(files: readonly string[]): Names {
    return this.#declarations.of(new Set(files))
  }

  /**
   * Returns the path of the file that declares Confluent's custom options. If no loaded file declares the options, this
   * method loads the built-in confluent/meta.proto.
   */
  metaFile(): string {
    const loaded = this.#declarations.fileOf('confluent.field_meta') ?? this.#declarations.fileOf('confluent.Meta')
    return loaded ?? this.#import(META_FILE, [])[0]!
  }

  /** Adds a file and its imports. Returns the paths of the files whose declarations are visible in the added file. */
  add(path: string, parsed: ParsedFile, chain: readonly string[]): string[] {
    try {
      return this.#add(path, parsed, chain)
    } catch (cause) {
      throw cause instanceof DeclarationError ? new SchemaError(withLine(parsed, cause), { cause }) : cause
    }
  }

  #add(path: string, { file, options }: ParsedFile, chain: readonly string[]): string[] {
    file.name = path
    const imports = [...file.dependency, ...file.optionDependency]
    const visible = [path, ...imports.flatMap((each) => this.#import(each, [...chain, path]))]
    if (new Set(imports).size < imports.length) throw new SchemaError('a file is imported twice')
    for (const option of options.filter((each) => !isCustom(each))) applyOption(option)
    this.#declarations.add(file)
    const names = this.names(visible)
    if (this.#isOnlyForData) file.extension = file.extension.filter((one) => extendsData(one, file.package, names))
    linkFile(file, names)
    this.#files.push(file)
    const passedOn = [...new Set(file.publicDependency)].flatMap(
      (index) => this.#exported.get(file.dependency[index]!) ?? [],
    )
    this.#exported.set(path, [...new Set([path, ...passedOn])])
    return visible
  }

  #import(path: string, chain: readonly string[]): readonly string[] {
    if (chain.includes(path))
      throw new SchemaError(`the imports form a cycle: ${[...chain.slice(1), path].join(' -> ')}`)
    if (this.#exported.has(path)) return this.#exported.get(path)!
    const reference = this.#references.get(path)
    const source = reference?.text ?? builtInFile(path)
    if (source === undefined)
      throw new DeclarationError(
        JSON.stringify(path),
        `the import ${shown(path)} is not built in, and no reference has this name`,
      )
    const parse = () =>
      typeof source === 'string'
        ? this.parse(source)
        : { file: pb().clone(pb().FileDescriptorProtoSchema, source.proto), options: [] }
    inReference({ name: path }, () => this.add(path, parse(), chain))
    return this.#exported.get(path)!
  }

  /** Adds the other files of a descriptor set, whose types an `Any` may hold. One that is invalid is left out. */
  addUnimported(): void {
    for (const path of this.#references.keys())
      try {
        this.#import(path, [])
      } catch (error) {
        if (!(error instanceof SchemaError || error instanceof DeclarationError)) throw error
      }
  }

  registry(): FileRegistry {
    try {
      return pb().createFileRegistry(pb().create(pb().FileDescriptorSetSchema, { file: this.#files }))
    } catch (cause) {
      throw new SchemaError(shortened((cause as Error).message, 300), { cause })
    }
  }
}

/** Returns false for an extension that declares an option, or that extends a message of a missing import. */
const extendsData = ({ extendee }: FileDescriptorProto['extension'][number], scope: string, names: Names): boolean =>
  !(names.resolve(extendee, scope)?.startsWith('google.protobuf.') ?? true)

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
