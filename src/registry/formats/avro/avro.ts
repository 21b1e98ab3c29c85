import { listed } from '../../../base/words.ts'
import { type Json, shown } from '../json.ts'
import { roundedText } from '../rounded-text.ts'
import {
  type DecodeOptions,
  type Dependency,
  type EncodeOptions,
  type Incompatibility,
  inReference,
  type Schema,
  ValueError,
} from '../schema.ts'
import { compare } from '../tasks.ts'
import { decodeAvro } from './decode.ts'
import { encodeAvro } from './encode.ts'
import { AvroParser } from './parser.ts'
import { printAvro } from './printer.ts'
import { resolutionProblems } from './resolution.ts'
import { avroSample } from './sample.ts'
import { type AvroType, nameOf, simpleName } from './types.ts'

export class AvroSchema implements Schema {
  readonly type = 'AVRO'
  readonly text: string
  readonly #root: AvroType
  readonly #types: ReadonlyMap<string, AvroType>
  readonly #declared: ReadonlySet<string>
  readonly #referenced: ReadonlySet<string>

  constructor(text: string, dependencies: readonly Dependency[]) {
    const parser = new AvroParser()
    this.#referenced = new Set(
      dependencies.flatMap((each) => [...inReference(each, () => parser.parse(each.text)).declared]),
    )
    const { type, declared } = parser.parse(text)
    this.#root = type
    this.#types = parser.types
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

  decode(payload: Buffer, { timesAsText = false, bare }: DecodeOptions = {}): Json {
    return decodeAvro(this.#typeOf(bare?.message), payload, timesAsText)
  }

  encode(value: Json, { bare }: EncodeOptions = {}): Buffer {
    return encodeAvro(this.#typeOf(bare?.message), value)
  }

  sample(message?: string): Json {
    return avroSample(this.#types.get(message ?? '') ?? this.#root)
  }

  /** Returns the names of the records if the schema is a union of several, as a file that only lists types is. */
  get listedRecords(): string[] {
    const records = this.#root.kind === 'union' ? this.#root.branches.filter(({ kind }) => kind === 'record') : []
    return records.length > 1 ? records.map(nameOf) : []
  }

  messageNamed(name: string): string {
    const all = [...this.#types.keys()]
    const found = this.#types.has(name) ? [name] : all.filter((full) => simpleName(full) === name)
    if (found.length === 1) return found[0]!
    const problem = found.length > 1 ? 'several types have the name' : 'the schema has no type'
    throw new ValueError(`${problem} ${shown(name)}; choose one of ${listed(found.length > 1 ? found : all)}`)
  }

  #typeOf(name: string | undefined): AvroType {
    return name === undefined ? this.#root : (this.#types.get(name) ?? this.#types.get(this.messageNamed(name))!)
  }
}
