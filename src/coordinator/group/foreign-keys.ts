import { Reader } from '../../../protocol/wire/reader.ts'
import { Writer } from '../../../protocol/wire/writer.ts'
import type { EncodedRecord } from '../runtime/ports.ts'
import type { ForeignKind, ForeignPart, ForeignRecord } from './records.ts'

/** Record key types of share (KIP-932) and streams groups (KIP-1071). */
const KEY_TYPES: Readonly<Record<ForeignKind, Readonly<Partial<Record<ForeignPart, number>>>>> = {
  share: { member: 10, group: 11, assignment: 12, 'member target': 13, 'member assignment': 14 },
  streams: { group: 17, member: 19, assignment: 20, 'member target': 21, 'member assignment': 22, topology: 23 },
}

const PARTS = new Map(
  (Object.keys(KEY_TYPES) as ForeignKind[]).flatMap((kind) =>
    Object.entries(KEY_TYPES[kind]).map(([part, type]) => [type, { kind, part: part as ForeignPart }] as const),
  ),
)

const isOfMember = (part: ForeignPart): boolean => part.startsWith('member')

/** Decodes the key of a record, undefined for other key types. The value is not read. */
export function decodeForeign(key: Buffer, value: Buffer | null): ForeignRecord | undefined {
  const reader = new Reader(key)
  const found = PARTS.get(reader.int16())
  if (found === undefined) return undefined
  const groupId = reader.string()
  const memberId = isOfMember(found.part) ? reader.string() : ''
  return { type: 'foreign', ...found, groupId, memberId, exists: value !== null }
}

/** Encodes the tombstone of a record. */
export function encodeForeign({ kind, part, groupId, memberId }: ForeignRecord): EncodedRecord {
  const writer = new Writer()
  writer.int16(KEY_TYPES[kind][part]!)
  writer.string(groupId)
  if (isOfMember(part)) writer.string(memberId)
  return { key: writer.finishContiguous(), value: null }
}
