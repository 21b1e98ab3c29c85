import type { Refusal } from '../../../protocol/observations.ts'
import { count, listed, withCommas } from '../../base/words.ts'
import { clientText } from '../../clients/identity.ts'
import { binaryText } from '../records/guesses.ts'

export { count, listed, offsetRange, withCommas } from '../../base/words.ts'
export { clientText } from '../../clients/identity.ts'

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

/** Names a client at the start of a sentence. */
export const clientSubject = (clientId: string): string =>
  clientText(clientId).replace(/^./, (one) => one.toUpperCase())

export function clientsText(clientIds: readonly string[]): string {
  const named = clientIds.filter((id) => id !== '')
  return [named.length > 0 && `client ${listed(named)}`, clientIds.includes('') && clientText('')]
    .filter(Boolean)
    .join(' and ')
}

export const mebibytes = (bytes: number): string => `${withCommas(Math.floor(bytes / 2 ** 20))} MiB`

/** Names what a request was about, such as ` for topic orders and group billing`. The text may be empty. */
export function aboutSubjects(request: Pick<Refusal, 'topic' | 'groupId' | 'transactionalId'>): string {
  const subjects = { topic: request.topic, group: request.groupId, 'transactional id': request.transactionalId }
  const named = Object.entries(subjects).flatMap(([what, name]) => (name === undefined ? [] : `${what} ${name}`))
  return named.length > 0 ? ` for ${named.join(' and ')}` : ''
}

const SHOWN_BYTES = 100

/** Quotes the start of a key or value, unless it is binary. */
export function bytesText(bytes: Buffer | null, maxBytes = SHOWN_BYTES): string {
  if (bytes === null) return 'null'
  const rest = bytes.length > maxBytes ? '...' : ''
  return binaryText(bytes) ?? JSON.stringify(bytes.toString('utf8', 0, maxBytes)) + rest
}

export const contentsText = ({ key, value }: { readonly key: Buffer | null; readonly value: Buffer | null }): string =>
  `the key ${bytesText(key)} and the value ${bytesText(value)}`
