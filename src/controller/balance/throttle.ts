import { type MetadataImage, RESOURCE } from '../../metadata/image.ts'
import { copied } from './plan.ts'
import { byTopic, type Move } from './view.ts'

/**
 * The names of the configs that throttle replication (KIP-73). Each `rate` is a broker config. Each `replicas` is a
 * topic config that lists the throttled replicas as `partition:broker` pairs.
 */
const KEYS = {
  leader: { rate: 'leader.replication.throttled.rate', replicas: 'leader.replication.throttled.replicas' },
  follower: { rate: 'follower.replication.throttled.rate', replicas: 'follower.replication.throttled.replicas' },
} as const
const RATES = [KEYS.leader.rate, KEYS.follower.rate]
const REPLICAS = [KEYS.leader.replicas, KEYS.follower.replicas]
const SET = 0
const DELETE = 1

/** The config changes for one broker or topic, in the form that an IncrementalAlterConfigs request uses. */
export interface ConfigChange {
  readonly resourceType: number
  readonly resourceName: string
  readonly configs: { readonly name: string; readonly configOperation: number; readonly value: string | null }[]
}

/**
 * Returns the dynamic configs that are currently set on a broker or topic. Callers use the result to skip changes that
 * would have no effect.
 */
export type Overrides = (resourceType: number, resourceName: string) => ReadonlyMap<string, string>

/**
 * Returns the config changes that throttle these reassignments in the way that kafka-reassign-partitions does. The
 * current replicas are throttled as leaders and the new replicas as followers, both at `bytesPerSecond`.
 */
export function throttleOf(moves: readonly Move[], bytesPerSecond: number, overrides: Overrides): ConfigChange[] {
  const moving = moves.filter((move) => copied(move).length > 0)
  const rate = String(bytesPerSecond)
  const rates = brokersOf(moving).map((id) =>
    changeOf(overrides, RESOURCE.BROKER, String(id), [
      [KEYS.leader.rate, rate],
      [KEYS.follower.rate, rate],
    ]),
  )
  const lists = [...byTopic(moving)].map(([topic, ofTopic]) =>
    changeOf(overrides, RESOURCE.TOPIC, topic, [
      [KEYS.leader.replicas, listOf(ofTopic, ({ from }) => from)],
      [KEYS.follower.replicas, listOf(ofTopic, copied)],
    ]),
  )
  return [...rates, ...lists].filter(({ configs }) => configs.length > 0)
}

/** Returns the ids of the brokers that send or receive data during these reassignments. */
export const brokersOf = (moves: readonly Move[]): number[] =>
  [...new Set(moves.flatMap(({ from, to }) => [...from, ...to]))].sort((one, other) => one - other)

/** Returns the changes that remove all throttles from brokers and topics. */
export function unthrottleOf(brokers: readonly number[], topics: readonly string[]): ConfigChange[] {
  return [
    ...brokers.map((id) => deletionOf(RESOURCE.BROKER, String(id), RATES)),
    ...topics.map((topic) => deletionOf(RESOURCE.TOPIC, topic, REPLICAS)),
  ]
}

/**
 * Returns the config changes that remove the rebalancer's replication throttles. A broker's throttle counts as the
 * rebalancer's if the leader and follower rates both equal `bytesPerSecond`. The rates are the only clue, because a
 * throttle's origin is not recorded and the throttle may predate a controller failover. If any broker has a matching
 * throttle, the lists of throttled replicas are also removed from all topics.
 */
export function unthrottle(image: MetadataImage, bytesPerSecond: number): ConfigChange[] {
  const rate = String(bytesPerSecond)
  const isOurs = (id: number) => {
    const overrides = image.configs.of(RESOURCE.BROKER, String(id))
    return RATES.every((key) => overrides.get(key) === rate)
  }
  const brokers = [...image.cluster.brokers.keys()].filter(isOurs)
  if (brokers.length === 0) return []
  const throttled = [...image.topics.byName.keys()].filter((topic) => {
    const overrides = image.configs.of(RESOURCE.TOPIC, topic)
    return REPLICAS.some((key) => overrides.has(key))
  })
  return unthrottleOf(brokers, throttled)
}

const listOf = (moves: readonly Move[], brokers: (move: Move) => readonly number[]): string =>
  moves.flatMap((move) => brokers(move).map((id) => `${move.index}:${id}`)).join()

/** Returns the config changes for one broker or topic, leaving out the configs that already have the wanted value. */
function changeOf(
  overridesOf: Overrides,
  resourceType: number,
  resourceName: string,
  values: readonly (readonly [key: string, value: string])[],
): ConfigChange {
  const overrides = overridesOf(resourceType, resourceName)
  const configs = values
    .filter(([key, value]) => overrides.get(key) !== value)
    .map(([name, value]) => ({ name, configOperation: SET, value }))
  return { resourceType, resourceName, configs }
}

function deletionOf(resourceType: number, resourceName: string, keys: readonly string[]): ConfigChange {
  const configs = keys.map((name) => ({ name, configOperation: DELETE, value: null }))
  return { resourceType, resourceName, configs }
}
