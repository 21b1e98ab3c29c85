import { API_KEY } from '../../protocol/api/index.ts'
import type { Client } from './client.ts'
import { inParts } from './in-parts.ts'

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
  const found = new Map<string, TopicConfig[]>()
  for await (const part of inParts(client, topics)) {
    const { results } = await client.send(API_KEY.DESCRIBE_CONFIGS, {
      resources: part.map((resourceName) => ({ resourceType: TOPIC_RESOURCE, resourceName, configurationKeys: keys })),
    })
    for (const { resourceName, configs } of results)
      found.set(
        resourceName,
        configs.map(({ name, value, configSource }) => ({ name, value, isDefault: configSource === DEFAULT_CONFIG })),
      )
  }
  return found
}
