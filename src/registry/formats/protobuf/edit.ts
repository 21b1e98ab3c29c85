// Joins an edited message with its original, so that each field that looks as before keeps its bytes. That includes what
// the JSON does not show (hidden.ts).
import { isDeepStrictEqual } from 'node:util'
import type { DescMessage, DescOneof, FileRegistry, Registry } from '@bufbuild/protobuf'
import { isList, isObject, type Json, own } from '../json.ts'
import { AmbiguousEditError } from '../schema.ts'
import { decodeMessage, OWN_JSON_FORM } from './decode.ts'
import { hasDefault, SCALAR_NAMES } from './descriptors.ts'
import { ANY, type Field, fieldOf, hiddenIn, lastBody, type Occurrence, occurrencesIn, packedType } from './hidden.ts'
import { pb } from './library.ts'
import { Wire } from './wire.ts'

/** Some fields on the wire, and the JSON of the message or the value that they make. */
interface Side {
  readonly fields: readonly Occurrence[]
  readonly json: Json | undefined
}

/** Returns the joined message, and describes the first hidden thing that it lacks. */
export function joinEdit(type: DescMessage, registry: Registry, original: Buffer, edited: Buffer) {
  const sideOf = (bytes: Buffer): Side => ({ fields: occurrencesIn(bytes), json: decodeMessage(type, registry, bytes) })
  const join = new Join(registry)
  return { bytes: join.message(type, sideOf(original), sideOf(edited), type.name), dropped: join.dropped }
}

const opened = new WeakMap<Registry, Registry>()

/**
 * Returns the same types with enums that take any number. The library reads a number that a closed enum lacks from a list
 * or a map, but does not write it, so such a message could not be edited.
 */
export function withOpenEnums(registry: FileRegistry): Registry {
  if (opened.has(registry)) return opened.get(registry)!
  const file = Array.from(registry.files, ({ proto }) => proto)
  const copy = pb().createFileRegistry(pb().create(pb().FileDescriptorSetSchema, { file }))
  for (const type of copy) if (type.kind === 'enum') Object.assign(type, { open: true })
  opened.set(registry, copy)
  return copy
}

const wholes = (fields: readonly Occurrence[]): Buffer[] => fields.map(({ whole }) => whole)

const memberOf = (json: Json | undefined, name: string) => (isObject(json) ? own(json, name) : undefined)

const shownOf = ({ json }: Side, field: Field) =>
  memberOf(json, field.kind === 'extension' ? `[${field.typeName}]` : field.name)

/** The fields of a message that may come in several parts. */
const inside = ({ fields, json }: Side): Side => ({ fields: fields.flatMap(({ body }) => occurrencesIn(body)), json })

const itemOf = ({ fields, json }: Side, at: number): Side =>
  inside({ fields: [fields[at]!], json: isList(json) ? json[at] : undefined })

const only = (side: Side, number: number, json = side.json): Side => ({
  fields: side.fields.filter((one) => one.number === number),
  json,
})

function wrapped({ number, wire }: Pick<Occurrence, 'number' | 'wire'>, body: Buffer): Buffer {
  const writer = new (pb().BinaryWriter)().tag(number, wire)
  return Buffer.from(
    (wire === Wire.LENGTH ? writer.bytes(body) : writer.raw(body).tag(number, Wire.END_GROUP)).finish(),
  )
}

/** Returns the key of a map's entry as the JSON has it. */
function keyOf(scalar: string, entry: Occurrence): string {
  const body = lastBody(occurrencesIn(entry.body), 1)
  if (scalar === 'string') return String(body ?? '')
  return String(new (pb().BinaryReader)(body ?? Buffer.alloc(8))[scalar as 'int32']())
}

/** Names the defaults of proto2 that the JSON of a message shows, but its bytes lack. */
const unsetDefaults = (type: DescMessage, fields: readonly Occurrence[]): string =>
  type.fields
    .map((field) => {
      const own = fields.filter(({ number }) => number === field.number)
      if (own.length === 0) return hasDefault(field) ? `${field.number} ` : ''
      const inner = own.map(({ body }) => {
        if (field.message === undefined) return ''
        const value = field.fieldKind === 'map' ? lastBody(occurrencesIn(body), 2) : body
        return value ? unsetDefaults(field.message, occurrencesIn(value)) : ''
      })
      return inner.some(Boolean) ? `${field.number}(${inner}) ` : ''
    })
    .join('')

/** Each kind is tried with each edited item. */
const MAX_KINDS = 16

