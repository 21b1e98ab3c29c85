/** This module computes statistics of benchmark results, and formats the results. */

export function median(values: readonly number[]): number {
  return percentile(values, 50)
}

/** Returns a percentile by the nearest-rank method. */
export function percentile(values: readonly number[], percent: number): number {
  if (values.length === 0) return Number.NaN
  const sorted = [...values].sort((a, b) => a - b)
  return sorted[Math.max(0, Math.ceil((percent / 100) * sorted.length) - 1)]!
}

/** Returns the median of each field over all rows. A field of the result is null if that field is null in any row. */
export function mediansOf<T extends { [key: string]: number | null }>(rows: readonly T[]): T {
  const keys = Object.keys(rows[0]!)
  const pick = (key: string) => {
    const values = rows.map((row) => row[key]!)
    return values.some((value) => value === null) ? null : median(values as number[])
  }
  return Object.fromEntries(keys.map((key) => [key, pick(key)])) as T
}

export function round(value: number | null, digits = 3): number | null {
  return value === null || !Number.isFinite(value) ? null : Number(value.toFixed(digits))
}

/** Formats nested objects, one line per value. */
export function table(result: object, prefix = ''): string {
  return Object.entries(result)
    .map(([key, value]) =>
      value !== null && typeof value === 'object' && !Array.isArray(value)
        ? table(value, `${prefix}${key}.`)
        : `${`${prefix}${key}`.padEnd(44)} ${Array.isArray(value) ? value.join(' ') : value}`,
    )
    .join('\n')
}
