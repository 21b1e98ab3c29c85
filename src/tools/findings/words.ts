import type { Refusal } from '../../../protocol/observations.ts'
import { count, withCommas } from '../../base/words.ts'

export { count, listed, offsetRange, withCommas } from '../../base/words.ts'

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

const SHOWN_BYTES = 100

/** Quotes the start of a record's key and value. */
export function contentsText({ key, value }: { readonly key: Buffer | null; readonly value: Buffer | null }): string {
  const text = (bytes: Buffer | null) =>
    bytes === null
      ? 'null'
      : JSON.stringify(bytes.toString('utf8', 0, SHOWN_BYTES)) + (bytes.length > SHOWN_BYTES ? '...' : '')
  return `the key ${text(key)} and the value ${text(value)}`
}
