import type { DescFile, DescMessage, JsonValue, Registry } from '@bufbuild/protobuf'
import { isList, isObject, type Json, shortened, shown } from '../json.ts'
import type { Budget } from '../limits.ts'
import { ValueError } from '../schema.ts'
import { valueBudget } from '../tasks.ts'
import { MAX_MESSAGE_NESTING } from './descriptors.ts'
import { pb } from './library.ts'
import { checkWire } from './wire.ts'

// A payload is the path to its message in the file, as a count and indexes in zigzag varints, and then the message.

/** Returns the message of a payload with its bytes. */
export function splitPayload(file: DescFile, payload: Buffer): { type: DescMessage; bytes: Buffer } {
  const reader = new (pb().BinaryReader)(payload)
  const next = () => {
    try {
      return reader.sint32()
    } catch {
      throw new ValueError('the value is cut short before the indexes of its message end')
    }
  }
  const count = next()
  if (count < 0 || count > MAX_MESSAGE_NESTING)
    throw new ValueError(`the value begins with ${count} indexes of messages`)
  const indexes = count === 0 ? [0] : Array.from({ length: count }, next)
  const type = messageAt(file, indexes)
  if (type === undefined) throw new ValueError(`the schema has no message with the indexes [${indexes.join(', ')}]`)
  return { type, bytes: payload.subarray(reader.pos) }
}

/** Like `splitPayload`, for bytes that fit their message. */
export function checkPayload(file: DescFile, registry: Registry, payload: Buffer) {
  const { type, bytes } = splitPayload(file, payload)
  checkWire(type, bytes, valueBudget(), registry)
  return { type, bytes }
}

function messageAt(file: DescFile, [first, ...rest]: readonly number[]): DescMessage | undefined {
  let type = file.messages[first!]
  for (const index of rest) {
    // The client for Python also counts the messages of maps.
    const counted = type?.proto.nestedType[index]
    type = type?.nestedMessages[index] ?? type?.nestedMessages.find(({ proto }) => proto === counted)
  }
  return type
}

/** Returns Protobuf's JSON, with the field names of the schema and also the fields that have their default. */
export function decodePayload(file: DescFile, registry: Registry, payload: Buffer): Json {
  const { type, bytes } = checkPayload(file, registry, payload)
  const options = { registry, useProtoFieldName: true, alwaysEmitImplicit: true }
  return asValueError(() => pb().toJson(type, pb().fromBinary(type, bytes), options) as Json)
}

export function encodePayload(file: DescFile, registry: Registry, value: Json, message: string | undefined): Buffer {
  const type = message === undefined ? file.messages[0] : messageNamed(file, registry, message)
  if (type === undefined)
    throw new ValueError(`the schema has no message${message === undefined ? '' : ` ${shown(message)}`}`)
  const indexes: number[] = []
  for (let each: DescMessage | undefined = type; each !== undefined; each = each.parent)
    indexes.unshift((each.parent?.nestedMessages ?? file.messages).indexOf(each))
  const writer = new (pb().BinaryWriter)()
  for (const number of indexes.length === 1 && indexes[0] === 0 ? [0] : [indexes.length, ...indexes])
    writer.sint32(number)
  let widest = 0
  for (const each of registry) if (each.kind === 'message') widest = Math.max(widest, each.fields.length)
  const json = withoutBigints(value, valueBudget(), 4 + (widest >> 2))
  return Buffer.concat([
    writer.finish(),
    asValueError(() => pb().toBinary(type, pb().fromJson(type, json, { registry }))),
  ])
}

const messageNamed = (file: DescFile, registry: Registry, name: string): DescMessage | undefined =>
  [name, `${file.proto.package}.${name}`].map((each) => registry.getMessage(each)).find((type) => type?.file === file)

/** Protobuf's JSON has large numbers as strings. */
function withoutBigints(json: Json, budget: Budget, objectSteps: number): JsonValue {
  budget.spend(isObject(json) ? objectSteps : 2)
  if (isList(json)) return json.map((item) => withoutBigints(item, budget, objectSteps))
  if (!isObject(json)) return typeof json === 'bigint' ? String(json) : json
  return Object.fromEntries(Object.entries(json).map(([key, item]) => [key, withoutBigints(item, budget, objectSteps)]))
}

function asValueError<T>(convert: () => T): T {
  try {
    return convert()
  } catch (cause) {
    throw new ValueError(shortened((cause as Error).message, 300), { cause })
  }
}
