import { DecodeError, EncodeError, NotInVersionError } from '../errors.ts'
import type { Reader } from '../wire/reader.ts'
import { Writer } from '../wire/writer.ts'
import { EncodedArray } from './encoded-array.ts'
import type { Decoder, Encoder, Layout } from './message.ts'
import {
  defaultOf,
  type FieldSpec,
  isOptional,
  isPresent,
  minBytes,
  nullMarker,
  type StructType,
  type Type,
} from './types.ts'

/**
 * This file builds message encoders and decoders from nested closures, without generating source code. These encoders
 * and decoders replace the generated ones when Node runs with `--disallow-code-generation-from-strings`. Tests also
 * check that both kinds give the same results.
 */

type Struct = Record<string, unknown>
type Read = (reader: Reader) => unknown
type Write = (writer: Writer, value: unknown) => void

export const interpretDecoder = ({ struct, version, flexible }: Layout): Decoder<unknown> =>
  structReader(struct, version, flexible)

export const interpretEncoder = ({ name, struct, version, flexible }: Layout): Encoder<unknown> => {
  const write = structWriter(struct, version, flexible)
  return (writer, value) => {
    try {
      write(writer, value)
    } catch (error) {
      if (!(error instanceof EncodeError)) throw error
      throw located(`${name} v${version}`, error)
    }
  }
}

function located(place: string, cause: EncodeError): EncodeError {
  const Kind = cause instanceof NotInVersionError ? NotInVersionError : EncodeError
  return new Kind(`${place}: ${cause.message}`, { cause })
}

/** Returns a read function for each field that the struct has in this version. */
export function fieldReaders(struct: StructType, version: number, flexible: boolean) {
  const ordered: [name: string, read: Read][] = []
  const tagged = new Map<number, [name: string, read: Read]>()
  for (const [name, spec] of struct.fields) {
    if (!isPresent(spec, version)) continue
    const read = fieldReader(spec, version, flexible)
    if (spec.tag === undefined) ordered.push([name, read])
    else tagged.set(spec.tag, [name, read])
  }
  return { ordered, tagged }
}

function structReader(struct: StructType, version: number, flexible: boolean): Read {
  const { ordered, tagged } = fieldReaders(struct, version, flexible)
  return (reader) => {
    const value: Struct = {}
    for (const [name, spec] of struct.fields) value[name] = defaultOf(spec)
    for (const [name, read] of ordered) value[name] = read(reader)
    if (flexible) readTags(reader, tagged, value)
    return value
  }
}

export function readTags(reader: Reader, tagged: Map<number, [name: string, read: Read]>, value: Struct): void {
  for (let count = reader.uvarint(); count > 0; count--) {
    const known = tagged.get(reader.uvarint())
    const end = reader.beginTag()
    if (known) value[known[0]] = known[1](reader)
    else reader.position = end
    reader.endTag(end)
  }
}

function fieldReader(spec: FieldSpec, version: number, flexible: boolean): Read {
  return typeReader(spec.type, version, flexible && !spec.neverCompact, spec.nullableSince <= version)
}

export function typeReader(type: Type, version: number, flexible: boolean, nullable: boolean): Read {
  switch (type.kind) {
    case 'struct': {
      const read = structReader(type, version, flexible)
      return nullable ? (reader) => (reader.present() ? read(reader) : null) : read
    }
    case 'array':
      return arrayReader(type.element, version, flexible, nullable)
    case 'string':
      if (flexible) return nullable ? (r) => r.compactNullableString() : (r) => r.compactString()
      return nullable ? (r) => r.nullableString() : (r) => r.string()
    case 'bytes':
    case 'records':
      if (flexible) return nullable ? (r) => r.compactNullableBytes() : (r) => r.compactBytes()
      return nullable ? (r) => r.nullableBytes() : (r) => r.bytes()
    default: {
      const kind = type.kind
      return (reader) => reader[kind]()
    }
  }
}

function arrayReader(element: Type, version: number, flexible: boolean, nullable: boolean): Read {
  const read = typeReader(element, version, flexible, false)
  const elementBytes = minBytes(element, version, flexible)
  const length: (reader: Reader) => number = flexible
    ? (r) => r.compactNullableArrayLength(elementBytes)
    : (r) => r.nullableArrayLength(elementBytes)
  return (reader) => {
    const count = length(reader)
    if (count < 0) {
      if (nullable) return null
      throw new DecodeError(`length ${count} in an array that is not nullable`)
    }
    const values: unknown[] = []
    for (let i = 0; i < count; i++) values.push(read(reader))
    return values
  }
}

