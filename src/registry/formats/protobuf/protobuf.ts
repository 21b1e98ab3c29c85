import type { DescFile } from '@bufbuild/protobuf'
import type { DescriptorProto } from '@bufbuild/protobuf/wkt'
import { type Json, shortened } from '../json.ts'
import {
  type DecodeOptions,
  type Dependency,
  type EncodeOptions,
  type Incompatibility,
  type Schema,
  SchemaError,
} from '../schema.ts'
import { compare } from '../tasks.ts'
import { isInOneof, isMapEntry, withLine } from './descriptors.ts'
import { isSerialized, type LoadedFile, loadFile } from './files.ts'
import { hasShiftedIndexes } from './indexes.ts'
import { pb } from './library.ts'
import { type LinkedFile, printProto } from './printer.ts'
import { protocObjection } from './protoc-rules.ts'
import { updateProblems } from './rules.ts'
import { protobufSample } from './sample.ts'
import { checkPayload, decodePayload, encodePayload, messageNamed, messagesOf } from './values.ts'

export class ProtobufSchema implements Schema {
  readonly type = 'PROTOBUF'
  readonly text: string
  readonly #linked: LoadedFile
  readonly #file: DescFile

  constructor(source: string, dependencies: readonly Dependency[], isOnlyForData = false) {
    // Convert a binary descriptor to `.proto` text, the form that the registry stores. That text is then parsed like
    // any other, to make sure that it is valid.
    const text = isSerialized(source) ? print(loadFile(source, dependencies, isOnlyForData)) : source
    const linked = loadFile(text, dependencies, isOnlyForData)
    // Leave line numbers out of error messages if the client sent a binary descriptor. The numbers would refer to
    // generated `.proto` text that the client has never seen.
    this.#linked = text === source ? linked : { ...linked, lines: new Map() }
    this.#file = linked.registry.getFile(linked.file.name)!
    this.text = print(linked)
  }

  normalText(): string {
    return printProto(this.#linked, true)
  }

  get hasShiftedIndexes(): boolean {
    return hasShiftedIndexes(this.#file.messages)
  }

  looseText(): string {
    const file = pb().clone(pb().FileDescriptorProtoSchema, this.#linked.file)
    file.messageType.forEach(sortFields)
    return printProto({ ...this.#linked, file }, true)
  }

  objection(): string | undefined {
    const error = protocObjection(this.#file)
    return error && withLine(this.#linked, error)
  }

  serialized(): string {
    return Buffer.from(pb().toBinary(pb().FileDescriptorProtoSchema, this.#linked.file)).toString('base64')
  }

  incompatibilities(writer: Schema): Incompatibility[] {
    const side = (schema: ProtobufSchema) => ({ file: schema.#file, registry: schema.#linked.registry })
    return compare<ProtobufSchema>(this, writer, (other, budget) => updateProblems(side(this), side(other), budget))
  }

  validate(payload: Buffer): void {
    checkPayload(this.#file, this.#linked.registry, payload)
  }

  decode(payload: Buffer, options: DecodeOptions = {}): Json {
    return decodePayload(this.#file, this.#linked.registry, payload, options)
  }

  messages(): string[] {
    return messagesOf(this.#file).map(({ typeName }) => typeName)
  }

  messageNamed(name: string): string {
    return messageNamed(this.#file, this.#linked.registry, name, true).typeName
  }

  encode(value: Json, options: EncodeOptions = {}): Buffer {
    return encodePayload(this.#file, this.#linked.registry, value, options)
  }

  sample(message?: string): Json {
    if (message === undefined) return protobufSample(this.#file.messages[0])
    return protobufSample(messageNamed(this.#file, this.#linked.registry, message, true))
  }
}

/**
 * Puts a message into a canonical order. Ordinary fields come first and then each oneof's fields, all sorted by number.
 * Among the nested types, map entries come first.
 */
function sortFields(message: DescriptorProto): void {
  const oneofOf = (field: DescriptorProto['field'][number]) => (isInOneof(field) ? field.oneofIndex : -1)
  message.field.sort((a, b) => oneofOf(a) - oneofOf(b) || a.number - b.number)
  message.nestedType.sort((a, b) => Number(isMapEntry(b)) - Number(isMapEntry(a)))
  message.nestedType.forEach(sortFields)
}

/**
 * Prints a schema as `.proto` text. A schema that arrived as a binary descriptor can still turn out to be invalid here,
 * because its custom options are not decoded until now.
 */
function print(linked: LinkedFile): string {
  try {
    return printProto(linked, false)
  } catch (cause) {
    throw new SchemaError(`the descriptor is not valid: ${shortened((cause as Error).message, 200)}`, { cause })
  }
}
