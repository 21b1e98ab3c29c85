import type { DescMessage } from '@bufbuild/protobuf'
import type {
  DescriptorProto,
  EnumDescriptorProto,
  FieldDescriptorProto,
  ServiceDescriptorProto,
} from '@bufbuild/protobuf/wkt'
import type { Budget } from '../limits.ts'
import { readDefault, readOptionValue } from './constants.ts'
import {
  EDITIONS,
  type HasOptions,
  inScope,
  Label,
  MAX_ENUM_NUMBER,
  MAX_FIELD_NUMBER,
  MAX_MESSAGE_NESTING,
  mapEntryName,
  type OptionStatement,
  type ParsedFile,
  SCALARS,
  Type,
  VISIBILITIES,
} from './descriptors.ts'
import { pb } from './library.ts'
import { MAX_NAME_LENGTH } from './names.ts'
import { Tokens } from './tokens.ts'

const LABELS = new Map(Object.entries(Label).map(([name, label]) => [name.toLowerCase(), label]))

/** Collects the messages, enums and extensions that the parser finds inside one file or message. */
interface Scope {
  readonly name: string
  readonly depth: number
  readonly messages: DescriptorProto[]
  readonly enums: EnumDescriptorProto[]
  readonly extensions: FieldDescriptorProto[]
}

/**
 * Parses `.proto` text into a descriptor whose type names are not resolved yet. The parser of the library protobufjs is
 * not used, because it loses information: the `public` modifier of imports, digits of 64-bit defaults, and escaped
 * characters.
 */
export function parseProto(text: string, budget: Budget): ParsedFile {
  return new Parser(text, budget).file()
}

class Parser {
  readonly #tokens: Tokens
  readonly #budget: Budget
  readonly #file = pb().create(pb().FileDescriptorProtoSchema)
  readonly #options: OptionStatement[] = []
  readonly #lines = new Map<string, number>()

  constructor(text: string, budget: Budget) {
    this.#tokens = new Tokens(text)
    this.#budget = budget
  }

