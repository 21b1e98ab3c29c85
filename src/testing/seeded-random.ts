import { assert } from '../base/assert.ts'
import type { Random } from '../base/random.ts'

/** Random numbers determined by a seed (SplitMix32). */
export class SeededRandom implements Random {
  #state: number

  constructor(seed: number) {
    this.#state = seed | 0
  }

  #word(): number {
    this.#state = (this.#state + 0x9e3779b9) | 0
    let mixed = this.#state ^ (this.#state >>> 16)
    mixed = Math.imul(mixed, 0x21f0aaad)
    mixed ^= mixed >>> 15
    mixed = Math.imul(mixed, 0x735a2d97)
    return (mixed ^ (mixed >>> 15)) >>> 0
  }

  bytes(length: number): Buffer {
    const bytes = Buffer.alloc(length)
    for (let i = 0; i < length; i++) bytes[i] = this.#word() & 0xff
    return bytes
  }

  below(bound: number): number {
    assert(Number.isInteger(bound) && bound > 0 && bound <= 2 ** 53, 'the bound must be a whole number from 1 to 2^53')
    // This reduces 53 random bits modulo the bound. For bounds up to 2^32 the bias towards small results is below 1 in
    // 2^21, which is fine for tests.
    return (this.#word() * 2 ** 21 + (this.#word() >>> 11)) % bound
  }

  pick<T>(values: readonly T[]): T {
    return values[this.below(values.length)]!
  }

  /** Returns an independent generator. Drawing numbers from it does not change the sequence of this generator. */
  fork(): SeededRandom {
    return new SeededRandom(this.#word())
  }
}
