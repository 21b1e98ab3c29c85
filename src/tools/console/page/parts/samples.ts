/**
 * A rate is averaged over at least this many milliseconds, so that it stays steady when a producer writes in bursts.
 */
const RATE_WINDOW_MS = 4000

export interface Sample {
  readonly atMs: number
  /** The value, or null if it was unknown when the sample was taken. */
  readonly value: number | null
}

/**
 * Converts samples of a running total into rates per second. If the total shrinks, as it does when a topic is deleted,
 * the rate is 0.
 */
export const perSecond = (totals: readonly Sample[]): Sample[] =>
  totals.slice(1).map(({ atMs, value }, index) => {
    let from = index
    while (from > 0 && atMs - totals[from]!.atMs < RATE_WINDOW_MS && totals[from - 1]!.value !== null) from--
    const before = totals[from]!
    if (value === null || before.value === null) return { atMs, value: null }
    return { atMs, value: (Math.max(0, value - before.value) * 1000) / (atMs - before.atMs) }
  })

/** Splits the samples into runs of known values, so that a plot shows a gap wherever a value is unknown. */
export function knownRuns(samples: readonly Sample[]): Sample[][] {
  const runs: Sample[][] = [[]]
  for (const sample of samples)
    if (sample.value === null) runs.push([])
    else runs.at(-1)!.push(sample)
  return runs.filter(({ length }) => length > 0)
}

/** Returns a round number above the peak, for the top of a plot's axis. */
export function axisTop(peak: number): number {
  const power = 10 ** Math.floor(Math.log10(Math.max(1, peak)))
  return [2, 4, 6, 8, 10, 20].map((factor) => factor * power).find((top) => top >= 1.05 * peak)!
}