  file(): ParsedFile {
    const tokens = this.#tokens
    const file = this.#file
    this.#syntax()
    const scope = { name: '', depth: 0, messages: file.messageType, enums: file.enumType, extensions: file.extension }
    while (tokens.current !== '') {
      if (tokens.accept(';') || this.#optionStatement(file, pb().FileOptionsSchema, '') || this.#type(scope)) continue
      if (tokens.accept('import')) this.#import()
      else if (tokens.accept('service')) file.service.push(this.#service())
      else if (file.package === '' && tokens.accept('package')) {
        file.package = tokens.name('the name of the package')
        tokens.expect(';')
      } else throw tokens.expected('a declaration such as "message"')
    }
    return { file, options: this.#options, lines: this.#lines }
  }

  #syntax(): void {
    const tokens = this.#tokens
    if (tokens.current !== 'syntax' && tokens.current !== 'edition') return
    const keyword = tokens.next()
    tokens.expect('=')
    const value = tokens.bytes().toString()
    const known = keyword === 'syntax' ? ['proto2', 'proto3'] : [...EDITIONS.keys()]
    if (!known.includes(value)) throw tokens.error(`the ${keyword} must be ${known.join(' or ')}`)
    tokens.expect(';')
    if (keyword === 'edition') Object.assign(this.#file, { syntax: 'editions', edition: EDITIONS.get(value) })
    else if (value === 'proto3') this.#file.syntax = value
  }

  #import(): void {
    this.#budget.spend()
    const file = this.#file
    const isForOptions = this.#tokens.accept('option')
    if (this.#tokens.accept('public')) file.publicDependency.push(file.dependency.length)
    else if (this.#tokens.accept('weak')) file.weakDependency.push(file.dependency.length)
    const { line } = this.#tokens
    const path = this.#tokens.bytes().toString()
    this.#lines.set(JSON.stringify(path), line)
    ;(isForOptions ? file.optionDependency : file.dependency).push(path)
    this.#tokens.expect(';')
  }

  #block(statement: () => void): void {
    this.#tokens.expect('{')
    while (!this.#tokens.accept('}')) {
      if (this.#tokens.current === '') throw this.#tokens.expected('"}"')
      if (!this.#tokens.accept(';')) statement()
    }
  }

  #declared(what: string, scope: string): string {
    this.#budget.spend()
    const { current, line } = this.#tokens
    // Remember the line number under the declaration's full name, such as `Order.Item`. Skip this if the enclosing
    // scope's name is too long, to avoid copying that name for every declaration. A schema with such a name is rejected
    // later anyway.
    if (scope.length <= MAX_NAME_LENGTH) this.#lines.set(inScope(scope, current), line)
    return this.#tokens.identifier(`the name of ${what}`)
  }

  /** Reads a message, an enum or an `extend` block, if one begins at the current token. */
  #type(scope: Scope): boolean {
    const tokens = this.#tokens
    const word = VISIBILITIES.indexOf(tokens.current)
    const visibility =
      word > 0 && ['message', 'enum'].includes(tokens.peek()) && tokens.next() ? { visibility: word } : {}
    if (tokens.accept('message'))
      Object.assign(this.#message(this.#declared('a message', scope.name), scope), visibility)
    else if (tokens.accept('enum')) scope.enums.push(Object.assign(this.#enum(scope.name), visibility))
    else if (tokens.accept('extend')) {
      const extendee = tokens.name()
      this.#block(() => scope.extensions.push(Object.assign(this.#field(scope, 'extend'), { extendee })))
    } else return false
    return true
  }

  #message(name: string, outer: Scope): DescriptorProto {
    const tokens = this.#tokens
    if (outer.depth >= MAX_MESSAGE_NESTING)
      throw tokens.error(`messages nest more than ${MAX_MESSAGE_NESTING} levels deep`)
    const message = pb().create(pb().DescriptorProtoSchema, { name })
    outer.messages.push(message)
    const scope = {
      name: inScope(outer.name, name),
      depth: outer.depth + 1,
      messages: message.nestedType,
      enums: message.enumType,
      extensions: message.extension,
    }
    this.#block(() => {
      if (this.#optionStatement(message, pb().MessageOptionsSchema, outer.name) || this.#type(scope)) return
      if (tokens.accept('oneof')) this.#oneof(message, scope)
      else if (tokens.accept('extensions')) this.#extensionRanges(message, scope)
      else if (tokens.accept('reserved')) {
        for (const { start, end } of this.#reserved(message.reservedName, 1, MAX_FIELD_NUMBER))
          message.reservedRange.push(pb().create(pb().DescriptorProto_ReservedRangeSchema, { start, end: end + 1 }))
      } else message.field.push(this.#field(scope, 'message'))
    })
    addOneofsOfOptionalFields(message)
    return message
  }

  #oneof(message: DescriptorProto, scope: Scope): void {
    const oneof = pb().create(pb().OneofDescriptorProtoSchema, { name: this.#declared('a oneof', scope.name) })
    const oneofIndex = message.oneofDecl.push(oneof) - 1
    this.#block(() => {
      if (this.#optionStatement(oneof, pb().OneofOptionsSchema, scope.name)) return
      message.field.push(Object.assign(this.#field(scope, 'oneof'), { oneofIndex }))
    })
  }

  #field(scope: Scope, within: 'message' | 'oneof' | 'extend'): FieldDescriptorProto {
    const tokens = this.#tokens
    const field = pb().create(pb().FieldDescriptorProtoSchema)
    const { line } = tokens
    const isMap = within === 'message' && tokens.current === 'map' && tokens.peek() === '<'
    const entry = isMap ? this.#mapEntry() : undefined
    if (!isMap) this.#label(field, within)
    const isGroup = !isMap && this.#file.syntax === '' && tokens.accept('group')
    if (!isMap && !isGroup) Object.assign(field, this.#fieldType())
    const name = this.#declared('a field', scope.name)
    field.name = isGroup ? name.toLowerCase() : name
    tokens.expect('=')
    field.number = Number(tokens.integer(1, MAX_FIELD_NUMBER))
    this.#optionList(() => this.#fieldOption(field, scope))
    if (isGroup) return Object.assign(field, { type: Type.GROUP, typeName: this.#message(name, scope).name })
    tokens.expect(';')
    if (entry === undefined) return field
    entry.name = mapEntryName(name)
    this.#lines.set(inScope(scope.name, entry.name), line)
    scope.messages.push(entry)
    return Object.assign(field, { label: Label.REPEATED, typeName: entry.name })
  }

  #label(field: FieldDescriptorProto, within: string): void {
    const tokens = this.#tokens
    const { syntax } = this.#file
    const label = LABELS.get(tokens.current)
    field.label = label ?? Label.OPTIONAL
    if (label === undefined) {
      if (syntax !== '' || within === 'oneof') return
      throw tokens.expected('"optional", "required" or "repeated", as the file does not begin with syntax = "proto3"')
    }
    if (within === 'oneof') throw tokens.error(`a field of a oneof cannot be ${tokens.current}`)
    if (syntax === 'editions' && label !== Label.REPEATED) throw tokens.error(`editions have no "${tokens.current}"`)
    if (syntax === 'proto3' && label === Label.OPTIONAL) field.proto3Optional = true
    tokens.next()
  }

  #fieldType(): { type: number } | { typeName: string } {
    const typeName = this.#tokens.name()
    const type = SCALARS.get(typeName)
    return type === undefined ? { typeName } : { type }
  }

  #mapEntry(): DescriptorProto {
    const tokens = this.#tokens
    this.#budget.spend(3)
    tokens.expect('map')
    const field = ['key', 'value'].map((name, index) => {
      tokens.expect(index === 0 ? '<' : ',')
      return { name, number: index + 1, label: Label.OPTIONAL, ...this.#fieldType() }
    })
    tokens.expect('>')
    return pb().create(pb().DescriptorProtoSchema, { field, options: { mapEntry: true } })
  }

  #fieldOption(field: FieldDescriptorProto, scope: Scope): void {
    const tokens = this.#tokens
    if (tokens.accept('default')) {
      tokens.expect('=')
      field.defaultValue = readDefault(tokens, field.typeName === '' ? field.type : undefined)
    } else if (tokens.accept('json_name')) {
      tokens.expect('=')
      field.jsonName = tokens.bytes().toString()
    } else this.#option(field, pb().FieldOptionsSchema, scope.name)
  }

  #list<T>(item: () => T): T[] {
    const items: T[] = []
    do {
      this.#budget.spend()
      items.push(item())
    } while (this.#tokens.accept(','))
    return items
  }

  /** Reads a list of number ranges. Each range includes its end. */
  #ranges(least: number, most: number): { start: number; end: number }[] {
    const tokens = this.#tokens
    return this.#list(() => {
      const start = Number(tokens.integer(least, most))
      if (!tokens.accept('to')) return { start, end: start }
      return { start, end: tokens.accept('max') ? most : Number(tokens.integer(start, most)) }
    })
  }

  /**
   * Reads a `reserved` statement. If the statement lists numbers, their ranges are returned. If it lists names, they
   * are added to `names` and the result is empty.
   */
  #reserved(names: string[], least: number, most: number): { start: number; end: number }[] {
    const tokens = this.#tokens
    const hasNumbers = tokens.isInteger || tokens.current === '-'
    const ranges = hasNumbers ? this.#ranges(least, most) : []
    if (!hasNumbers)
      this.#list(() => names.push(this.#file.syntax === 'editions' ? tokens.identifier() : tokens.bytes().toString()))
    tokens.expect(';')
    return ranges
  }

  #extensionRanges(message: DescriptorProto, scope: Scope): void {
    const ranges = this.#ranges(1, MAX_FIELD_NUMBER).map(({ start, end }) =>
      pb().create(pb().DescriptorProto_ExtensionRangeSchema, { start, end: end + 1 }),
    )
    message.extensionRange.push(...ranges)
    this.#optionList(() => {
      const option = this.#option(ranges[0]!, pb().ExtensionRangeOptionsSchema, scope.name)
      this.#budget.spend((ranges.length - 1) * weightOf(option))
      for (const owner of ranges.slice(1)) this.#options.push({ ...option, owner })
    })
    this.#tokens.expect(';')
  }

  #enum(scope: string): EnumDescriptorProto {
    const tokens = this.#tokens
    const type = pb().create(pb().EnumDescriptorProtoSchema, { name: this.#declared('an enum', scope) })
    this.#block(() => {
      if (this.#optionStatement(type, pb().EnumOptionsSchema, scope)) return
      if (tokens.accept('reserved')) {
        for (const range of this.#reserved(type.reservedName, -MAX_ENUM_NUMBER - 1, MAX_ENUM_NUMBER))
          type.reservedRange.push(pb().create(pb().EnumDescriptorProto_EnumReservedRangeSchema, range))
        return
      }
      const value = pb().create(pb().EnumValueDescriptorProtoSchema, {
        name: this.#declared('a constant', inScope(scope, type.name)),
      })
      tokens.expect('=')
      value.number = Number(tokens.integer(-MAX_ENUM_NUMBER - 1, MAX_ENUM_NUMBER))
      this.#optionList(() => this.#option(value, pb().EnumValueOptionsSchema, scope))
      tokens.expect(';')
      type.value.push(value)
    })
    return type
  }

  #service(): ServiceDescriptorProto {
    const tokens = this.#tokens
    const service = pb().create(pb().ServiceDescriptorProtoSchema, { name: this.#declared('a service', '') })
    const argument = (stream: string, type: string) => {
      tokens.expect('(')
      const fields = { ...(tokens.accept('stream') && { [stream]: true }), [type]: tokens.name() }
      tokens.expect(')')
      return fields
    }
    this.#block(() => {
      if (this.#optionStatement(service, pb().ServiceOptionsSchema, '')) return
      tokens.expect('rpc')
      const method = pb().create(pb().MethodDescriptorProtoSchema, { name: this.#declared('a method', service.name) })
      service.method.push(Object.assign(method, argument('clientStreaming', 'inputType')))
      tokens.expect('returns')
      Object.assign(method, argument('serverStreaming', 'outputType'))
      if (tokens.accept(';')) return
      this.#block(() => this.#optionStatement(method, pb().MethodOptionsSchema, service.name) || tokens.expect('}'))
    })
    return service
  }

  #optionList(option: () => void): void {
    if (!this.#tokens.accept('[')) return
    this.#list(option)
    this.#tokens.expect(']')
  }

  #optionStatement(owner: HasOptions, schema: DescMessage, scope: string): boolean {
    if (!this.#tokens.accept('option')) return false
    this.#budget.spend()
    this.#option(owner, schema, scope)
    this.#tokens.expect(';')
    return true
  }

  #option(owner: HasOptions, schema: DescMessage, scope: string): OptionStatement {
    const tokens = this.#tokens
    const { line } = tokens
    const spend = () => this.#budget.spend(0.25)
    const name: string[] = []
    do {
      spend()
      const isExtension = tokens.accept('(')
      name.push(isExtension ? `(${tokens.name()})` : tokens.identifier('the name of an option'))
      if (isExtension) tokens.expect(')')
    } while (tokens.accept('.'))
    tokens.expect('=')
    const option = { owner, schema, scope, name, value: readOptionValue(tokens, spend), line }
    this.#budget.spend(weightOf(option))
    this.#options.push(option)
    return option
  }
}

/**
 * Returns how much an option counts towards the limit on a schema's declarations. An option takes several times as long
 * to process as a field, so each option counts as at least two declarations.
 */
const weightOf = ({ value }: OptionStatement): number => 2 + value.length / 50

/**
 * Adds a synthetic oneof for each proto3 `optional` field, as descriptors require. These oneofs come after the oneofs
 * that the schema declares.
 */
function addOneofsOfOptionalFields(message: DescriptorProto): void {
  const taken = new Set([...message.field, ...message.oneofDecl].map(({ name }) => name))
  for (const field of message.field.filter((each) => each.proto3Optional)) {
    let name = field.name.replace(/^_?/, '_')
    while (taken.has(name)) name = `X${name}`
    taken.add(name)
    field.oneofIndex = message.oneofDecl.push(pb().create(pb().OneofDescriptorProtoSchema, { name })) - 1
  }
}
