import { HttpError } from './routes.ts'

/** A field of a body, or a parameter of a query. */
export interface Field {
  /** An integer is 0 or more. */
  readonly type: 'string' | 'integer' | 'number' | 'boolean'
  readonly doc: string
  readonly required?: boolean
}

export type Fields = Readonly<Record<string, Field>>

/** @throws HttpError for a field that is unknown, missing or of another type */
export function checkedBody(fields: Fields, given: Record<string, unknown>): Record<string, unknown> {
  for (const [name, value] of Object.entries(given)) {
    const { type } = fieldOf(fields, name, 'field')
    const isRight = type === 'integer' ? Number.isSafeInteger(value) && Number(value) >= 0 : typeof value === type
    if (!isRight) throw wrongType(name, type)
  }
  const missing = Object.keys(fields).find((name) => fields[name]!.required && given[name] === undefined)
  if (missing !== undefined) throw new HttpError(400, `the field ${missing} is missing`)
  return given
}

/** @throws HttpError for a parameter that is unknown, or no integer where it must be */
export function checkedQuery(fields: Fields, query: URLSearchParams): Record<string, string> {
  for (const [name, value] of query) if (fieldOf(fields, name, 'parameter').type === 'integer') wholeNumber(name, value)
  return Object.fromEntries(query)
}

/** @throws HttpError */
export function wholeNumber(name: string, text: string): number {
  if (!/^\d+$/.test(text)) throw wrongType(name, 'integer')
  return Number(text)
}

function fieldOf(fields: Fields, name: string, kind: string): Field {
  if (Object.hasOwn(fields, name)) return fields[name]!
  throw new HttpError(400, `there is no ${kind} ${name}: ${Object.keys(fields).join(', ') || 'none is allowed here'}`)
}

const wrongType = (name: string, type: string) =>
  new HttpError(400, `${name} must be a ${type === 'integer' ? 'whole number, 0 or more' : type}`)
