// Reads the fields that the user has chosen as columns of the list of records.
import { type Json, printJson } from '../../../base/json/value.ts'
import { ValueError } from '../../../registry/formats/schema.ts'
import { type Content, jsonOf } from './content.ts'
import { valuesAt } from './filter/compare.ts'
import type { Field } from './filter/parse.ts'

const MAX_CELL_LENGTH = 300

interface Sources {
  readonly key: Content
  readonly value: Content
  header(name: string): Buffer | null | undefined
}

/** Returns the text of each field, or null for one that the record does not have. */
export function cellsOf(fields: readonly Field[], sources: Sources): (string | null)[] {
  const parsed = new Map<Content, Json | undefined>()
  const withFields = (source: Content) => {
    if (!parsed.has(source)) parsed.set(source, read(source, true))
    return parsed.get(source)
  }
  return fields.map(({ source, path }) => {
    if (source !== 'header')
      return cellOf(valuesAt(path.length > 0 ? withFields(sources[source]) : read(sources[source], false), path))
    const bytes = sources.header(String(path[0]))
    return bytes === undefined ? null : cellOf(valuesAt(read({ bytes }, false), []))
  })
}

function read(source: Content, hasFields: boolean): Json | undefined {
  try {
    return jsonOf(source, hasFields)
  } catch (error) {
    if (error instanceof ValueError) return undefined
    throw error
  }
}

function cellOf(values: readonly Json[]): string | null {
  if (values.length === 0) return null
  const texts = values.slice(0, MAX_CELL_LENGTH).map((json) => (typeof json === 'string' ? json : printJson(json)))
  const text = texts.join(', ')
  return text.length > MAX_CELL_LENGTH ? `${text.slice(0, MAX_CELL_LENGTH)}…` : text
}
