import type { DescFile } from '@bufbuild/protobuf'
import { type Json, shortened } from '../json.ts'
import { type Dependency, type Incompatibility, type Schema, SchemaError } from '../schema.ts'
import { compare } from '../tasks.ts'
import { isSerialized, loadFile } from './files.ts'
import { pb } from './library.ts'
import { type LinkedFile, printProto } from './printer.ts'
import { updateProblems } from './rules.ts'
import { checkPayload, decodePayload, encodePayload, splitPayload } from './values.ts'

export class ProtobufSchema implements Schema {
  readonly type = 'PROTOBUF'
  readonly text: string
  readonly #linked: LinkedFile
  readonly #file: DescFile

  constructor(source: string, dependencies: readonly Dependency[]) {
    // The text is what is stored, so a descriptor is valid only if its text is.
    const text = isSerialized(source) ? print(loadFile(source, dependencies)) : source
    const linked = loadFile(text, dependencies)
    this.#linked = linked
    this.#file = linked.registry.getFile(linked.file.name)!
    this.text = print(linked)
  }

  normalText(): string {
    return printProto(this.#linked, true)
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

  decode(payload: Buffer): Json {
    return decodePayload(this.#file, this.#linked.registry, payload)
  }

  messageOf(payload: Buffer): string | undefined {
    const { type } = splitPayload(this.#file, payload)
    return type === this.#file.messages[0] ? undefined : type.typeName
  }

  encode(value: Json, message?: string): Buffer {
    return encodePayload(this.#file, this.#linked.registry, value, message)
  }
}

/** The bytes of a descriptor's custom options are first read here. */
function print(linked: LinkedFile): string {
  try {
    return printProto(linked, false)
  } catch (cause) {
    throw new SchemaError(`the descriptor is not valid: ${shortened((cause as Error).message, 200)}`, { cause })
  }
}
