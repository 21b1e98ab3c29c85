// Validates the records that a test wants to produce, and converts them to bytes. The test passes the records as
// JavaScript objects or as JSON.

import { types } from 'node:util'
import { isObject, JsonText } from '../../base/json/value.ts'
import { fromTemporal } from '../../base/temporal.ts'
import { withOriginals } from './copies.ts'
import { jsonText, RecordJsonError, refuseOpaque } from './json-text.ts'
import type { PlacedRecord } from './record-file.ts'
import { fromRecordJson } from './record-json.ts'
import { PARTS } from './stated-formats.ts'

/**
 * Record conversion yields to the event loop after this many units of work, which takes a few milliseconds. A record
 * costs 1 unit, plus 1 per header, plus 1 per 64 bytes of data.
 */
const STEP_WEIGHT = 2000
/**
 * This many bytes of data count as one unit of work, and so does each record or header. Record conversion adds up these
 * units to decide when to yield to the event loop.
 */
const BYTES_PER_WEIGHT = 64

/** Returns `records` if it is an array, and otherwise throws a TypeError. */
export function listOfRecords(records: unknown, source: string): readonly unknown[] {
  if (Array.isArray(records)) return records
  const hint = types.isPromise(records) ? ', and got a promise: await it first' : ''
  throw new TypeError(`${source} needs a list of records, such as [{ key: 'a', value: 'b' }]${hint}`)
}

/**
 * Validates and yields the records one by one. If a record is invalid, throws a TypeError that gives the record's
 * position.
 */
export function* checkedRecords(records: readonly unknown[], source: string, from = 0): Generator<PlacedRecord> {
  for (let index = from; index < records.length; index++)
    yield checkedRecord(records[index], `${source}, record ${index + 1}`)
}

/**
 * Validates all records and returns them. Throws a TypeError if a record is invalid, and gives that record's position
 * in the error message.
 */
export const recordsToWrite = (records: unknown, source: string): PlacedRecord[] => [
  ...checkedRecords(listOfRecords(records, source), source),
]

const weightOf = ({ key, value }: { key: Buffer | string | null; value: Buffer | null }): number =>
  1 + ((key?.length ?? 0) + (value?.length ?? 0)) / BYTES_PER_WEIGHT

/** Divides records into lists, each small enough to be processed without blocking the event loop for long. */
export function* inSteps(records: Iterable<PlacedRecord>): Generator<PlacedRecord[]> {
  let step: PlacedRecord[] = []
  let weight = 0
  for (const record of records) {
    step.push(record)
    weight += weightOf(record)
    for (const header of record.headers) weight += weightOf(header)
    if (weight < STEP_WEIGHT) continue
    yield step
    step = []
    weight = 0
  }
  if (step.length > 0) yield step
}

/** Calls `convert` for one record, and names the record in its errors. */
function inPlace<T>(place: string, convert: () => T): T {
  try {
    return convert()
  } catch (error) {
    throw error instanceof RecordJsonError ? new TypeError(`${place}: ${error.message}`) : error
  }
}

const checkedRecord = (record: unknown, place: string): PlacedRecord =>
  inPlace(place, () => Object.assign(fromRecordJson(recordAsJson(record)), { place }))

/** Validates records, and returns them as the JSON from which another process makes the same bytes. */
export const recordsToSend = (records: unknown, source: string): unknown[] =>
  listOfRecords(records, source).map((record, index) =>
    inPlace(`${source}, record ${index + 1}`, () => {
      const json = recordAsJson(record)
      fromRecordJson(json)
      return json
    }),
  )

/**
 * Converts a record to its JSON form, in which keys, values and headers are strings. A plain string or byte array is
 * taken as the record's value, so `'a'` becomes `{ value: 'a' }`.
 */
function recordAsJson(record: unknown): unknown {
  if (typeof record === 'string' || ArrayBuffer.isView(record)) return encoded('value', record)
  if (!isObject(record)) return record
  refuseOpaque(record, 'record')
  const fields = { ...withOriginals(record) }
  if ('bytes' in fields) delete fields.bytes
  const { headers, timestamp } = fields
  refuseOpaque(headers, 'headers')
  if (timestamp !== undefined)
    fields.timestamp = types.isDate(timestamp) ? timestamp.getTime() : fromTemporal('timestamp', 'time', timestamp)
  for (const name of PARTS) {
    const data = fields[name]
    if (data === undefined || data === null || typeof data === 'string') continue
    if (!types.isAnyArrayBuffer(data) && !ArrayBuffer.isView(data)) refuseOpaque(data, name)
    if (!(name === 'key' ? fields.keyEncoding : fields.valueEncoding)) Object.assign(fields, encoded(name, data))
  }
  if (headers !== undefined) fields.headers = headersAsJson(headers)
  return fields
}

function headersAsJson(headers: unknown): unknown {
  const listed = isObject(headers)
    ? Object.entries(headers).flatMap(([name, values]) => [values].flat().map((one) => ({ key: name, value: one })))
    : headers
  if (!Array.isArray(listed)) return listed
  return listed.map((header, index) => {
    if (!isObject(header) || header.valueEncoding) return header
    const { value, valueEncoding } = encoded('value', header.value, `headers[${index}].value`)
    return { ...header, value, ...(valueEncoding === 'base64' && { valueEncoding }) }
  })
}

function encoded(name: string, data: unknown, field = name): Record<string, unknown> {
  if (data === undefined || data === null || typeof data === 'string') return { [name]: data }
  const view = types.isAnyArrayBuffer(data) ? new Uint8Array(data) : data
  if (!ArrayBuffer.isView(view))
    return { [name]: data instanceof JsonText ? data.text : jsonText(data, field), [`${name}Encoding`]: 'json' }
  const bytes = Buffer.from(view.buffer, view.byteOffset, view.byteLength)
  return { [name]: bytes.toString('base64'), [`${name}Encoding`]: 'base64' }
}
