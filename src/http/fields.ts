import { HttpError } from './routes.ts'

type Scalar = 'string' | 'integer' | 'number' | 'boolean'

/** A field of a body, or a parameter of a query. */
export interface Field<Type = Scalar> {
  /** An integer is 0 or more. */
  readonly type: Type
  readonly doc: string
  readonly required?: boolean
}

export type Fields = Readonly<Record<string, Field>>

/** Fields that may also be objects and arrays, whose content the route checks. */
export type JsonFields = Readonly<Record<string, Field<Scalar | 'object' | 'array'>>>

/** @throws HttpError for a field that is unknown, missing or of another type */
export function checkedBody(fields: JsonFields, given: Record<string, unknown>): Record<string, unknown> {
  for (const [name, value] of Object.entries(given)) {
    const { type } = fieldOf(fields, name, 'field')
    const isRight = type === 'integer' ? Number.isSafeInteger(value) && Number(value) >= 0 : typeOf(value) === type
    if (!isRight) throw wrongType(name, type)
  }
  const missing = Object.keys(fields).find((name) => fields[name]!.required && given[name] === undefined)
  if (missing !== undefined) throw new HttpError(400, `the field ${missing} is missing`)
  return given
}

const typeOf = (value: unknown): string => (Array.isArray(value) ? 'array' : value === null ? 'null' : typeof value)

/** @throws HttpError for a parameter that is unknown, or no integer where it must be */
export function checkedQuery(fields: JsonFields, query: URLSearchParams): Record<string, string> {
  for (const [name, value] of query) if (fieldOf(fields, name, 'parameter').type === 'integer') wholeNumber(name, value)
  return Object.fromEntries(query)
}

/** @throws HttpError */
export function wholeNumber(name: string, text: string): number {
  if (!/^\d+$/.test(text)) throw wrongType(name, 'integer')
  return Number(text)
}

function fieldOf(fields: JsonFields, name: string, kind: string): JsonFields[string] {
  if (Object.hasOwn(fields, name)) return fields[name]!
  throw new HttpError(400, `there is no ${kind} ${name}: ${Object.keys(fields).join(', ') || 'none is allowed here'}`)
}

const wrongType = (name: string, type: string) =>
  new HttpError(
    400,
    `${name} must be ${type === 'integer' ? 'a whole number, 0 or more' : `${/^[ao]/.test(type) ? 'an' : 'a'} ${type}`}`,
  )
