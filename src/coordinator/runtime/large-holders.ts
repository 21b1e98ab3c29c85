import { namePattern } from '../../base/budgets/spenders.ts'

const SAMPLES = 1000

/** Reports the memory of each group or transactional id. A name may be reported in several parts. */
export type Holdings = (report: (name: string, bytes: number) => void) => void

export interface Holder {
  readonly example: string
  bytes: number
}

/**
 * Returns the patterns of names that hold at least `minBytes`, largest first. Computing the pattern of every name would
 * stall the broker, so this function samples the names at equal steps of bytes.
 */
export function largeHolders(holdings: Holdings, totalBytes: number, minBytes: number): Map<string, Holder> {
  const stepBytes = totalBytes / SAMPLES
  const holders = new Map<string, Holder>()
  let passedBytes = 0
  holdings((name, bytes) => {
    passedBytes += bytes
    if (passedBytes < stepBytes) return
    const pattern = namePattern(name)
    const holder = holders.getOrInsertComputed(pattern, () => ({ example: name, bytes: 0 }))
    holder.bytes += passedBytes - (passedBytes % stepBytes)
    passedBytes %= stepBytes
  })
  const large = [...holders].filter(([, { bytes }]) => bytes >= minBytes)
  return new Map(large.sort(([, one], [, other]) => other.bytes - one.bytes))
}
