import { isObject, type Json } from '../json.ts'
import { timeCount, timeTypeOf } from './times.ts'
import { type AvroType, nameOf, type UnionType } from './types.ts'

/** JSON has no numbers for these floating-point values, so they are written as strings. */
export const FLOAT_WORDS = ['NaN', 'Infinity', '-Infinity']

export const isFloat = ({ kind }: AvroType): boolean => kind === 'float' || kind === 'double'

/** The JSON type that represents a value of each Avro type. */
const JSON_KINDS: Record<AvroType['kind'], string> = {
  null: 'null',
  boolean: 'boolean',
  int: 'number',
  long: 'number',
  float: 'number',
  double: 'number',
  bytes: 'string',
  string: 'string',
  enum: 'string',
  fixed: 'string',
  array: 'array',
  map: 'object',
  record: 'object',
  union: 'union',
}

export const jsonKindOf = (type: AvroType): string => JSON_KINDS[type.kind]

/**
 * Returns whether a union has several branches of the same JSON kind (`int` and `long` are both numbers, for example).
 * A value of such a union is written as `{"branch": value}`, as in Avro's JSON encoding.
 */
export const isAmbiguous = (union: UnionType): boolean => ambiguities.getOrInsertComputed(union, repeatsKind)

const ambiguities = new WeakMap<UnionType, boolean>()

const repeatsKind = ({ branches }: UnionType): boolean =>
  // Checks whether two branches of the union have the same JSON type. With more than six branches that is certain,
  // since JSON has only six types.
  branches.length > 6 || new Set(branches.map(jsonKindOf)).size < branches.length

/**
 * Returns whether a union value is ambiguous in JSON, and so must be written as `{"branch": value}`. For example, the
 * float NaN prints as "NaN", which could be mistaken for a string.
 */
export function needsName(union: UnionType, branch: AvroType, value: Json): boolean {
  if (isAmbiguous(union)) return true
  // In JSON, a union value can name its type with a wrapper such as `{"int": 1}`. A map or record can look like that by
  // accident, and then needs a real wrapper around it.
  if (typeof value !== 'string') return jsonKindOf(branch) === 'object' && isWrapped(union, value)
  if (isFloat(branch)) return FLOAT_WORDS.includes(value)
  const time = timeTypeOf(branch)
  if (time === undefined || !union.branches.some((each) => jsonKindOf(each) === 'string')) return false
  return timeCount(value, time) !== undefined
}

/**
 * Returns whether a JSON value has the form `{"branch": value}` and would be ambiguous without the branch name. For
 * example, `{"long": 5}` needs the name in the union `["int", "long"]`, but not in `["null", "long"]`.
 */
export function isWrapped(union: UnionType, value: Json): boolean {
  if (!isObject(value)) return false
  const keys = Object.keys(value)
  const branch = keys.length === 1 ? union.branches.find((each) => nameOf(each) === keys[0]) : undefined
  return branch !== undefined && needsName(union, branch, value[keys[0]!]!)
}
