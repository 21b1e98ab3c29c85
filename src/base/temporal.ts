// These types are published with the package. They describe Temporal's values by their tags, so that they need no
// `lib` setting, and also fit a polyfill.

/** A number of milliseconds, or a `Temporal.Duration`. */
export type Duration = number | { readonly [Symbol.toStringTag]: 'Temporal.Duration' }

/** A `Date`, milliseconds since 1970, a `Temporal.Instant` or a `Temporal.ZonedDateTime`. */
export type Time = Date | number | { readonly [Symbol.toStringTag]: 'Temporal.Instant' | 'Temporal.ZonedDateTime' }

type WithoutTemporal<Value> = Value extends { readonly [Symbol.toStringTag]: `Temporal.${string}` } ? number : Value

interface TemporalValue {
  readonly [Symbol.toStringTag]?: unknown
  readonly epochMilliseconds: number
  readonly years: number
  readonly months: number
  total(options: { unit: string; relativeTo: string }): number
}

/**
 * Converts a value of Temporal to milliseconds. Anything else is returned as it is, for the caller to check.
 * @param name the option or argument, for the message
 * @throws TypeError for a value of Temporal that is not of this kind, or has no fixed length or zone
 */
export function fromTemporal<Value>(name: string, kind: 'duration' | 'time', given: Value): WithoutTemporal<Value> {
  const value = given as TemporalValue
  const tag = typeof given === 'object' ? value?.[Symbol.toStringTag] : undefined
  const result = (ms: unknown) => ms as WithoutTemporal<Value>
  if (typeof tag !== 'string' || !tag.startsWith('Temporal.')) return result(given)
  if (kind === 'time') {
    if (tag === 'Temporal.Instant' || tag === 'Temporal.ZonedDateTime') return result(value.epochMilliseconds)
    throw new TypeError(`${name} is a ${tag}, which is no exact time: give a Temporal.Instant or ZonedDateTime`)
  }
  if (tag !== 'Temporal.Duration') throw new TypeError(`${name} is a ${tag}: give a Temporal.Duration`)
  if (value.years !== 0 || value.months !== 0)
    throw new TypeError(`${name} is ${given}, but months and years have no fixed length: give days`)
  // From a date without a zone, each day has 24 hours.
  return result(Math.round(value.total({ unit: 'milliseconds', relativeTo: '2000-01-01' })))
}
