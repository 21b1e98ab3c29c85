import type { Json } from '../json.ts'
import { roundedText } from '../rounded-text.ts'
import { type DecodeOptions, type Dependency, type Incompatibility, inReference, type Schema } from '../schema.ts'
import { compare } from '../tasks.ts'
import { decodeAvro } from './decode.ts'
import { encodeAvro } from './encode.ts'
import { AvroParser } from './parser.ts'
import { printAvro } from './printer.ts'
import { resolutionProblems } from './resolution.ts'
import { avroSample } from './sample.ts'
import type { AvroType } from './types.ts'

export class AvroSchema implements Schema {
  readonly type = 'AVRO'
  readonly text: string
  readonly #root: AvroType
  readonly #declared: ReadonlySet<string>
  readonly #referenced: ReadonlySet<string>

  constructor(text: string, dependencies: readonly Dependency[]) {
    const parser = new AvroParser()
    this.#referenced = new Set(
      dependencies.flatMap((each) => [...inReference(each, () => parser.parse(each.text)).declared]),
    )
    const { type, declared } = parser.parse(text)
    this.#root = type
    this.#declared = declared
    this.text = printAvro(type, declared, this.#referenced, false)
  }

  normalText(): string {
    return printAvro(this.#root, this.#declared, this.#referenced, true)
  }

  looseText(): string {
    return roundedText(this.normalText())
  }

  serialized(): string {
    return this.text
  }

  incompatibilities(writer: Schema): Incompatibility[] {
    return compare<AvroSchema>(this, writer, (other, budget) => resolutionProblems(this.#root, other.#root, budget))
  }

  validate(payload: Buffer): void {
    this.decode(payload)
  }

  decode(payload: Buffer, { timesAsText = false }: DecodeOptions = {}): Json {
    return decodeAvro(this.#root, payload, timesAsText)
  }

  encode(value: Json): Buffer {
    return encodeAvro(this.#root, value)
  }

  sample(): Json {
    return avroSample(this.#root)
  }
}
