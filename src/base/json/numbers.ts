// This file provides exact arithmetic for JSON numbers, which may have more digits than a double can hold.
import { isNumber, type Json, type JsonNumber, SpelledNumber } from './value.ts'

/**
 * The maximum number of digits when a JSON number is converted to a bigint or compared with a double. `toPrecision`
 * accepts no more than 100.
 */
const MAX_DIGITS = 100

/** The number `digits * 10^exponent`. The digits do not end with a zero, so equal numbers have equal fields. */
interface Scaled {
  readonly digits: bigint
  readonly exponent: number
}

/** Splits a JSON number, or its text, into digits and an exponent. */
export function scaled(number: JsonNumber | string): Scaled {
  const [mantissa = '', exponent = '0'] = String(number).split(/e/i)
  const [whole = '', fraction = ''] = mantissa.split('.')
  const all = whole + fraction
  let end = all.length
  while (all[end - 1] === '0') end--
  if (!/\d/.test(all.slice(0, end))) return { digits: 0n, exponent: 0 }
  return { digits: BigInt(all.slice(0, end)), exponent: Number(exponent) - fraction.length + all.length - end }
}

export const digitCount = (digits: bigint): number => String(digits < 0n ? -digits : digits).length

/** Scales two decimal numbers by the same power of ten so that both are integers, and returns those integers. */
export function aligned(one: JsonNumber | string, other: JsonNumber | string): [bigint, bigint] {
  const [a, b] = [scaled(one), scaled(other)]
  const least = Math.min(a.exponent, b.exponent)
  return [a.digits * 10n ** BigInt(a.exponent - least), b.digits * 10n ** BigInt(b.exponent - least)]
}

/** Returns -1 if the first number is less than the second, 0 if they are equal, and 1 if the first is greater. */
export function compareNumbers(one: JsonNumber | string, other: JsonNumber | string): number {
  const [a, b] = typeof one === 'number' && typeof other === 'number' ? [one, other] : aligned(one, other)
  return a < b ? -1 : a > b ? 1 : 0
}

/** Converts a bigint to a number if no precision is lost. A value beyond 2^53 stays a bigint. */
export const narrowed = (whole: bigint): number | bigint =>
  Number.isSafeInteger(Number(whole)) ? Number(whole) : whole

/**
 * Returns the value of a whole number, however it is written, such as `10.0` or `1e3`. Returns undefined for any other
 * JSON value, and for a number such as `1e200` that would expand to more than `MAX_DIGITS` digits.
 */
export function wholeOf(json: Json | undefined): number | bigint | undefined {
  if (typeof json === 'bigint' || Number.isSafeInteger(json)) return json as number | bigint
  if (!isNumber(json) || (typeof json === 'number' && !Number.isInteger(json))) return undefined
  const { digits, exponent } = scaled(json)
  if (exponent < 0 || digitCount(digits) + exponent > MAX_DIGITS) return undefined
  return narrowed(digits * 10n ** BigInt(exponent))
}

/**
 * Returns whether a JSON number can be converted to a double and back without changing any of its digits. This is true
 * for 0.1, and for 0.10000000000000001 (the double 0.1 printed with 17 digits). It is false for 1234567890123456.78.
 */
export function fitsDouble(number: JsonNumber): boolean {
  if (typeof number === 'number') return true
  const text = String(number)
  // A decimal number of up to 15 digits survives conversion to a double, unless its exponent is very large or very
  // small.
  if (text.length <= 15 && !/e/i.test(text)) return true
  const double = Number(text)
  if (double === 0) return !/^[^e]*[1-9]/i.test(text)
  const { digits, exponent } = scaled(text)
  const isSame = (other: Scaled) => other.digits === digits && other.exponent === exponent
  const count = digitCount(digits)
  return isSame(scaled(double)) || (count <= MAX_DIGITS && isSame(scaled(double.toPrecision(count))))
}

/** Returns one form for all spellings of a number, so that `10.0` equals `10`. */
export function canonical(number: JsonNumber): JsonNumber {
  const whole = wholeOf(number)
  if (whole !== undefined) return whole === 0 ? 0 : whole
  if (fitsDouble(number)) return Number(number)
  const { digits, exponent } = scaled(number)
  return new SpelledNumber(`${digits}e${exponent}`)
}

/**
 * Converts a parsed JSON number to a plain JavaScript value without losing precision. A number that does not fit in a
 * double becomes a bigint or a string.
 */
export function forJavaScript(number: JsonNumber): number | bigint | string {
  if (!(number instanceof SpelledNumber)) return number
  return fitsDouble(number) ? Number(number) : (wholeOf(number) ?? number.text)
}

/**
 * Returns the shortest decimal number that stands for the same 32-bit float, for example 0.1 instead of
 * 0.10000000149011612.
 */
export function shortestFloat(float: number): number {
  for (let digits = 6; digits <= 9 && Number.isFinite(float) && float !== 0; digits++) {
    const short = Number(float.toPrecision(digits))
    if (Math.fround(short) === float) return short
  }
  return float
}
