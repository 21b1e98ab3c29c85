import { noSuch } from '../base/words.ts'
import { HttpError } from './routes.ts'
import type { Shape } from './shape.ts'

interface FieldTypes {
  string: string
  /**
   * The TypeScript type for fields declared as `integer`. Validation accepts only whole numbers that are not negative.
   */
  integer: number
  number: number
  boolean: boolean
  /** Objects and arrays are accepted with any content. The route itself must check what is inside. */
  object: Readonly<Record<string, unknown>>
  array: readonly unknown[]
}

/** Declares one input of a route: a field of the JSON body or a query parameter. */
export interface Field {
  readonly type: keyof FieldTypes
  readonly doc: string
  readonly required?: boolean
  /** For an array field, the type of the items as shown in the OpenAPI description. */
  readonly items?: Shape<unknown>
}

export type Fields = Readonly<Record<string, Field>>

/** The type of a route's input after it was validated against the field definitions `F`. */
export type InputOf<F extends Fields> = {
  readonly [Name in keyof F as F[Name] extends { required: true } ? Name : never]: FieldTypes[F[Name]['type']]
} & {
  readonly [Name in keyof F as F[Name] extends { required: true } ? never : Name]?: FieldTypes[F[Name]['type']]
}

export const required = <const Type extends Field['type']>(type: Type, doc: string) =>
  ({ type, doc, required: true }) as const

export const optional = <const Type extends Field['type']>(type: Type, doc: string) => ({ type, doc }) as const

/**
 * Validates a request's input against the declared `fields`, and returns the input. Throws an HttpError if a field is
 * not declared, if a value does not have the declared type, or if a required field is missing.
 */
export function checkedFields(fields: Fields, given: Record<string, unknown>): InputOf<Fields> {
  for (const [name, value] of Object.entries(given)) {
    const { type } = fieldOf(fields, name, 'field')
    const isRight = type === 'integer' ? Number.isSafeInteger(value) && Number(value) >= 0 : typeOf(value) === type
    if (!isRight) throw wrongType(name, type)
  }
  const missing = Object.keys(fields).find((name) => fields[name]!.required && given[name] === undefined)
  if (missing !== undefined) throw new HttpError(400, `the field ${missing} is missing`)
  return given as InputOf<Fields>
}

const typeOf = (value: unknown): string => (Array.isArray(value) ? 'array' : value === null ? 'null' : typeof value)

/**
 * Returns the query parameters as an object, with numbers and booleans converted. Throws an HttpError for an
 * unknown parameter or a malformed integer.
 */
export function typedQuery(fields: Fields, query: URLSearchParams): Record<string, unknown> {
  const typed = Array.from(query, ([name, text]) => {
    const { type } = fieldOf(fields, name, 'parameter')
    if (type === 'boolean' && /^(true|false)$/.test(text)) return [name, text === 'true']
    return [name, type === 'integer' ? wholeNumber(name, text) : type === 'number' ? Number(text) : text]
  })
  return Object.fromEntries(typed)
}

/** Returns `text` if it is one of the choices, and otherwise throws an HttpError. */
export function oneOfTexts<const Choice extends string>(
  field: string,
  text: string,
  choices: readonly Choice[],
): Choice {
  const chosen = choices.find((choice) => choice === text)
  if (chosen === undefined) throw new HttpError(400, `${field} must be one of ${choices.join(', ')}.`)
  return chosen
}

/** Parses a non-negative integer. Throws an HttpError if the text is anything else. */
export function wholeNumber(name: string, text: string): number {
  if (!/^\d+$/.test(text)) throw wrongType(name, 'integer')
  return Number(text)
}

function fieldOf(fields: Fields, name: string, kind: string): Field {
  if (Object.hasOwn(fields, name)) return fields[name]!
  throw new HttpError(400, noSuch(kind, name, Object.keys(fields)))
}

const wrongType = (name: string, type: string) =>
  new HttpError(
    400,
    `${name} must be ${type === 'integer' ? 'a whole number, 0 or more' : `${/^[ao]/.test(type) ? 'an' : 'a'} ${type}`}`,
  )
