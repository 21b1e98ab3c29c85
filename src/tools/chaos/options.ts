import { durationMs } from '../../base/duration.ts'
import type { Random } from '../../base/random.ts'
import { type Duration, fromTemporal } from '../../base/temporal.ts'
import { checkOptionNames } from '../local-cluster/waits.ts'
import type { ChaosOptions } from './controls.ts'
import { type FeedSource, feedSource } from './feed-source.ts'
import {
  type Expectation,
  type Match,
  type RecordPart,
  type Rules,
  VERDICT_KINDS,
  type Verdict,
} from './verdicts/verdict.ts'

const MAX_SEED = 2 ** 31 - 1
/**
 * The upper bound for randomly generated seeds. The bound is low, so that a user can easily retype a seed to inject the
 * same failures again.
 */
const RANDOM_SEEDS = 1_000_000
const DEFAULT_FEED_RATE = 20
const MAX_FEED_RATE = 10_000
const MAX_OUTPUTS = 1_000_000
const LISTS = { expect: "['orders:invoices']", feed: "[{ topic: 'orders' }]", allow: "['doubled']" } as const
const SWITCHES = ['exactlyOnce', 'eachRecord', 'strict'] as const

/** The options of a chaos run, after they have been validated and the defaults have been filled in. */
export interface ChaosSettings {
  readonly seed: number
  readonly durationMs: number
  readonly patienceMs: number
  readonly feeds: readonly FeedSource[]
  readonly feedRate: number
  readonly isStrict: boolean
  readonly rules: Omit<Rules, 'stallMs'>
}

/**
 * Checks the options of a chaos run, and applies their defaults. Throws a TypeError or a RangeError if an option has an
 * invalid value.
 *
 * @param spelled returns the name of an option as the user types it, for error messages
 */
export function chaosSettings(
  options: ChaosOptions,
  random: Random,
  spelled = (name: keyof ChaosOptions): string => name,
): ChaosSettings {
  checkShape(options)
  const { seed = random.below(RANDOM_SEEDS), duration = '20s', patience = '60s' } = options
  const {
    expect = [],
    exactlyOnce = false,
    eachRecord,
    match,
    allow = [],
    feed = [],
    feedRate = DEFAULT_FEED_RATE,
  } = options
  if (!(Number.isInteger(seed) && seed >= 0 && seed <= MAX_SEED))
    throw new RangeError(`${spelled('seed')} must be a whole number from 0 to ${MAX_SEED}, got ${seed}`)
  if (!(Number.isInteger(feedRate) && feedRate >= 1 && feedRate <= MAX_FEED_RATE))
    throw new RangeError(`${spelled('feedRate')} must be a whole number from 1 to ${MAX_FEED_RATE}, got ${feedRate}`)
  if (options.feedRate !== undefined && feed.length === 0)
    throw new TypeError(`${spelled('feedRate')} needs ${spelled('feed')}`)
  if (match !== undefined && expect.length === 0) throw new TypeError(`${spelled('match')} needs ${spelled('expect')}`)
  const feeds = feed.map((one) => feedSource(spelled('feed'), one))
  const fed = feeds.map(({ topic }) => topic)
  const repeated = fed.find((topic, at) => fed.indexOf(topic) < at)
  if (repeated !== undefined)
    throw new TypeError(`${spelled('feed')} names ${repeated} twice: put its records into one file`)
  return {
    seed,
    durationMs: positiveMs(spelled('duration'), duration),
    patienceMs: positiveMs(spelled('patience'), patience),
    feeds,
    feedRate,
    isStrict: options.strict ?? true,
    rules: {
      expect: [...new Set(expect)].map((text) => expectationOf(spelled('expect'), text)),
      exactlyOnce,
      eachRecord,
      match: match === undefined ? undefined : matchOf(spelled('match'), match),
      allow: allow.flatMap((kinds) => String(kinds).split(',')).map((kind) => kindOf(spelled('allow'), kind)),
      fed,
    },
  }
}

function checkShape(options: ChaosOptions): void {
  checkOptionNames(options, ['seed', 'duration', 'patience', 'match', 'feedRate', ...Object.keys(LISTS), ...SWITCHES])
  for (const [name, example] of Object.entries(LISTS)) {
    const { [name as keyof typeof LISTS]: list = [] } = options
    if (!Array.isArray(list)) throw new TypeError(`${name} must be a list, such as ${example}`)
  }
  for (const name of SWITCHES)
    if (![undefined, true, false].includes(options[name]))
      throw new TypeError(`${name} must be true or false, got ${options[name]}`)
}

function positiveMs(name: string, duration: string | Duration): number {
  const ms = typeof duration === 'string' ? durationMs(duration) : fromTemporal(name, 'duration', duration)
  if (ms !== undefined && Number.isFinite(ms) && ms > 0) return ms
  throw new RangeError(`${name} must be a duration above 0, such as 60s or 5m, got ${duration}`)
}

function expectationOf(name: string, text: unknown): Expectation {
  const [, input, listed = ''] = /^([\w.-]+):([\w.-]+(?:=\d+)?(?:,[\w.-]+(?:=\d+)?)*)$/.exec(String(text)) ?? []
  const entries = listed.split(',').map((entry) => entry.split('=') as [string, string?])
  const outputs = [...new Set(entries.map(([output]) => output))]
  if (input === undefined || outputs.includes(input))
    throw new TypeError(
      `${name} ${text}: name two different topics as input:output, such as orders:invoices, orders:invoices,orders.DLT or orders:lines=3`,
    )
  const counts = new Map(entries.flatMap(([output, count]) => (count === undefined ? [] : [[output, Number(count)]])))
  if ([...counts.values()].some((count) => count < 1 || count > MAX_OUTPUTS))
    throw new RangeError(`${name} ${text}: the number of outputs for each input must be from 1 to ${MAX_OUTPUTS}`)
  return { input, outputs, counts }
}

/** Returns undefined for a match by key, which needs no further hashes. */
function matchOf(name: string, text: unknown): Match | undefined {
  const sides = String(text).split('=')
  const [input, output = input] = sides.map((side) => {
    const found = /^(?:key|(header|field):([^,]+))$/.exec(side)
    if (found === null || sides.length > 2)
      throw new TypeError(
        `${name} ${text}: give key, header:NAME or field:PATH, or two of them as in key=field:orderId`,
      )
    return { kind: found[1] ?? 'key', name: found[2] ?? '' }
  }) as [RecordPart, RecordPart?]
  return input.kind === 'key' && output.kind === 'key' ? undefined : { input, output }
}

function kindOf(name: string, text: string): Verdict['kind'] {
  const kind = VERDICT_KINDS.find((one) => one === text.trim().replace('-', ' '))
  if (kind !== undefined) return kind
  throw new TypeError(
    `${name} ${text}: the kinds of verdict are ${VERDICT_KINDS.map((one) => one.replace(' ', '-')).join(', ')}`,
  )
}
