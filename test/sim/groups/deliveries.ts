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
   * Asserts that a newly acquired record is within the delivery limit, and has not already been accepted or rejected.
   * @param askedMs when the ShareFetch was sent. Only acknowledgements confirmed by then are checked. Pass undefined to
   *   skip that check if the broker may be a stale leader.
   */
  acquired(delivery: Delivery, askedMs: number | undefined): void {
    const state = this.#stateOf(delivery)
    const { partition, offset, count } = delivery
    const name = `offset ${offset} of partition ${partition}, delivery ${count},`
    must(count <= DELIVERY_LIMIT, 'a record is delivered too often', () => `${name} exceeds ${DELIVERY_LIMIT}`)
    state.highestCount = Math.max(state.highestCount, count)
    const { committed } = state
    // The remaining checks assume that the broker knew of the record's acknowledgement. That is certain only if the
    // acknowledgement was confirmed before this ShareFetch was sent, and the broker was still the leader.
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
      // The group may give up on a record after DELIVERY_LIMIT deliveries. The test misses deliveries whose responses
      // get lost, so it requires only half of DELIVERY_LIMIT.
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
