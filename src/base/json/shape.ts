import { isObject } from './value.ts'

/**
 * A minimal schema for validating JSON. For example, `{ names: [isString] }` describes an object whose `names` field is
 * a list of values that pass `isString`.
 */
export type Shape = ((value: unknown) => boolean) | readonly [Shape] | { readonly [field: string]: Shape }

export const text = (value: unknown) => typeof value === 'string'
export const count = (value: unknown) => Number.isSafeInteger(value) && (value as number) >= 0
export const positiveInt32 = (value: unknown) => count(value) && value !== 0 && (value as number) < 2 ** 31
export const optional = (fits: (value: unknown) => boolean) => (value: unknown) => value === undefined || fits(value)
export const oneOf = (words: readonly unknown[]) => (value: unknown) => words.includes(value)
export const listOf = (fits: (value: unknown) => boolean) => (value: unknown) =>
  Array.isArray(value) && value.every(fits)
export const recordOf = (fits: (value: unknown) => boolean) => (value: unknown) =>
  isObject(value) && Object.values(value).every(fits)
/** An id in Kafka's text form. */
export const uuid = (value: unknown) => typeof value === 'string' && /^[\w-]{22}$/.test(value)

/** Throws an Error that names the first field that does not fit. */
export function checkShape(value: unknown, shape: Shape, place = ''): void {
  if (Array.isArray(shape) && Array.isArray(value)) {
    for (const [index, item] of value.entries()) checkShape(item, shape[0], `${place}[${index}]`)
  } else if (isObject(shape) && isObject(value)) {
    for (const [field, ofField] of Object.entries(shape))
      checkShape(value[field], ofField as Shape, `${place}.${field}`)
  } else if (typeof shape !== 'function' || !shape(value)) {
    throw new Error(`the field ${place.slice(1)} is missing or invalid`)
  }
}
