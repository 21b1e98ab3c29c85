import { durationMs } from '../../base/duration.ts'
import type { Random } from '../../base/random.ts'
import { checkOptionNames } from '../instruments/waits.ts'
import type { ChaosOptions } from './controls.ts'

const MAX_SEED = 2 ** 31 - 1
/**
 * The upper bound for randomly generated seeds. The bound is low, so that a user can easily retype a seed to inject the
 * same failures again.
 */
const RANDOM_SEEDS = 1_000_000

/** The options of a chaos run, after they have been validated and the defaults have been filled in. */
export interface ChaosSettings {
  readonly seed: number
  readonly durationMs: number
  readonly patienceMs: number
  readonly expect: readonly { readonly input: string; readonly output: string }[]
  readonly exactlyOnce: boolean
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
  checkOptionNames(options, ['seed', 'duration', 'expect', 'exactlyOnce', 'patience'])
  const { seed = random.below(RANDOM_SEEDS), duration = '20s', patience = '60s' } = options
  const { expect = [], exactlyOnce = false } = options
  if (!(Number.isInteger(seed) && seed >= 0 && seed <= MAX_SEED))
    throw new RangeError(`${spelled('seed')} must be a whole number from 0 to ${MAX_SEED}, got ${seed}`)
  if (!Array.isArray(expect)) throw new TypeError("expect must be a list, such as ['orders:invoices']")
  if (typeof exactlyOnce !== 'boolean') throw new TypeError(`exactlyOnce must be true or false, got ${exactlyOnce}`)
  return {
    seed,
    durationMs: positiveMs(spelled('duration'), duration),
    patienceMs: positiveMs(spelled('patience'), patience),
    expect: expect.map((pair) => topicPair(spelled('expect'), pair)),
    exactlyOnce,
  }
}

function positiveMs(name: string, duration: string | number): number {
  const ms = typeof duration === 'string' ? durationMs(duration) : duration
  if (ms !== undefined && Number.isFinite(ms) && ms > 0) return ms
  throw new RangeError(`${name} must be a duration above 0, such as 60s or 5m, got ${duration}`)
}

function topicPair(name: string, pair: unknown): ChaosSettings['expect'][number] {
  const [, input, output] = /^([\w.-]+):([\w.-]+)$/.exec(String(pair)) ?? []
  if (input !== undefined && output !== undefined && input !== output) return { input, output }
  throw new TypeError(`${name} ${pair}: name two different topics as input:output, such as orders:invoices`)
}
