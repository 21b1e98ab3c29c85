// The checks of what `topic()` writes and reads.
import { isObject } from '../../base/json/value.ts'
import { listed } from '../../base/words.ts'
import { listOfRecords } from '../records/given-records.ts'
import type { SchemaIssue, StandardSchema } from './topic-types.ts'

/** @throws TypeError if an item is a bare value, and no record */
export function recordsWithValues(given: unknown, source: string): Record<string, unknown>[] {
  return listOfRecords(given, source).map((record, index) => {
    if (isObject(record) && record.value !== undefined) return record
    throw new TypeError(
      `${source}, record ${index + 1}: put the object under "value", as in { key: '17', value: { cents: 500 } }`,
    )
  })
}

/** Returns what a schema makes of the data. @throws TypeError that begins with `place` */
export async function fitted(schema: StandardSchema, data: unknown, place: string): Promise<unknown> {
  const result = await schema['~standard'].validate(data)
  if (result.issues) throw new TypeError(`${place} does not fit the schema: ${listed(result.issues.map(issueText))}`)
  return result.value
}

function issueText({ message, path = [] }: SchemaIssue): string {
  const place = path.map((step) => String(typeof step === 'object' ? step.key : step)).join('.')
  return place === '' ? message : `${place}: ${message}`
}
