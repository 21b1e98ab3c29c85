// Turns the bytes of a message into Protobuf's JSON form. Protobuf-ES would build a message first, which takes several
// times as long, and gives up the whole value for one `Any` of an unknown type. It still reads the rarer constructs.
import type { DescField, DescMessage, Registry } from '@bufbuild/protobuf'
import type { ReflectMessage } from '@bufbuild/protobuf/reflect'
import { shortestFloat } from '../../../base/json/numbers.ts'
import { timeText } from '../avro/times.ts'
import { isObject, type Json, type JsonObject, shortened } from '../json.ts'
import { AmbiguousEditError, ValueError } from '../schema.ts'
import { hasDefault, SCALAR_NAMES } from './descriptors.ts'
import { ANY } from './hidden.ts'
import { withFieldNumbers } from './json-numbers.ts'
import { pb } from './library.ts'
import { Wire, wireOf } from './wire.ts'

/** The value of Protobuf's enum constant `FeatureSet.FieldPresence.IMPLICIT`. */
const IMPLICIT = 2
const TIMESTAMP = 'google.protobuf.Timestamp'
/** The seconds of the years 1 to 9999. */
const [MIN_SECONDS, MAX_SECONDS] = [-62_135_596_800, 253_402_300_799]
const WHOLE_SECONDS = { form: 'local', digits: 0 } as const
export const OWN_JSON_FORM = /^google\.protobuf\.(?:Any|Timestamp|Duration|FieldMask|Struct|ListValue|\w*Value)$/

/** A field, or the key or value of a map entry. */
interface Slot {
  /** The place among the fields, in the order of their numbers. */
  readonly index: number
  readonly name: string
  readonly kind: 'single' | 'list' | 'map'
  readonly wire: number
  readonly read: (reader: Reader) => Json
  /** What an absent field shows. Undefined if it is left out. */
  readonly absent: Json | undefined
  readonly message: DescMessage | undefined
  /** The places of the fields in the same oneof. */
  readonly rivals: readonly number[]
  readonly entry: Plan | undefined
}

interface Plan {
  readonly slots: readonly Slot[]
  readonly byNumber: ReadonlyMap<number, Slot>
  /** True for a well-known type whose JSON is not an object of its fields. */
  readonly hasOwnForm?: boolean
}

/** The bytes must have passed `checkWire`, which has also limited the work and the depth. */
export const decodeMessage = (type: DescMessage, registry: Registry, bytes: Buffer): Json =>
  new Reader(bytes, registry).message(type, bytes.length)

export function asValueError<T>(convert: () => T): T {
  try {
    return convert()
  } catch (cause) {
    if (cause instanceof AmbiguousEditError) throw cause
    throw new ValueError(shortened((cause as Error).message, 300), { cause })
  }
}

const finite = (number: number): Json => (Number.isFinite(number) ? number : String(number))

const SCALARS: Readonly<Record<string, readonly [read: Slot['read'], zero: Json]>> = {
  bool: [(reader) => reader.varint() !== 0, false],
  string: [(reader) => reader.text('utf8'), ''],
  bytes: [(reader) => reader.text('base64'), ''],
  double: [(reader) => finite(reader.bytes.readDoubleLE(reader.skip(8))), 0],
  float: [(reader) => finite(shortestFloat(reader.bytes.readFloatLE(reader.skip(4)))), 0],
  int32: [(reader) => reader.bits32() | 0, 0],
  uint32: [(reader) => reader.bits32() >>> 0, 0],
  sint32: [(reader) => unzigzag(reader.bits32()), 0],
  fixed32: [(reader) => reader.bytes.readUInt32LE(reader.skip(4)), 0],
  sfixed32: [(reader) => reader.bytes.readInt32LE(reader.skip(4)), 0],
  int64: [(reader) => reader.digits((bits) => BigInt.asIntN(64, bits)), '0'],
  uint64: [(reader) => reader.digits((bits) => bits), '0'],
  sint64: [(reader) => String(unzigzag64(reader.bits64())), '0'],
  fixed64: [(reader) => String(reader.bytes.readBigUInt64LE(reader.skip(8))), '0'],
  sfixed64: [(reader) => String(reader.bytes.readBigInt64LE(reader.skip(8))), '0'],
}

