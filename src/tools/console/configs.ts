import { RESOURCE } from '../../metadata/image.ts'
import type { Client } from '../client/client.ts'
import { CONFIG_SOURCE, type ConfigResource, describeConfigs } from '../client/configs.ts'
import type { Config } from './answers.ts'
import { byName } from './endpoint.ts'

/** The topic and broker config keys that users look for most often, in the order in which they are shown. */
const COMMON_KEYS = [
  ...['cleanup.policy', 'retention.ms', 'retention.bytes', 'listeners', 'advertised.listeners', 'log.dirs'],
  ...['auto.create.topics.enable', 'num.partitions', 'default.replication.factor', 'min.insync.replicas'],
  ...['log.retention.hours', 'log.retention.ms', 'log.retention.bytes', 'max.message.bytes', 'message.max.bytes'],
  ...['compression.type', 'message.timestamp.type', 'segment.bytes', 'segment.ms', 'unclean.leader.election.enable'],
]

/**
 * Returns the configs of a topic or broker in display order. Explicitly set configs come first, then the configs that
 * users look for most often (COMMON_KEYS), then the rest by name.
 */
export async function shownConfigs(client: Client, resource: ConfigResource): Promise<Config[]> {
  const isOwn = (source: number) =>
    resource.resourceType === RESOURCE.TOPIC
      ? source === CONFIG_SOURCE.DYNAMIC_TOPIC_CONFIG
      : source !== CONFIG_SOURCE.DEFAULT_CONFIG
  const rank = ({ name }: Config) => (COMMON_KEYS.includes(name) ? COMMON_KEYS.indexOf(name) : COMMON_KEYS.length)
  return (await describeConfigs(client, resource, { includeDocumentation: true }))
    .map(({ name, value, configSource, documentation: doc }) => ({ name, value, isOwn: isOwn(configSource), doc }))
    .sort(
      (one, other) =>
        Number(other.isOwn) - Number(one.isOwn) || rank(one) - rank(other) || byName(one.name, other.name),
    )
}
