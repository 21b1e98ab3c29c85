import { DecodeError, EncodeError } from '../errors.ts'
import type { Reader } from '../wire/reader.ts'
import { Writer } from '../wire/writer.ts'
import { canGenerateCode, compileDecoder, compileEncoder } from './compile.ts'
import { interpretDecoder, interpretEncoder } from './interpret.ts'
import { type Fields, type InputOf, StructType, type ValueOf } from './types.ts'

export type Decoder<T> = (reader: Reader) => T
export type Encoder<In> = (writer: Writer, value: In) => void

/**
 * Describes the wire format of one version of a message. The encoder and the decoder are built from this description.
 */
export interface Layout {
  readonly name: string
  readonly struct: StructType
  readonly version: number
  /** Whether lengths are compact and each struct ends with tagged fields (KIP-482). */
  readonly flexible: boolean
}

export interface MessageOptions {
  /** API key of a request or response, or type number of a record. */
  readonly key?: number
  /** Oldest and newest version, both inclusive. */
  readonly versions: readonly [oldest: number, newest: number]
  /** First flexible version. */
  readonly flexible: number | 'never'
}

/**
 * Encodes and decodes every version of a message. All versions share one TypeScript type. For example, if a field was
 * added in v2, decoding v1 fills in its default. Encoding v1 fails if the field has a non-default value, unless the
 * field is marked as ignorable.
 */
export class Message<F extends Fields> {
  declare readonly T: ValueOf<F>
  declare readonly Input: InputOf<F>
  readonly name: string
  readonly key: number
  readonly oldest: number
  readonly newest: number
  /** The first flexible version, or Infinity if no version is flexible. */
  readonly flexible: number
  readonly struct: StructType
  readonly #decoders: (Decoder<ValueOf<F>> | undefined)[] = []
  readonly #encoders: (Encoder<InputOf<F>> | undefined)[] = []
  readonly #elementEncoders = new Map<string, Encoder<unknown>>()

  constructor(name: string, options: MessageOptions, fields: F) {
    this.name = name
    this.key = options.key ?? -1
    this.oldest = options.versions[0]
    this.newest = options.versions[1]
    this.flexible = options.flexible === 'never' ? Number.POSITIVE_INFINITY : options.flexible
    this.struct = new StructType(fields)
  }

  has(version: number): boolean {
    return version >= this.oldest && version <= this.newest
  }

  /** Reads a message of the given version. Throws a DecodeError if the bytes are malformed. */
  decode(reader: Reader, version: number): ValueOf<F> {
    const decoder = this.#decoders[version] ?? this.#makeDecoder(version)
    return decoder(reader)
  }

  /**
   * Writes the message in the given version. Throws an EncodeError if the value does not match the message's definition
   * in that version.
   */
  encode(writer: Writer, version: number, value: InputOf<F>): void {
    const encoder = this.#encoders[version] ?? this.#makeEncoder(version)
    encoder(writer, value)
  }

  /**
   * Encodes the elements of an array field ahead of time. The bytes can later be used as the value of that field,
   * wrapped in an `EncodedArray`.
   */
  encodeElements(field: string, version: number, elements: readonly unknown[]): Buffer {
    const key = `${field} ${version}`
    let encoder = this.#elementEncoders.get(key)
    if (encoder === undefined) {
      const type = this.struct.fields.find(([name]) => name === field)?.[1].type
      if (type?.kind !== 'array' || type.element.kind !== 'struct')
        throw new EncodeError(`${this.name} has no array of structs ${field}`)
      encoder = (canGenerateCode() ? compileEncoder : interpretEncoder)({
        ...this.layout(version),
        struct: type.element,
      })
      this.#elementEncoders.set(key, encoder)
    }
    const writer = new Writer()
    for (const element of elements) encoder(writer, element)
    return writer.finishContiguous()
  }

  layout(version: number): Layout {
    return { name: this.name, struct: this.struct, version, flexible: version >= this.flexible }
  }

  // Each encoder and decoder is created only at its first use, because a broker uses only a few dozen of the roughly
  // 1,000 possible encoders and decoders.

  #makeDecoder(version: number): Decoder<ValueOf<F>> {
    if (!this.has(version)) throw new DecodeError(`${this.name} has no version ${version}`)
    const make = canGenerateCode() ? compileDecoder : interpretDecoder
    const decoder = make(this.layout(version)) as Decoder<ValueOf<F>>
    this.#decoders[version] = decoder
    return decoder
  }

  #makeEncoder(version: number): Encoder<InputOf<F>> {
    if (!this.has(version)) throw new EncodeError(`${this.name} has no version ${version}`)
    const make = canGenerateCode() ? compileEncoder : interpretEncoder
    const encoder = make(this.layout(version)) as Encoder<InputOf<F>>
    this.#encoders[version] = encoder
    return encoder
  }
}

// biome-ignore lint/suspicious/noExplicitAny: stands for any message type
export type AnyMessage = Message<any>

export const message = <F extends Fields>(name: string, options: MessageOptions, fields: F): Message<F> =>
  new Message(name, options, fields)
