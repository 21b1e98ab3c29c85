// This file reads and writes the message indexes that begin a Protobuf payload in Confluent's wire format. They
// identify the message type within its `.proto` file: a count, then one index for each level of nesting, all as zigzag
// varints. Protobuf generates a hidden nested type for each map field, and serializers differ in whether they count
// those types (`IndexCounting`).
import type { DescFile, DescMessage } from '@bufbuild/protobuf'
import { type IndexCounting, ValueError } from '../schema.ts'
import { isMapEntry, MAX_MESSAGE_NESTING } from './descriptors.ts'
import { pb } from './library.ts'

/**
 * Serializers count message indexes in different ways, so a record's indexes may fit several message types. At most
 * this many types are tried on the payload.
 */
const MAX_CANDIDATES = 16

const siblingsOf = (type: DescMessage): readonly DescMessage[] => type.parent?.nestedMessages ?? type.file.messages

/** Returns the position of a message type in its `.proto` file, as one index for each level of nesting. */
export function indexesOf(type: DescMessage, counting: IndexCounting): number[] {
  const { parent, proto } = type
  const index =
    parent && counting === 'withMapEntries' ? parent.proto.nestedType.indexOf(proto) : siblingsOf(type).indexOf(type)
  return [...(parent ? indexesOf(parent, counting) : []), index]
}

/**
 * Returns whether any nested message is declared after a map field. The index of such a message depends on whether a
 * serializer counts the hidden entry type that Protobuf generates for the map field.
 */
export const hasShiftedIndexes = (messages: readonly DescMessage[]): boolean =>
  messages.some(
    ({ proto, nestedMessages }) =>
      proto.nestedType.slice(0, nestedMessages.length).some(isMapEntry) || hasShiftedIndexes(nestedMessages),
  )

export function writeIndexes(indexes: readonly number[]): Uint8Array {
  const writer = new (pb().BinaryWriter)()
  // The index list [0], which means the file's first message, is written as a single 0 without a count.
  for (const number of indexes.length === 1 && indexes[0] === 0 ? [0] : [indexes.length, ...indexes])
    writer.sint32(number)
  return writer.finish()
}

/**
 * Splits a payload into the leading message indexes, which identify the message type within the schema, and the encoded
 * message that follows them.
 */
export function readIndexes(payload: Buffer): { indexes: number[]; bytes: Buffer } {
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
  return { indexes, bytes: payload.subarray(reader.pos) }
}

/**
 * Returns all message types that a record's message indexes could refer to. An index is the position of a type among
 * its siblings. Protobuf generates a hidden nested type for each map field, and serializers disagree on whether those
 * types take up positions. For example, a nested message that follows two map fields may have the index 0 or 2.
 */
export function messagesAt(file: DescFile, [first, ...rest]: readonly number[]): DescMessage[] {
  const childrenAt = ({ proto, nestedMessages }: DescMessage, index: number): DescMessage[] => {
    if (nestedMessages.length === proto.nestedType.length) return nestedMessages[index] ? [nestedMessages[index]] : []
    const positions = proto.nestedType.flatMap((each, position) => (isMapEntry(each) ? [] : [position]))
    // A message's index is its position among the nested types, which include a hidden type for each map field.
    // Serializers may skip all, none or (in Go) some of the hidden types, so accept a range of indexes.
    return nestedMessages.filter((_, withoutEntries) => withoutEntries <= index && index <= positions[withoutEntries]!)
  }
  let candidates = file.messages[first!] ? [file.messages[first!]!] : []
  for (const index of rest) {
    candidates = candidates.flatMap((parent) => childrenAt(parent, index))
    // If the indexes fit too many message types, keep only the first few and the last few. With the most common
    // serializers, the correct type is among those.
    candidates.splice(MAX_CANDIDATES / 2, Math.max(0, candidates.length - MAX_CANDIDATES))
  }
  return candidates
}
