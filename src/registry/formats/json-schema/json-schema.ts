import { isUtf8 } from 'node:buffer'
import { type Json, parseJson, printJson, shortened, withSortedKeys } from '../json.ts'
import { roundedText } from '../rounded-text.ts'
import { type Dependency, type Incompatibility, type Schema, ValueError } from '../schema.ts'
import { compare, valueBudget } from '../tasks.ts'
import { loadDocuments } from './documents.ts'
import { inclusionProblems } from './inclusion.ts'
import type { Node } from './node.ts'
import { jsonSample } from './sample.ts'
import { Validator } from './validator.ts'

const invalidValue = (problem: string) => new ValueError(`the value ${problem}`)

export class JsonSchema implements Schema {
  readonly type = 'JSON'
  readonly text: string
  readonly #root: Node

  constructor(text: string, dependencies: readonly Dependency[]) {
    const { json, root } = loadDocuments(text, dependencies)
    this.#root = root
    this.text = printJson(json)
  }

  normalText(): string {
    return printJson(withSortedKeys(parseJson(this.text, invalidValue)))
  }

  looseText(): string {
    return roundedText(this.normalText())
  }

  serialized(): string {
    return this.text
  }

  incompatibilities(writer: Schema): Incompatibility[] {
    return compare<JsonSchema>(this, writer, (other, budget) => inclusionProblems(this.#root, other.#root, budget))
  }

  validate(payload: Buffer): void {
    this.#check(this.decode(payload))
  }

  decode(payload: Buffer): Json {
    if (!isUtf8(payload)) throw invalidValue('is not UTF-8')
    return parseJson(payload.toString(), invalidValue)
  }

  encode(value: Json): Buffer {
    this.#check(value)
    return Buffer.from(printJson(value))
  }

  sample(): Json {
    return jsonSample(this.#root)
  }

  #check(value: Json): void {
    const misfit = new Validator(valueBudget()).misfit(this.#root, value)
    if (misfit !== undefined) throw new ValueError(`$${shortened(misfit.path, 300)}: ${misfit.problem}`)
  }
}
