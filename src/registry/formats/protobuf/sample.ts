import type { DescField, DescMessage } from '@bufbuild/protobuf'
import { type Json, objectOf } from '../json.ts'
import { MAX_SAMPLE_DEPTH, sampleBudget } from '../tasks.ts'
import { pb } from './library.ts'

/**
 * Example values for two of Protobuf's well-known types (google.protobuf.*), whose JSON form is a string in a fixed
 * format. The example for any other well-known type is null.
 */
const WELL_KNOWN: Readonly<Record<string, Json>> = {
  'google.protobuf.Timestamp': '2026-01-31T18:30:00Z',
  'google.protobuf.Duration': '1s',
}

/** Returns an example of a message in Protobuf's JSON form. The example sets only the first field of each oneof. */
export function protobufSample(root: DescMessage | undefined): Json {
  const budget = sampleBudget()
  const ofMessage = (message: DescMessage, open: readonly DescMessage[]): Json => {
    if (message.typeName.startsWith('google.protobuf.')) return WELL_KNOWN[message.typeName] ?? null
    if (open.includes(message) || open.length > MAX_SAMPLE_DEPTH) return null
    const fields = message.fields.filter((field) => field === (field.oneof?.fields[0] ?? field))
    budget.spend(fields.length)
    return objectOf(fields.map((field) => [field.name, ofField(field, [...open, message])]))
  }
  const ofField = (field: DescField, open: readonly DescMessage[]): Json => {
    if (field.fieldKind === 'map') return {}
    const item = field.message ? ofMessage(field.message, open) : (field.enum?.values[0]?.name ?? ofScalar(field))
    return field.fieldKind !== 'list' ? item : item === null ? [] : [item]
  }
  return root === undefined ? {} : ofMessage(root, [])
}

function ofScalar({ scalar }: DescField): Json {
  const { BOOL, STRING, BYTES } = pb().ScalarType
  return scalar === BOOL ? false : scalar === STRING || scalar === BYTES ? '' : 0
}
