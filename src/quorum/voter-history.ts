import type { ControlRecord } from '../../protocol/control/index.ts'
import { ControlType } from '../../protocol/records/control.ts'
import type { Offset } from '../base/brand.ts'
import type { LogView, VoterSet } from '../raft/types.ts'
import { votersIn } from '../raft/voters.ts'

/**
 * Tracks how the voter set and kraft.version change in the metadata log, and at which offsets. The newest values take
 * effect even before they are committed. Truncating the log restores the earlier values.
 */
export class VoterHistory {
  #sets: { readonly offset: Offset; readonly voters: VoterSet }[] = []
  #versions: { readonly offset: Offset; readonly version: 0 | 1 }[] = []

  /**
   * Discards the history and starts again from a snapshot. `records` are the snapshot's control records, which give the
   * voters and kraft.version. `offset` is the snapshot's end offset.
   */
  restart(records: readonly ControlRecord[], offset: Offset): void {
    this.#sets = []
    this.#versions = []
    this.add(records, offset - 1)
  }

  /**
   * Records the voter set and the kraft.version level from one batch of control records. `offset` is the offset of the
   * batch's last record.
   */
  add(records: readonly ControlRecord[], offset: Offset): void {
    const voters = votersIn(records)
    if (voters) this.#sets.push({ offset, voters })
    for (const { type, value } of records) {
      if (type === ControlType.KRAFT_VERSION) this.#versions.push({ offset, version: value.kRaftVersion > 0 ? 1 : 0 })
    }
  }

  truncateTo(endOffset: Offset): void {
    this.#sets = this.#sets.filter(({ offset }) => offset < endOffset)
    this.#versions = this.#versions.filter(({ offset }) => offset < endOffset)
  }

  get latest(): LogView['voterSet'] {
    return this.#sets.at(-1)
  }

  /** The voter set that was in force before the latest voter set. */
  get previous(): VoterSet | undefined {
    return this.#sets.at(-2)?.voters
  }

  get kraftVersion(): 0 | 1 {
    return this.#versions.at(-1)?.version ?? 0
  }

  /** Returns the voter set that was in effect just before `endOffset`. */
  below(endOffset: Offset): VoterSet | undefined {
    return this.#sets.findLast(({ offset }) => offset < endOffset)?.voters
  }
}
