import type { Json } from '../json.ts'

export const PRIMITIVES = ['null', 'boolean', 'int', 'long', 'float', 'double', 'bytes', 'string'] as const

/**
 * The extra attributes of an Avro declaration, such as `logicalType`. The type's standard attributes are not included.
 */
export type Properties = Readonly<Record<string, Json>>

interface Named {
  /** The type's name, including its namespace. */
  readonly name: string
  /** The type's aliases, including their namespaces. */
  readonly aliases: readonly string[]
  readonly doc: Json | undefined
  readonly properties: Properties
}

export interface Field {
  readonly name: string
  readonly type: AvroType
  readonly aliases: readonly string[]
  readonly doc: Json | undefined
  readonly default: Json | undefined
  readonly order: Json | undefined
  readonly properties: Properties
}

export interface RecordType extends Named {
  readonly kind: 'record'
  readonly isError: boolean
  readonly fields: Map<string, Field>
}

export interface EnumType extends Named {
  readonly kind: 'enum'
  readonly symbols: readonly string[]
  readonly indexes: ReadonlyMap<string, number>
  readonly default: string | undefined
}

interface FixedType extends Named {
  readonly kind: 'fixed'
  readonly size: number
}

export interface UnionType {
  readonly kind: 'union'
  readonly branches: readonly AvroType[]
}

export type NamedType = RecordType | EnumType | FixedType

export type AvroType =
  | NamedType
  | UnionType
  | { readonly kind: (typeof PRIMITIVES)[number]; readonly properties: Properties }
  | { readonly kind: 'array' | 'map'; readonly items: AvroType; readonly properties: Properties }

export const isNamed = (type: AvroType): type is NamedType => 'name' in type

/**
 * Returns the name by which an Avro union refers to a type, such as `com.shop.Order` for a record or `string` for a
 * string.
 */
export const nameOf = (type: AvroType): string => (isNamed(type) ? type.name : type.kind)

export const simpleName = (fullName: string): string => fullName.slice(fullName.lastIndexOf('.') + 1)
export const namespaceOf = (fullName: string): string => fullName.slice(0, Math.max(fullName.lastIndexOf('.'), 0))

export function fullName(name: string, namespace: string): string {
  if (name.includes('.')) return name.replace(/^\./, '')
  return namespace === '' ? name : `${namespace}.${name}`
}
