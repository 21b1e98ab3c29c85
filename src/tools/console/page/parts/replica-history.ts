/** The state of a partition at one time, by the browser's clock. */
export interface ReplicaSample {
  readonly atMs: number
  readonly leader: number | null
  readonly isr: readonly number[]
  readonly down: readonly number[]
  readonly logEnds: readonly { readonly nodeId: number; readonly offset: number | null }[]
  readonly highWatermark: number | null
}

const SPAN_MS = 5 * 60_000
/** Half of the brokers' interval. */
const NEAR_MS = 2500
/** A line across a longer gap would claim too much. */
const GAP_MS = 45_000

/**
 * Returns the history with the page's newest sample. The brokers' samples fill only the times for which it has none:
 * they are coarser, and lack what a broker knew before it died.
 */
export function extendedHistory(
  history: readonly ReplicaSample[],
  newest: ReplicaSample,
  ofBrokers: readonly ReplicaSample[],
): ReplicaSample[] {
  const known = history.some(({ atMs }) => atMs >= newest.atMs) ? history : [...history, newest]
  const missing = ofBrokers.filter(({ atMs }) => !known.some((one) => Math.abs(one.atMs - atMs) < NEAR_MS))
  const all = [...known, ...missing].sort((one, other) => one.atMs - other.atMs)
  const afterGap = all.findLastIndex(({ atMs }, at) => at === 0 || atMs - all[at - 1]!.atMs > GAP_MS)
  return all.slice(afterGap).filter(({ atMs }) => atMs > newest.atMs - SPAN_MS)
}
