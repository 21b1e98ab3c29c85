import { must } from './violation.ts'

/** Tracks the records that clients have written to or read from one partition. */
export class PartitionHistory {
  readonly name: string
  /** Maps the offset of each record that was acknowledged with acks=all to the record's value. */
  readonly acknowledged = new Map<number, string>()
  /** The time at which each record was first sent, by offset. Only some producers record this time. */
  readonly sentMs = new Map<number, number>()
  /** Maps each offset that a consumer has read to the record value found there. */
  readonly read = new Map<number, string>()

  constructor(name: string) {
    this.name = name
  }

  acknowledge(offset: number, value: string, sentMs?: number): void {
    this.#checkSame(this.acknowledged, offset, value, 'acknowledged')
    this.#checkSame(this.read, offset, value, 'acknowledged')
    this.acknowledged.set(offset, value)
    if (sentMs !== undefined) this.sentMs.set(offset, sentMs)
  }

  /**
   * Stores a record that a consumer has read. Checks that earlier reads of this offset returned the same value, since a
   * committed record must never change.
   */
  addRead(offset: number, value: string): void {
    this.#checkSame(this.read, offset, value, 'read')
    this.#checkSame(this.acknowledged, offset, value, 'read')
    this.read.set(offset, value)
  }

  #checkSame(known: ReadonlyMap<number, string>, offset: number, value: string, how: string): void {
    const other = known.get(offset)
    must(
      other === undefined || other === value,
      'a record changed',
      () => `${this.name}: offset ${offset} is ${how} as ${value}, but was ${other} before`,
    )
  }
}

/** Histories of all partitions. Keyed by topic id, since a deleted topic's name may be used again. */
export class History {
  readonly partitions = new Map<string, PartitionHistory>()

  of(topicId: string, topic: string, partition: number): PartitionHistory {
    const key = `${topicId}-${partition}`
    let found = this.partitions.get(key)
    if (found === undefined) {
      found = new PartitionHistory(`${topic}-${partition} (${topicId})`)
      this.partitions.set(key, found)
    }
    return found
  }
}
