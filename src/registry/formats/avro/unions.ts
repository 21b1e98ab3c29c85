import type { AvroType, UnionType } from './types.ts'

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
 * Returns whether a union has several branches of the same JSON kind, such as `int` and `long`, which are both numbers.
 * There are only six JSON kinds, so a union with more than six branches always does. A value of such a union is written
 * as `{"branch": value}`, as in Avro's JSON encoding.
 */
export const isAmbiguous = ({ branches }: UnionType): boolean =>
  branches.length > 6 || new Set(branches.map(jsonKindOf)).size < branches.length
