import { API_KEY } from '../../protocol/api/index.ts'
import type { Client } from './client.ts'

const TOPIC_RESOURCE = 2
const DEFAULT_CONFIG = 5

export interface TopicConfig {
  readonly name: string
  readonly value: string | null
  /** False also for a value from the broker's configuration. */
  readonly isDefault: boolean
}

/** Returns the configuration of each topic, by its name. It is empty if the client may not describe it. */
export async function topicConfigs(
  client: Client,
  topics: readonly string[],
  keys: readonly string[] | null = null,
): Promise<Map<string, TopicConfig[]>> {
  if (topics.length === 0) return new Map()
  const { results } = await client.send(API_KEY.DESCRIBE_CONFIGS, {
    resources: topics.map((resourceName) => ({ resourceType: TOPIC_RESOURCE, resourceName, configurationKeys: keys })),
  })
  return new Map(
    results.map(({ resourceName, configs }) => [
      resourceName,
      configs.map(({ name, value, configSource }) => ({ name, value, isDefault: configSource === DEFAULT_CONFIG })),
    ]),
  )
}
