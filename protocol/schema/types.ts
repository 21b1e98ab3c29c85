import type { Int64 } from '../records/integers.ts'
import { ZERO_UUID } from '../wire/uuid.ts'
import type { BytesInput } from '../wire/writer.ts'

/**
 * This file defines the field types for message definitions, such as `int32`, `string.nullable()` and `array({ ...
 * }).since(3)`. A field is immutable, so each modifier returns a changed copy.
 */

type Scalar =
  | 'int8'
  | 'int16'
  | 'uint16'
  | 'int32'
  | 'uint32'
  | 'int64'
  | 'int53'
  | 'exactInt53'
  | 'float64'
  | 'boolean'
  | 'string'
  | 'bytes'
  | 'records'
  | 'uuid'

export type Type = { readonly kind: Scalar } | { readonly kind: 'array'; readonly element: Type } | StructType

export type NamedField = readonly [name: string, spec: FieldSpec]

/** The definition of a field, in the form that encoders and decoders use. Version bounds are inclusive. */
export interface FieldSpec {
  readonly type: Type
  readonly since: number
  readonly until: number
  /** First version that allows null; Infinity if none does. */
  readonly nullableSince: number
  /**
   * The field's default. If it is undefined, the type's own default applies (0, false, '', empty, or a struct of
   * defaults), even for a nullable field.
   */
  readonly defaultValue: unknown
  /** Tag of a tagged field (KIP-482); undefined for an ordinary field. */
  readonly tag: number | undefined
  /**
   * Says what happens when a message is encoded in a version that lacks this field. If true, the field's value is
   * dropped. If false, encoding fails unless the field has its default value.
   */
  readonly ignorable: boolean
  /** If true, the field keeps its int16 or int32 length in flexible versions, instead of a compact length. */
  readonly neverCompact: boolean
}

/**
 * A field in a message definition. `T` is the type of its decoded value, `In` is the type that encoding accepts, and
 * `Optional` says whether encoding accepts undefined.
 */
export class Field<T, In = T, Optional extends boolean = false> {
  declare readonly T: T
  declare readonly Input: In
  declare readonly optional: Optional
  readonly spec: FieldSpec

  constructor(spec: FieldSpec) {
    this.spec = spec
  }

  /** Makes the field present from this version on. */
  since(version: number): Field<T, In, true> {
    return this.#with({ since: version })
  }

  /** Makes the field present up to and including this version. */
  until(version: number): Field<T, In, true> {
    return this.#with({ until: version })
  }

  /** Makes the field present in these versions, both bounds included. */
  versions(since: number, until: number): Field<T, In, true> {
    return this.#with({ since, until })
  }

  nullable(): Field<T | null, In | null, Optional> {
    return this.#with({ nullableSince: 0 })
  }

  nullableSince(version: number): Field<T | null, In | null, Optional> {
    return this.#with({ nullableSince: version })
  }

  /**
   * Sets the field's default, which is a scalar or null. Decoding returns the default if the version lacks the field,
   * or if a tagged field was not sent. Encoding writes the default in place of undefined.
   */
  default(value: T): Field<T, In, true> {
    return this.#with({ defaultValue: value })
  }

  /**
   * Makes the field a tagged field (KIP-482) with this tag number. If `since` is given, the field exists from that
   * version on.
   */
  tag(tag: number, since = this.spec.since): Field<T, In, true> {
    return this.#with({ tag, since })
  }

  ignorable(): Field<T, In, Optional> {
    return this.#with({ ignorable: true })
  }

  neverCompact(): Field<T, In, Optional> {
    return this.#with({ neverCompact: true })
  }

  // biome-ignore lint/suspicious/noExplicitAny: the signature of each modifier declares the type parameters
  #with(change: Partial<FieldSpec>): Field<any, any, any> {
    return new Field({ ...this.spec, ...change })
  }
}

// biome-ignore lint/suspicious/noExplicitAny: stands for any field type
export type AnyField = Field<any, any, boolean>
export type Fields = { readonly [name: string]: AnyField }

/** Type of a decoded struct. */
export type ValueOf<F extends Fields> = { -readonly [K in keyof F]: F[K]['T'] }

type OptionalKeys<F extends Fields> = { [K in keyof F]: F[K]['optional'] extends true ? K : never }[keyof F]
/** The TypeScript type of the object that `encode` accepts for a struct with the fields `F`. */
export type InputOf<F extends Fields> = {
  readonly [K in Exclude<keyof F, OptionalKeys<F>>]: F[K]['Input']
} & { readonly [K in OptionalKeys<F>]?: F[K]['Input'] | undefined }

const field = <T, In = T>(type: Type): Field<T, In> =>
  new Field({
    type,
    since: 0,
    until: Number.POSITIVE_INFINITY,
    nullableSince: Number.POSITIVE_INFINITY,
    defaultValue: undefined,
    tag: undefined,
    ignorable: false,
    neverCompact: false,
  })

export const int8 = field<number>({ kind: 'int8' })
export const int16 = field<number>({ kind: 'int16' })
export const uint16 = field<number>({ kind: 'uint16' })
export const int32 = field<number>({ kind: 'int32' })
export const uint32 = field<number>({ kind: 'uint32' })
/**
 * The field type for an int64 that is decoded as a bigint. It is used for ids, epochs and counters that may exceed
 * 2^53.
 */
