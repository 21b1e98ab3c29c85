// Tests records against a parsed filter, such as `status = SHIPPED and header.source = checkout`.
import { headersOf, type LazyRecord } from '../../../../../protocol/records/lazy-record.ts'
import { isObject, type Json, printJson } from '../../../../base/json/value.ts'
import { ValueError } from '../../../../registry/formats/schema.ts'
import { shownText } from '../../../records/appearance.ts'
import { type Content, jsonOf, textOf } from '../content.ts'
import { anyCase, escaped, testOf, valuesAt } from './compare.ts'
import type { Hit, Place } from './marks.ts'
import type { Comparison, Condition } from './parse.ts'

/**
 * The most headers that a filter will search in one record. For a record with more headers, the filter reports an
 * error.
 */
const MAX_COMPARED_HEADERS = 10_000

/**
 * The result of testing a record against a filter: true if it matches, false if not, or an error message if the record
 * could not be read.
 */
export type Verdict = boolean | string

/** A record that a filter is testing. Its key and its value are parsed at most once. */
interface Candidate {
  readonly record: LazyRecord
  readonly key: Content
  readonly value: Content
  readonly hits: Hit[]
  readonly parsed: { key?: Json | ValueError; value?: Json | ValueError }
}

type Test = (candidate: Candidate) => Verdict

export class FieldSearch {
  /** The parts of a record (`key`, `value` or `header`) that the filter looks at. */
  readonly sources = new Set<Comparison['source']>()
  /**
   * Maps each field in the filter to whether any record searched so far contains that field. A field that is never
   * found is probably a typo.
   */
  readonly found = new Map<string, boolean>()
  readonly test: Test

  constructor(condition: Condition) {
    this.test = this.#testOf(condition)
  }

  #testOf(condition: Condition): Test {
    if (condition.kind === 'comparison') return this.#comparison(condition)
    if (condition.kind === 'not') {
      const test = this.#testOf(condition.term)
      return (candidate) => {
        const verdict = test({ ...candidate, hits: [] })
        return typeof verdict === 'string' ? verdict : !verdict
      }
    }
    const tests = condition.terms.map((term) => this.#testOf(term))
    // The value that short-circuits the condition: true for `or`, false for `and`. One term with this value decides the
    // result, even if other terms cannot be evaluated.
    const deciding = condition.kind === 'or'
    return (candidate) => {
      const earlierHits = candidate.hits.length
      let result: Verdict = !deciding
      for (const test of tests) {
        const verdict = test(candidate)
        if (verdict !== !deciding) result = verdict
        if (verdict === deciding) break
      }
      if (result !== true) candidate.hits.length = earlierHits
      return result
    }
  }

  #comparison(comparison: Comparison): Test {
    const { field, source, path } = comparison
    this.sources.add(source)
    const test = testOf(comparison)
    const header = source === 'header' ? String(path[0]) : null
    const headerName = Buffer.from(header ?? '')
    const compare = (content: Content, values: readonly Json[], hits: Hit[]): boolean => {
      if (values.length > 0) this.found.set(field, true)
      const value = values.find((each) => test(each, content.isAvro))
      if (value !== undefined) hits.push({ part: source, header, locate: () => placeOf(content, comparison, value) })
      return value !== undefined
    }
    return (candidate) => {
      try {
        const { record, hits } = candidate
        const contents = source === 'header' ? headersNamed(record, headerName) : [candidate[source]]
        let isAbsent = true
        for (const content of contents) {
          const values =
            source === 'header' || path.length === 0 ? wholeValues(content) : valuesAt(parsed(candidate, source), path)
          if (compare(content, values, hits)) return true
          isAbsent &&= values.length === 0
        }
        if (!this.found.has(field)) this.found.set(field, false)
        // A field that the record does not have counts as null.
        return isAbsent && test(null)
      } catch (error) {
        if (error instanceof ValueError) return error.message
        throw error
      }
    }
  }
}

/** JSON text with escapes is compared as it is stored, and as it is shown. */
function wholeValues(content: Content): Json[] {
  const whole = jsonOf(content, false)
  const shown = typeof whole === 'string' && content.decoded === undefined ? shownText(whole) : whole
  return valuesAt(shown === whole ? whole : [shown, whole], [])
}

/** Returns a record's key or value as JSON, and caches the result. Throws a ValueError if the data cannot be parsed. */
function parsed(candidate: Candidate, source: 'key' | 'value'): Json {
  try {
    candidate.parsed[source] ??= jsonOf(candidate[source], true)
  } catch (error) {
    if (!(error instanceof ValueError)) throw error
    candidate.parsed[source] = error
  }
  const json = candidate.parsed[source]
  if (json instanceof ValueError) throw json
  return json
}

/** Returns the values of a record's headers with this name. Throws a ValueError if the record has too many headers. */
function headersNamed(record: LazyRecord, name: Buffer): Content[] {
  if (record.headerCount > MAX_COMPARED_HEADERS)
    throw new ValueError(`it has more than ${MAX_COMPARED_HEADERS} headers`)
  const contents: Content[] = []
  for (const { key, value } of headersOf(record)) if (key.equals(name)) contents.push({ bytes: value })
  return contents
}

/**
 * Returns the position of the matched field in the displayed text of a key, value or header, so that the page can
 * highlight it. Returns an empty range if the field cannot be located.
 */
function placeOf(content: Content, { source, path, operator, value: wanted }: Comparison, value: Json): Place {
  const text = textOf(content)
  const name = source === 'header' ? undefined : path.findLast((step) => typeof step === 'string')
  const from = name === undefined ? 0 : Math.max(0, text.indexOf(JSON.stringify(name)))
  const find = (pattern: RegExp) => {
    const found = pattern.exec(text.slice(from))
    return found && { text, start: from + found.index, end: from + found.index + found[0].length }
  }
  const nothing = { text, start: from, end: from }
  if (operator === 'contains') return find(anyCase(wanted)) ?? nothing
  if (name === undefined && !isObject(content.decoded)) return { text, start: 0, end: text.length }
  const printed = printJson(value)
  if (printed.length > 1000) return nothing
  const literal = `${escaped(printed)}(?![\\d.])`
  return (
    find(new RegExp(`${escaped(JSON.stringify(name ?? ''))}\\s*:\\s*${literal}`)) ??
    find(new RegExp(literal)) ??
    nothing
  )
}
