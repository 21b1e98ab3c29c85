import { isUtf8 } from 'node:buffer'
import type { DescField, DescMessage, Registry } from '@bufbuild/protobuf'
import { shortened } from '../json.ts'
import type { Budget } from '../limits.ts'
import { ValueError } from '../schema.ts'
import { SCALAR_NAMES } from './descriptors.ts'

export const Wire = { VARINT: 0, BITS_64: 1, LENGTH: 2, START_GROUP: 3, END_GROUP: 4, BITS_32: 5 } as const
/** The value of Protobuf's enum constant `FeatureSet.FieldPresence.LEGACY_REQUIRED`, which marks a required field. */
export const REQUIRED = 3
/** The deepest nesting of messages in a value, which is the same limit as in Protobuf's own parsers. */
const MAX_NESTING = 100

/** Describes the expected wire encoding of a field, or of the key or value of a map entry. */
interface Slot {
  readonly name: string
  readonly wire: number
  readonly isRepeated: boolean
  readonly isText: boolean
  readonly isBool: boolean
  readonly layout: (() => Layout) | undefined
}

interface Layout {
  readonly typeName: string
  readonly slots: ReadonlyMap<number, Slot>
  readonly required: readonly number[]
  readonly isExtensible?: boolean
}

const layouts = new WeakMap<DescMessage, Layout>()

/**
 * Checks that the bytes are a valid encoding of this message type. The decoder of Protobuf-ES cannot be used for this
 * check: it does not limit its work, and it accepts a field with the wrong wire type.
 *
 * @param registry the types that an `Any` may name
 * @returns false if the bytes are valid but were probably written for another type, for example because they have an
 *   unknown field. Callers use this to choose between several possible types.
 * @throws ValueError if the encoding is invalid or the budget is exceeded
 */
export function checkWire(type: DescMessage, bytes: Buffer, budget: Budget, registry?: Registry): boolean {
  const walk = new Walk(bytes, budget, registry, type.name)
  walk.message(layoutOf(type), bytes.length)
  return walk.isExact
}

function layoutOf(type: DescMessage): Layout {
  return layouts.getOrInsertComputed(type, newLayout)
}

function newLayout(type: DescMessage): Layout {
  return {
    typeName: type.typeName,
    isExtensible: type.proto.extensionRange.length > 0,
    slots: new Map(type.fields.map((field) => [field.number, slotOf(field)])),
    required: type.fields.filter((field) => field.presence === REQUIRED).map((field) => field.number),
  }
}

function slotOf(field: DescField): Slot {
  const slot = (name: string, scalar: number | undefined, message: DescMessage | undefined): Slot => ({
    name,
    wire: message === undefined ? wireOf(SCALAR_NAMES.get(scalar ?? 0) ?? 'enum') : Wire.LENGTH,
    isRepeated: field.fieldKind === 'list',
    isText: SCALAR_NAMES.get(scalar ?? 0) === 'string' && field.utf8Validation,
    isBool: SCALAR_NAMES.get(scalar ?? 0) === 'bool',
    layout: message && (() => layoutOf(message)),
  })
  const own = slot(field.name, field.scalar, field.message)
  if (field.fieldKind !== 'map')
    return 'delimitedEncoding' in field && field.delimitedEncoding ? { ...own, wire: Wire.START_GROUP } : own
  const slots = new Map([
    [1, slot('key', field.mapKey, undefined)],
    [2, { ...own, name: 'value' }],
  ])
  return { ...own, wire: Wire.LENGTH, isText: false, layout: () => ({ typeName: '', slots, required: [] }) }
}

export function wireOf(scalar: string): number {
  if (scalar === 'string' || scalar === 'bytes') return Wire.LENGTH
  if (scalar === 'double' || scalar.endsWith('fixed64')) return Wire.BITS_64
  return scalar === 'float' || scalar.endsWith('fixed32') ? Wire.BITS_32 : Wire.VARINT
}

const UNKNOWN: Layout = { typeName: '', slots: new Map(), required: [] }

/** Returns a map for the positions of a message's fields, if they must be looked at again. */
const startsFor = ({ typeName, required }: Layout): Map<number, number> | undefined =>
  required.length > 0 || typeName === 'google.protobuf.Any' ? new Map() : undefined

class Walk {
  /**
   * False if the bytes are valid but were probably written for another message type. There are two signs of such a
   * mismatch: a bool other than 0 or 1, and an unknown field in a type that allows no extensions.
   */
  isExact = true
  readonly #bytes: Buffer
  readonly #budget: Budget
  readonly #registry: Registry | undefined
  readonly #path: string[]
  #at = 0

  constructor(bytes: Buffer, budget: Budget, registry: Registry | undefined, name: string) {
    this.#bytes = bytes
    this.#budget = budget
    this.#registry = registry
    this.#path = [name]
  }

