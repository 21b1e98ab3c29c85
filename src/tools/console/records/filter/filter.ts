// Combines the criteria of a search. A record matches if it meets all criteria.
import { headersOf, type LazyRecord } from '../../../../../protocol/records/lazy-record.ts'
import { ValueError } from '../../../../registry/formats/schema.ts'
import { FieldSearch, type Verdict } from './by-field.ts'
import { TextSearch } from './by-text.ts'
import { type Content, type Contents, type Steps, shownInteger, textOf } from './contents.ts'
import type { Hit } from './marks.ts'
import { parseFilter } from './parse.ts'

const UNREAD: Content = { bytes: null }
/** Limits the time of a scan of a whole batch. */
const MAX_SOUGHT_BYTES = 256

export interface Criteria {
  /** A record matches if its whole key, either as stored or as shown on the page, equals this text. */
  readonly key?: string | undefined
  /** A record matches if its key has exactly these bytes. */
  readonly keyBytes?: Buffer | undefined
  /** A record matches if it has a header with this name and exactly this value, or a `traceparent` of the same trace. */
  readonly header?: { readonly name: string; readonly value: string } | undefined
  /** A record matches if its key, its value or a header contains this text. The search ignores case. */
  readonly text?: string | undefined
  /** A filter expression that compares fields of the record, such as `status = SHIPPED`. */
  readonly where?: string | undefined
}

/** Tests a record against the search criteria, and adds the location of each match to `hits`. */
export type RecordTest = (record: LazyRecord, hits: Hit[]) => Steps<Verdict>

/** Returns a filter for records, or undefined if no criterion is given. @throws HttpError for an invalid criterion */
export function filterOf({ key, text, where, ...rest }: Criteria, contents: Contents): Filter | undefined {
  const exact = exactOf(rest)
  const byText = text ? new TextSearch(text) : undefined
  const byField = where?.trim() ? new FieldSearch(parseFilter(where)) : undefined
  return key === undefined && !exact && !byText && !byField
    ? undefined
    : new Filter(key, exact, byText, byField, contents)
}

/** The criteria that compare stored bytes. A batch that lacks `bytes` has no match. */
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

function exactOf({ keyBytes, header }: Criteria): Exact | undefined {
  const hasKey = ({ key }: LazyRecord) => keyBytes === undefined || key?.equals(keyBytes) === true
  if (header === undefined) return keyBytes && { bytes: keyBytes, test: hasKey }
  const traceId = /traceparent$/i.test(header.name) ? traceIdOf(header.value) : undefined
  const [name, value] = [Buffer.from(header.name), Buffer.from(traceId ?? header.value)]
  const isWanted = (bytes: Buffer) =>
    traceId === undefined
      ? bytes.equals(value)
      : traceIdOf(bytes.toString('latin1', 0, TRACE_PARENT_LENGTH)) === traceId
  const hasHeader = (record: LazyRecord) => {
    for (const one of headersOf(record)) if (one.key.equals(name) && one.value && isWanted(one.value)) return true
    return false
  }
  return { bytes: value, test: (record) => hasKey(record) && hasHeader(record) }
}

export class Filter {
  readonly #key: { readonly text: string; readonly bytes: Buffer } | undefined
  readonly #exact: Exact | undefined
  readonly #byText: TextSearch | undefined
  readonly #byField: FieldSearch | undefined
  readonly #contents: Contents

  constructor(
    key: string | undefined,
    exact: Exact | undefined,
    byText: TextSearch | undefined,
    byField: FieldSearch | undefined,
    contents: Contents,
  ) {
    this.#key = key === undefined ? undefined : { text: key, bytes: Buffer.from(key) }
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
  *testOf(records: Buffer): Steps<RecordTest | undefined> {
    const [key, byText] = [this.#key, this.#byText]
    const { hasSchemas } = this.#contents
    const isKeyStored = key && !hasSchemas && !/^-?\d+$/.test(key.text) && key.bytes.length <= MAX_SOUGHT_BYTES
    if (isKeyStored && !records.includes(key.bytes)) return undefined
    if (this.#exact && !records.includes(this.#exact.bytes.subarray(0, MAX_SOUGHT_BYTES))) return undefined
    const isInBatch = byText !== undefined && (yield* byText.inBytes(records)) !== undefined
    if (byText && !isInBatch && !hasSchemas && !byText.readsBinary) return undefined
    return (record, hits) => this.#test(record, hits, isInBatch)
  }

  *#test(record: LazyRecord, hits: Hit[], isInBatch: boolean): Steps<Verdict> {
    const [byText, byField] = [this.#byText, this.#byField]
    if (this.#exact?.test(record) === false) return false
    try {
      const needsKey = this.#key || byText || byField?.sources.has('key')
      const key = needsKey ? yield* this.#contents.read(record, 'key') : UNREAD
      const ofKey = this.#hasKey(key)
      if (ofKey === false) return false
      const value = byText || byField?.sources.has('value') ? yield* this.#contents.read(record, 'value') : UNREAD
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

  #hasKey(key: Content): Verdict {
    if (this.#key === undefined || key.bytes?.equals(this.#key.bytes)) return true
    const { text } = this.#key
    if (key.decoded !== undefined) return key.decoded === text || textOf(key) === text
    return key.problem ?? (key.bytes !== null && shownInteger(key.bytes)?.toString() === text)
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
