import { printable } from '../base/words.ts'
import type { ClusterEvent } from './events.ts'
import { textOf } from './text.ts'

const padded = (...numbers: number[]): string[] => numbers.map((one) => String(one).padStart(2, '0'))
const dayOf = (date: Date): string => padded(date.getFullYear(), date.getMonth() + 1, date.getDate()).join('-')

/** Formats a local time, with its date unless that is today's. A record's timestamp may be no time at all. */
export function timeOf(atMs: number, nowMs: number): string {
  const date = new Date(atMs)
  if (atMs < 0 || Number.isNaN(date.getTime())) return 'no time'
  const time = padded(date.getHours(), date.getMinutes(), date.getSeconds()).join(':')
  return dayOf(date) === dayOf(new Date(nowMs)) ? time : `${dayOf(date)} ${time}`
}

/** Returns an event with its time, safe to print on a terminal. */
export const lineOf = (event: ClusterEvent, nowMs: number): string =>
  `${timeOf(event.atMs, nowMs)}  ${printable(textOf(event))}`
