import { weaklyMemoized } from '../../base/memoized.ts'
import type { MetadataImage, TopicsImage } from '../../metadata/image.ts'
import type { PlanRole } from './view.ts'

/**
 * How long a broker must have been live before rebalancing moves replicas to it. If the configured rebalance delay is
 * shorter, that delay is used instead.
 */
const SETTLE_MS = 10_000

interface Seen {
  present: boolean
  sinceMs: number
}

/**
 * Tracks whether each broker is present or gone, and since when. This state is kept only in memory, so a new controller
 * does not know when brokers joined or left before it became active.
 */
export class Presence {
  readonly #delayMs: number
  readonly #seen = new Map<number, Seen>()
  /**
   * The ids of the brokers that count as part of the cluster. A broker that has left still counts until it has been
   * gone for `delayMs`.
   */
  readonly #counted = new Set<number>()
  #nowMs = 0
  #first = true

  /** Creates the tracker. `delayMs` is how long a broker may be gone before its replicas are moved to other brokers. */
  constructor(delayMs: number) {
    this.#delayMs = delayMs
  }

  /**
   * Updates the set of live brokers from the metadata image. Returns true if a broker has joined, or has been gone so
   * long that its replicas must move. A quick restart counts as neither.
   */
  observe(image: MetadataImage, nowMs: number): boolean {
    this.#nowMs = nowMs
    const ids = idsOf(image)
    for (const id of ids) this.#observeOne(id, isPresent(image, id), nowMs)
    for (const id of this.#seen.keys()) if (!ids.has(id)) this.#seen.delete(id)
    const changed = [...ids].filter((id) => this.#recount(id)).length > 0
    this.#first = false
    return changed
  }

  role(id: number): PlanRole {
    const seen = this.#seen.get(id)
    if (seen === undefined || !this.#isLasting(seen)) return 'kept'
    return seen.present ? 'member' : 'drained'
  }

  /**
   * Whether the set of brokers is stable. It is false if a broker has joined so recently that it might leave again, or
   * has left so recently that it might return.
   */
  get isSettled(): boolean {
    return [...this.#seen.values()].every((seen) => this.#isLasting(seen))
  }

  #observeOne(id: number, present: boolean, nowMs: number): void {
    const seen = this.#seen.get(id)
    if (seen?.present === present) return
    const sinceMs = this.#first && present ? Number.NEGATIVE_INFINITY : nowMs
    this.#seen.set(id, { present, sinceMs })
  }

  #recount(id: number): boolean {
    const role = this.#first ? 'member' : this.role(id)
    const counted = this.#counted.has(id)
    if (role === 'member' && !counted) this.#counted.add(id)
    else if (role === 'drained' && counted) this.#counted.delete(id)
    else return false
    return !this.#first
  }

  #isLasting({ present, sinceMs }: Seen): boolean {
    const enoughMs = present ? Math.min(SETTLE_MS, this.#delayMs) : this.#delayMs
    return this.#nowMs - sinceMs >= enoughMs
  }
}

const replicaHoldersOf = weaklyMemoized((topics: TopicsImage): ReadonlySet<number> => {
  const ids = new Set<number>()
  for (const { partitions } of topics.byName.values()) {
    for (const { replicas } of partitions.values()) for (const id of replicas) ids.add(id)
  }
  return ids
})

/** Returns the ids of all brokers that are registered or hold a replica, in ascending order. */
const idsOf = ({ cluster, topics }: MetadataImage): Set<number> =>
  new Set([...cluster.brokers.keys(), ...replicaHoldersOf(topics)].sort((one, other) => one - other))

function isPresent(image: MetadataImage, id: number): boolean {
  const broker = image.cluster.brokers.get(id)
  return broker !== undefined && !broker.fenced && !broker.inControlledShutdown
}
