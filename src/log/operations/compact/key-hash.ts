const BLOCK_BYTES = 16
const ROUNDS = 12
const NO_SUBKEY = new Int32Array(4)

/**
 * Hashes record keys with Chaskey-12 (ISO/IEC 29192-6), a keyed 128-bit hash that needs only 32-bit arithmetic. A
 * client cannot construct two record keys with the same hash without knowing the secret. MD5 from node:crypto would
 * take ten times as long for a short key.
 */
export class KeyHash {
  /** The hash from the most recent call to `compute`, as four 32-bit words. */
  readonly words = new Int32Array(4)
  readonly #secret: Int32Array
  /**
   * The two subkeys of the Chaskey hash function, one of which is XORed into the last block of the input. `#whole` is
   * for a full 16-byte block, and `#padded` for a shorter one.
   */
  readonly #whole: Int32Array
  readonly #padded: Int32Array

  /** Creates a hash function that is keyed with `secret`, which must be 16 random bytes. */
  constructor(secret: Buffer) {
    this.#secret = Int32Array.from([0, 4, 8, 12], (at) => secret.readInt32LE(at))
    this.#whole = doubled(this.#secret)
    this.#padded = doubled(this.#whole)
  }

  compute(bytes: Buffer, start: number, end: number): void {
    const secret = this.#secret
    let a = secret[0]!
    let b = secret[1]!
    let c = secret[2]!
    let d = secret[3]!
    for (let at = start; ; at += BLOCK_BYTES) {
      const rest = end - at
      const subkey = rest > BLOCK_BYTES ? NO_SUBKEY : rest === BLOCK_BYTES ? this.#whole : this.#padded
      a ^= wordAt(bytes, at, end) ^ subkey[0]!
      b ^= wordAt(bytes, at + 4, end) ^ subkey[1]!
      c ^= wordAt(bytes, at + 8, end) ^ subkey[2]!
      d ^= wordAt(bytes, at + 12, end) ^ subkey[3]!
      for (let round = 0; round < ROUNDS; round++) {
        a = (a + b) | 0
        b = ((b << 5) | (b >>> 27)) ^ a
        c = (c + d) | 0
        d = ((d << 8) | (d >>> 24)) ^ c
        a = (((a << 16) | (a >>> 16)) + d) | 0
        d = ((d << 13) | (d >>> 19)) ^ a
        c = (c + b) | 0
        b = ((b << 7) | (b >>> 25)) ^ c
        c = (c << 16) | (c >>> 16)
      }
      if (rest > BLOCK_BYTES) continue
      const { words } = this
      words[0] = a ^ subkey[0]!
      words[1] = b ^ subkey[1]!
      words[2] = c ^ subkey[2]!
      words[3] = d ^ subkey[3]!
      return
    }
  }
}

/**
 * Reads a little-endian 32-bit word at position `at`. Bytes from `end` on are read as the hash's padding: 0x01, then
 * zeros.
 */
function wordAt(bytes: Buffer, at: number, end: number): number {
  if (at + 4 <= end) return bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)
  if (at > end) return 0
  let word = 1
  for (let i = end - 1; i >= at; i--) word = (word << 8) | bytes[i]!
  return word
}

/** Multiplies by two in GF(2^128). */
const doubled = (words: Int32Array): Int32Array =>
  words.map((word, i) => (word << 1) ^ (i === 0 ? (words[3]! >> 31) & 0x87 : words[i - 1]! >>> 31))
