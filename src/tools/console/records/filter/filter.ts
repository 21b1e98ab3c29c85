// Combines the criteria of a search. A record matches if it meets all criteria.
import { headersOf, type LazyRecord } from '../../../../../protocol/records/lazy-record.ts'
import { ValueError } from '../../../../registry/formats/schema.ts'
import type { RecordPart } from '../../../../registry/records/framing.ts'
import { shownInteger } from '../../../records/guesses.ts'
import type { Content } from '../content.ts'
import { FieldSearch, type Verdict } from './by-field.ts'
import { KeySearch } from './by-key.ts'
import { TextSearch } from './by-text.ts'
import type { Contents, PartReader, Steps } from './contents.ts'
import type { Hit } from './marks.ts'
import { parseFilter } from './parse.ts'

const UNREAD: Content = { bytes: null }
const NOT_NEEDED: PartReader = { mayDecode: false, read: () => UNREAD }
/** Limits the time of a scan of a whole batch. */
const MAX_SOUGHT_BYTES = 256

export interface Criteria {
  /** A record matches if its whole key, either as stored or as shown on the page, equals this text. */
  readonly key?: string | undefined
  /** A record matches if its key has exactly these bytes. With `key`, it needs to meet only one of the two. */
  readonly keyBytes?: Buffer | undefined
  /** A record matches if it has a header with this name and this value, as bytes or as a binary integer, or a `traceparent` of the same trace. Without a value, any value matches. */
  readonly header?: { readonly name: string; readonly value?: string | undefined } | undefined
  /** A record matches if its key, its value or a header contains this text. The search ignores case. */
  readonly text?: string | undefined
  /** A filter expression that compares fields of the record, such as `status = SHIPPED`. */
  readonly where?: string | undefined
}

/** Tests a record against the search criteria, and adds the location of each match to `hits`. */
export type RecordTest = (record: LazyRecord, hits: Hit[]) => Steps<Verdict>

/** Returns a filter for records, or undefined if no criterion is given. @throws HttpError for an invalid criterion */
export function filterOf({ key, keyBytes, header, text, where }: Criteria, contents: Contents): Filter | undefined {
  const byKey = key === undefined && keyBytes === undefined ? undefined : new KeySearch(key, keyBytes)
  const exact = header && exactOf(header)
  const byText = text ? new TextSearch(text) : undefined
  const byField = where?.trim() ? new FieldSearch(parseFilter(where)) : undefined
  return byKey || exact || byText || byField ? new Filter(byKey, exact, byText, byField, contents) : undefined
}

/** The criterion of a header. A batch that lacks `bytes` has no match. */
interface Exact {
  readonly bytes: Buffer
  test(record: LazyRecord): boolean
}

/** W3C Trace Context: a version, the trace id, and a span id that is new with each hop. */
const TRACE_PARENT = /^(?:[\da-f]{2}-([\da-f]{32})-[\da-f]{16}-[\da-f]{2}|([\da-f]{32})$)/
const TRACE_PARENT_LENGTH = 55

/** Returns the trace id of a `traceparent`, which may also be given alone. */
function traceIdOf(text: string): string | undefined {
  const [, within, alone] = TRACE_PARENT.exec(text) ?? []
  return within ?? alone
}

function exactOf({ name, value }: NonNullable<Criteria['header']>): Exact {
  if (value !== undefined) return exactValueOf({ name, value })
  const bytes = Buffer.from(name)
  return { bytes, test: (record) => hasHeader(record, bytes, () => true) }
}

function hasHeader(record: LazyRecord, name: Buffer, isWanted: (value: Buffer | null) => boolean): boolean {
  for (const one of headersOf(record)) if (one.key.equals(name) && isWanted(one.value)) return true
  return false
}

function exactValueOf(header: { readonly name: string; readonly value: string }): Exact {
  const traceId = /traceparent$/i.test(header.name) ? traceIdOf(header.value) : undefined
  const [name, value] = [Buffer.from(header.name), Buffer.from(traceId ?? header.value)]
  const mayBeInteger = /^-?\d+$/.test(header.value)
  const isWanted = (bytes: Buffer) =>
    traceId === undefined
      ? bytes.equals(value) || (mayBeInteger && shownInteger(bytes)?.toString() === header.value)
      : traceIdOf(bytes.toString('latin1', 0, TRACE_PARENT_LENGTH)) === traceId
  const test = (record: LazyRecord) => hasHeader(record, name, (bytes) => bytes !== null && isWanted(bytes))
  return { bytes: mayBeInteger ? name : value, test }
}