const ambiguous = (path: string, reason: string) =>
  new AmbiguousEditError(
    `it is unclear which fields with a default are unset, since an edited item of ${path} ${reason}`,
  )

class Join {
  dropped: string | undefined
  readonly #registry: Registry

  constructor(registry: Registry) {
    this.#registry = registry
  }

  message(type: DescMessage, before: Side, after: Side, path: string): Buffer {
    if (OWN_JSON_FORM.test(type.typeName)) return Buffer.concat(this.#wellKnown(type, before, after, path))
    // The fields of a oneof replace each other, so they are kept or changed together.
    const unitOf = ({ number }: Occurrence): Field | DescOneof | undefined => {
      const field = fieldOf(type, number, this.#registry)
      return field?.oneof ?? field
    }
    const [old, now] = [Map.groupBy(before.fields, unitOf), Map.groupBy(after.fields, unitOf)]
    const units = [...new Set([...now.keys(), ...old.keys()])].flatMap((unit) => {
      if (unit === undefined) return []
      const sides = [
        { ...before, fields: old.get(unit) ?? [] },
        { ...after, fields: now.get(unit) ?? [] },
      ] as const
      return this.#unit(type, unit.kind === 'oneof' ? unit.fields : [unit], ...sides, path)
    })
    const unknown = wholes(old.get(undefined) ?? [])
    // An unknown field may be a newer member of a oneof that the edit has set, and the last member counts.
    const setsOneof = [...now.keys()].some((unit) => unit?.kind === 'oneof' && !old.has(unit))
    return Buffer.concat(setsOneof ? [...unknown, ...units] : [...units, ...unknown])
  }

  #unit(type: DescMessage, members: readonly Field[], before: Side, after: Side, path: string): Buffer[] {
    const [first] = after.fields
    // A field that was removed still shows its default.
    const isRemoved = first === undefined && members.some(hasDefault)
    if (!isRemoved && members.every((field) => isDeepStrictEqual(shownOf(before, field), shownOf(after, field))))
      return wholes(before.fields)
    const field = members.find(({ number }) => number === first?.number)
    const drop = (fields: readonly Occurrence[]) => this.#drop(type, fields, path)
    const isComposite = field?.message !== undefined || field?.fieldKind === 'map'
    if (!isComposite || shownOf(before, field) === undefined) {
      drop(before.fields)
      return wholes(after.fields)
    }
    const start = before.fields.findLastIndex(({ number }) => number !== field.number) + 1
    drop(before.fields.slice(0, start))
    const old = { fields: before.fields.slice(start), json: shownOf(before, field) }
    const now = { fields: after.fields, json: shownOf(after, field) }
    const within = `${path}.${field.name}`
    if (field.fieldKind === 'list') return this.#list(field.message!, old, now, within, drop)
    if (field.fieldKind === 'map') return this.#map(field, old, now, within, drop)
    return [wrapped(first!, this.message(field.message!, inside(old), inside(now), within))]
  }

  /** Items have no identity. An item keeps its bytes if the original has one that looks the same. */
  #list(
    type: DescMessage,
    before: Side,
    after: Side,
    path: string,
    drop: (fields: readonly Occurrence[]) => void,
  ): Buffer[] {
    // Unlike JSON.stringify alone, this tells -0 from 0.
    const lookOf = ({ json }: Side, at: number) =>
      JSON.stringify(isList(json) ? json[at] : null, (_, one) => (Object.is(one, -0) ? '-0' : one))
    const [old, now] = [before, after].map((side) => side.fields.map((_, at) => lookOf(side, at))) as [
      string[],
      string[],
    ]
    const moved = [...old.keys()].filter((at) => old[at] !== now[at])
    const unused = Map.groupBy(moved.reverse(), (at) => old[at])
    const kept = now.map((look, at) => before.fields[old[at] === look ? at : (unused.get(look)?.pop() ?? -1)])
    // If one of several equal items is gone, it may have been any of them.
    drop(before.fields.filter((_, at) => unused.get(old[at])?.length))
    const gone = [...unused.values()]
      .flat()
      .sort((one, other) => one - other)
      .map((at) => itemOf(before, at))
    const changed = [...kept.keys()].filter((at) => kept[at] === undefined)
    // The other items are paired in their order, so that a default that was only shown stays unset.
    const edited =
      gone.length === changed.length
        ? changed.map((at, place) => this.#item(type, gone[place]!, after, at, path))
        : this.#unpaired(type, gone, after, changed, path)
    edited.reverse()
    return kept.map((item, at) => item?.whole ?? wrapped(after.fields[at]!, edited.pop()!))
  }

  /** Returns the body of an edited item. Hidden data does not follow the guess that it was the item `was`. */
  #item(type: DescMessage, was: Side, after: Side, at: number, path: string): Buffer {
    const { body } = after.fields[at]!
    const hides = (fields: readonly Occurrence[]) => hiddenIn(type, fields, this.#registry, '') !== undefined
    if (!hides(was.fields)) return this.message(type, was, itemOf(after, at), path)
    const known = was.fields.filter(({ number }) => fieldOf(type, number, this.#registry) !== undefined)
    const joined = new Join(this.#registry).message(type, { ...was, fields: known }, itemOf(after, at), path)
    if (unsetDefaults(type, occurrencesIn(joined)) === unsetDefaults(type, occurrencesIn(body))) return body
    if (hides(occurrencesIn(joined))) throw ambiguous(path, 'has data that is not shown; leave them out of that item')
    return joined
  }

  /**
   * Returns the bodies of the changed items of a list whose length changes too. Nothing tells which old item each was,
   * so each must come out the same with all of them.
   */
  #unpaired(type: DescMessage, gone: readonly Side[], after: Side, changed: readonly number[], path: string): Buffer[] {
    const unsetIn = (body: Buffer) => unsetDefaults(type, occurrencesIn(body))
    const kinds = new Map(gone.map((was) => [unsetDefaults(type, was.fields), was]))
    const hasUnset = [...kinds.keys()].some(Boolean)
    let heirs = 0
    return changed.map((at) => {
      const { body } = after.fields[at]!
      if (!hasUnset) return body
      const results =
        kinds.size > MAX_KINDS ? [] : [...kinds.values()].map((was) => this.#item(type, was, after, at, path))
      const outcomes = new Set(results.map(unsetIn))
      if (outcomes.size === 1 && outcomes.has(unsetIn(body))) return body
      if (outcomes.size === 1 && ++heirs <= gone.length) return results[0]!
      throw ambiguous(path, 'may be a new one; edit items and change the length of the list in separate steps')
    })
  }

  #map(
    field: Extract<Field, { fieldKind: 'map' }>,
    before: Side,
    after: Side,
    path: string,
    drop: (fields: readonly Occurrence[]) => void,
  ): Buffer[] {
    const scalar = SCALAR_NAMES.get(field.mapKey)!
    const unused = Map.groupBy(before.fields, (entry) => keyOf(scalar, entry))
    const entries = after.fields.flatMap((entry) => {
      const key = keyOf(scalar, entry)
      const old = unused.get(key) ?? []
      const [was, is] = [memberOf(before.json, key), memberOf(after.json, key)]
      unused.delete(key)
      if (isDeepStrictEqual(was, is)) return wholes(old)
      const last = field.message && was !== undefined ? old.pop() : undefined
      drop(old)
      if (last === undefined) return entry.whole
      const [oldEntry, newEntry] = [inside({ fields: [last], json: was }), inside({ fields: [entry], json: is })]
      const value = this.message(field.message!, inside(only(oldEntry, 2)), inside(only(newEntry, 2)), path)
      const rest = wholes(oldEntry.fields.filter(({ number }) => number !== 2))
      return wrapped(entry, Buffer.concat([...rest, wrapped({ number: 2, wire: Wire.LENGTH }, value)]))
    })
    drop([...unused.values()].flat())
    return entries
  }

  /** Only an `Any` shows fields that can be followed. */
  #wellKnown(type: DescMessage, before: Side, after: Side, path: string): Buffer[] {
    if (isDeepStrictEqual(before.json, after.json)) return wholes(before.fields)
    const packed = type.typeName === ANY ? packedType(before.fields, this.#registry) : undefined
    if (!packed || OWN_JSON_FORM.test(packed.typeName) || packed !== packedType(after.fields, this.#registry)) {
      this.#drop(type, before.fields, path)
      return wholes(after.fields)
    }
    const packedIn = (side: Side) => inside({ ...side, fields: only(side, 2).fields.slice(-1) })
    const value = this.message(packed, packedIn(before), packedIn(after), path)
    const unknown = before.fields.filter(({ number }) => number > 2)
    return [...wholes(only(after, 1).fields), wrapped({ number: 2, wire: Wire.LENGTH }, value), ...wholes(unknown)]
  }

  #drop(type: DescMessage, fields: readonly Occurrence[], path: string): void {
    this.dropped ??= hiddenIn(type, fields, this.#registry, path)
  }
}
