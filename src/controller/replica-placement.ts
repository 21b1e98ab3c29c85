import type { Random } from '../base/random.ts'
import { isCordoned } from '../metadata/directory-id.ts'
import type { BrokerImage, ClusterImage } from '../metadata/image.ts'

/** The ids of the brokers that get the replicas of one new partition, with the preferred leader first. */
export type Placement = number[]

/** Reason why no placement is possible. */
export interface PlacementProblem {
  readonly reason: string
}

/**
 * Chooses brokers for `count` new partitions with `factor` replicas each.
 * - Preferred leaders are assigned round-robin across racks, and across the brokers in each rack. Brokers without a
 *   rack are treated as one rack.
 * - A fenced broker is used only as a last resort, and never as the preferred leader.
 * - With N live brokers, the broker order is reshuffled every N partitions, so that the replica sets vary.
 */
export function placeReplicas(
  cluster: ClusterImage,
  count: number,
  factor: number,
  random: Random,
): Placement[] | PlacementProblem {
  const usable = [...cluster.brokers.values()].filter(takesReplicas)
  const live = usable.filter(({ fenced }) => !fenced).length
  if (live === 0) return { reason: 'All brokers are currently fenced, or have all their log directories cordoned.' }
  if (factor > usable.length) {
    const brokers = `${usable.length} broker(s) are registered or some brokers have all their log directories cordoned`
    return { reason: `The target replication factor of ${factor} cannot be reached because only ${brokers}.` }
  }
  const placements: Placement[] = []
  const ordered = racksOf(usable)
  let racks = drawRacks(ordered, random)
  let first = random.below(racks.length)
  while (placements.length < count) {
    if (placements.length > 0 && placements.length % live === 0) racks = drawRacks(ordered, random)
    placements.push(placeOne(racks, first, factor))
    first = (first + 1) % racks.length
  }
  return placements
}

/**
 * Returns whether new replicas may be placed on a broker. A broker takes none while it is shutting down, or while all
 * its log directories are cordoned (KIP-1066). Its shutdown ends when it is fenced, as in Apache Kafka's
 * BrokerHeartbeatManager, although its registration keeps the flag.
 */
function takesReplicas(broker: BrokerImage): boolean {
  return (broker.fenced || !broker.inControlledShutdown) && !isCordoned(broker)
}

/** Returns why a request may not give a partition these replicas. A cordoned broker may keep the one that it `has`. */
export function problemOfReplicas(
  { brokers }: ClusterImage,
  replicas: readonly number[],
  has: readonly number[] = [],
): string | undefined {
  const unknown = replicas.find((id) => !brokers.has(id))
  if (unknown !== undefined) return `broker ${unknown} is not registered`
  const cordoned = replicas.find((id) => !has.includes(id) && isCordoned(brokers.get(id)!))
  return cordoned === undefined ? undefined : `all log directories of broker ${cordoned} are cordoned`
}

interface Rack {
  /** The rack's live brokers. The list is rotated so that the brokers take turns as preferred leader. */
  readonly live: number[]
  readonly fenced: number[]
}

/** Groups the brokers by rack. The racks are sorted by name, and the brokers in each rack are sorted by id. */
function racksOf(brokers: readonly BrokerImage[]): Rack[] {
  const racks = new Map<string, Rack>()
  for (const { id, rack: name, fenced } of brokers) {
    const rack = racks.get(name ?? '') ?? { live: [], fenced: [] }
    racks.set(name ?? '', rack)
    const brokersOf = fenced ? rack.fenced : rack.live
    brokersOf.push(id)
  }
  return [...racks]
    .sort(([one], [other]) => (one < other ? -1 : 1))
    .map(([, { live, fenced }]) => ({ live: live.sort(ascending), fenced: fenced.sort(ascending) }))
}

const drawRacks = (racks: readonly Rack[], random: Random): Rack[] =>
  racks.map(({ live, fenced }) => ({ live: shuffle([...live], random), fenced: shuffle([...fenced], random) }))

function placeOne(racks: readonly Rack[], start: number, factor: number): Placement {
  const placement: Placement = []
  for (const kind of ['live', 'fenced'] as const) pick(racks, start, kind, factor, placement)
  for (let i = 0; i < racks.length; i++) {
    const { live } = racks[(start + i) % racks.length]!
    if (live.length === 0) continue
    live.push(live.shift()!)
    break
  }
  return placement
}

/**
 * Adds brokers to `placement` in rounds, taking one broker from each rack per round. Stops when `placement` has
 * `factor` brokers, or when the racks have no more brokers of the given `kind`.
 */
function pick(racks: readonly Rack[], start: number, kind: keyof Rack, factor: number, placement: Placement): void {
  for (let nth = 0, found = true; found; nth++) {
    found = false
    for (let i = 0; i < racks.length; i++) {
      if (placement.length === factor) return
      const id = racks[(start + i) % racks.length]![kind][nth]
      if (id === undefined) continue
      placement.push(id)
      found = true
    }
  }
}

const ascending = (one: number, other: number): number => one - other

/** Shuffles an array in place and returns it. */
export function shuffle<T>(items: T[], random: Random): T[] {
  for (let i = items.length - 1; i > 0; i--) {
    const j = random.below(i + 1)
    const item = items[i]!
    items[i] = items[j]!
    items[j] = item
  }
  return items
}
