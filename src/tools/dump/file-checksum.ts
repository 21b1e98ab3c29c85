// Computes the CRC-32C of a segment file from the checksums that its batches already have, without reading the records
// again. A CRC can be treated as a polynomial in x. In arithmetic modulo the CRC-32C polynomial:
// crc(A followed by B) = crc(A) * x^(number of bits in B) + crc(B).
import { crc32c } from '../../../protocol/checksum.ts'
import { BatchField, type BatchView } from '../../../protocol/records/batch.ts'

/**
 * For a batch of at least this size, the file's checksum is updated from the CRC in the batch header, without reading
 * the records. For a smaller batch, it is faster to checksum all of its bytes.
 */
const COMBINE_FROM_BYTES = 8 * 1024
/** The polynomial of CRC-32C. In all polynomials of this file, the highest bit is the coefficient of x^0. */
const POLYNOMIAL = 0x82f63b78
const X_TO_THE_8 = 0x00800000

/** Multiplies two polynomials modulo the polynomial of CRC-32C. */
function multiply(left: number, right: number): number {
  let product = 0
  for (let bits = left | 0, term = right | 0; bits !== 0; bits <<= 1) {
    product ^= term & (bits >> 31)
    term = (term >>> 1) ^ (POLYNOMIAL & -(term & 1))
  }
  return product
}

/** Returns the checksum of two pieces of data together, given the checksum of each and the size of the second piece. */
function combine(first: number, second: number, secondBytes: number): number {
  let shifted = first
  for (let bytes = secondBytes, power = X_TO_THE_8; bytes > 0; bytes >>>= 1, power = multiply(power, power))
    if (bytes & 1) shifted = multiply(shifted, power)
  return (shifted ^ second) >>> 0
}

/**
 * Adds batches to the running CRC-32C `sofar`. The batches must be in format v2, and adjacent in one buffer. To save
 * time, this function reuses the CRCs in the batch headers, so the caller must have verified those CRCs.
 */
export function checksumOfBatches(batches: readonly BatchView[], sofar: number): number {
  const { buffer, start } = batches[0]!
  let [crc, readTo] = [sofar, start]
  for (const batch of batches) {
    if (batch.sizeInBytes < COMBINE_FROM_BYTES) continue
    // The checksum of a batch covers the bytes from the attributes field to the end of the batch.
    const coveredFrom = batch.start + BatchField.ATTRIBUTES
    crc = combine(crc32c(buffer, readTo, coveredFrom, crc), batch.crc, batch.end - coveredFrom)
    readTo = batch.end
  }
  return crc32c(buffer, readTo, batches.at(-1)!.end, crc)
}
