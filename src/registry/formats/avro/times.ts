// Converts Avro's logical date and time types, which are stored as numbers, to and from ISO 8601 text.
import type { AvroType } from './types.ts'

export interface TimeType {
  /**
   * Which parts the ISO 8601 text of this type has. An `instant` has a date, a time and a time zone. A `local`
   * timestamp has a date and a time, but no zone.
   */
  readonly form: 'date' | 'time' | 'local' | 'instant'
  /** The number of fractional digits of a second, such as 3 for a type that counts milliseconds. */
  readonly digits: number
}

const DAY_SECONDS = 86_400n
const UNITS_PER_SECOND = [1, 1e3, 1e6, 1e9]
const UNITS = Object.entries({ millis: 3, micros: 6, nanos: 9 })

/** The date and time types, keyed by the name of the logical type, each with its underlying Avro type. */
const TIME_TYPES = new Map<string, TimeType & { readonly kind: 'int' | 'long' }>([
  ['date', { kind: 'int', form: 'date', digits: 0 }],
  ['time-millis', { kind: 'int', form: 'time', digits: 3 }],
  ['time-micros', { kind: 'long', form: 'time', digits: 6 }],
  ...UNITS.map(([unit, digits]) => [`timestamp-${unit}`, { kind: 'long', form: 'instant', digits }] as const),
  ...UNITS.map(([unit, digits]) => [`local-timestamp-${unit}`, { kind: 'long', form: 'local', digits }] as const),
])

export const TIME_EXAMPLES: Record<TimeType['form'], string> = {
  date: '2026-01-31',
  time: '18:30:00',
  local: '2026-01-31T18:30:00',
  instant: '2026-01-31T18:30:00Z',
}

const TIMESTAMP = /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d)(?::(\d\d)(?:\.(\d{1,30}))?)?(?:Z|([+-]\d\d):?(\d\d))$/

/**
 * Looks up an Avro type's date or time `logicalType`, if it has one. A mismatch, such as `date` on a string, is ignored
 * as the specification requires.
 */
export function timeTypeOf(type: AvroType): TimeType | undefined {
  const name = 'properties' in type ? type.properties.logicalType : undefined
  const found = typeof name === 'string' ? TIME_TYPES.get(name) : undefined
  return found?.kind === type.kind ? found : undefined
}

/**
 * Converts an ISO 8601 date, time or timestamp to the number that Avro stores. Returns undefined if the text is not
 * valid for the given type, or is more precise than the type can store.
 */
export function timeCount(text: string, { form, digits }: TimeType): bigint | undefined {
  const completed = { date: `${text}T00:00Z`, time: `1970-01-01T${text}Z`, local: `${text}Z`, instant: text }[form]
  const [, date, time, seconds = '00', fraction = '', zoneHours = '+00', zoneMinutes = '00'] =
    TIMESTAMP.exec(completed) ?? []
  const ms = Date.parse(`${date}T${time}:${seconds}${zoneHours}:${zoneMinutes}`)
  if (Number.isNaN(ms) || /[^0]/.test(fraction.slice(digits))) return undefined
  // Reject dates and times that do not exist. Date.parse accepts them: it reads 31 February as a day in March, and
  // 24:00 as the next day.
  if (!new Date(`${date}T${time}Z`).toISOString().startsWith(date!)) return undefined
  const whole = BigInt(ms / 1000)
  if (form === 'date') return whole / DAY_SECONDS
  return whole * 10n ** BigInt(digits) + BigInt(fraction.slice(0, digits).padEnd(digits, '0'))
}

/**
 * Converts the number that Avro stores for a date or time to ISO 8601 text. Returns undefined for a year outside 0 to
 * 9999, and for a time of day that is out of range.
 */
export function timeText(count: number | bigint, { form, digits }: TimeType): string | undefined {
  if (form === 'date') return dateText(Number(count))
  const [seconds, fraction] = divided(count, UNITS_PER_SECOND[digits / 3]!)
  const [day, second] = divided(seconds, Number(DAY_SECONDS))
  const date = dateText(day)
  if (date === undefined || (form === 'time' && day !== 0)) return undefined
  const clock = `${twoDigits(second / 3600)}:${twoDigits((second / 60) % 60)}:${twoDigits(second % 60)}`
  const time = `${clock}.${String(fraction).padStart(digits, '0')}`
  return form === 'time' ? time : `${date}T${time}${form === 'instant' ? 'Z' : ''}`
}

/** Returns the quotient, rounded down, and the remainder, which is never negative. */
function divided(count: number | bigint, unit: number): [number, number] {
  const isSmall = typeof count === 'number'
  const rest = isSmall ? count % unit : Number(count % BigInt(unit))
  const quotient = isSmall ? (count - rest) / unit : Number(count / BigInt(unit))
  return rest < 0 ? [quotient - 1, rest + unit] : [quotient, rest]
}

/**
 * Formats a number of days since 1970-01-01 as an ISO 8601 date. `toISOString` is not used, because that one call takes
 * longer than decoding the rest of a typical record.
 */
function dateText(day: number): string | undefined {
  const date = new Date(day * 86_400_000)
  const year = date.getUTCFullYear()
  if (!(year >= 0 && year <= 9999)) return undefined
  return `${String(year).padStart(4, '0')}-${twoDigits(date.getUTCMonth() + 1)}-${twoDigits(date.getUTCDate())}`
}

const twoDigits = (value: number): string => (value < 10 ? '0' : '') + Math.floor(value)
