// Implements kafka-configs for topics, brokers and their loggers, groups and client metrics.
import { inHashOrder, javaHash } from '../../../base/hash.ts'
import { BROKER_LOGGER, RESOURCE } from '../../../metadata/image.ts'
import type { Client } from '../../../tools/client/client.ts'
import {
  alterConfigs,
  CONFIG_SOURCE,
  type Config,
  configResourceNames,
  describeConfigs,
} from '../../../tools/client/configs.ts'
import { listGroups } from '../../../tools/client/groups.ts'
import { askAll } from '../../../tools/client/in-parts.ts'
import type { GuardOptions } from '../../../tools/client/internal-topics.ts'
import { checkAll } from '../../../tools/client/outcomes.ts'
import { print } from './tool.ts'

export interface Entity {
  /** The entity type as it is written after --entity-type, such as `topics`. */
  readonly type: string
  /** The name of the entity. An empty name means the default entity, and undefined means all entities of the type. */
  readonly name: string | undefined
}

/** New values by config name. The value null deletes a config. */
export type Changes = ReadonlyMap<string, string | null>

interface ResourceType {
  readonly resourceType: number
  /**
   * When a config is set directly on a resource of this type, DescribeConfigs reports this value as the config's
   * source.
   */
  readonly source: number
  names(client: Client): Promise<string[]>
}

export const RESOURCES: ReadonlyMap<string, ResourceType> = new Map<string, ResourceType>([
  ['topics', { resourceType: RESOURCE.TOPIC, source: CONFIG_SOURCE.DYNAMIC_TOPIC_CONFIG, names: topicNames }],
  ['brokers', { resourceType: RESOURCE.BROKER, source: CONFIG_SOURCE.DYNAMIC_BROKER_CONFIG, names: brokerNames }],
  [
    'broker-loggers',
    { resourceType: BROKER_LOGGER, source: CONFIG_SOURCE.DYNAMIC_BROKER_LOGGER_CONFIG, names: brokerNames },
  ],
  ['groups', { resourceType: RESOURCE.GROUP, source: CONFIG_SOURCE.DYNAMIC_GROUP_CONFIG, names: groupNames }],
  [
    'client-metrics',
    {
      resourceType: RESOURCE.CLIENT_METRICS,
      source: CONFIG_SOURCE.DYNAMIC_CLIENT_METRICS_CONFIG,
      names: (client) => configResourceNames(client, RESOURCE.CLIENT_METRICS),
    },
  ],
])

async function topicNames(client: Client): Promise<string[]> {
  return inHashOrder(
    (await client.topics(null)).map(({ name }) => name),
    javaHash,
  )
}

async function brokerNames(client: Client): Promise<string[]> {
  await client.topics([])
  return [...[...client.brokers.keys()].map(String), '']
}

async function groupNames(client: Client): Promise<string[]> {
  const existing = (await listGroups(client)).map(({ groupId }) => groupId)
  return inHashOrder([...new Set([...existing, ...(await configResourceNames(client, RESOURCE.GROUP))])], javaHash)
}

export async function describeResources(client: Client, { type, name }: Entity, showsAll: boolean): Promise<void> {
  const { resourceType, source, names } = RESOURCES.get(type)!
  const singular = type.slice(0, -1)
  if (name !== undefined && !showsAll && !(await names(client)).includes(name))
    return print(`The ${singular} '${name}' doesn't exist and doesn't have dynamic config.`)
  const answers = await askAll(name === undefined ? await names(client) : [name], async (resourceName) => {
    const answer = describeConfigs(client, { resourceType, resourceName }, { includeSynonyms: true })
    // As in Apache Kafka's tool, an error comes after the heading of its entity.
    await Promise.allSettled([answer])
    return { resourceName, answer }
  })
  for (const { resourceName, answer } of answers) {
    const isDefault = resourceName === ''
    if (isDefault) print(`Default configs for ${type} in the cluster are:`)
    else print(`${showsAll ? 'All' : 'Dynamic'} configs for ${singular} ${resourceName} are:`)
    const configs = await answer
    const shown = configs.filter(({ configSource }) => showsAll || isDefault || configSource === source)
    print(...shown.sort((one, other) => (one.name < other.name ? -1 : 1)).map(configLine))
  }
}

function configLine({ name, value, isSensitive, synonyms }: Config): string {
  const sourceName = (code: number) => Object.entries(CONFIG_SOURCE).find(([, source]) => source === code)?.[0]
  const texts = synonyms.map((synonym) => `${sourceName(synonym.source)}:${synonym.name}=${synonym.value}`)
  return `  ${name}=${value} sensitive=${isSensitive} synonyms={${texts.join(', ')}}`
}

export async function alterResource(
  client: Client,
  { type, name }: Entity & { readonly name: string },
  changes: Changes,
  options: GuardOptions,
): Promise<void> {
  const resource = { resourceType: RESOURCES.get(type)!.resourceType, resourceName: name }
  const configs = [...changes].map(([key, value]) => ({ name: key, value }))
  checkAll(await alterConfigs(client, [{ ...resource, configs }], options))
}
