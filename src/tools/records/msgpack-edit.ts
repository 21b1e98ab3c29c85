// Joins edited JSON with the MessagePack that it was read from. JSON does not show the type of a key or a number, so each
// value that looks as before keeps its bytes.

import { canonical, fitsDouble } from '../../base/json/numbers.ts'
import {
  entriesOf,
  isList,
  isNumber,
  isObject,
  type Json,
  type JsonObject,
  own,
  printJson,
  withNumbers,
} from '../../base/json/value.ts'
import { decodeMsgpack, encodeMsgpack, type Kind, specialOf, walkMsgpack } from './msgpack.ts'

const [FLOAT_32, FLOAT_64] = [0xca, 0xcb]
/** The first byte of a short one, and of one with a length of 16 bits. */
const HEADS = { array: [0x90, 0xdc], map: [0x80, 0xde] } as const

interface Stored {
  readonly bytes: Buffer
  readonly kind: Kind
  /** In a map, keys and values take turns. */
  readonly items: readonly Stored[]
}

/** `dropped` describes what the result may have lost of the original. @throws ValueError */
export function editMsgpack(original: Buffer, json: Json): { bytes: Buffer; dropped: string | undefined } {
  const done: Stored[] = []
  walkMsgpack(original, (bytes, kind, items) => done.push({ bytes, kind, items: done.splice(done.length - items) }))
  const join = new Join()
  return { bytes: join.value(done[0]!, decodeMsgpack(original), json), dropped: join.dropped }
}

const lookOf = (json: Json): string => printJson(withNumbers(json, canonical))

function headOf(kind: keyof typeof HEADS, length: number): Buffer {
  const [short, long] = HEADS[kind]
  if (length < 16) return Buffer.of(short | length)
  const size = length < 2 ** 16 ? 2 : 4
  const head = Buffer.alloc(1 + size, size === 2 ? long : long + 1)
  head.writeUIntBE(length, 1, size)
  return head
}

/** Returns a key as the JSON has it. */
const nameOf = (key: Stored): string =>
  Object.keys(decodeMsgpack(Buffer.concat([headOf('map', 1), key.bytes, Buffer.of(0)])) as JsonObject)[0]!

/** A float stays a float, and keeps its 32 bits if they hold the number. */
function floatOf(first: number, number: number): Buffer {
  const isShort = first === FLOAT_32 && Math.fround(number) === number
  const bytes = Buffer.alloc(isShort ? 5 : 9, isShort ? FLOAT_32 : FLOAT_64)
  if (isShort) bytes.writeFloatBE(number, 1)
  else bytes.writeDoubleBE(number, 1)
  return bytes
}

class Join {
  dropped: string | undefined

  value(stored: Stored, before: Json, after: Json): Buffer {
    const { bytes, kind } = stored
    if (lookOf(before) === lookOf(after)) return bytes
    if (kind === 'array' && isList(after)) return this.#array(stored.items, before as readonly Json[], after)
    if (kind === 'map' && isObject(after) && specialOf(after) === undefined)
      return this.#map(stored.items, before as JsonObject, after)
    const isFloat = bytes[0] === FLOAT_32 || bytes[0] === FLOAT_64
    return isFloat && isNumber(after) && fitsDouble(after) ? floatOf(bytes[0]!, Number(after)) : encodeMsgpack(after)
  }

  /** Of the keys that JSON shows as one, such as 1 and "1", it shows the last. */
  #map(items: readonly Stored[], before: JsonObject, after: JsonObject): Buffer {
    const names = items.flatMap((key, at) => (at % 2 === 0 ? nameOf(key) : []))
    const shownAt = new Map(names.map((name, at) => [name, at]))
    const kept = names.flatMap((name, at) => {
      const [key, value, now] = [items[2 * at]!, items[2 * at + 1]!, own(after, name)]
      if (now === undefined) return []
      return Buffer.concat([
        key.bytes,
        shownAt.get(name) === at ? this.value(value, own(before, name)!, now) : value.bytes,
      ])
    })
    const added = entriesOf(after).flatMap((entry) =>
      shownAt.has(entry[0]) ? [] : Buffer.concat(entry.map(encodeMsgpack)),
    )
    return Buffer.concat([headOf('map', kept.length + added.length), ...kept, ...added])
  }

  /** Items have no identity. Those that look like none of the old ones are paired in their order, if the numbers agree. */
  #array(items: readonly Stored[], before: readonly Json[], after: readonly Json[]): Buffer {
    const [old, now] = [before.map(lookOf), after.map(lookOf)]
    const unused = Map.groupBy([...old.keys()].filter((at) => old[at] !== now[at]).reverse(), (at) => old[at])
    const kept = now.map((look, at) => (old[at] === look ? at : unused.get(look)?.pop()))
    const gone = [...unused.values()].flat().sort((one, other) => other - one)
    const changed = kept.filter((from) => from === undefined).length
    if (gone.length !== changed) {
      if (changed > 0 && gone.some((at) => !encodeMsgpack(before[at]!).equals(items[at]!.bytes)))
        this.dropped ??= 'the types of the keys and numbers in an edited item of an array whose length changes'
      gone.length = 0
    }
    const joined = after.map((item, at) => {
      const from = kept[at] ?? gone.pop()
      return from === undefined ? encodeMsgpack(item) : this.value(items[from]!, before[from]!, item)
    })
    return Buffer.concat([headOf('array', joined.length), ...joined])
  }
}