const unzigzag = (bits: number): number => (bits >>> 1) ^ -(bits & 1)
const unzigzag64 = (bits: bigint): bigint => (bits >> 1n) ^ -(bits & 1n)

/** Null stands for a type that is left to the library. */
const plans = new WeakMap<DescMessage, Plan | null>()

const isRare = (field: DescField): boolean =>
  field.name === '__proto__' ||
  ('delimitedEncoding' in field && field.delimitedEncoding) ||
  (field.enum !== undefined && (!field.enum.open || field.enum.typeName === 'google.protobuf.NullValue'))

function planOf(type: DescMessage): Plan | null {
  let plan = plans.get(type)
  if (plan !== undefined) return plan
  const fields = type.fields.toSorted((one, other) => one.number - other.number)
  const slots = fields.map((field, index) => slotOf(field, index, fields))
  const byNumber = new Map(fields.map(({ number }, index) => [number, slots[index]!]))
  plan =
    type.proto.extensionRange.length > 0 || fields.some(isRare)
      ? null
      : { slots, byNumber, hasOwnForm: OWN_JSON_FORM.test(type.typeName) }
  plans.set(type, plan)
  return plan
}

function slotOf(field: DescField, index: number, fields: readonly DescField[]): Slot {
  const single = (
    at: number,
    { scalar, message, enum: constants }: Partial<Pick<DescField, 'scalar' | 'message' | 'enum'>>,
  ): Slot => {
    const name = SCALAR_NAMES.get(scalar ?? 0) ?? 'int32'
    const [read, absent] = SCALARS[name]!
    const plain = { index: at, name: field.name, kind: 'single', rivals: [], entry: undefined, message } as const
    if (message !== undefined)
      return {
        ...plain,
        wire: Wire.LENGTH,
        read: (reader) => reader.message(message, reader.endOfField()),
        absent: undefined,
      }
    if (constants === undefined) return { ...plain, wire: wireOf(name), read, absent }
    const named = (number: Json) => constants.value[number as number]?.jsonName ?? number
    return { ...plain, wire: Wire.VARINT, read: (reader) => named(read(reader)), absent: named(0) }
  }
  const own = single(index, field)
  if (field.fieldKind === 'list') return { ...own, kind: 'list' }
  if (field.fieldKind === 'map') {
    const slots = [single(0, { scalar: field.mapKey }), single(1, field)]
    return { ...own, kind: 'map', entry: { slots, byNumber: new Map(slots.map((slot) => [slot.index + 1, slot])) } }
  }
  const rivals = field.oneof?.fields.filter((other) => other !== field).map((other) => fields.indexOf(other)) ?? []
  if (hasDefault(field)) return { ...own, absent: defaultOf(field) }
  return { ...own, rivals, absent: field.presence === IMPLICIT ? own.absent : undefined }
}

function defaultOf(field: DescField): Json | undefined {
  if (field.fieldKind === 'enum') return field.enum.value[field.getDefaultValue()!]?.jsonName
  const value = field.fieldKind === 'scalar' ? field.getDefaultValue() : undefined
  if (typeof value === 'object') return Buffer.from(value).toString('base64')
  if (typeof value !== 'number') return typeof value === 'bigint' ? String(value) : value
  return finite(SCALAR_NAMES.get(field.scalar!) === 'float' ? shortestFloat(Math.fround(value)) : value)
}

/** Sets each absent field that declares a default, since the library's JSON would leave it out. */
function setDefaults(message: ReflectMessage): void {
  for (const field of message.fields) {
    if (field.fieldKind === 'scalar' || field.fieldKind === 'enum') {
      if (hasDefault(field) && !message.isSet(field)) message.set(field, field.getDefaultValue())
    } else if (field.message !== undefined && message.isSet(field)) {
      const inner = field.fieldKind === 'message' ? [message.get(field)] : message.get(field).values()
      for (const one of inner) setDefaults(one as ReflectMessage)
    }
  }
}

