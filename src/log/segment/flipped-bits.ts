/** Returns the number of bits in which two integers differ. */
export const flippedBits = (one: number, other: number): number =>
  BigInt.asUintN(64, BigInt(one) ^ BigInt(other))
    .toString(2)
    .replaceAll('0', '').length
