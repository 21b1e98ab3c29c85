import type { Steps } from '../steps.ts'
import type { Reader } from '../wire/reader.ts'
import { canGenerateCode, compileDecoder } from './compile.ts'
import { fieldReaders, readTags, typeReader } from './interpret.ts'
import type { Layout } from './message.ts'
import { defaultOf, type FieldSpec, minBytes, type Type } from './types.ts'

const STEP_ELEMENTS = 2048

/**
 * Decodes a large message in steps, so that the caller can do other work in between. Each element of a top-level array,
 * such as a topic with all its partitions, is decoded in one go. To keep the steps short, the reader limits how many
 * nested elements a top-level element may contain.
 * @throws DecodeError if the message is malformed or exceeds the reader's limits
 */
export function* decodeInSteps(layout: Layout, reader: Reader): Steps<unknown> {
  const { struct, version, flexible } = layout
  const specs = new Map(struct.fields)
  const value = Object.fromEntries(struct.fields.map(([name, spec]) => [name, defaultOf(spec)]))
  const { ordered, tagged } = fieldReaders(struct, version, flexible)
  for (const [name, read] of ordered) {
    const spec = specs.get(name)!
    reader.pieceStart = reader.elements
    value[name] = spec.type.kind === 'array' ? yield* readArray(layout, spec, spec.type.element, reader) : read(reader)
  }
  reader.pieceStart = reader.elements
  if (flexible) readTags(reader, tagged, value)
  return value
}

function* readArray(layout: Layout, spec: FieldSpec, element: Type, reader: Reader): Steps<unknown[] | null> {
  const { version, flexible } = layout
  const isNullable = spec.nullableSince <= version
  const compact = isNullable ? 'compactNullableArrayLength' : 'compactArrayLength'
  const plain = isNullable ? 'nullableArrayLength' : 'arrayLength'
  reader.pieceStart = Number.POSITIVE_INFINITY
  const count = reader[flexible ? compact : plain](minBytes(element, version, flexible))
  if (count < 0) return null
  const read =
    element.kind === 'struct' && canGenerateCode()
      ? compileDecoder({ ...layout, struct: element })
      : typeReader(element, version, flexible, false)
  const values: unknown[] = []
  while (values.length < count) {
    const { position } = reader
    const end = values.length + reader.elements + STEP_ELEMENTS
    while (values.length < count && values.length + reader.elements < end) {
      reader.pieceStart = reader.elements
      values.push(read(reader))
    }
    yield reader.position - position
  }
  return values
}
