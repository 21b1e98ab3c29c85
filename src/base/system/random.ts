import { assert } from '../assert.ts'
import type { Random } from '../random.ts'

const WORDS = 1024

/**
 * Provides random numbers from the operating system's cryptographic source. This class uses the global Web Crypto
 * object, because loading node:crypto would take 3 ms.
 */
class SystemRandom implements Random {
  readonly #words = new Uint32Array(WORDS)
  #next = WORDS

  bytes(length: number): Buffer {
    const bytes = Buffer.allocUnsafe(length)
    // getRandomValues accepts at most 65,536 bytes.
    for (let at = 0; at < length; at += 65536) globalThis.crypto.getRandomValues(bytes.subarray(at, at + 65536))
    return bytes
  }

  below(bound: number): number {
    assert(Number.isInteger(bound) && bound > 0 && bound <= 2 ** 53, `invalid bound ${bound}`)
    for (;;) {
      const wide = bound > 2 ** 32
      const value = wide ? (this.#word() & 0x1fffff) * 2 ** 32 + this.#word() : this.#word()
      const range = wide ? 2 ** 53 : 2 ** 32
      // Values at or above the largest multiple of `bound` are drawn again, to avoid modulo bias.
      if (value < range - (range % bound)) return value % bound
    }
  }

  #word(): number {
    if (this.#next === WORDS) {
      globalThis.crypto.getRandomValues(this.#words)
      this.#next = 0
    }
    return this.#words[this.#next++]!
  }
}

export const systemRandom: Random = new SystemRandom()
