// Compares one field of a record with the value in a filter.

import { compareNumbers } from '../../../../base/json/numbers.ts'
import { isList, isNumber, isObject, type Json, own, printJson } from '../../../../base/json/value.ts'
import { VariableDecimal } from '../../../records/kafka-connect.ts'
import type { Comparison } from './parse.ts'
import { avroCountOf, compareTimes, timeOf } from './times.ts'

/** Matches a decimal number. The limits on digits keep the exact comparison of two numbers cheap. */
const NUMBER = /^-?\d{1,100}(?:\.\d{1,100})?(?:e[+-]?\d{1,3})?$/i

const ORDERS = {
  '=': (order: number) => order === 0,
  '<': (order: number) => order < 0,
  '<=': (order: number) => order <= 0,
  '>': (order: number) => order > 0,
  '>=': (order: number) => order >= 0,
}

export const escaped = (text: string): string => text.replace(/[\\^$.*+?()[\]{}|/]/g, '\\$&')

/** Returns a regular expression that matches the text literally, ignoring case. */
export const anyCase = (text: string): RegExp => new RegExp(escaped(text), 'iu')

/**
 * Returns all values at a field path in a JSON value. Arrays are flattened, unless the path gives an index. For
 * example, `a.b` finds 1, 2 and 3 in `{"a": [{"b": 1}, {"b": [2, 3]}]}`.
 */
export function valuesAt(json: Json | undefined, path: Comparison['path'], depth = 0, values: Json[] = []): Json[] {
  if (json === undefined) return values
  const step = path[depth]
  if (typeof step === 'number') return isList(json) ? valuesAt(json[step], path, depth + 1, values) : values
  if (isList(json)) for (const item of json) valuesAt(item, path, depth, values)
  else if (step === undefined) values.push(json)
  else if (json instanceof VariableDecimal) valuesAt(json.stored, path, depth, values)
  else if (isObject(json)) valuesAt(own(json, step), path, depth + 1, values)
  return values
}

/**
 * Turns a comparison from a filter, such as `cents > 100`, into a function that tests one value of the compared field.
 */
export function testOf({ operator, value, isQuoted }: Comparison): (field: Json, isAvro?: boolean) => boolean {
  if (operator === 'contains') {
    const pattern = anyCase(value)
    return (field) => field !== null && pattern.test(isObject(field) ? printJson(field) : String(field))
  }
  if (!isQuoted && value === 'null') return (field) => operator === '=' && field === null
  const holds = ORDERS[operator]
  if (isQuoted || !NUMBER.test(value)) {
    const time = timeOf(value)
    const asText = (field: Json) => {
      if (field === null || isObject(field) || (operator !== '=' && typeof field !== 'string')) return false
      const text = String(field)
      const other = time && timeOf(text)
      if (other && other.hasDate === time.hasDate) return holds(compareTimes(other, time))
      return holds(text < value ? -1 : text > value ? 1 : 0)
    }
    if (operator === '=' || !NUMBER.test(value)) return asText
    return (field) => (isNumber(field) ? holds(compareNumbers(field, value)) : asText(field))
  }
  const double = Number(value)
  return (shown, isAvro) => {
    const field = isAvro && typeof shown === 'string' ? (avroCountOf(shown) ?? shown) : shown
    // A string that looks like a number is compared as a number, because header values, Avro decimals and Protobuf
    // 64-bit integers are all decoded to strings.
    if (!isNumber(field) && !(typeof field === 'string' && NUMBER.test(field))) return false
    const difference = (typeof field === 'number' ? field : Number(String(field))) - double
    // Different 64-bit ids can round to the same double. Two numbers that are equal as doubles are therefore compared
    // again, without rounding.
    return holds(difference || compareNumbers(field, value))
  }
}
