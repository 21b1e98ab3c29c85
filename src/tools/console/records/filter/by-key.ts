// Tests whether the whole key of a record is a given text, as it is stored or as it is shown.
import {
  isList,
  isObject,
  type Json,
  parseJson,
  printBounded,
  printJson,
  withSortedKeys,
} from '../../../../registry/formats/json.ts'
import { ValueError } from '../../../../registry/formats/schema.ts'
import { bytesOfHex, startsLikeJson } from '../../../records/appearance.ts'
import { connectPayloadOf } from '../../../records/kafka-connect.ts'
import { type Content, integerIn, invalid, isShownAsHex, jsonOf, MAX_DECODED_BYTES } from '../content.ts'
import type { Verdict } from './by-field.ts'

const JSON_STARTS = Buffer.from('{[" \t\r\n')

/** White space, escapes and the order of fields make no difference. */
const normalText = (json: Json): string => printBounded(withSortedKeys(json), invalid)

function unlessInvalid<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch (error) {
    if (error instanceof ValueError) return undefined
    throw error
  }
}

export class KeySearch {
  /** Bytes that each matching key has, unless it is decoded. Undefined if there are none. */
  readonly sought: Buffer | undefined
  readonly #text: string | undefined
  readonly #bytes: readonly Buffer[]
  readonly #binary: Uint8Array | undefined
  readonly #normalText: string | undefined
  readonly #mayBeInteger: boolean

  /** A key matches if it is shown as `text`, or has the bytes `stored`. */
  constructor(text: string | undefined, stored?: Buffer) {
    this.#text = text
    this.#bytes = [...(stored ? [stored] : []), ...(text === undefined ? [] : [Buffer.from(text)])]
    this.#binary = bytesOfHex(text ?? '')
    this.#mayBeInteger = /^-?\d+$/.test(text ?? '')
    this.#normalText =
      text && startsLikeJson(text) ? unlessInvalid(() => normalText(parseJson(text, invalid))) : undefined
    const [first, second = first] = this.#bytes
    const hasOneForm = !this.#binary && !this.#mayBeInteger && this.#normalText === undefined && first!.equals(second!)
    this.sought = hasOneForm ? first : undefined
  }

  test(key: Content): Verdict {
    const { bytes, decoded, problem } = key
    if (bytes === null) return false
    for (const wanted of this.#bytes) if (bytes.equals(wanted)) return true
    if (this.#text === undefined) return false
    if (decoded !== undefined) return this.#isShownAs(decoded)
    if (this.#binary && bytes.equals(this.#binary) && isShownAsHex(key)) return true
    if (problem !== undefined) return problem
    if (this.#mayBeInteger && integerIn(key)?.toString() === this.#text) return true
    if (!JSON_STARTS.includes(bytes[0] ?? 0)) return false
    const json = bytes.length > MAX_DECODED_BYTES ? undefined : connectPayloadOf(bytes)
    if (json !== undefined && this.#isShownAs(json)) return true
    return this.#normalText !== undefined && unlessInvalid(() => normalText(jsonOf(key, true))) === this.#normalText
  }

  #isShownAs(json: Json): boolean {
    if (json === this.#text) return true
    if (this.#normalText !== undefined) return normalText(json) === this.#normalText
    return typeof json !== 'string' && !isObject(json) && !isList(json) && printJson(json) === this.#text
  }
}
