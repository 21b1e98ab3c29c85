import { aligned, compareNumbers } from '../../../base/json/numbers.ts'
import type { JsonNumber } from '../json.ts'
import type { Bound } from './node.ts'

/**
 * Returns whether `value` is a multiple of `of`. It uses exact decimal arithmetic, so that 19.99 counts as a multiple
 * of 0.01.
 */
export function isMultiple(value: JsonNumber, of: JsonNumber): boolean {
  const [dividend, divisor] = aligned(value, of)
  return dividend % divisor === 0n
}

export type Side = 'lower' | 'upper'

/**
 * Returns whether the bound `inner` is at least as strict as `outer`. For example, `x < 5` is within `x <= 10`. To test
 * a single number, pass it as an inclusive `inner` bound.
 */
export function isWithin(inner: Bound, outer: Bound, side: Side): boolean {
  const order = compareNumbers(inner.value, outer.value)
  if (order !== 0) return side === (order > 0 ? 'lower' : 'upper')
  return inner.isExclusive || !outer.isExclusive
}

/** Converts a bound to the inclusive integer bound that allows the same integers: `> 1.5` becomes `>= 2`. */
export function wholeBound({ value, isExclusive }: Bound, side: Side): Bound {
  const [digits, one] = aligned(value, 1)
  const truncated = { value: digits / one, isExclusive: false }
  if (isWithin(truncated, { value, isExclusive }, side)) return truncated
  return { value: truncated.value + (side === 'lower' ? 1n : -1n), isExclusive: false }
}

export function boundText({ value, isExclusive }: Bound, side: Side): string {
  const words = side === 'lower' ? ['at least', 'more than'] : ['at most', 'less than']
  return `${words[Number(isExclusive)]} ${value}`
}