export class Filter {
  readonly #byKey: KeySearch | undefined
  readonly #exact: Exact | undefined
  readonly #byText: TextSearch | undefined
  readonly #byField: FieldSearch | undefined
  readonly #contents: Contents

  constructor(
    byKey: KeySearch | undefined,
    exact: Exact | undefined,
    byText: TextSearch | undefined,
    byField: FieldSearch | undefined,
    contents: Contents,
  ) {
    this.#byKey = byKey
    this.#exact = exact
    this.#byText = byText
    this.#byField = byField
    this.#contents = contents
  }

  /** True if the request has used up its budget for decoding, and must leave further records to the next request. */
  get isSpent(): boolean {
    return this.#contents.isSpent
  }

  /** The fields that the filter has looked up so far, and whether any record had them. */
  get fields(): { name: string; isFound: boolean }[] {
    return Array.from(this.#byField?.found ?? [], ([name, isFound]) => ({ name, isFound }))
  }

  /**
   * Returns a function that tests each record of a batch against the filter. Returns undefined if a scan of the batch's
   * decompressed bytes shows that no record can match.
   */
  *testOf(topic: string, records: Buffer): Steps<RecordTest | undefined> {
    const byText = this.#byText
    const lacks = (bytes: Buffer | undefined) => bytes && !records.includes(bytes.subarray(0, MAX_SOUGHT_BYTES))
    if (lacks(this.#exact?.bytes)) return undefined
    const readerOf = (part: RecordPart) =>
      byText || this.#byField?.sources.has(part) || (part === 'key' && this.#byKey)
        ? this.#contents.readerOf(topic, records, part)
        : NOT_NEEDED
    const keys = readerOf('key')
    if (!keys.mayDecode && lacks(this.#byKey?.sought)) return undefined
    const values = readerOf('value')
    const isInBatch = byText !== undefined && (yield* byText.inBytes(records)) !== undefined
    if (byText && !isInBatch && !keys.mayDecode && !values.mayDecode && !byText.readsBinary) return undefined
    return (record, hits) => this.#test(record, hits, keys, values, isInBatch)
  }

  *#test(record: LazyRecord, hits: Hit[], keys: PartReader, values: PartReader, isInBatch: boolean): Steps<Verdict> {
    const [byText, byField] = [this.#byText, this.#byField]
    if (this.#exact?.test(record) === false) return false
    try {
      const keyRead = keys.read(record)
      const key = 'bytes' in keyRead ? keyRead : yield* keyRead
      const ofKey = this.#byKey?.test(key) ?? true
      if (ofKey === false) return false
      const valueRead = values.read(record)
      const value = 'bytes' in valueRead ? valueRead : yield* valueRead
      if (byField) this.#contents.countTime()
      const ofFields = byField?.test({ record, key, value, hits, parsed: {} }) ?? true
      if (ofFields === false) return false
      const ofText = byText ? yield* findText(byText, { record, key, value }, hits, isInBatch) : true
      if (ofText === false) return false
      return ofKey !== true ? ofKey : ofFields !== true ? ofFields : ofText
    } catch (error) {
      if (error instanceof ValueError) return error.message
      throw error
    }
  }
}

function* findText(
  byText: TextSearch,
  parts: { readonly record: LazyRecord; readonly key: Content; readonly value: Content },
  hits: Hit[],
  isInBatch: boolean,
): Steps<Verdict> {
  const earlierHits = hits.length
  for (const part of ['key', 'value'] as const) {
    const content = parts[part]
    if (!isInBatch && content.decoded === undefined && !byText.readsBinary) continue
    const locate = yield* byText.inContent(content, isInBatch)
    if (locate) hits.push({ part, header: null, locate })
  }
  if (hits.length > earlierHits) return true
  const inHeader = yield* byText.inHeaders(parts.record, isInBatch)
  if (inHeader === undefined) return parts.value.problem ?? parts.key.problem ?? false
  hits.push(inHeader)
  return true
}