function structWriter(struct: StructType, version: number, flexible: boolean): Write {
  const ordered: [name: string, spec: FieldSpec, write: Write][] = []
  const tagged: [name: string, spec: FieldSpec, write: Write][] = []
  const dropped: [name: string, spec: FieldSpec][] = []
  for (const [name, spec] of struct.fields) {
    if (isPresent(spec, version)) {
      const list = spec.tag === undefined ? ordered : tagged
      list.push([name, spec, within(name, fieldWriter(spec, version, flexible))])
    } else if (!spec.ignorable) dropped.push([name, spec])
  }
  tagged.sort((a, b) => a[1].tag! - b[1].tag!)
  return (writer, value) => {
    if (typeof value !== 'object' || value === null) throw new EncodeError(`${value} is not an object`)
    const given = value as Struct
    for (const [name, spec] of dropped) {
      if (!isDefault(spec, given[name])) throw new NotInVersionError(`version ${version} has no field ${name}`)
    }
    for (const [name, spec, write] of ordered) write(writer, valueOrDefault(spec, given[name]))
    if (!flexible) return
    const sent = tagged.filter(([name, spec]) => !isDefault(spec, given[name]))
    writer.uvarint(sent.length)
    for (const [name, spec, write] of sent) {
      const content = new Writer()
      write(content, given[name])
      writer.tagged(spec.tag!, content)
    }
  }
}

/**
 * Wraps a write function so that its error messages include the field name. For speed, the generated encoders leave out
 * this step.
 */
const within =
  (name: string, write: Write): Write =>
  (writer, value) => {
    try {
      write(writer, value)
    } catch (error) {
      if (!(error instanceof EncodeError)) throw error
      throw located(name, error)
    }
  }

function fieldWriter(spec: FieldSpec, version: number, flexible: boolean): Write {
  const nullable = spec.nullableSince <= version
  const write = typeWriter(spec.type, version, flexible && !spec.neverCompact, nullable)
  if (!nullable || spec.type.kind !== 'struct') return write
  return (writer, value) => {
    writer.int8(value === null ? nullMarker(spec) : 1)
    if (value !== null) write(writer, value)
  }
}

function typeWriter(type: Type, version: number, flexible: boolean, nullable: boolean): Write {
  switch (type.kind) {
    case 'struct':
      return structWriter(type, version, flexible)
    case 'array':
      return arrayWriter(type.element, version, flexible, nullable)
    case 'string':
      if (flexible) return nullable ? call('compactNullableString') : call('compactString')
      return nullable ? call('nullableString') : call('string')
    case 'bytes':
    case 'records':
      if (flexible) return nullable ? call('compactNullableBytes') : call('compactBytes')
      return nullable ? call('nullableBytes') : call('bytes')
    default:
      return call(type.kind)
  }
}

/** Returns a write function that passes its value to the named method of `Writer`. That method validates the value. */
const call =
  (
    method: Exclude<
      keyof Writer,
      'byteLength' | 'finish' | 'finishContiguous' | 'finishWithExternal' | 'raw' | 'tagged'
    >,
  ): Write =>
  (writer, value) =>
    writer[method](value as never)

function arrayWriter(element: Type, version: number, flexible: boolean, nullable: boolean): Write {
  const write = typeWriter(element, version, flexible, false)
  return (writer, value) => {
    if (!Array.isArray(value) && !(nullable && value === null)) throw new EncodeError(`${value} is not an array`)
    if (value instanceof EncodedArray) return value.writeTo(writer, flexible)
    const length = value?.length ?? -1
    if (flexible) writer.compactArrayLength(length)
    else writer.arrayLength(length)
    for (const element of value ?? []) write(writer, element)
  }
}

/**
 * Returns `value`, or the field's default if the value is missing and the field is optional. A missing required value
 * stays undefined, which makes the encoding fail.
 */
const valueOrDefault = (spec: FieldSpec, value: unknown): unknown =>
  value === undefined && isOptional(spec) ? defaultOf(spec) : value

function isDefault(spec: FieldSpec, value: unknown): boolean {
  if (value === undefined) return true
  if (spec.defaultValue !== undefined) return value === spec.defaultValue
  if (value === null) return false
  switch (spec.type.kind) {
    case 'bytes':
    case 'records':
    case 'array':
      return (value as { length: number }).length === 0
    case 'struct':
      return spec.type.fields.every(([name, inner]) => isDefault(inner, (value as Struct)[name]))
    default:
      return value === defaultOf(spec)
  }
}
