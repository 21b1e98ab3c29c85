const UNITS = { ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 } as const
const SHORT_DURATION = /^(\d+(?:\.\d+)?) ?(?:(ms)|(s)(?:ec|econds?)?|(m)(?:in|inutes?)?|(h)(?:ours?)?|(d)(?:ays?)?)$/
const DATE_TIME = /^(\d{4}-\d\d-\d\d)?(?:(?:^|[T ])(\d\d?)(:\d\d(?::\d\d(?:\.\d+)?)?))?(Z|[+-]\d\d:?\d\d)?$/i
const ISO_DURATION = /^P(?:(\d+)D)?(?:T(?:(\d+)H)?(?:(\d+)M)?(?:(\d+(?:\.\d+)?)S)?)?$/i

/**
 * Converts a duration such as `90s`, `1 day` or `P1DT2H` (ISO 8601) to milliseconds. Returns undefined if the text is not
 * a duration.
 */
export function durationMs(text: string): number | undefined {
  const [, count, ...units] = SHORT_DURATION.exec(text) ?? []
  if (count !== undefined) return Number(count) * UNITS[units.join('') as keyof typeof UNITS]
  const [, days, hours, minutes, seconds] = ISO_DURATION.exec(text) ?? []
  const parts = [days, hours, minutes, seconds]
  if (parts.every((part) => part === undefined)) return undefined
  const [d = 0, h = 0, m = 0, s = 0] = parts.map((part) => Number(part ?? 0))
  return d * UNITS.d + h * UNITS.h + m * UNITS.m + s * UNITS.s
}

/**
 * Converts a point in time to milliseconds since 1970, or returns undefined. It accepts that number, `now`, a duration
 * before now such as `-2h` or `2h`, an ISO 8601 date with or without a time, and a time of today such as `9:30`.
 *
 * @param usualZone the zone of a time that names none
 */
export function timeMs(text: string, nowMs: number, usualZone: 'UTC' | 'local'): number | undefined {
  if (/^\d+$/.test(text)) return Number(text)
  const agoMs = text === 'now' ? 0 : durationMs(text.replace(/^-/, ''))
  if (agoMs !== undefined) return Math.max(0, Math.round(nowMs - agoMs))
  const [, given, hours, rest = ':00', zone = usualZone === 'UTC' ? 'Z' : ''] = DATE_TIME.exec(text) ?? []
  if (given === undefined && hours === undefined) return undefined
  const dayOf = (ms: number) => new Date(ms).toJSON()?.slice(0, 10)
  const date = given ?? dayOf(nowMs - (usualZone === 'UTC' ? 0 : new Date(nowMs).getTimezoneOffset() * UNITS.m))
  const ms = Date.parse(`${date}T${(hours ?? '').padStart(2, '0')}${rest}${zone.replace(/^(...)(\d\d)$/, '$1:$2')}`)
  // Date.parse would accept 31 February as a day in March.
  return Number.isNaN(ms) || dayOf(Date.parse(date)) !== date ? undefined : ms
}
