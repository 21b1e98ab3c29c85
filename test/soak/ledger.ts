import type { Stored } from './cluster-client.ts'
import { expect } from './content.ts'

const FILLER = 'the quick brown fox jumps over the lazy dog; '.repeat(20)

/** Tracks the records that one producer has sent to its own topic, and which of them were acknowledged. */
export class Ledger {
  readonly topic: string
  readonly partitions: number
  /** True if the producer is idempotent, so that no record may be duplicated. */
  readonly exact: boolean
  readonly #next: number[]
  readonly #acknowledged: Map<number, number | undefined>[]
  /** The number of duplicate records that `verify` has found. */
  duplicates = 0
  /** The number of records that `verify` has found. */
  stored = 0

  constructor(topic: string, partitions: number, exact: boolean) {
    this.topic = topic
    this.partitions = partitions
    this.exact = exact
    this.#next = Array.from({ length: partitions }, () => 0)
    this.#acknowledged = Array.from({ length: partitions }, () => new Map())
  }

  /**
   * Creates the next `count` records for a partition, and returns their values and the serial number of the first
   * record. Serial numbers are consecutive within each partition.
   */
  take(partition: number, count: number): { first: number; values: string[] } {
    const first = this.#next[partition]!
    this.#next[partition] = first + count
    const values = Array.from({ length: count }, (_, i) => recordValue(this.topic, partition, first + i))
    return { first, values }
  }

  /**
   * Marks `count` records as acknowledged, starting with record number `first`. `offset` is the offset of that record,
   * if the producer knows it.
   */
  acknowledge(partition: number, first: number, count: number, offset?: number): void {
    for (let i = 0; i < count; i++)
      this.#acknowledged[partition]!.set(first + i, offset === undefined ? undefined : offset + i)
  }

  isAcknowledged(partition: number, record: number): boolean {
    return this.#acknowledged[partition]!.has(record)
  }

  get acknowledged(): number {
    return this.#acknowledged.reduce((sum, { size }) => sum + size, 0)
  }

  get sent(): number {
    return this.#next.reduce((sum, next) => sum + next, 0)
  }

  unanswered(partition: number): number {
    return this.#next[partition]! - this.#acknowledged[partition]!.size
  }

  /**
   * Checks the records that were read from a partition. Each acknowledged record must be at its acknowledged offset.
   * Every record must be one that the producer has sent, and the records must be in the order of sending.
   */
  verify(partition: number, stored: readonly Stored[]): void {
    const name = `${this.topic}-${partition}`
    const found = new Map<number, number[]>()
    let last = -1
    this.stored += stored.length
    for (const { offset, value } of stored) {
      const number = Number(value.split('/')[2])
      const known = number < this.#next[partition]! && value === recordValue(this.topic, partition, number)
      expect(known, () => `${name}: offset ${offset} has a record that was never sent: ${value.slice(0, 80)}`)
      const before = found.get(number)
      if (before === undefined) {
        expect(number > last, () => `${name}: record ${number} at offset ${offset} comes after record ${last}`)
        last = number
        found.set(number, [offset])
        continue
      }
      expect(!this.exact, () => `${name}: record ${number} is at offset ${before[0]} and duplicated at ${offset}`)
      before.push(offset)
      this.duplicates++
    }
    for (const [number, offset] of this.#acknowledged[partition]!) {
      const offsets = found.get(number)
      expect(offsets !== undefined, () => `${name}: record ${number} (offset ${offset}) was acknowledged, but is lost`)
      const right = offset === undefined || offsets.includes(offset)
      expect(right, () => `${name}: record ${number} was acknowledged at ${offset}, but is at ${offsets}`)
    }
  }
}

const recordValue = (topic: string, partition: number, number: number): string =>
  `${topic}/${partition}/${number}/${FILLER.slice(0, (number * 7919) % 300)}`
