import { must } from '../violation.ts'
import type { Ledger } from './ledger.ts'

export interface CommittedRecord {
  readonly offset: number
  readonly value: string
}

/** The records that read_committed consumers got from one partition. All consumers must get the same records. */
export class CommittedRecords {
  /** The name of the partition, made of its topic and its index. */
  readonly name: string
  readonly records: CommittedRecord[] = []
  readonly #ledger: Ledger
  readonly #values = new Set<string>()

  constructor(name: string, ledger: Ledger) {
    this.name = name
    this.#ledger = ledger
  }

  /**
   * Returns a callback for one consumer. The consumer must start reading at offset 0, and pass every record to the
   * callback.
   */
  newConsumer(): (offset: number, value: string) => void {
    let next = 0
    return (offset, value) => {
      const known = this.records[next++]
      if (known === undefined) this.#add({ offset, value })
      else this.#checkSame(known, { offset, value })
    }
  }

  #add(record: CommittedRecord): void {
    const { value } = record
    must(!this.#values.has(value), 'a committed record is duplicated', () => `${this.name}: ${value} is read twice`)
    this.#values.add(value)
    this.#ledger.checkRead(this.name, value)
    this.records.push(record)
  }

  #checkSame(known: CommittedRecord, record: CommittedRecord): void {
    must(
      known.offset === record.offset && known.value === record.value,
      'consumers got different committed records',
      () =>
        `${this.name}: one read_committed consumer got ${known.value} at ${known.offset}, and another one ` +
        `${record.value} at ${record.offset}`,
    )
  }
}
