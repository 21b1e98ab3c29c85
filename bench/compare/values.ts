import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { SeededRandom } from '../../src/testing/seeded-random.ts'

export const RECORD_BYTES = 1000
/**
 * The size of the pool of record values that producers cycle through. The pool is larger than a batch, because repeated
 * values within a batch would compress unrealistically well.
 */
const DISTINCT_BYTES = 8_000_000

const STATES = ['created', 'paid', 'packed', 'shipped', 'delivered', 'returned']
const COLOURS = ['black', 'white', 'red', 'green', 'blue', 'yellow', 'grey', 'brown']
const GOODS = ['lamp', 'chair', 'table', 'kettle', 'spool', 'pillow', 'ladder', 'mirror', 'basket', 'clock', 'carpet']
const CITIES = ['Prague', 'Lisbon', 'Osaka', 'Nairobi', 'Toronto', 'Lima', 'Oslo', 'Perth']

export type Data = 'JSON' | 'random bytes'

/**
 * Returns a sample shop order as JSON of exactly `bytes` bytes, with as many items as fit. lz4 compresses a batch of
 * such orders to about 40 %.
 */
function order(random: SeededRandom, bytes: number): string {
  const pick = (words: readonly string[]) => words[random.below(words.length)]!
  const hex = (length: number) => random.bytes(length / 2).toString('hex')
  const fields = [
    `"id":"${hex(32)}"`,
    `"state":"${pick(STATES)}"`,
    `"at":"${new Date(1.8e12 + random.below(1e9)).toISOString()}"`,
    `"customer":{"id":${random.below(1e7)},"city":"${pick(CITIES)}","zip":"${10_000 + random.below(90_000)}"}`,
  ]
  const item = () =>
    JSON.stringify({
      sku: hex(8),
      name: `${pick(COLOURS)} ${pick(GOODS)}`,
      quantity: 1 + random.below(9),
      price: random.below(50_000) / 100,
      inStock: random.below(4) > 0,
    })
  const items: string[] = []
  const text = (note: string) => `{${fields.join()},"items":[${items.join()}],"note":"${note}"}`
  while (text('').length <= bytes) items.push(item())
  items.pop()
  while (text('').length > bytes) fields.pop()
  return text(hex(2 * bytes).slice(0, bytes - text('').length))
}

/** Returns distinct record values of `bytes` bytes each. Every run gets the same values. */
export function valuesOf(data: Data, bytes = RECORD_BYTES): Buffer[] {
  const random = new SeededRandom(1)
  const value = () => (data === 'JSON' ? Buffer.from(order(random, bytes)) : random.bytes(bytes))
  return Array.from({ length: Math.floor(DISTINCT_BYTES / bytes) }, value)
}

/** Writes files of record values for the clients that run in other processes. Each file is written only once. */
export class ValueFiles {
  readonly #dir = mkdtempSync(join(tmpdir(), 'odradek-bench-values-'))
  readonly #written = new Set<string>()

  /** Returns the path of a file that holds record values of `bytes` bytes each, one directly after the other. */
  packed(data: Data, bytes: number): string {
    return this.#once(`${data}-${bytes}`, () => Buffer.concat(valuesOf(data, bytes)))
  }

  /** Returns the path of a file with `count` lines, each of which is one JSON record value. */
  lines(count: number): string {
    return this.#once(`lines-${count}`, () => {
      const lines = Buffer.concat(valuesOf('JSON').flatMap((value) => [value, Buffer.from('\n')]))
      return Buffer.alloc(count * (RECORD_BYTES + 1), lines)
    })
  }

  #once(name: string, content: () => Buffer): string {
    const path = join(this.#dir, name)
    if (!this.#written.has(name)) writeFileSync(path, content(), { flush: true })
    this.#written.add(name)
    return path
  }

  remove(): void {
    rmSync(this.#dir, { recursive: true })
  }
}
