import type { API_KEY } from '../../protocol/api/index.ts'
import type { Offset } from '../base/brand.ts'
import type { QuorumState } from './quorum-state.ts'
import type { RaftRequestOf, ReplicaKey } from './types.ts'
import { sameKey } from './voters.ts'

export type FetchCall = RaftRequestOf<typeof API_KEY.FETCH>

interface Parked {
  readonly call: FetchCall
  /** Replica that sent the fetch. Clients that are not replicas share a negative id. */
  readonly key: ReplicaKey
  readonly offset: Offset
  readonly untilMs: number
}

/**
 * The maximum number of fetches from observers and clients that may wait for new data at one time. This limit does not
 * apply to voters.
 */
const MAX_PARKED = 1000
/** The longest time that a fetch waits for new data, even if its request allows more. Replicas ask for 500 ms. */
const MAX_WAIT_MS = 5000

/**
 * The fetches that are waiting for new data. Each replica has at most one, because a replica sends a new fetch only
 * after giving up on the previous one.
 */
export class ParkedFetches {
  readonly #quorum: QuorumState
  #fetches: Parked[] = []

  constructor(quorum: QuorumState) {
    this.#quorum = quorum
  }

  hasRoomFor(key: ReplicaKey): boolean {
    if (this.#quorum.role.name === 'leader' && this.#quorum.role.replicas.voter(key)) return true
    return this.#fetches.length < MAX_PARKED
  }

  get nextMs(): number {
    return this.#fetches.reduce((nextMs, { untilMs }) => Math.min(nextMs, untilMs), Number.POSITIVE_INFINITY)
  }

  park(call: FetchCall, key: ReplicaKey, offset: Offset): void {
    const untilMs = this.#quorum.nowMs + Math.min(call.body.maxWaitMs, MAX_WAIT_MS)
    this.#fetches.push({ call, key, offset, untilMs })
  }

  /** Removes and returns any waiting fetch that the given replica has sent. */
  takeOf(key: ReplicaKey): FetchCall[] {
    return this.#take((fetch) => key.id >= 0 && sameKey(fetch.key, key))
  }

  takeExpired(): FetchCall[] {
    return this.#take(({ untilMs }) => untilMs <= this.#quorum.nowMs)
  }

  /**
   * Called when the log has grown to `endOffset`. Removes and returns the waiting fetches that now have records to
   * read.
   */
  takeBelow(endOffset: Offset): FetchCall[] {
    return this.#take(({ offset }) => offset < endOffset)
  }

  takeAll(): FetchCall[] {
    return this.#take(() => true)
  }

  #take(isDue: (fetch: Parked) => boolean): FetchCall[] {
    const due = this.#fetches.filter(isDue)
    if (due.length > 0) this.#fetches = this.#fetches.filter((fetch) => !isDue(fetch))
    return due.map(({ call }) => call)
  }
}
