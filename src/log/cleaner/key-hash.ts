const BLOCK_BYTES = 16
const ROUNDS = 12

const rotate = (value: number, bits: number): number => (value << bits) | (value >>> (32 - bits))

/**
 * Chaskey-12 (ISO/IEC 29192-6), a MAC of 128 bits that needs only 32-bit arithmetic. Without the secret nobody can
 * compute two keys with the same hash. An MD5 of node:crypto takes ten times as long for a short key.
 */
export class KeyHash {
  /** The result of the last `compute`. */
  readonly words = new Int32Array(4)
  readonly #secret: Int32Array
  /** Subkeys for a last block that is whole, and for one that is padded. */
  readonly #whole: Int32Array
  readonly #padded: Int32Array

  /** @param secret 16 random bytes */
  constructor(secret: Buffer) {
    this.#secret = Int32Array.from([0, 4, 8, 12], (at) => secret.readInt32LE(at))
    this.#whole = doubled(this.#secret)
    this.#padded = doubled(this.#whole)
  }

  compute(bytes: Buffer, start: number, end: number): void {
    const { words } = this
    for (let i = 0; i < 4; i++) words[i] = this.#secret[i]!
    let at = start
    for (; end - at > BLOCK_BYTES; at += BLOCK_BYTES) {
      for (let i = 0; i < 4; i++) words[i]! ^= wordAt(bytes, at + 4 * i)
      permute(words)
    }
    const rest = end - at
    const subkey = rest === BLOCK_BYTES ? this.#whole : this.#padded
    for (let i = 0; i < rest; i++) words[i >> 2]! ^= bytes[at + i]! << (8 * (i & 3))
    if (rest < BLOCK_BYTES) words[rest >> 2]! ^= 1 << (8 * (rest & 3))
    for (let i = 0; i < 4; i++) words[i]! ^= subkey[i]!
    permute(words)
    for (let i = 0; i < 4; i++) words[i]! ^= subkey[i]!
  }
}

const wordAt = (bytes: Buffer, at: number): number =>
  bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)

/** Multiplies by two in GF(2^128). */
const doubled = (words: Int32Array): Int32Array =>
  words.map((word, i) => (word << 1) ^ (i === 0 ? (words[3]! >> 31) & 0x87 : words[i - 1]! >>> 31))

function permute(words: Int32Array): void {
  let a = words[0]!
  let b = words[1]!
  let c = words[2]!
  let d = words[3]!
  for (let round = 0; round < ROUNDS; round++) {
    a = (a + b) | 0
    b = rotate(b, 5) ^ a
    c = (c + d) | 0
    d = rotate(d, 8) ^ c
    a = (rotate(a, 16) + d) | 0
    d = rotate(d, 13) ^ a
    c = (c + b) | 0
    b = rotate(b, 7) ^ c
    c = rotate(c, 16)
  }
  words[0] = a
  words[1] = b
  words[2] = c
  words[3] = d
}
