/** Returns the sum; null if a part is unknown. */
export const sum = (values: readonly (number | null | undefined)[]): number | null =>
  values.reduce<number | null>((total, value) => (total === null || value == null ? null : total + value), 0)
