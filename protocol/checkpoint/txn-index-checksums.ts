import { decodePairs, encodePairs } from './number-pairs.ts'

/** Returns the text of txn-index-checkpoint. Each line has the base offset of a `.txnindex` file, and its CRC-32C. */
export const encodeTxnIndexChecksums = (checksums: ReadonlyMap<number, number>): string =>
  encodePairs([...checksums], true)

/** @throws DecodeError if the text is malformed or damaged */
export const decodeTxnIndexChecksums = (text: string): ReadonlyMap<number, number> =>
  new Map(decodePairs(text, 'transaction index checkpoint').pairs)
