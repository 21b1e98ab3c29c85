import type { Bound } from './node.ts'

type Numeric = number | bigint

/** Returns digits and exponent of the decimal number. */
function decimal(value: Numeric): [bigint, number] {
  const [mantissa = '', exponent = '0'] = String(value).split('e')
  const [whole = '', fraction = ''] = mantissa.split('.')
  return [BigInt(whole + fraction), Number(exponent) - fraction.length]
}

/** Divides in decimal, so that 19.99 is a multiple of 0.01. */
export function isMultiple(value: Numeric, of: Numeric): boolean {
  const [[digits, exponent], [divisor, divisorExponent]] = [decimal(value), decimal(of)]
  const scale = 10n ** BigInt(Math.abs(exponent - divisorExponent))
  return (exponent > divisorExponent ? (digits * scale) % divisor : digits % (divisor * scale)) === 0n
}

export type Side = 'lower' | 'upper'

/** True if all numbers within `inner` are within `outer`. A number is a bound that is not exclusive. */
export function isWithin(inner: Bound, outer: Bound, side: Side): boolean {
  if (inner.value > outer.value) return side === 'lower'
  if (inner.value < outer.value) return side === 'upper'
  return inner.isExclusive || !outer.isExclusive
}

/** Returns the first whole number within a bound, as a bound. */
export function wholeBound({ value, isExclusive }: Bound, side: Side): Bound {
  const rounded = BigInt(typeof value === 'bigint' ? value : side === 'lower' ? Math.ceil(value) : Math.floor(value))
  const isExcluded = isExclusive && (typeof value === 'bigint' || Number.isInteger(value))
  return { value: isExcluded ? rounded + (side === 'lower' ? 1n : -1n) : rounded, isExclusive: false }
}

export function boundText({ value, isExclusive }: Bound, side: Side): string {
  const words = side === 'lower' ? ['at least', 'more than'] : ['at most', 'less than']
  return `${words[Number(isExclusive)]} ${value}`
}
