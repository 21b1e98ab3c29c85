/**
 * This file handles Kafka's UUIDs. A UUID takes 16 bytes on the wire. As text, it is 22 characters of URL-safe base64
 * without padding (KIP-516).
 */

/** As a topic id, this UUID means that there is no id. As a directory id, it means MIGRATING (KIP-858). */
export const ZERO_UUID = 'AAAAAAAAAAAAAAAAAAAAAA'
/**
 * As a topic id, this UUID identifies `__cluster_metadata` (KIP-516). As a directory id, it means UNASSIGNED (KIP-858).
 */
export const ONE_UUID = 'AAAAAAAAAAAAAAAAAAAAAQ'
/** As a directory id, this UUID means LOST: the replica's disk has failed (KIP-858). */
export const TWO_UUID = 'AAAAAAAAAAAAAAAAAAAAAg'

const TEXT = /^[A-Za-z0-9_-]{21}[AQgw]$/

/**
 * Returns whether the text is a UUID in Kafka's form: 22 base64 characters, the last of which encodes only two bits.
 */
export const isUuid = (text: string): boolean => TEXT.test(text)

/**
 * Returns whether two cluster ids are the same text, or the same UUID. The last character of a UUID has four unused bits,
 * which the id in Confluent's examples sets. Apache Kafka 3.6 clears them when it stores an id.
 */
export const isSameClusterId = (one: string, other: string): boolean =>
  one === other || canonical(one) === canonical(other)

const canonical = (id: string): string =>
  /^[\w-]{22}(==)?$/.test(id) ? Buffer.from(id, 'base64url').toString('base64url') : id

const UUID_BYTES = 16
const UUID_CHARACTERS = 22

/**
 * A cache of recently read UUIDs, indexed by their last byte. Requests repeat the same few topic ids. Reusing a cached
 * string saves the native base64 call, and V8 need not hash the string again for Map look-ups.
 */
const recentBytes = new Uint8Array(256 * UUID_BYTES)
const recentTexts = new Array<string>(256).fill(ZERO_UUID)

/** Returns the UUID in the 16 bytes at `offset` as base64url text, which is how Kafka prints UUIDs. */
export function uuidFromBytes(bytes: Buffer, offset = 0): string {
  const slot = bytes[offset + UUID_BYTES - 1]!
  let differences = 0
  for (let i = 0, at = slot * UUID_BYTES; i < UUID_BYTES; i++, at++) {
    differences |= recentBytes[at]! ^ bytes[offset + i]!
    recentBytes[at] = bytes[offset + i]!
  }
  if (differences !== 0) recentTexts[slot] = bytes.toString('base64url', offset, offset + UUID_BYTES)
  return recentTexts[slot]!
}

const ALPHABET = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_'
const DIGITS = Int8Array.from({ length: 128 }, (_, code) => ALPHABET.indexOf(String.fromCharCode(code)))

/** Writes a UUID as 16 bytes at `offset`. Returns false if `text` is not a UUID in Kafka's base64url format. */
export function writeUuid(text: string, into: Uint8Array, offset: number): boolean {
  if (text.length !== UUID_CHARACTERS) return false
  let bits = 0
  for (let i = 0, count = 0, at = offset; i < UUID_CHARACTERS; i++) {
    const digit = DIGITS[text.charCodeAt(i)] ?? -1
    if (digit < 0) return false
    bits = (bits << 6) | digit
    count += 6
    if (count < 8) continue
    count -= 8
    into[at++] = bits >>> count
  }
  return (bits & 0xf) === 0
}

/** Returns the 16 bytes of a UUID. Throws a RangeError if `text` is not a UUID in Kafka's base64url format. */
export function uuidToBytes(text: string): Buffer {
  if (!isUuid(text)) throw new RangeError(`not a UUID in base64 form: ${JSON.stringify(text)}`)
  return Buffer.from(text, 'base64url')
}

/**
 * Returns a version 4 (random) UUID made from 16 random bytes. As in Apache Kafka, the UUID never starts with a dash,
 * so that a command-line tool cannot mistake it for a flag.
 */
export function uuidFromRandom(random: Buffer): string {
  const bytes = Buffer.from(random.subarray(0, 16))
  bytes[6] = (bytes[6]! & 0x0f) | 0x40
  bytes[8] = (bytes[8]! & 0x3f) | 0x80
  if (bytes[0]! >>> 2 === 62) bytes[0]! ^= 0x80
  return uuidFromBytes(bytes)
}
