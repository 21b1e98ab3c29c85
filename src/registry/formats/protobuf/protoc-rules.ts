// This file checks rules that the compiler protoc enforces but that do not matter for reading and writing records. Only
// new schemas are checked, so that stored schemas stay usable.
import type { DescEnum, DescExtension, DescField, DescFile, DescMessage } from '@bufbuild/protobuf'
import type { FieldDescriptorProto } from '@bufbuild/protobuf/wkt'
import { DeclarationError, jsonNameOf, Label, SCALAR_NAMES, Type } from './descriptors.ts'

/** A range of numbers with an inclusive end. */
type Range = { readonly start: number; readonly end: number }

type Problems = Generator<DeclarationError>

const problem = (place: string, text: string) => new DeclarationError(place, `${place}: ${text}`)

/** Returns the first reason for which protoc would refuse the file. */
export function protocObjection(file: DescFile): DeclarationError | undefined {
  return scopeProblems(file, file.messages, file.enums, file.extensions, new Map()).next().value
}

/**
 * Yields the errors that protoc would report for the messages, enums and extensions of one scope and its nested scopes.
 *
 * @param extensionNames the extensions seen so far, for finding two that use the same field number. It maps a key such
 *   as `shop.Order 100` (extended message and field number) to the name of the extension.
 */
function* scopeProblems(
  file: DescFile,
  messages: readonly DescMessage[],
  enums: readonly DescEnum[],
  extensions: readonly DescExtension[],
  extensionNames: Map<string, string>,
): Problems {
  const isProto3 = file.proto.syntax === 'proto3'
  const isProto2 = !isProto3 && file.proto.syntax !== 'editions'
  for (const message of messages) {
    yield* messageProblems(message, isProto2)
    for (const field of message.fields) yield* fieldProblems(`${message.typeName}.${field.name}`, field, isProto3)
    yield* scopeProblems(file, message.nestedMessages, message.nestedEnums, message.nestedExtensions, extensionNames)
  }
  for (const type of enums) yield* enumProblems(type, isProto2)
  for (const extension of extensions) {
    const { typeName, extendee, number, proto } = extension
    yield* fieldProblems(typeName, extension, isProto3)
    if (proto.label === Label.REQUIRED) yield problem(typeName, 'an extension cannot be required')
    if (proto.jsonName !== jsonNameOf(proto.name)) yield problem(typeName, 'an extension cannot have a json_name')
    if (isProto3 && !/^google\.protobuf\.\w+Options$/.test(extendee.typeName))
      yield problem(typeName, 'proto3 allows extensions only for options')
    const key = `${extendee.typeName} ${number}`
    if (extensionNames.has(key)) yield problem(typeName, `${extensionNames.get(key)} has the number ${number} too`)
    extensionNames.set(key, typeName)
  }
}

function* messageProblems({ typeName, proto }: DescMessage, isProto2: boolean): Problems {
  const ranges = [...proto.reservedRange, ...proto.extensionRange].map(({ start, end }) => ({ start, end: end - 1 }))
  yield* reservationProblems(typeName, ranges, proto.reservedName)
  if (proto.options?.deprecatedLegacyJsonFieldConflicts) return
  const defaultName = ({ name }: FieldDescriptorProto) => jsonNameOf(name)
  // In proto2, only custom JSON names (set with `json_name`) must be unique, so skip the fields that use their default
  // name.
  const fields = proto.field.filter((field) => !isProto2 || field.jsonName !== defaultName(field))
  for (const nameOf of [({ jsonName }: FieldDescriptorProto) => jsonName, ...(isProto2 ? [] : [defaultName])]) {
    for (const [first, second] of collisions(fields, nameOf))
      yield problem(`${typeName}.${second.name}`, `${first.name} has the JSON name ${nameOf(second)} too`)
  }
}

function* fieldProblems(place: string, field: DescField | DescExtension, isProto3: boolean): Problems {
  const { options, label, type } = field.proto
  const scalar = SCALAR_NAMES.get(type) ?? ''
  const isPackable = label === Label.REPEATED && (type === Type.ENUM || !['', 'string', 'bytes'].includes(scalar))
  if (options?.packed && !isPackable)
    yield problem(place, 'only a repeated field of numbers, bools or enums can be packed')
  if (options?.lazy && type !== Type.MESSAGE) yield problem(place, 'only a field of a message type can be lazy')
  if (options?.jstype && !scalar.endsWith('64'))
    yield problem(place, 'only a field of a 64-bit integer can have a jstype')
  if (isProto3 && field.enum?.open === false)
    yield problem(place, `proto3 cannot use the closed enum ${field.enum.typeName}`)
  if (field.fieldKind === 'map' && field.enum !== undefined && field.enum.values[0]!.number !== 0)
    yield problem(place, 'the enum of a map must have 0 as its first constant')
}

function* enumProblems({ typeName, name, proto }: DescEnum, isProto2: boolean): Problems {
  yield* reservationProblems(typeName, proto.reservedRange, proto.reservedName)
  const hasAliases = new Set(proto.value.map(({ number }) => number)).size < proto.value.length
  if (Object.hasOwn(proto.options ?? {}, 'allowAlias') && !hasAliases)
    yield problem(typeName, 'allow_alias is set, but no two constants have the same number')
  for (const [first, second] of isProto2 ? [] : collisions(proto.value, (each) => generatedName(name, each.name))) {
    if (first.number !== second.number)
      yield problem(
        `${typeName}.${second.name}`,
        `it has the same name as ${first.name} without the prefix ${name} and in any case`,
      )
  }
}

/**
 * Returns the name that code generators give to an enum constant. For example, `COLOUR_DARK_RED` in the enum `Colour`
 * becomes `DarkRed`.
 */
function generatedName(enumName: string, constant: string): string {
  const prefix = enumName.replaceAll('_', '').toLowerCase()
  let [at, matched] = [0, 0]
  for (; matched < prefix.length && at < constant.length; at++) {
    if (constant[at] !== '_' && constant[at]!.toLowerCase() !== prefix[matched]) break
    if (constant[at] !== '_') matched++
  }
  const rest = matched === prefix.length ? constant.slice(at).replace(/^_+/, '') : ''
  return jsonNameOf(`_${(rest || constant).toLowerCase()}`)
}

function* reservationProblems(place: string, ranges: readonly Range[], names: readonly string[]): Problems {
  const sorted = ranges.toSorted((a, b) => a.start - b.start)
  const overlapping = sorted.find(({ start }, index) => index > 0 && start <= sorted[index - 1]!.end)
  if (overlapping)
    yield problem(place, `the number ${overlapping.start} is in two ranges of "reserved" or "extensions"`)
  for (const [name] of collisions(names, (each) => each)) yield problem(place, `the name ${name} is reserved twice`)
}

/** Yields a pair `[earlier, later]` for each item that has the same key as an earlier item. */
function* collisions<T>(items: readonly T[], keyOf: (item: T) => string): Generator<[T, T]> {
  const firsts = new Map<string, T>()
  for (const item of items) {
    const key = keyOf(item)
    if (firsts.has(key)) yield [firsts.get(key)!, item]
    else firsts.set(key, item)
  }
}
