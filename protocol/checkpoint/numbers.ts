import { DecodeError } from '../errors.ts'

const DECIMAL = /^[+-]?[0-9]+$/

function parseInteger(text: string | undefined, what: string, min: number, max: number): number {
  const value = text !== undefined && DECIMAL.test(text) ? Number(text) : Number.NaN
  if (!(value >= min && value <= max)) throw new DecodeError(`${what} is not an integer from ${min} to ${max}: ${text}`)
  return value
}

export const parseInt32 = (text: string | undefined, what: string): number =>
  parseInteger(text, what, -(2 ** 31), 2 ** 31 - 1)

/** Parses a 64-bit integer. Throws if a JavaScript number cannot represent the value exactly. */
export const parseInt53 = (text: string | undefined, what: string): number =>
  parseInteger(text, what, Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER)
