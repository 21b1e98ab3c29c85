// This file chooses the failures that a chaos run injects, using only the run's random seed. Nothing here depends on
// the clock or on the cluster.
import { SeededRandom } from '../../testing/seeded-random.ts'

/**
 * How long the cluster usually takes to notice each kind of injected failure and recover from it. The schedule adds up
 * these estimates instead of reading the clock, so that slow and fast machines fit the same failures into a run.
 */
const USUAL_MS = {
  'leader cut off': 4500,
  'leader killed': 1000,
  'answer lost': 0,
  'followers lag': 1500,
  'coordinator moved': 0,
  'controller killed': 2000,
  'member evicted': 0,
  'rolling restart': 3000,
  'application killed': 1500,
} as const

export type FailureKind = keyof typeof USUAL_MS

const ALL_KINDS = Object.keys(USUAL_MS) as FailureKind[]
/**
 * A chaos run injects these failures first, in random order, because they expose the most common application bugs.
 * `application killed` is skipped if the run is not allowed to kill the application.
 */
const FIRST_KINDS: readonly FailureKind[] = ['leader cut off', 'answer lost', 'application killed']

export interface PlannedFailure {
  readonly kind: FailureKind
  /** How long the cluster stays healthy before this failure. */
  readonly quietMs: number
  /** How long the failure stays in effect after the cluster has noticed it. */
  readonly holdMs: number
  /** The estimated duration of this failure, used to work out how many failures fit into the chaos run. */
  readonly costMs: number
  /**
   * Chooses the item, such as a partition, that the failure will affect. The same random seed and the same list always
   * give the same item.
   */
  choose<Item>(items: readonly Item[]): Item | undefined
}

/**
 * Yields an endless sequence of planned failures. The failures come in rounds, and each round has every kind of failure
 * once.
 *
 * @param killsApplication whether the schedule includes kills of the application
 */
export function* drawSchedule(seed: number, killsApplication: boolean): Generator<PlannedFailure, never> {
  const random = new SeededRandom(seed)
  const isWanted = (kind: FailureKind) => killsApplication || kind !== 'application killed'
  const others = ALL_KINDS.filter((kind) => !FIRST_KINDS.includes(kind))
  let round = [...shuffled(FIRST_KINDS, random), ...shuffled(others, random)]
  for (; ; round = shuffled(ALL_KINDS, random)) for (const kind of round.filter(isWanted)) yield plan(kind, random)
}

function plan(kind: FailureKind, random: SeededRandom): PlannedFailure {
  const quietMs = 800 + random.below(700)
  const holdMs = 300 + random.below(1200)
  const choices = random.fork()
  const choose = <Item>(items: readonly Item[]) => items[choices.below(Math.max(items.length, 1))]
  return { kind, quietMs, holdMs, costMs: quietMs + holdMs + USUAL_MS[kind], choose }
}

function shuffled<Item>(items: readonly Item[], random: SeededRandom): Item[] {
  const left = [...items]
  return items.flatMap(() => left.splice(random.below(left.length), 1))
}
