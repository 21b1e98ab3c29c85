/** Returns the sum, or null if any of the values is unknown. */
export const sum = (values: readonly (number | null | undefined)[]): number | null =>
  values.reduce<number | null>((total, value) => (total === null || value == null ? null : total + value), 0)
