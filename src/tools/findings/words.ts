import type { Refusal } from '../../../protocol/observations.ts'

/** Formats a whole number with commas between the thousands, such as `1,200`. */
export const withCommas = (number: number): string => String(number).replace(/\B(?=(\d{3})+$)/g, ',')

/** Formats a number with its noun in the singular or plural, such as `1 member` or `1,200 members`. */
export const count = (number: number, noun: string): string => `${withCommas(number)} ${noun}${number === 1 ? '' : 's'}`

/** Formats the offsets from `start` up to, but not including, `end`. */
export const offsetRange = (start: number, end: number): string =>
  end - start <= 1 ? `offset ${start}` : `offsets ${start} to ${end - 1}`

const UNITS = [
  ['day', 86_400_000],
  ['hour', 3_600_000],
  ['minute', 60_000],
] as const

/**
 * Formats a duration for display. It uses the largest unit that fits at least twice, so an hour and a half is `90
 * minutes`.
 */
export function duration(ms: number): string {
  const [unit, unitMs] = UNITS.find(([, unitMs]) => ms >= 2 * unitMs) ?? ['second', 1000]
  return count(Math.max(0, Math.floor(ms / unitMs)), unit)
}

const MAX_LISTED = 5

/** Formats a list of names, and shortens a long list: `a, b, c, d, e and 3 more`. */
export function listed(names: Iterable<string | number>): string {
  const all = [...new Set(names)]
  return `${all.slice(0, MAX_LISTED).join(', ')}${all.length > MAX_LISTED ? ` and ${all.length - MAX_LISTED} more` : ''}`
}

/** Turns a message into a sentence, which begins with a capital letter and has one punctuation mark at its end. */
export const sentence = (message: string): string =>
  `${message.replace(/^[a-z]+(?= )/, (word) => word[0]!.toUpperCase() + word.slice(1))}${/[.?!]$/.test(message) ? '' : '.'}`

export const mebibytes = (bytes: number): string => `${withCommas(Math.floor(bytes / 2 ** 20))} MiB`

/** Names what a request was about, such as ` for topic orders and group billing`. The text may be empty. */
export function aboutSubjects(request: Pick<Refusal, 'topic' | 'groupId' | 'transactionalId'>): string {
  const subjects = { topic: request.topic, group: request.groupId, 'transactional id': request.transactionalId }
  const named = Object.entries(subjects).flatMap(([what, name]) => (name === undefined ? [] : `${what} ${name}`))
  return named.length > 0 ? ` for ${named.join(' and ')}` : ''
}
