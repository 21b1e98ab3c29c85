export const MIB: number = 1024 * 1024

/** Formats a size in decimal units, such as `41.2 GB`. */
export function byteSize(bytes: number): string {
  const power = [4, 3, 2, 1].find((each) => bytes >= 0.9995 * 1000 ** each)
  if (power === undefined) return `${bytes} B`
  const value = bytes / 1000 ** power
  return `${value.toFixed(value < 99.95 ? 1 : 0)} ${' kMGT'[power]}B`
}
