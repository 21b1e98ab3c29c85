import type { Offsets } from '../../../protocol/offsets.ts'
import type { BatchView } from '../../../protocol/records/batch.ts'
import { ControlType } from '../../../protocol/records/control.ts'
import { COMPACTED_TOPIC } from '../cleanup.ts'
import { must } from '../violation.ts'
import { METADATA_LOG, type StoredRecord } from './stored-records.ts'

/** Batches with a valid checksum that an incident has put in the place of committed ones. */
export interface InjectedBatches {
  readonly kind: string
  has(batch: BatchView): boolean
  /** The offsets of those that are empty. A broker leaves out such a batch if the response would have nothing else. */
  readonly offsets?: readonly Offsets[]
}

/** The committed records of one log, kept out of reach of any damage. */
export class ReferenceLog {
  readonly name: string
  /** In the order of their offsets. */
  readonly records: StoredRecord[] = []
  /** The records below this offset were rightly deleted. */
  start = 0
  /** The end of the offsets whose loss the operator has accepted. Readers pass them without a record. */
  givenUpTo = 0
  /** The values of the uncommitted records among them. */
  readonly givenUpValues = new Set<string>()
  /** The hosts on which a transaction index and its checksum were damaged. They may lack aborts until they scrub it. */
  readonly mayLackAborts = new Set<string>()
  /** True once a segment has come back as it was before a compaction. Its batches are valid, so no node can tell. */
  mayHaveDeletedValues = false
  /** The offsets that the operator has given up, or had taken from another compacted log. */
  readonly accepted: Offsets[] = []
  /** Set from the injection of valid batches that are not the committed ones, until a round has compared the replicas. */
  injected: InjectedBatches | undefined
  readonly #byOffset = new Map<number, StoredRecord>()
  readonly isCompacted: boolean
  /** The offset of each key's newest record outside of open and aborted transactions. */
  readonly #newest = new Map<string | undefined, number>()
  readonly #open = new Map<number, StoredRecord[]>()
  readonly #aborted = new Set<StoredRecord>()

  constructor(name: string) {
    this.name = name
    this.isCompacted = name !== METADATA_LOG && (name.startsWith('__') || name.startsWith(COMPACTED_TOPIC))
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
        const isAsRead = control === ControlType.ABORT || !this.#aborted.has(written)
        must(isAsRead, 'a committed record is read as aborted', () => `${this.name}: offset ${written.offset}`)
        if (control === ControlType.ABORT) this.#aborted.add(written)
        else this.#publish(written)
      }
      this.#open.delete(transaction)
    }
  }

  /** A restarted leader reveals an abort before its marker is committed, since producer snapshots omit that state. */
  expectAbortIfOpen(record: StoredRecord): void {
    if (this.#open.get(record.transaction ?? -1)?.includes(record)) this.#aborted.add(record)
  }

  isAborted(record: StoredRecord): boolean {
    return this.#aborted.has(record)
  }

  /** Returns false if compaction may have removed the record. */
  isNeeded(record: StoredRecord): boolean {
    if (!this.isCompacted) return true
    const { offset, key, value, control } = record
    return (
      control === undefined && value !== undefined && !this.isAborted(record) && offset >= (this.#newest.get(key) ?? 0)
    )
  }

  /** Returns whether a reader of the whole log may end with this value for the key. */
  isFinal(key: string | undefined, value: string | undefined): boolean {
    const newest = this.at(this.#newest.get(key) ?? -1)?.value
    return value === newest || (newest === undefined && (this.mayHaveDeletedValues || this.#isAccepted(key)))
  }

  /** A key may return if the accepted offsets have had a record of it, or a marker of a producer that wrote it. */
  #isAccepted(key: string | undefined): boolean {
    const touched = this.records.filter(({ offset }) =>
      this.accepted.some(({ start, end }) => start <= offset && offset < end),
    )
    const producers = new Set(
      touched.filter(({ control }) => control !== undefined).map(({ transaction }) => transaction),
    )
    return this.records.some((one) => one.key === key && (touched.includes(one) || producers.has(one.transaction)))
  }

  #publish({ key, offset }: StoredRecord): void {
    this.#newest.set(key, Math.max(offset, this.#newest.get(key) ?? 0))
  }
}
