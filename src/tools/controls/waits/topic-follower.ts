import { type Mark, takeMark } from '../../../log/changes.ts'
import type { Partition } from '../../../replica/partition.ts'
import type { LogRange } from '../messages.ts'

export interface News {
  /** If true, the ranges are the whole topic, and what was read before no longer counts. */
  readonly isWhole: boolean
  readonly ranges: readonly LogRange[]
}

interface Place {
  readonly upTo: number
  readonly state: readonly unknown[]
}

/** While a log only grows, the result only gets longer. Compaction replaces segments. */
const stateOf = ({ log, leaderEpoch }: Partition): unknown[] => [log, leaderEpoch, log.logStartOffset, ...log.segments]

/** Says what a reader of a topic has yet to read. It begins anew after any change other than an append. */
export class TopicFollower {
  #places = new Map<Partition, Place>()
  #mark: Mark = takeMark()

  /** The caller reads all that this returns. */
  newsOf(partitions: readonly Partition[]): News {
    const places = new Map(partitions.map((one) => [one, { upTo: one.log.lastStableOffset(), state: stateOf(one) }]))
    const hasOnlyGrown = ([partition, { upTo, state }]: [Partition, Place]): boolean => {
      const now = places.get(partition)
      if (now === undefined || now.upTo < upTo || partition.log.wasCutSince(this.#mark)) return false
      return state.every((part, at) => part === now.state[at])
    }
    const isWhole = this.#places.size === 0 || ![...this.#places].every(hasOnlyGrown)
    const ranges = [...places].flatMap(([partition, { upTo }]) => {
      const from = isWhole ? 0 : (this.#places.get(partition)?.upTo ?? 0)
      return from < upTo ? { partition, from, upTo } : []
    })
    this.#places = places
    this.#mark = takeMark()
    return { isWhole, ranges }
  }
}
