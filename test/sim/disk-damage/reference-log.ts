import { ControlType } from '../../../protocol/records/control.ts'
import { COMPACTED_TOPIC } from '../cleanup.ts'
import { METADATA_LOG, type StoredRecord } from './stored-records.ts'

/** The committed records of one log, kept out of reach of any damage. */
export class ReferenceLog {
  readonly name: string
  /** In the order of their offsets. */
  readonly records: StoredRecord[] = []
  /** The hosts on which a transaction index of this log was damaged. The promise does not cover lost aborts. */
  readonly mayLackAborts = new Set<string>()
  readonly #byOffset = new Map<number, StoredRecord>()
  readonly #isCompacted: boolean
  /** The offset of each key's newest record outside of open and aborted transactions. */
  readonly #newest = new Map<string | undefined, number>()
  readonly #open = new Map<number, StoredRecord[]>()
  readonly #aborted = new Set<StoredRecord>()

  constructor(name: string) {
    this.name = name
    this.#isCompacted = name !== METADATA_LOG && (name.startsWith('__') || name.startsWith(COMPACTED_TOPIC))
  }

  get end(): number {
    return (this.records.at(-1)?.offset ?? -1) + 1
  }

  at(offset: number): StoredRecord | undefined {
    return this.#byOffset.get(offset)
  }

  add(record: StoredRecord): void {
    const { offset, transaction, control } = record
    this.records.push(record)
    this.#byOffset.set(offset, record)
    if (transaction === undefined) this.#publish(record)
    else if (control === undefined) this.#open.set(transaction, [...(this.#open.get(transaction) ?? []), record])
    else {
      for (const written of this.#open.get(transaction) ?? []) {
        if (control === ControlType.ABORT) this.#aborted.add(written)
        else this.#publish(written)
      }
      this.#open.delete(transaction)
    }
  }

  isAborted(record: StoredRecord): boolean {
    return this.#aborted.has(record)
  }

  /** Returns false if compaction may have removed the record. */
  isNeeded(record: StoredRecord): boolean {
    if (!this.#isCompacted) return true
    const { offset, key, value, control } = record
    return (
      control === undefined && value !== undefined && !this.isAborted(record) && offset >= (this.#newest.get(key) ?? 0)
    )
  }

  /** Returns the value that a reader of the whole log must end with for the key. */
  valueOfKey(key: string | undefined): string | undefined {
    return this.at(this.#newest.get(key) ?? -1)?.value
  }

  #publish({ key, offset }: StoredRecord): void {
    this.#newest.set(key, Math.max(offset, this.#newest.get(key) ?? 0))
  }
}
