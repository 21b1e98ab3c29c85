// Searches the key, the value and the headers of a record for a string.
import { headersOf, type LazyRecord } from '../../../../../protocol/records/lazy-record.ts'
import { HttpError } from '../../../../http/routes.ts'
import { bytesOfHex, hex, startsLikeJson, unescaped } from '../../../records/appearance.ts'
import { type Content, integerIn, isShownAsHex, textOf } from '../content.ts'
import { MAX_HEADER_BYTES } from '../kept.ts'
import { RECORDS_PER_STEP } from '../pace.ts'
import { BytePatterns } from './byte-patterns.ts'
import { anyCase } from './compare.ts'
import type { Steps } from './contents.ts'
import type { Hit, Place } from './marks.ts'
import { avroTimestampsOf } from './times.ts'

/** The maximum length of a search text. This limit bounds the work that matching does for each byte of a record. */
const MAX_TEXT_LENGTH = 200

/** A long value is searched in chunks of this many bytes. */
const WINDOW_BYTES = 256 * 1024
/**
 * A long value is searched in chunks. The chunks overlap by more than the longest possible match, so that no match is
 * lost at a boundary. Because the search ignores case, one character of the search text can match up to 12 bytes, which
 * is rounded up to 16 here.
 */
const OVERLAP_BYTES = 16 * MAX_TEXT_LENGTH
/** How many bytes to decode on each side of a match. This is plenty for the excerpt shown in the search results. */
const CONTEXT_BYTES = 1024

type Locate = Hit['locate']

export class TextSearch {
  readonly #inText: RegExp
  readonly #inBytes: BytePatterns
  readonly #asTimestamp: RegExp | undefined
  readonly #mayBeInteger: boolean
  /**
   * If the search text consists of hex bytes, such as `ff fe`, this field holds those bytes. The page shows binary data
   * in that notation.
   */
  readonly #hexBytes: Uint8Array | undefined

  /** Prepares a case-insensitive search for `text`. Throws an HttpError with status 400 if the text is too long. */
  constructor(text: string) {
    if (text.length > MAX_TEXT_LENGTH)
      throw new HttpError(400, `The text to find has at most ${MAX_TEXT_LENGTH} characters.`)
    this.#inText = anyCase(text)
    this.#inBytes = new BytePatterns(text)
    this.#asTimestamp = avroTimestampsOf(text)
    this.#mayBeInteger = /^-?\d+$/.test(text)
    this.#hexBytes = bytesOfHex(text)
  }

  /**
   * True if the search text looks like an integer or like hex digits. The console displays binary data in those forms,
   * so binary data must then be searched too.
   */
  get readsBinary(): boolean {
    return this.#mayBeInteger || this.#hexBytes !== undefined
  }

  /** Looks for the search text in raw UTF-8 bytes, ignoring case. Returns the byte range of the first match. */
  *inBytes(bytes: Buffer): Steps<readonly [start: number, end: number] | undefined> {
    for (let at = 0; at < bytes.length; at += WINDOW_BYTES) {
      if (at > 0) yield
      const found = this.#inBytes.exec(bytes.toString('latin1', at, at + WINDOW_BYTES + OVERLAP_BYTES))
      if (found) return [at + found.index, at + found.index + found[0].length]
    }
    return undefined
  }

  /**
   * Looks for the search text in a key, value or header value. Searches both the raw bytes and the form that the
   * console displays, such as decoded Avro.
   * @param isInBatch whether the text may occur in the raw bytes of the batch. If false, only the displayed form is
   *   searched.
   */
  *inContent(content: Content, isInBatch: boolean): Steps<Locate | undefined> {
    const { bytes, decoded } = content
    if (bytes === null) return undefined
    if (decoded !== undefined || (this.#mayBeInteger && integerIn(content) !== undefined)) {
      const text = textOf(content)
      const found = this.#inText.exec(text) ?? (content.isAvro ? this.#asTimestamp?.exec(text) : null)
      if (found) return () => ({ text, start: found.index, end: found.index + found[0].length })
    }
    const range = isInBatch ? yield* this.inBytes(bytes) : undefined
    if (range) return () => around(bytes, ...range, isJson(bytes) ? (some) => unescaped(readable(some)) : readable)
    const start = this.#hexBytes && decoded === undefined ? bytes.indexOf(this.#hexBytes) : -1
    if (start < 0 || !isShownAsHex(content)) return undefined
    return () => around(bytes, start, start + this.#hexBytes!.length, (some) => (some.length ? `${hex(some)} ` : ''))
  }

  *inHeaders(record: LazyRecord, isInBatch: boolean): Steps<Hit | undefined> {
    if (record.headerCount === 0) return undefined
    if (!this.readsBinary && !(isInBatch && (yield* this.inBytes(record.headerBytes)))) return undefined
    let count = 0
    for (const { key, value } of headersOf(record)) {
      const locate =
        (yield* this.inContent({ bytes: value }, isInBatch)) ??
        // The search text may also occur in the header's name. In that case, the search result shows the start of the
        // header's value as its excerpt.
        ((yield* this.inBytes(key)) && (() => around(value ?? Buffer.alloc(0), 0, 0, readable)))
      if (locate) return { part: 'header', header: key.toString('utf8', 0, MAX_HEADER_BYTES), locate }
      if (++count % RECORDS_PER_STEP === 0) yield
    }
    return undefined
  }
}

const readable = (bytes: Buffer): string => bytes.toString().replace(/[^\P{Cc}\s]|\ufffd/gu, '·')

const isJson = (bytes: Buffer): boolean => startsLikeJson(bytes.toString('latin1', 0, CONTEXT_BYTES))

function around(bytes: Buffer, start: number, end: number, print: (bytes: Buffer) => string): Place {
  const before = print(bytes.subarray(Math.max(0, start - CONTEXT_BYTES), start))
  const match = print(bytes.subarray(start, end))
  const text = before + match + print(bytes.subarray(end, end + CONTEXT_BYTES))
  return { text, start: before.length, end: before.length + match.length }
}
