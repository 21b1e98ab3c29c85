import { pbkdf2Sync } from 'node:crypto'
import type { Random } from '../base/random.ts'
import { SCRAM_HASH, type ScramMechanism } from '../metadata/scram.ts'

/**
 * This file has the helpers that SCRAM clients and servers share (RFC 5802). The helpers for stored credentials are in
 * `metadata/scram.ts`.
 */

/** As in Apache Kafka, a nonce or salt has 130 random bits, which take 17 bytes. */
const TEXT_BYTES = 17

export const digestBytes = (mechanism: ScramMechanism): number => (mechanism === 'SCRAM-SHA-256' ? 32 : 64)

/** Computes the salted password with the function Hi() of RFC 5802, which is slow by design. */
export const saltedPassword = (
  mechanism: ScramMechanism,
  password: string,
  salt: Uint8Array,
  iterations: number,
): Buffer => pbkdf2Sync(password, salt, iterations, digestBytes(mechanism), SCRAM_HASH[mechanism])

export function xor(one: Uint8Array, other: Uint8Array): Buffer {
  const result = Buffer.from(one)
  for (const [i, byte] of other.entries()) result[i]! ^= byte
  return result
}

/** Escapes `,` and `=` in a user name. */
export const saslName = (name: string): string => name.replaceAll('=', '=3D').replaceAll(',', '=2C')

/** Unescapes `,` and `=` in a user name from a SCRAM message. Returns undefined if an escape is invalid. */
export function nameOf(saslName: string): string | undefined {
  if (/=(?!2C|3D)/.test(saslName)) return undefined
  return saslName.replaceAll('=2C', ',').replaceAll('=3D', '=')
}

/** Turns random bytes into a printable nonce or salt. The result holds 130 random bits, as in Apache Kafka. */
export const printable = (bytes: Uint8Array): string =>
  (BigInt(`0x${Buffer.from(bytes.subarray(0, TEXT_BYTES)).toString('hex')}`) >> 6n).toString(36)

/** Returns a random nonce or salt. */
export const randomText = (random: Random): string => printable(random.bytes(TEXT_BYTES))
