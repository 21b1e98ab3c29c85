// Lets a search compare times, which records hold as text.
import { type TimeType, timeCount, timeText } from '../../../../registry/formats/avro/times.ts'

const ISO_TIME =
  /^(?:(\d{4}-\d\d-\d\d)[T ])?(\d\d):(\d\d)(?::(\d\d)(?:\.(\d{1,30}))?)?(?:(Z)|([+-])(\d\d)(?::?(\d\d))?)?$/i
/** The forms in which the Avro decoder prints dates, times and timestamps. */
const AVRO_TIME = /^(\d{4}-\d\d-\d\d)?(?:T?\d\d:\d\d:\d\d\.(\d{3}|\d{6}|\d{9})(Z)?)?$/
/** A shorter number is a timestamp of the first days of 1970, and more likely something else. */
const TIMESTAMP_COUNT = /^\d{10,19}$/

export interface Time {
  readonly hasDate: boolean
  /** Whole seconds, as the clock in its zone shows them. */
  readonly seconds: number
  /** Without trailing zeros, so that two fractions compare as text. */
  readonly fraction: string
  readonly zoneSeconds: number | undefined
}

/** Reads an ISO 8601 timestamp or time of day. A date alone is not a time. */
export function timeOf(text: string): Time | undefined {
  const found = ISO_TIME.exec(text)
  if (found === null) return undefined
  const [, date, hours, minutes, second = 0, fraction = '', utc, sign, zoneHours, zoneMinutes = 0] = found
  const day = date === undefined ? 0 : Date.parse(date) / 1000
  if (Number.isNaN(day)) return undefined
  const offset = Number(`${sign}1`) * (Number(zoneHours) * 3600 + Number(zoneMinutes) * 60)
  return {
    hasDate: date !== undefined,
    seconds: day + Number(hours) * 3600 + Number(minutes) * 60 + Number(second),
    fraction: fraction.replace(/0+$/, ''),
    zoneSeconds: utc ? 0 : sign ? offset : undefined,
  }
}

/** Returns a negative number if `one` is earlier. Zones count only if both times have one. */
export function compareTimes(one: Time, other: Time): number {
  const zones =
    one.zoneSeconds === undefined || other.zoneSeconds === undefined ? 0 : one.zoneSeconds - other.zoneSeconds
  return (
    one.seconds - other.seconds - zones || (one.fraction < other.fraction ? -1 : Number(one.fraction > other.fraction))
  )
}

/** Returns the number that Avro has stored for a decoded date, time or timestamp. Its digits tell the unit. */
export function avroCountOf(text: string): bigint | undefined {
  const [whole, date, fraction, utc] = AVRO_TIME.exec(text) ?? []
  if (!whole) return undefined
  const form: TimeType['form'] =
    fraction === undefined ? 'date' : date === undefined ? 'time' : utc ? 'instant' : 'local'
  return timeCount(text, { form, digits: fraction?.length ?? 0 })
}

/** Returns a pattern for the decoded Avro timestamps that are stored as this number, in any unit. */
export function avroTimestampsOf(count: string): RegExp | undefined {
  if (!TIMESTAMP_COUNT.test(count)) return undefined
  const texts = [3, 6, 9].flatMap((digits) => timeText(BigInt(count), { form: 'local', digits }) ?? [])
  return new RegExp(`(?<=")(?:${texts.join('|').replaceAll('.', '\\.')})Z?(?=")`)
}
