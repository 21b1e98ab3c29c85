import type {
  DescriptorProto,
  EnumDescriptorProto,
  FieldDescriptorProto,
  FileDescriptorProto,
} from '@bufbuild/protobuf/wkt'
import { shortened } from '../json.ts'
import { DeclarationError, has, inScope, jsonNameOf, Label, SCALAR_NAMES, Type } from './descriptors.ts'
import type { Names } from './names.ts'

const invalid = (place: string, problem: string) => new DeclarationError(place, `${place}: ${problem}`)

/**
 * Replaces the type names in a parsed `.proto` file with fully qualified names. Throws if the file has an error that
 * makes it unusable.
 */
export function linkFile(file: FileDescriptorProto, names: Names): void {
  new Linker(file, names).link()
}

class Linker {
  readonly #file: FileDescriptorProto
  readonly #names: Names

  constructor(file: FileDescriptorProto, names: Names) {
    this.#file = file
    this.#names = names
  }

  link(): void {
    const file = this.#file
    this.#scope(file.package, file.messageType, file)
    for (const service of file.service) {
      const scope = inScope(file.package, service.name)
      for (const method of service.method) {
        method.inputType = this.#message(method.inputType, scope, method.name).name
        method.outputType = this.#message(method.outputType, scope, method.name).name
      }
    }
  }

  #scope(scope: string, messages: DescriptorProto[], parent: DescriptorProto | FileDescriptorProto): void {
    for (const message of messages) {
      const name = inScope(scope, message.name)
      for (const field of message.field) this.#field(field, name)
      this.#checkMessage(message, name)
      this.#scope(name, message.nestedType, message)
    }
    for (const type of parent.enumType) this.#checkEnum(type, inScope(scope, type.name))
    for (const field of parent.extension) {
      this.#field(field, scope)
      const { name, message } = this.#message(field.extendee, scope, field.name)
      field.extendee = name
      if (!message.extensionRange.some(({ start, end }) => start <= field.number && field.number < end))
        throw invalid(inScope(scope, field.name), `${name.slice(1)} has no extension range for ${field.number}`)
    }
  }

  #type(name: string, scope: string, member: string) {
    const full = this.#names.resolve(name, scope)
    if (full !== undefined) return { name: `.${full}`, declaration: this.#names.get(full)! }
    throw invalid(inScope(scope, member), `the type ${shortened(name)} is unknown; declare it, or import its file`)
  }

  #message(given: string, scope: string, member: string) {
    const { name, declaration } = this.#type(given, scope, member)
    if (declaration.kind !== 'message') throw invalid(inScope(scope, member), `${given} is not a message`)
    return { name, message: declaration.message }
  }

  #field(field: FieldDescriptorProto, scope: string): void {
    const place = inScope(scope, field.name)
    const hasDefault = has(field, 'defaultValue')
    if (!has(field, 'jsonName')) field.jsonName = jsonNameOf(field.name)
    if (field.number >= 19000 && field.number <= 19999) throw invalid(place, 'the numbers 19000 to 19999 are reserved')
    if (this.#file.syntax === 'proto3' && (hasDefault || field.label === Label.REQUIRED))
      throw invalid(place, `proto3 has no ${hasDefault ? 'defaults' : 'required fields'}`)
    if (hasDefault && field.label === Label.REPEATED) throw invalid(place, 'a repeated field has no default')
    if (field.typeName === '' && SCALAR_NAMES.has(field.type)) return
    const { name, declaration } = this.#type(field.typeName, scope, field.name)
    field.typeName = name
    if (declaration.kind === 'enum') field.type = Type.ENUM
    else if (field.type !== Type.GROUP) field.type = Type.MESSAGE
    if (hasDefault && !(declaration.kind === 'enum' && declaration.values.has(field.defaultValue)))
      throw invalid(place, `the default ${shortened(field.defaultValue)} is not a constant of ${name.slice(1)}`)
  }

  #checkMessage(message: DescriptorProto, name: string): void {
    const taken = [...message.reservedRange, ...message.extensionRange]
    checkNumbers(name, message.field, message.reservedName, (number) =>
      taken.some(({ start, end }) => start <= number && number < end),
    )
    const oneofs = new Set(message.field.filter((field) => has(field, 'oneofIndex')).map((field) => field.oneofIndex))
    if (oneofs.size !== message.oneofDecl.length || message.oneofDecl.some((_, index) => !oneofs.has(index)))
      throw invalid(name, 'a oneof has no field')
    if (this.#file.syntax === 'proto3' && message.extensionRange.length > 0)
      throw invalid(name, 'proto3 has no extension ranges')
    if (message.options?.mapEntry !== true) return
    const key = SCALAR_NAMES.get(message.field[0]?.type ?? 0) ?? 'message'
    if (message.field.length !== 2 || ['message', 'float', 'double', 'bytes'].includes(key))
      throw invalid(name, 'the key of a map must be a whole number, a bool or a string')
  }

  #checkEnum(type: EnumDescriptorProto, name: string): void {
    if (type.value.length === 0) throw invalid(name, 'an enum needs a constant')
    if (this.#file.syntax === 'proto3' && type.value[0]!.number !== 0)
      throw invalid(name, 'the first constant must be 0 in proto3')
    const isReserved = (number: number) => type.reservedRange.some(({ start, end }) => start <= number && number <= end)
    checkNumbers(name, type.value, type.reservedName, isReserved, type.options?.allowAlias)
  }
}

function checkNumbers(
  scope: string,
  members: readonly { readonly name: string; readonly number: number }[],
  reservedNames: readonly string[],
  isReserved: (number: number) => boolean,
  allowsAliases = false,
): void {
  const reserved = new Set(reservedNames)
  const byNumber = new Map<number, string>()
  for (const { name, number } of members) {
    const place = inScope(scope, name)
    if (reserved.has(name)) throw invalid(place, 'the name is reserved')
    if (isReserved(number)) throw invalid(place, `the number ${number} is reserved`)
    if (byNumber.has(number) && !allowsAliases)
      throw invalid(place, `${byNumber.get(number)} has the number ${number} too`)
    byNumber.set(number, name)
  }
}
