import { decodeCheckpoint, encodeCheckpoint } from './checkpoint-lines.ts'
import { parseInt53 } from './numbers.ts'

/** Returns the text of txn-index-checkpoint. Each line has the base offset of a `.txnindex` file, and its CRC-32C. */
export function encodeTxnIndexChecksums(checksums: ReadonlyMap<number, number>): string {
  return encodeCheckpoint(Array.from(checksums, ([baseOffset, checksum]) => `${baseOffset} ${checksum}`))
}

/** @throws DecodeError if the text is malformed */
export function decodeTxnIndexChecksums(text: string): Map<number, number> {
  return new Map(
    decodeCheckpoint(text, 'transaction index checkpoint', 2).map(([baseOffset, checksum]) => [
      parseInt53(baseOffset, 'transaction index checkpoint: offset'),
      parseInt53(checksum, 'transaction index checkpoint: checksum'),
    ]),
  )
}
