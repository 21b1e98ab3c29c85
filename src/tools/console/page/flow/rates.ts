/** Long enough for two commits of a client that commits every five seconds. */
const WINDOW_MS = 10_000
/** Over a shorter time, one record more or less would change a low rate by half. */
const LEAST_MS = 2000
/** A load that cannot be compared keeps a rate of this age, since loads may be 20 seconds apart. */
const KEPT_MS = 30_000
/** A total that grows every five seconds has always grown twice in this time, and one that grows every 30 never. */
const STEADY_MS = 15_000

interface Series {
  readonly total: number
  /** The last two loads that have found the total grown. */
  readonly grownMs: readonly number[]
  /** How the total has grown between two loads. */
  readonly steps: readonly { readonly endMs: number; readonly ms: number; readonly records: number }[]
}

/** Works out records per second from the running totals of successive loads. */
export class Rates {
  #series = new Map<string, Series>()
  #last = { atMs: 0, epoch: 0 }

  /** Totals of different epochs cannot be compared. The rates then rest on the loads before and after. */
  add(atMs: number, epoch: number, totals: readonly (readonly [key: string, total: number | null])[]): void {
    const last = this.#last
    if (atMs === last.atMs) return
    const series = new Map<string, Series>()
    for (const [key, total] of totals) {
      if (total === null) continue
      const before = this.#series.get(key)
      const steps = before?.steps ?? []
      const step = before && { endMs: atMs, ms: atMs - last.atMs, records: total - before.total }
      const isComparable = step !== undefined && step.ms > 0 && step.records >= 0 && epoch === last.epoch
      const recent = steps.filter(({ endMs }) => endMs > atMs - (isComparable ? WINDOW_MS : KEPT_MS))
      const grownMs = [...(before?.grownMs ?? []), ...(isComparable && step.records > 0 ? [atMs] : [])].slice(-2)
      series.set(key, { total, grownMs, steps: isComparable ? [...recent, step] : recent })
    }
    this.#series = series
    this.#last = { atMs, epoch }
  }

  /** Returns the rate only if the total grows often enough for it to be even. */
  ifSteady(key: string): number | null {
    const grownMs = this.#series.get(key)?.grownMs ?? []
    return grownMs.length === 2 && this.#last.atMs - grownMs[0]! <= STEADY_MS ? this.of(key) : null
  }

  /** Returns null until loads that are far enough apart have had the key. */
  of(key: string): number | null {
    const steps = this.#series.get(key)?.steps ?? []
    const total = (field: 'ms' | 'records') => steps.reduce((sum, step) => sum + step[field], 0)
    return total('ms') < LEAST_MS ? null : (1000 * total('records')) / total('ms')
  }
}
