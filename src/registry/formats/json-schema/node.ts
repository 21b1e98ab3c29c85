import { scaled } from '../../../base/json/numbers.ts'
import { type Json, type JsonNumber, SpelledNumber } from '../json.ts'

/**
 * The types of JSON values. Numbers are split into `integer` and `fraction`, so that each value has exactly one type.
 */
export const VALUE_TYPES = ['null', 'boolean', 'integer', 'fraction', 'string', 'array', 'object'] as const
export type ValueType = (typeof VALUE_TYPES)[number]

export interface Bound {
  readonly value: JsonNumber
  readonly isExclusive: boolean
}

/**
 * The validation keywords of one subschema, normalized to the same form for all JSON Schema drafts. Annotations such as
 * `title` are left out, and the target of a `$ref` becomes an element of `allOf`.
 */
export interface Node {
  types?: readonly ValueType[]
  /** The values that `enum` and `const` allow, keyed by their canonical JSON text. */
  values?: ReadonlyMap<string, Json>
  lower?: readonly Bound[]
  upper?: readonly Bound[]
  multipleOf?: JsonNumber
  minLength?: number
  maxLength?: number
  pattern?: string
  prefixItems?: readonly Node[]
  /** The subschema for the items after `prefixItems`. */
  items?: Node
  unevaluatedItems?: Node
  contains?: Node
  minContains?: number
  maxContains?: number
  minItems?: number
  maxItems?: number
  uniqueItems?: true
  properties?: ReadonlyMap<string, Node>
  patternProperties?: ReadonlyMap<string, Node>
  additionalProperties?: Node
  unevaluatedProperties?: Node
  propertyNames?: Node
  required?: ReadonlySet<string>
  /**
   * The `dependentSchemas` keyword. `dependentRequired` is folded into it: `{ a: ['b'] }` is stored as `{ a: {
   * required: ['b'] } }`.
   */
  dependentSchemas?: ReadonlyMap<string, Node>
  minProperties?: number
  maxProperties?: number
  allOf?: readonly Node[]
  anyOf?: readonly Node[]
  oneOf?: readonly Node[]
  not?: Node
  condition?: { readonly test: Node; readonly whenValid: Node; readonly otherwise: Node }
}

export const ANYTHING: Node = {}
export const NOTHING: Node = { types: [] }

export function typeOf(value: Json): ValueType {
  if (value === null) return 'null'
  if (Array.isArray(value)) return 'array'
  if (value instanceof SpelledNumber) return scaled(value).exponent < 0 ? 'fraction' : 'integer'
  if (typeof value === 'bigint' || Number.isInteger(value)) return 'integer'
  return typeof value === 'number' ? 'fraction' : (typeof value as ValueType)
}

/** Formats a list of value types for a message, using JSON Schema's type names. */
export function typeNames(types: readonly ValueType[]): string {
  const shown = types.includes('fraction') ? types.filter((type) => type !== 'integer') : types
  return shown.map((type) => (type === 'fraction' ? 'number' : type)).join(' or ')
}
