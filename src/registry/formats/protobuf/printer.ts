import type { DescMessage, Registry } from '@bufbuild/protobuf'
import type {
  DescriptorProto,
  EnumDescriptorProto,
  FieldDescriptorProto,
  FileDescriptorProto,
  ServiceDescriptorProto,
} from '@bufbuild/protobuf/wkt'
import {
  EDITIONS,
  type HasOptions,
  has,
  inScope,
  isInOneof,
  jsonNameOf,
  Label,
  MAX_ENUM_NUMBER,
  MAX_FIELD_NUMBER,
  SCALAR_NAMES,
  SCALARS,
  Type,
  VISIBILITIES,
} from './descriptors.ts'
import { pb } from './library.ts'
import type { Names } from './names.ts'
import { printOptions } from './options.ts'
import { quoted } from './tokens.ts'

/**
 * A parser would mistake a type name such as `optional` or `stream.Event` for a keyword. Names that start with one of
 * these words are therefore printed fully qualified.
 */
const KEYWORDS = new Set([
  ...SCALARS.keys(),
  ...['optional', 'required', 'repeated', 'group', 'stream', 'option', 'oneof', 'reserved', 'extensions'],
  ...['message', 'enum', 'extend'],
])

export interface LinkedFile {
  readonly file: FileDescriptorProto
  readonly names: Names
  readonly registry: Registry
}

/**
 * Prints a descriptor as `.proto` text. Messages keep their order, since records name a message by its index.
 * @param normal whether to normalize the text by sorting the imports and printing fully qualified type names
 */
export function printProto(linked: LinkedFile, normal: boolean): string {
  return new Printer(linked, normal).file()
}

type Lines = readonly string[]

const block = (head: string, body: Lines): Lines =>
  body.length === 0 ? [`${head} {}`] : [`${head} {`, ...body.map((line) => `  ${line}`), '}']

/**
 * Decides where to print nested messages, so that the printed schema declares its types in their original order. Map
 * and group fields implicitly declare types too, so a nested message may have to go between two fields.
 */
class Messages {
  readonly #all: readonly DescriptorProto[]
  readonly #indexes: ReadonlyMap<string, number>
  readonly #ofFields: ReadonlySet<DescriptorProto | undefined>
  #next = 0

  constructor(scope: string, all: readonly DescriptorProto[], fields: readonly FieldDescriptorProto[]) {
    this.#all = all
    this.#indexes = new Map(all.map(({ name }, index) => [`.${inScope(scope, name)}`, index]))
    this.#ofFields = new Set(fields.map((field) => this.declaredBy(field)))
  }

  declaredBy(field: FieldDescriptorProto): DescriptorProto | undefined {
    const message = this.#all[this.#indexes.get(field.typeName) ?? -1]
    return field.type === Type.GROUP || message?.options?.mapEntry === true ? message : undefined
  }

  /**
   * Returns the message types to print before `fields`, and marks them as printed. Without `fields`, returns all
   * remaining types.
   */
  take(fields?: readonly FieldDescriptorProto[]): DescriptorProto[] {
    // Find the first map or group field. It implicitly declares a nested type. To keep the nested types in order, all
    // earlier types must be printed before this field.
    const first = fields?.find((field) => this.declaredBy(field) !== undefined)
    const end = fields === undefined ? this.#all.length : (this.#indexes.get(first?.typeName ?? '') ?? 0)
    const taken = this.#all.slice(this.#next, end)
    this.#next = Math.max(this.#next, end)
    return taken.filter((message) => !this.#ofFields.has(message))
  }
}

class Printer {
  readonly #linked: LinkedFile
  readonly #normal: boolean

  constructor(linked: LinkedFile, normal: boolean) {
    this.#linked = linked
    this.#normal = normal
  }

