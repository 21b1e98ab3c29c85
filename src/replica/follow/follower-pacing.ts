import { writerOf } from '../../log/shared/space/volume.ts'
import type { FetchSchedule } from './fetch-schedule.ts'
import type { FetchState } from './fetch-state.ts'

/** Leaves the partitions of a fetcher out of its requests while their volume holds them (ADR 2). */
export class FollowerPacing {
  readonly #schedule: FetchSchedule
  readonly #applied = new WeakSet<Promise<void>>()

  constructor(schedule: FetchSchedule) {
    this.#schedule = schedule
  }

  /** The partitions that catch up count as one writer. Otherwise each of thousands would get a Fetch before its hold. */
  charge(state: FetchState, bytes: number): void {
    const { log, isInSync, leader } = state.partition
    const pacer = log.volume?.writeBack?.pacer
    if (!pacer?.isBehind || isInternal(state)) return
    const schedule = this.#schedule
    const name = `${isInSync ? 'replication' : 'replicas that catch up'} from broker ${leader}`
    const isWanted = () => schedule.isCurrent(state)
    const hold = pacer.charge({ key: isInSync ? state : this, name, isInSync, isWanted }, bytes)
    if (hold === undefined || this.#applied.has(hold)) return
    this.#applied.add(hold)
    const catchesUp = (other: FetchState) =>
      other.partition.log.volume === log.volume && !other.partition.isInSync && other.lag !== 0 && !isInternal(other)
    for (const held of isInSync ? [state] : [...schedule.states.values()].filter(catchesUp)) {
      schedule.changed(held.partition)
      schedule.hold(held, hold)
    }
  }
}

const isInternal = ({ partition }: FetchState): boolean => writerOf(partition.topic) === 'internal'
