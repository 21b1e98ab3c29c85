import type { RecordView } from '../../../../protocol/records/record-view.ts'
import type { KeyOffsets } from './key-offsets.ts'

/**
 * Tracks the obsolete records that one compaction leaves in the log, because their batch would grow too much without
 * them. The tombstones of their keys must stay too, or the deleted values would return.
 */
export class Leftovers {
  /** The offset of the first tombstone that this compaction has held back. */
  heldFrom: number | undefined
  /** The offset of the first obsolete record that this compaction has left. */
  leftFrom: number | undefined
  readonly #keys: KeyOffsets
  readonly #formerHeldFrom: number

  constructor(keys: KeyOffsets, formerHeldFrom = Number.POSITIVE_INFINITY) {
    this.#keys = keys
    this.#formerHeldFrom = formerHeldFrom
  }

  /** Notes a record of a batch that stays as it is. Records must come in the order of their offsets. */
  add(record: RecordView): void {
    const { offset, keyBytes, keyStart, keyEnd } = record
    if (keyBytes === null) return
    if (offset < this.#keys.get(keyBytes, keyStart, keyEnd)) {
      this.#keys.mark(keyBytes, keyStart, keyEnd)
      this.leftFrom ??= offset
    } else if (!record.hasValue) {
      this.holds(record)
    }
  }

  /** Returns whether the newest tombstone of a key must stay, and notes it in `heldFrom` if so. */
  holds({ offset, keyBytes, keyStart, keyEnd }: RecordView): boolean {
    if (keyBytes === null || (this.leftFrom === undefined && offset < this.#formerHeldFrom)) return false
    // Without its key in the table, this compaction cannot tell whether a tombstone is still needed.
    const isInTable = this.#keys.get(keyBytes, keyStart, keyEnd) === offset
    const isHeld = isInTable ? this.#keys.isMarked(keyBytes, keyStart, keyEnd) : offset >= this.#formerHeldFrom
    if (isHeld) this.heldFrom = Math.min(this.heldFrom ?? offset, offset)
    return isHeld
  }
}
