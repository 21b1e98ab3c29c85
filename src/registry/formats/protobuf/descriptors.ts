import type { DescExtension, DescField, DescMessage, Message } from '@bufbuild/protobuf'
import type { DescriptorProto, FieldDescriptorProto, FileDescriptorProto } from '@bufbuild/protobuf/wkt'
import { atLine } from '../json.ts'
import { SchemaError } from '../schema.ts'

/** Maps the name of each scalar type to its number in the enum `FieldDescriptorProto.Type`. */
export const SCALARS: ReadonlyMap<string, number> = new Map(
  Object.entries({
    ...{ double: 1, float: 2, int64: 3, uint64: 4, int32: 5, fixed64: 6, fixed32: 7, bool: 8, string: 9 },
    ...{ bytes: 12, uint32: 13, sfixed32: 15, sfixed64: 16, sint32: 17, sint64: 18 },
  }),
)
export const SCALAR_NAMES: ReadonlyMap<number, string> = new Map([...SCALARS].map(([name, type]) => [type, name]))
export const Type = { GROUP: 10, MESSAGE: 11, ENUM: 14 } as const
export const Label = { OPTIONAL: 1, REQUIRED: 2, REPEATED: 3 } as const
export const EDITIONS: ReadonlyMap<string, number> = new Map([
  ['2023', 1000],
  ['2024', 1001],
])
/** Maps each numeric value of Protobuf's `SymbolVisibility` enum to the keyword used in a `.proto` file. */
export const VISIBILITIES = ['', 'local', 'export']

export const MAX_FIELD_NUMBER = 2 ** 29 - 1
export const MAX_ENUM_NUMBER = 2 ** 31 - 1
/** The maximum nesting depth of message declarations. protoc also limits this depth. */
export const MAX_MESSAGE_NESTING = 32

export interface HasOptions {
  options?: Message | undefined
}

/**
 * An `option` statement as parsed from `.proto` text. It is interpreted later, once the extensions that it may refer to
 * are known.
 */
export interface OptionStatement {
  readonly owner: HasOptions
  /** The Protobuf message that defines this kind of option, such as FieldOptions for an option on a field. */
  readonly schema: DescMessage
  /**
   * The scope in which the name of a custom option is resolved. The package name is left out. For an option on the
   * field `Outer.Inner.id`, the scope is `Outer.Inner`.
   */
  readonly scope: string
  /** The parts of the option's dotted name. The name of an extension is in parentheses. */
  readonly name: readonly string[]
  /** The value of the option, in Protobuf's text format. */
  readonly value: string
  readonly line: number
}

export interface ParsedFile {
  readonly file: FileDescriptorProto
  readonly options: readonly OptionStatement[]
  /**
   * Line numbers for error messages. A declaration is keyed by its full name without the package, and an import by its
   * quoted path.
   */
  readonly lines?: ReadonlyMap<string, number>
}

/**
 * An error in one declaration or import of a `.proto` file. The error message has no line number until `withLine` adds
 * one.
 */
export class DeclarationError extends SchemaError {
  /** Where the error is in the `.proto` file: a declaration's full name, or an import's path in quotes. */
  readonly place: string

  constructor(place: string, message: string) {
    super(message)
    this.place = place
  }
}

/**
 * Returns the error's message. If the file was parsed from text, the message includes the line number of the faulty
 * declaration.
 */
export function withLine({ file, lines }: ParsedFile, { place, message }: DeclarationError): string {
  const name = place.startsWith('"') || file.package === '' ? place : place.slice(file.package.length + 1)
  return atLine(lines?.get(name)) + message
}

export const inScope = (scope: string, name: string): string =>
  scope === '' || name === '' ? scope + name : `${scope}.${name}`

export const jsonNameOf = (name: string): string => name.replace(/_+(.?)/g, (_, next: string) => next.toUpperCase())

export const isMapEntry = (message: DescriptorProto): boolean => message.options?.mapEntry === true

export const mapEntryName = (field: string): string => `${jsonNameOf(`_${field}`)}Entry`

/**
 * Returns whether a property of a field descriptor is set. Reading the property is not enough to find out, because
 * Protobuf-ES makes an unset property inherit its default from the prototype.
 */
export const has = (field: FieldDescriptorProto, key: keyof FieldDescriptorProto): boolean => Object.hasOwn(field, key)

/** Whether a field declares the value that it has while it is not set, as `[default = 5]` does. */
export const hasDefault = (field: DescField | DescExtension): boolean =>
  has(field.proto, 'defaultValue') && field.oneof === undefined

/**
 * Returns whether a field belongs to a `oneof` that the schema declares. The synthetic oneof that represents a proto3
 * `optional` field does not count.
 */
export const isInOneof = (field: FieldDescriptorProto): boolean => has(field, 'oneofIndex') && !field.proto3Optional