  file(): string {
    const { file } = this.#linked
    const scope = file.package
    const edition = [...EDITIONS].find(([, number]) => number === file.edition)?.[0]
    const head = file.syntax === 'editions' ? `edition = "${edition}";` : `syntax = "${file.syntax || 'proto2'}";`
    const messages = new Messages(scope, file.messageType, file.extension)
    const hasGroups = file.extension.some((field) => messages.declaredBy(field) !== undefined)
    const early = hasGroups ? [] : messages.take()
    const paragraphs: Lines[] = [
      scope === '' ? [head] : [head, `package ${scope};`],
      this.#imports(file),
      this.#optionStatements(file, pb().FileOptionsSchema, scope),
      ...early.map((message) => this.#message(message, scope)),
      this.#extensions(file.extension, scope, messages),
      ...messages.take().map((message) => this.#message(message, scope)),
      ...file.enumType.map((type) => this.#enum(type, scope)),
      ...file.service.map((service) => this.#service(service, scope)),
    ]
    return `${paragraphs.flatMap((lines) => (lines.length === 0 ? [] : lines.join('\n'))).join('\n\n')}\n`
  }

  #imports(file: FileDescriptorProto): Lines {
    const kind = (index: number) =>
      file.publicDependency.includes(index) ? 'public ' : file.weakDependency.includes(index) ? 'weak ' : ''
    return [
      file.dependency.map((path, index) => `import ${kind(index)}${quoted(path)};`),
      file.optionDependency.map((path) => `import option ${quoted(path)};`),
    ].flatMap((lines) => (this.#normal ? lines.sort() : lines))
  }

  #message(message: DescriptorProto, outer: string, head = `${visibilityOf(message)}message ${message.name}`): Lines {
    const scope = inScope(outer, message.name)
    const messages = new Messages(scope, message.nestedType, [...message.field, ...message.extension])
    const fields = runs(message.field, (field) => (isInOneof(field) ? field.oneofIndex : field)).flatMap((run) => {
      const before = messages.take(run).flatMap((each) => this.#message(each, scope))
      const lines = run.flatMap((field) => this.#field(field, scope, messages))
      if (!isInOneof(run[0]!)) return [...before, ...lines]
      const oneof = message.oneofDecl[run[0]!.oneofIndex]!
      const options = this.#optionStatements(oneof, pb().OneofOptionsSchema, scope)
      return [...before, ...block(`oneof ${oneof.name}`, [...options, ...lines])]
    })
    const range = ({ start, end }: { start: number; end: number }) => rangeText(start, end - 1, MAX_FIELD_NUMBER)
    return block(head, [
      ...this.#optionStatements(message, pb().MessageOptionsSchema, outer),
      ...this.#reserved(message.reservedRange.map(range), message.reservedName),
      ...fields,
      ...message.extensionRange.map(
        (each) => `extensions ${range(each)}${this.#optionList(each, pb().ExtensionRangeOptionsSchema, scope)};`,
      ),
      ...this.#extensions(message.extension, scope, messages),
      ...messages.take().flatMap((each) => this.#message(each, scope)),
      ...message.enumType.flatMap((type) => this.#enum(type, scope)),
    ])
  }

  #extensions(fields: readonly FieldDescriptorProto[], scope: string, messages: Messages): Lines {
    return runs(fields, (field) => (field.type === Type.GROUP ? field : field.extendee)).flatMap((run) => [
      ...messages.take(run).flatMap((each) => this.#message(each, scope)),
      ...block(
        `extend ${this.#name(run[0]!.extendee, scope)}`,
        run.flatMap((field) => this.#field(field, scope, messages)),
      ),
    ])
  }

  #field(field: FieldDescriptorProto, scope: string, messages: Messages): Lines {
    const pseudoOptions = [
      ...(has(field, 'defaultValue') ? [`default = ${defaultText(field)}`] : []),
      ...(field.jsonName === jsonNameOf(field.name) ? [] : [`json_name = ${quoted(field.jsonName)}`]),
    ]
    const tail = `= ${field.number}${this.#optionList(field, pb().FieldOptionsSchema, scope, pseudoOptions)}`
    const typeOf = (each: FieldDescriptorProto) => SCALAR_NAMES.get(each.type) ?? this.#name(each.typeName, scope)
    const declared = messages.declaredBy(field)
    if (declared === undefined) return [`${this.#label(field)}${typeOf(field)} ${field.name} ${tail};`]
    if (field.type === Type.GROUP)
      return this.#message(declared, scope, `${this.#label(field)}group ${declared.name} ${tail}`)
    return [`map<${declared.field.map(typeOf).join(', ')}> ${field.name} ${tail};`]
  }

  #label(field: FieldDescriptorProto): string {
    if (field.label === Label.REPEATED) return 'repeated '
    if (field.label === Label.REQUIRED) return 'required '
    const isProto2 = ['', 'proto2'].includes(this.#linked.file.syntax)
    return field.proto3Optional || (isProto2 && !isInOneof(field)) ? 'optional ' : ''
  }

  #enum(type: EnumDescriptorProto, scope: string): Lines {
    const ranges = type.reservedRange.map(({ start, end }) => rangeText(start, end, MAX_ENUM_NUMBER))
    return block(`${visibilityOf(type)}enum ${type.name}`, [
      ...this.#optionStatements(type, pb().EnumOptionsSchema, scope),
      ...this.#reserved(ranges, type.reservedName),
      ...type.value.map(
        (each) => `${each.name} = ${each.number}${this.#optionList(each, pb().EnumValueOptionsSchema, scope)};`,
      ),
    ])
  }

  #service(service: ServiceDescriptorProto, outer: string): Lines {
    const scope = inScope(outer, service.name)
    const argument = (isStream: boolean, type: string) => `(${isStream ? 'stream ' : ''}${this.#name(type, scope)})`
    const methods = service.method.flatMap((method) => {
      const input = argument(method.clientStreaming, method.inputType)
      const head = `rpc ${method.name}${input} returns ${argument(method.serverStreaming, method.outputType)}`
      const options = this.#optionStatements(method, pb().MethodOptionsSchema, scope)
      return options.length === 0 ? [`${head};`] : block(head, options)
    })
    return block(`service ${service.name}`, [
      ...this.#optionStatements(service, pb().ServiceOptionsSchema, outer),
      ...methods,
    ])
  }

  #reserved(ranges: Lines, names: Lines): Lines {
    const words = this.#linked.file.syntax === 'editions' ? names : names.map(quoted)
    return [ranges, words].filter((list) => list.length > 0).map((list) => `reserved ${list.join(', ')};`)
  }

  #name(typeName: string, scope: string): string {
    const name = this.#normal ? typeName : this.#linked.names.relative(typeName.slice(1), scope)
    return KEYWORDS.has(name.split('.', 1)[0]!) ? typeName : name
  }

  #options({ options }: HasOptions, schema: DescMessage, scope: string): Lines {
    const { registry, names } = this.#linked
    return printOptions(schema, options, registry, (name) => names.relative(name, scope, 'extension'))
  }

  #optionStatements(owner: HasOptions, schema: DescMessage, scope: string): Lines {
    return this.#options(owner, schema, scope).map((option) => `option ${option};`)
  }

  #optionList(owner: HasOptions, schema: DescMessage, scope: string, first: Lines = []): string {
    const options = [...first, ...this.#options(owner, schema, scope)]
    return options.length === 0 ? '' : ` [${options.join(', ')}]`
  }
}

/** Splits a list into groups of consecutive items that have the same key. */
function runs<T>(items: readonly T[], keyOf: (item: T) => unknown): T[][] {
  const all: T[][] = []
  for (const [index, item] of items.entries()) {
    if (index > 0 && keyOf(items[index - 1]!) === keyOf(item)) all.at(-1)!.push(item)
    else all.push([item])
  }
  return all
}

const visibilityOf = ({ visibility }: { visibility: number }): string =>
  visibility === 0 ? '' : `${VISIBILITIES[visibility]} `

const rangeText = (start: number, end: number, max: number): string =>
  start === end ? String(start) : `${start} to ${end === max ? 'max' : end}`

function defaultText({ type, defaultValue }: FieldDescriptorProto): string {
  const scalar = SCALAR_NAMES.get(type)
  return scalar === 'string' ? quoted(defaultValue) : scalar === 'bytes' ? `"${defaultValue}"` : defaultValue
}
