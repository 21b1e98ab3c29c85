// Validates the records that a test wants to produce, and converts them to bytes. The test passes the records as
// JavaScript objects or as JSON.

import { types } from 'node:util'
import type { PlacedRecord } from '../../base/json/record-file.ts'
import { fromRecordJson, RecordJsonError, refuseOpaque } from '../../base/json/record-json.ts'
import { isObject } from '../../base/json/value.ts'
import type { StoredMessage } from './types.ts'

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

/** Divides records into lists, each small enough to be processed without blocking the event loop for long. */
export function* inSteps(records: Iterable<PlacedRecord>): Generator<PlacedRecord[]> {
  let step: PlacedRecord[] = []
  let weight = 0
  for (const record of records) {
    step.push(record)
    for (const { key, value } of [record, ...record.headers])
      weight += 1 + ((key?.length ?? 0) + (value?.length ?? 0)) / BYTES_PER_WEIGHT
    if (weight < STEP_WEIGHT) continue
    yield step
    step = []
    weight = 0
  }
  if (step.length > 0) yield step
}

const MAX_WARNINGS = 100
const warned = new Set<string>()

function warnOnce(problem: string, place: string): void {
  if (warned.has(problem) || warned.size === MAX_WARNINGS) return
  warned.add(problem)
  process.emitWarning(`${place}: ${problem}`, 'OdradekWarning')
}

function checkedRecord(record: unknown, place: string): PlacedRecord {
  try {
    return { ...fromRecordJson(recordAsJson(record), (problem) => warnOnce(problem, place)), place }
  } catch (error) {
    throw error instanceof RecordJsonError ? new TypeError(`${place}: ${error.message}`) : error
  }
}

/**
 * Converts a record to its JSON form: an object without byte arrays or dates. A plain string or byte array is taken as
 * the record's value, so `'a'` becomes `{ value: 'a' }`.
 */
export function recordAsJson(record: unknown): unknown {
  if (typeof record === 'string' || ArrayBuffer.isView(record)) return encoded('value', record)
  if (!isObject(record)) return record
  refuseOpaque(record, 'record')
  const { bytes, ...fields } = record as Record<string, unknown> & Partial<Pick<StoredMessage, 'bytes'>>
  const { key, value, headers, timestamp } = { ...fields, ...bytes } as Record<string, unknown>
  refuseOpaque(headers, 'headers')
  const listed = isObject(headers)
    ? Object.entries(headers).flatMap(([name, values]) => [values].flat().map((one) => ({ key: name, value: one })))
    : headers
  const encodedHeader = (header: unknown) =>
    isObject(header) ? { ...header, ...encoded('value', header.value) } : header
  return {
    ...fields,
    ...encoded('key', key),
    ...encoded('value', value),
    headers: Array.isArray(listed) ? listed.map(encodedHeader) : listed,
    timestamp: types.isDate(timestamp) ? timestamp.getTime() : timestamp,
  }
}

function encoded(field: string, data: unknown): Record<string, unknown> {
  const view = types.isAnyArrayBuffer(data) ? new Uint8Array(data) : data
  if (!ArrayBuffer.isView(view)) return { [field]: data }
  const bytes = Buffer.from(view.buffer, view.byteOffset, view.byteLength)
  return { [field]: bytes.toString('base64'), [`${field}Encoding`]: 'base64' }
}
