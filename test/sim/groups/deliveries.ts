import { must } from '../violation.ts'
import { DELIVERY_LIMIT } from './plan.ts'

export const ACKNOWLEDGEMENT = { ACCEPT: 1, RELEASE: 2, REJECT: 3 } as const

/** A record that a member of the share group has acquired. */
export interface Delivery {
  readonly partition: number
  readonly offset: number
  readonly count: number
}

interface RecordState {
  highestCount: number
  /** True once a member has sent ACCEPT or REJECT for the record, whatever the response was. */
  mayBeFinished: boolean
  /** The most recent acknowledgement of this record that a broker has confirmed. */
  committed?: { readonly type: number; readonly count: number; readonly atMs: number }
}

/** Tracks and checks which records the members of the share group have acquired and acknowledged. */
export class Deliveries {
  readonly #records = new Map<string, RecordState>()

  /**
   * Checks a record that a member has just acquired. The record must not exceed the delivery limit, and must not have
   * been accepted or rejected before.
   *
   * @param askedMs when the member sent its ShareFetch request, or undefined if the broker may no longer be the leader
   */
  acquired(delivery: Delivery, askedMs: number | undefined): void {
    const state = this.#stateOf(delivery)
    const { partition, offset, count } = delivery
    const name = `offset ${offset} of partition ${partition}, delivery ${count},`
    must(count <= DELIVERY_LIMIT, 'a record is delivered too often', () => `${name} exceeds ${DELIVERY_LIMIT}`)
    state.highestCount = Math.max(state.highestCount, count)
    const { committed } = state
    // The broker must respect an acknowledgement that was confirmed before the ShareFetch request was sent. A broker
    // that may no longer be the leader is exempt, because the acknowledgement may have gone to the new leader.
    if (committed === undefined || askedMs === undefined || askedMs < committed.atMs) return
    const earlier = () => `${name} was acknowledged as ${JSON.stringify(committed)}`
    must(committed.type === ACKNOWLEDGEMENT.RELEASE, 'a finished record returns', earlier)
    must(count > committed.count, 'a delivery count is lost', earlier)
  }

  sent(delivery: Delivery, type: number): void {
    if (type !== ACKNOWLEDGEMENT.RELEASE) this.#stateOf(delivery).mayBeFinished = true
  }

  confirmed(delivery: Delivery, type: number, atMs: number): void {
    const state = this.#stateOf(delivery)
    const isOpen = (state.committed?.type ?? ACKNOWLEDGEMENT.RELEASE) === ACKNOWLEDGEMENT.RELEASE
    if (isOpen) state.committed = { type, count: delivery.count, atMs }
  }

  /**
   * Checks that the share group has not skipped a record. The group may move past a record only if a member has
   * accepted or rejected the record, or if the record has reached the delivery limit.
   */
  checkFinished(partition: number, offset: number): void {
    const { mayBeFinished, highestCount } = this.#stateOf({ partition, offset })
    must(
      // Members may see fewer deliveries than the broker counts, because responses can be lost. So assume that a record
      // has reached DELIVERY_LIMIT once members have seen a delivery count of half that limit.
      mayBeFinished || highestCount >= DELIVERY_LIMIT / 2,
      'a share group skips a record',
      () =>
        `no member has accepted or rejected offset ${offset} of partition ${partition} (${highestCount} deliveries)`,
    )
  }

  #stateOf({ partition, offset }: Omit<Delivery, 'count'>): RecordState {
    const key = `${partition}:${offset}`
    const state = this.#records.get(key) ?? { highestCount: 0, mayBeFinished: false }
    this.#records.set(key, state)
    return state
  }
}
