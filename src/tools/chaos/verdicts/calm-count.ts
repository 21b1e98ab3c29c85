// This file finds out how many outputs a program writes for each input while nothing fails.
import { NO_KEY } from '../evidence/fingerprints.ts'
import type { Results } from '../evidence/results.ts'
import { ALL_OFFSETS } from './fates.ts'
import type { Topics } from './topics.ts'

/** Fewer keys could agree by chance. */
const MIN_KEYS = 5
const MAX_KEYS = 10_000
/** A key may still be in progress although the program has completed a key that it began this much later. */
const OVERTAKEN_MS = 500
/** A key that was begun this long before the first failure was no longer in progress then. */
const LONGEST_WORK_MS = 3000

interface CalmKey {
  inputs: number
  /** The time of its last input or its first output, whichever is later. */
  begunMs: number
  isRedelivered: boolean
}

/**
 * Returns the number of records that `output` got for each input before the first failure, if that number is fixed and
 * above 1. `all` holds the records of `output` from the whole run.
 */
export function calmCount(topics: Topics, input: string, output: string, all: Results): number | undefined {
  if (!all.hasRepeats) return undefined
  const untilMs = topics.history.failures.all[0]?.atMs ?? Number.POSITIVE_INFINITY
  const calm = topics.index([output], topics.outputId, untilMs)
  const keys = [...calmKeys(topics, input, calm, untilMs)]
    .filter(([, { isRedelivered }]) => !isRedelivered)
    .map(([id, { inputs, begunMs }]) => ({ id, begunMs, each: calm.count(id) / inputs }))
  const count = Math.max(1, ...keys.map(({ each }) => each))
  const complete = keys.filter(({ each }) => each === count)
  if (count === 1 || !Number.isInteger(count) || complete.length < MIN_KEYS) return undefined
  const inProgressFromMs = Math.max(untilMs - LONGEST_WORK_MS, ...complete.map(({ begunMs }) => begunMs - OVERTAKEN_MS))
  const given = topics.index([input], topics.inputId)
  const isFixed = keys.every(
    ({ id, begunMs, each }) =>
      each === count || begunMs >= inProgressFromMs || all.count(id) >= count * given.count(id),
  )
  return isFixed ? count : undefined
}

/** Returns the keys of `input` that have results in `calm`. */
function calmKeys(topics: Topics, input: string, calm: Results, untilMs: number): Map<number, CalmKey> {
  const keys = new Map<number, CalmKey>()
  for (const partition of topics.partitionsOf(input))
    topics.fates.eachRecord(partition, ALL_OFFSETS, (record, offset, send) => {
      const id = topics.inputId(record)
      const sentMs = topics.history.sends.sentMs.get(send)
      if (id === NO_KEY || sentMs > untilMs || calm.count(id) === 0) return
      if (!keys.has(id) && keys.size === MAX_KEYS) return
      const key = keys.get(id) ?? { inputs: 0, begunMs: calm.firstMs(id), isRedelivered: false }
      key.inputs++
      key.begunMs = Math.max(key.begunMs, sentMs)
      key.isRedelivered ||= offset < partition.calmRedeliveredTo
      keys.set(id, key)
    })
  return keys
}
