import type { World } from '../world.ts'
import type { ReferenceLog } from './reference-log.ts'
import type { StoredRecord } from './stored-records.ts'

/**
 * Tracks the committed records that a correct cluster may go on without, because no node that takes part in an election
 * can know of them. The faults decide which records these are; what the nodes say has no influence.
 */
export class Undecidable {
  /** True once the cluster has gone on without such a record. Nothing may be destroyed even then. */
  hasHappened = false
  readonly #world: World
  readonly #reasons = new Map<StoredRecord, string>()

  constructor(world: World) {
    this.#world = world
  }

  add(records: readonly StoredRecord[], reason: string): void {
    for (const record of records) this.#reasons.set(record, reason)
  }

  /** Ends the excuse for the records that all replicas have again. */
  settle(records: readonly StoredRecord[]): void {
    for (const record of records) this.#reasons.delete(record)
  }

  /** Returns whether the cluster may go on without the records from `offset` on, and notes that it has done so. */
  excuses(log: ReferenceLog, offset: number): boolean {
    if (this.hasHappened) return true
    const reasons = log.records.filter((record) => record.offset >= offset).map((record) => this.#reasons.get(record))
    if (reasons.includes(undefined)) return false
    this.#world.trace.note('checker', `${log.name} goes on at ${offset}`)
    this.happens(reasons[0] ?? 'no record')
    return true
  }

  happens(reason: string): void {
    this.hasHappened = true
    this.#world.count(`undecidable: ${reason}`)
    this.#world.trace.note('checker', `undecidable: ${reason}`)
  }
}
