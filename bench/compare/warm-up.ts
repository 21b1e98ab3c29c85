import { type Contender, cpuSecondsOf, type Figures, jitSecondsOf } from './contender.ts'

/** A measured value counts as improved if it beats the value of every earlier round by more than this fraction. */
const IMPROVEMENT = 0.03
/**
 * Two thresholds for the fraction of the JVM's CPU time that the JIT compiler uses. Below the first threshold, the
 * compiler counts as idle. Below the second, it counts as nearly done.
 */
const IDLE_JIT_SHARE = 0.02
const LOW_JIT_SHARE = 0.1
/**
 * After this many rounds in a row without an improvement, a broker counts as warmed up, even if its JIT compiler is
 * still busy.
 */
const STEADY_ROUNDS = 3

/**
 * The result of one warm-up round: the measured values, and the fraction of the broker's CPU time that the JVM spent on
 * JIT compilation.
 */
export interface WarmUpRound {
  readonly figures: Figures
  readonly jitShare: number
}

/**
 * Runs `measure`. Returns its figures, and the share of the broker's CPU time that JIT compiler threads used meanwhile.
 */
export async function withJitShare(contender: Contender, measure: () => Promise<Figures>): Promise<WarmUpRound> {
  const [cpu, jit] = [cpuSecondsOf(contender), jitSecondsOf(contender)]
  const figures = await measure()
  return { figures, jitShare: (jitSecondsOf(contender) - jit) / (cpuSecondsOf(contender) - cpu) || 0 }
}

/**
 * Runs rounds on all sides in turns, until the last side has stopped improving, however long that takes. Returns the
 * rounds of that side. No side may rest meanwhile: V8 drops optimized code when it shrinks the heap of an idle process.
 */
export async function warmUp<Side>(
  sides: readonly Side[],
  round: (side: Side) => Promise<WarmUpRound>,
): Promise<WarmUpRound[]> {
  const rounds: WarmUpRound[] = []
  for (let steadyRounds = 0; ;) {
    for (const side of sides.slice(0, -1)) await round(side)
    const latest = await round(sides.at(-1)!)
    steadyRounds = improves(latest, rounds) ? 0 : steadyRounds + 1
    rounds.push(latest)
    const limit = steadyRounds === 0 ? IDLE_JIT_SHARE : LOW_JIT_SHARE
    if (latest.jitShare <= limit || steadyRounds === STEADY_ROUNDS) return rounds
  }
}

/** Runs rounds without a rest, until the last few together are hardly faster than the few before. Returns their rates. */
export async function levelOff(round: () => Promise<number>): Promise<number[]> {
  const rates: number[] = []
  const sum = (back: number) =>
    rates.slice(-back * STEADY_ROUNDS, rates.length - (back - 1) * STEADY_ROUNDS).reduce((all, rate) => all + rate)
  while (rates.length < 2 * STEADY_ROUNDS || sum(1) > (1 + IMPROVEMENT) * sum(2)) rates.push(await round())
  return rates
}

/**
 * Returns whether this warm-up round clearly beats all earlier rounds in at least one measurement. Higher is better for
 * rates, and lower is better for all other units.
 */
function improves({ figures }: WarmUpRound, earlier: readonly WarmUpRound[]): boolean {
  return Object.entries(figures).some(([unit, value]) =>
    earlier.every(({ figures: before }) => {
      const gain = unit.endsWith('/s') ? value / before[unit]! : before[unit]! / value
      return gain > 1 + IMPROVEMENT
    }),
  )
}