export const int64 = field<bigint>({ kind: 'int64' })
/**
 * The field type for an int64 that is decoded as a number. It is used for offsets, timestamps and durations. Values
 * beyond 2^53 are rounded.
 */
export const int53 = field<number>({ kind: 'int53' })
/**
 * The field type for an int64 that is decoded as a number, or as a bigint if it exceeds 2^53. It is used for values
 * that a client stores and expects back unchanged.
 */
export const exactInt53 = field<Int64>({ kind: 'exactInt53' })
export const float64 = field<number>({ kind: 'float64' })
export const boolean = field<boolean>({ kind: 'boolean' })
export const string = field<string>({ kind: 'string' })
/** The field type for a byte string. Decoding returns a slice of the input buffer, not a copy. */
export const bytes = field<Buffer, Uint8Array>({ kind: 'bytes' })
/**
 * The field type for record batches or message sets, which stay encoded. Reading returns a slice of the input buffer.
 * On writing, a buffer of at least `BY_REFERENCE_BYTES` is referenced instead of copied.
 */
export const records = field<Buffer, BytesInput>({ kind: 'records' })
export const uuid = field<string>({ kind: 'uuid' })

export const struct = <F extends Fields>(fields: F): Field<ValueOf<F>, InputOf<F>> => field(new StructType(fields))

export function array<T, In>(element: Field<T, In>): Field<T[], readonly In[]>
export function array<F extends Fields>(element: F): Field<ValueOf<F>[], readonly InputOf<F>[]>
export function array(element: AnyField | Fields): AnyField {
  return field({ kind: 'array', element: element instanceof Field ? element.spec.type : new StructType(element) })
}

/**
 * The type of a struct. It builds its list of fields at first access, since most message definitions are never used.
 */
export class StructType {
  readonly kind = 'struct'
  readonly #shape: Fields
  #fields: readonly NamedField[] | undefined

  constructor(shape: Fields) {
    this.#shape = shape
  }

  get fields(): readonly NamedField[] {
    this.#fields ??= Object.entries(this.#shape).map(([name, { spec }]) => [name, spec])
    return this.#fields
  }
}

/** The minimum size of each scalar type. In flexible versions, a type with a length prefix needs only 1 byte. */
const SCALAR_BYTES: Record<Scalar, number> = {
  int8: 1,
  int16: 2,
  uint16: 2,
  int32: 4,
  uint32: 4,
  int64: 8,
  int53: 8,
  exactInt53: 8,
  float64: 8,
  boolean: 1,
  string: 2,
  bytes: 4,
  records: 4,
  uuid: 16,
}

const hasLength = (type: Type): boolean =>
  type.kind === 'array' || type.kind === 'string' || type.kind === 'bytes' || type.kind === 'records'

export const isPresent = (spec: FieldSpec, version: number): boolean => spec.since <= version && version <= spec.until

/**
 * Returns the minimum encoded size of a value of this type in the given version. Decoders use it to check that an
 * array's declared length can fit in the remaining bytes.
 */
export function minBytes(type: Type, version: number, flexible: boolean): number {
  if (hasLength(type) && flexible) return 1
  if (type.kind === 'array') return 4
  if (type.kind !== 'struct') return SCALAR_BYTES[type.kind]
  let size = flexible ? 1 : 0
  for (const [, spec] of type.fields) {
    if (!isPresent(spec, version) || spec.tag !== undefined) continue
    const maybeNull = spec.type.kind === 'struct' && spec.nullableSince <= version
    size += maybeNull ? 1 : minBytes(spec.type, version, flexible && !spec.neverCompact)
  }
  return size
}

/**
 * Returns whether callers may omit the field when they encode a message. Keep this in sync with the `Optional` type
 * parameter of `Field`, which says the same thing to the compiler.
 */
export const isOptional = (spec: FieldSpec): boolean =>
  spec.defaultValue !== undefined || spec.tag !== undefined || spec.since > 0 || spec.until < Number.POSITIVE_INFINITY

/** Returns the default value of a field. For an array or a struct, each call returns a new object. */
export function defaultOf(spec: FieldSpec): unknown {
  return spec.defaultValue === undefined ? emptyOf(spec.type) : spec.defaultValue
}

export const EMPTY_BYTES = Buffer.alloc(0)

function emptyOf(type: Type): unknown {
  switch (type.kind) {
    case 'boolean':
      return false
    case 'int64':
      return 0n
    case 'string':
      return ''
    case 'uuid':
      return ZERO_UUID
    case 'bytes':
    case 'records':
      return EMPTY_BYTES
    case 'array':
      return []
    case 'struct':
      return Object.fromEntries(type.fields.map(([name, spec]) => [name, defaultOf(spec)]))
    default:
      return 0
  }
}

/**
 * Returns the byte that marks a null struct. It is normally -1, but it is 0 in a tagged field, because Apache Kafka
 * reads the marker there as an unsigned varint.
 */
export const nullMarker = (spec: FieldSpec): number => (spec.tag === undefined ? -1 : 0)