/** For each slot: a scalar, the items of a list, the entries of a map, or where the parts of a message begin and end. */
type Found = (Json | undefined)[]

class Reader {
  readonly bytes: Buffer
  readonly #registry: Registry
  #at = 0

  constructor(bytes: Buffer, registry: Registry) {
    this.bytes = bytes
    this.#registry = registry
  }

  /** Reads a message that ends at `end`. */
  message(type: DescMessage, end: number): Json {
    const plan = planOf(type)
    const { typeName } = type
    if (plan !== null && !plan.hasOwnForm) return this.#object(plan, end)
    const start = this.#at
    const json = plan === null ? undefined : this.#wellKnown(typeName, plan, end)
    this.#at = end
    return json ?? this.#byLibrary(type, this.bytes.subarray(start, end))
  }

  #object(plan: Plan, end: number): JsonObject {
    const found = this.#fields(plan, end)
    const object: Record<string, Json> = {}
    for (const slot of plan.slots) {
      const value = this.#valueOf(slot, found[slot.index])
      if (value !== undefined) object[slot.name] = value
    }
    this.#at = end
    return object
  }

  #fields({ slots, byNumber }: Plan, end: number): Found {
    const found: Found = new Array(slots.length)
    while (this.#at < end) {
      const tag = this.varint()
      const slot = byNumber.get(tag >>> 3)
      if (slot === undefined) this.#skipField(tag & 7)
      else if (slot.kind === 'single' && slot.message === undefined) found[slot.index] = slot.read(this)
      else {
        found[slot.index] ??= []
        this.#add(slot, tag & 7, found[slot.index] as Json[])
      }
      if (slot !== undefined) for (const rival of slot.rivals) found[rival] = undefined
    }
    return found
  }

  #add(slot: Slot, wire: number, items: Json[]): void {
    if (slot.kind === 'list' && wire === slot.wire) return void items.push(slot.read(this))
    const end = this.endOfField()
    if (slot.kind === 'list') while (this.#at < end) items.push(slot.read(this))
    else if (slot.kind === 'single') items.push(this.#at, end)
    else {
      const [key, value] = slot.entry!.slots as [Slot, Slot]
      const found = this.#fields(slot.entry!, end)
      items.push([String(found[0] ?? key.absent), this.#valueOf(value, found[1] ?? (value.message && [end, end]))!])
    }
    this.#at = end
  }

  #valueOf({ kind, message, absent }: Slot, found: Json | undefined): Json | undefined {
    if (kind === 'list') return found ?? []
    if (kind === 'map') return Object.fromEntries((found ?? []) as [string, Json][])
    if (message === undefined || found === undefined) return found ?? absent
    const bounds = found as number[]
    this.#at = bounds[0]!
    if (bounds.length === 2) return this.message(message, bounds[1]!)
    // A message that occurs several times is the merge of its parts.
    const parts = bounds.flatMap((start, at) => (at % 2 === 0 ? this.bytes.subarray(start, bounds[at + 1]) : []))
    const merged = Buffer.concat(parts)
    // An Any whose type and value come from different parts has not been checked.
    return message.typeName === ANY ? this.#byLibrary(message, merged) : decodeMessage(message, this.#registry, merged)
  }

  #wellKnown(typeName: string, plan: Plan, end: number): Json | undefined {
    if (typeName === ANY) return this.#any(this.#fields(plan, end) as (string | undefined)[])
    if (typeName !== TIMESTAMP) return undefined
    const found = this.#fields(plan, end)
    const [seconds, nanos] = [Number(found[0] ?? 0), Number(found[1] ?? 0)]
    if (seconds < MIN_SECONDS || seconds > MAX_SECONDS || nanos < 0 || nanos > 999_999_999) return undefined
    // The fraction has 0, 3, 6 or 9 digits.
    const digits = nanos % 1e6 === 0 ? 3 : nanos % 1000 === 0 ? 6 : 9
    const fraction = nanos === 0 ? '' : `.${String(nanos).padStart(9, '0').slice(0, digits)}`
    return `${timeText(seconds, WHOLE_SECONDS)!.slice(0, 19)}${fraction}Z`
  }

  #any([url = '', value = '']: readonly (string | undefined)[]): Json {
    if (url === '' && value === '') return {}
    const type = this.#registry.getMessage(url.slice(url.lastIndexOf('/') + 1))
    if (type === undefined) return { '@type': url, value }
    const json = decodeMessage(type, this.#registry, Buffer.from(value, 'base64'))
    return isObject(json) && !OWN_JSON_FORM.test(type.typeName)
      ? { ...json, '@type': url }
      : { value: json, '@type': url }
  }

  /** A well-known type that has no JSON form, such as a Timestamp out of range, is shown like an unknown Any. */
  #byLibrary(type: DescMessage, bytes: Buffer): Json {
    const registry = this.#registry
    const options = { registry, useProtoFieldName: true, alwaysEmitImplicit: true }
    try {
      const json = asValueError(() => {
        const message = pb().fromBinary(type, bytes)
        if (!OWN_JSON_FORM.test(type.typeName)) setDefaults(pb().reflect(type, message, false))
        return pb().toJson(type, message, options) as Json
      })
      return withFieldNumbers(json, type, registry, (number, scalar) =>
        scalar === 'float' ? shortestFloat(Number(number)) : number,
      )
    } catch (error) {
      if (!OWN_JSON_FORM.test(type.typeName)) throw error
      return { '@type': `type.googleapis.com/${type.typeName}`, value: bytes.toString('base64') }
    }
  }

  #skipField(wire: number): void {
    if (wire === Wire.VARINT) this.varint()
    else if (wire === Wire.LENGTH) this.#at = this.endOfField()
    else if (wire !== Wire.START_GROUP) this.skip(wire === Wire.BITS_32 ? 4 : 8)
    else for (let tag = this.varint(); (tag & 7) !== Wire.END_GROUP; tag = this.varint()) this.#skipField(tag & 7)
  }

  /** Moves past some bytes, and returns the position at which they begin. */
  skip(length: number): number {
    this.#at += length
    return this.#at - length
  }

  /** Reads the length of a field, and returns the position at which it ends. */
  endOfField(): number {
    const length = this.varint()
    return this.#at + length
  }

  text(encoding: 'utf8' | 'base64'): string {
    return this.bytes.toString(encoding, this.skip(this.varint()), this.#at)
  }

  /** The result is exact up to 2^53. */
  varint(): number {
    let value = 0
    for (let factor = 1; ; factor *= 128) {
      const byte = this.bytes[this.#at++] ?? 0
      value += (byte & 0x7f) * factor
      if (byte < 0x80) return value
    }
  }

  bits32(): number {
    const start = this.#at
    const value = this.varint()
    return value <= Number.MAX_SAFE_INTEGER ? value | 0 : Number(BigInt.asIntN(32, this.#bitsSince(start)))
  }

  bits64(): bigint {
    const start = this.#at
    this.varint()
    return this.#bitsSince(start)
  }

  /** Reads a varint as text. `convert` gets its bits if it is beyond 2^53. */
  digits(convert: (bits: bigint) => bigint): string {
    const start = this.#at
    const value = this.varint()
    return String(value <= Number.MAX_SAFE_INTEGER ? value : convert(this.#bitsSince(start)))
  }

  #bitsSince(start: number): bigint {
    const bits = this.bytes.subarray(start, this.#at).reduceRight((sum, byte) => (sum << 7n) | BigInt(byte & 0x7f), 0n)
    return BigInt.asUintN(64, bits)
  }
}