  #error(problem: string): ValueError {
    return new ValueError(`${shortened(this.#path.join('.'), 300)}: ${problem}`)
  }

  /**
   * Checks the encoded fields of one message, up to the position `end`.
   * @param group the field number, if the message is a proto2 group. A group has no length; it runs until its END_GROUP
   *   tag.
   */
  message(layout: Layout, end: number, group?: number): void {
    if (this.#path.length > MAX_NESTING) throw this.#error(`messages nest more than ${MAX_NESTING} levels deep`)
    // Charge the work budget for every field that the message type declares. Even fields that are absent from the
    // message take time, because the decoder creates a property for each.
    this.#budget.spend(4 + layout.slots.size)
    const starts = startsFor(layout)
    while (this.#at < end || group !== undefined) {
      const tag = this.#varint(end)
      const number = Math.floor(tag / 8)
      const wire = tag % 8
      if (wire === Wire.END_GROUP && number === group) break
      if (number === 0 || tag >= 2 ** 32) throw this.#error(`a field has the number ${number}`)
      const slot = layout.slots.get(number)
      // An unknown field number suggests that the bytes were written for another message type, unless this type allows
      // extensions.
      if (slot === undefined && !layout.isExtensible) this.isExact = false
      if (slot?.isBool && wire === Wire.VARINT && this.#bytes[this.#at]! > 1) this.isExact = false
      if (wire === slot?.wire) starts?.set(number, this.#at)
      this.#path.push(slot?.name ?? String(number))
      this.#field(slot, number, wire, end)
      this.#path.pop()
    }
    const missing = layout.required.find((number) => !starts!.has(number))
    if (missing !== undefined) throw this.#error(`the required field ${layout.slots.get(missing)!.name} is missing`)
    if (layout.typeName === 'google.protobuf.Any') this.#any(starts!.get(1), starts!.get(2), end)
  }

  #field(slot: Slot | undefined, number: number, wire: number, end: number): void {
    this.#budget.spend(2)
    const isPacked = slot?.isRepeated && wire === Wire.LENGTH && slot.wire !== wire && slot.layout === undefined
    if (slot !== undefined && slot.wire !== wire && !isPacked)
      throw this.#error(`the field has the wire type ${wire}, but its type in the schema has ${slot.wire}`)
    if (wire === Wire.START_GROUP) this.message(slot?.layout?.() ?? UNKNOWN, end, number)
    else if (wire !== Wire.LENGTH) this.#number(wire, end)
    else this.#delimited(slot, this.#endOf(this.#varint(end), end))
  }

  #delimited(slot: Slot | undefined, end: number): void {
    if (slot?.layout !== undefined) this.message(slot.layout(), end)
    else if (slot?.isText && !this.#isText(end)) throw this.#error('a string is not UTF-8')
    while (slot !== undefined && slot.wire !== Wire.LENGTH && this.#at < end) {
      this.#budget.spend()
      this.#number(slot.wire, end)
    }
    this.#at = end
  }

  /** Short ASCII is checked here, since a call of `isUtf8` costs more than that. */
  #isText(end: number): boolean {
    let at = this.#at
    if (end - at < 100) while (at < end && this.#bytes[at]! < 0x80) at++
    return at === end || isUtf8(this.#bytes.subarray(at, end))
  }

  #any(urlAt: number | undefined, valueAt: number | undefined, end: number): void {
    if (urlAt === undefined || valueAt === undefined) return
    const after = this.#at
    const endOfField = (start: number) => {
      this.#at = start
      return this.#endOf(this.#varint(end), end)
    }
    const urlEnd = endOfField(urlAt)
    const url = this.#bytes.toString('utf8', this.#at, urlEnd)
    const type = this.#registry?.getMessage(url.slice(url.lastIndexOf('/') + 1))
    this.#path.push('value')
    if (type !== undefined) this.message(layoutOf(type), endOfField(valueAt))
    this.#path.pop()
    this.#at = after
  }

  #number(wire: number, end: number): void {
    if (wire === Wire.VARINT) this.#varint(end)
    else if (wire === Wire.BITS_32 || wire === Wire.BITS_64) this.#at = this.#endOf(wire === Wire.BITS_32 ? 4 : 8, end)
    else throw this.#error(`the wire type ${wire} cannot begin a field`)
  }

  #endOf(length: number, end: number): number {
    if (length > end - this.#at) throw this.#error('the value is cut short')
    return this.#at + length
  }

  /** Reads a varint. The result is exact up to 2^53, which is enough for tags and lengths. */
  #varint(end: number): number {
    let value = 0
    for (let factor = 1; factor < 2 ** 70; factor *= 128) {
      this.#at = this.#endOf(1, end)
      const byte = this.#bytes[this.#at - 1]!
      value += (byte & 0x7f) * factor
      if (byte < 0x80) return value
    }
    throw this.#error('a number has more than 64 bits')
  }
}
