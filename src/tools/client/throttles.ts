// Reads the replication throttles of a cluster (KIP-73), and tells those of `odradek reassign` from others.
import { RESOURCE } from '../../metadata/image.ts'
import type { Client } from './client.ts'
import {
  CONFIG_SOURCE,
  type Config,
  type ConfigChanges,
  describeConfigs,
  topicConfigs,
  topicResource,
} from './configs.ts'

const SIDES = ['leader', 'follower']
const RATES = SIDES.map((side) => `${side}.replication.throttled.rate`)
const LISTS = SIDES.map((side) => `${side}.replication.throttled.replicas`)
const NO_BROKER = 2 ** 31 - 1

/** The throttle configs that are set on one topic or broker. */
export type Throttle = ConfigChanges

/**
 * Returns the entry that `reassign` adds to its lists of throttled replicas. Kafka does not record who has set a config,
 * so this entry names the rate in place of a partition, on a broker that does not exist.
 */
export const markOf = (bytesPerSecond: number): string => `${bytesPerSecond % NO_BROKER}:${NO_BROKER}`

/** Returns the marks that a topic's throttle has. */
export const marksIn = ({ configs }: Throttle): string[] =>
  configs.flatMap(({ value }) => value?.split(',').filter((entry) => entry.endsWith(`:${NO_BROKER}`)) ?? [])

/** Returns whether the rates of a broker are those with which `reassign` has marked one of the topics. */
export const hasRateOf = (broker: Throttle, topics: readonly Throttle[]): boolean =>
  broker.configs.every(({ value }) => topics.some((topic) => marksIn(topic).includes(markOf(Number(value)))))

const setAmong = (configs: readonly Config[], keys: readonly string[], source: number): Throttle['configs'] =>
  configs.flatMap(({ name, value, configSource }) =>
    keys.includes(name) && configSource === source && value ? { name, value } : [],
  )

export async function topicThrottles(client: Client, topics: readonly string[]): Promise<Throttle[]> {
  return [...(await topicConfigs(client, topics, LISTS))]
    .map(([name, all]) => ({
      ...topicResource(name),
      configs: setAmong(all, LISTS, CONFIG_SOURCE.DYNAMIC_TOPIC_CONFIG),
    }))
    .filter(({ configs }) => configs.length > 0)
}

export async function brokerThrottles(client: Client, ids: Iterable<number>): Promise<Throttle[]> {
  const all = Array.from(ids, async (id) => {
    const resource = { resourceType: RESOURCE.BROKER, resourceName: String(id) }
    const configs = setAmong(await describeConfigs(client, resource), RATES, CONFIG_SOURCE.DYNAMIC_BROKER_CONFIG)
    return { ...resource, configs }
  })
  return (await Promise.all(all)).filter(({ configs }) => configs.length > 0)
}
