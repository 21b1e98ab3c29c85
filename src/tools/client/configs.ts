import type { DescribeConfigsResponse } from '../../../protocol/api/32-describe-configs.ts'
import { API_KEY } from '../../../protocol/api/index.ts'
import { BROKER_LOGGER, RESOURCE } from '../../metadata/image.ts'
import { type Client, check, type Sender } from './client.ts'
import { inParts } from './in-parts.ts'
import { type GuardOptions, guardInternalTopics, isUnsafeConfig } from './internal-topics.ts'
import type { Outcome } from './outcomes.ts'

const OPERATION = { SET: 0, DELETE: 1 } as const

/** The sources from which the value of a config can come. They have the same names as in Kafka's AdminClient. */
export const CONFIG_SOURCE = {
  UNKNOWN: 0,
  DYNAMIC_TOPIC_CONFIG: 1,
  DYNAMIC_BROKER_CONFIG: 2,
  DYNAMIC_DEFAULT_BROKER_CONFIG: 3,
  STATIC_BROKER_CONFIG: 4,
  DEFAULT_CONFIG: 5,
  DYNAMIC_BROKER_LOGGER_CONFIG: 6,
  DYNAMIC_CLIENT_METRICS_CONFIG: 7,
  DYNAMIC_GROUP_CONFIG: 8,
} as const

export interface ConfigResource {
  /** The type of the resource, such as topic or broker, as one of the constants in RESOURCE. */
  readonly resourceType: number
  /** The name of the resource. For a broker it is the broker id, or empty for the cluster-wide defaults. */
  readonly resourceName: string
}

export type Config = DescribeConfigsResponse['results'][number]['configs'][number]

export interface ConfigChanges extends ConfigResource {
  /** The configs to change. The value null deletes a config, so that its default applies again. */
  readonly configs: readonly { readonly name: string; readonly value: string | null }[]
}

export const topicResource = (name: string): ConfigResource => ({ resourceType: RESOURCE.TOPIC, resourceName: name })

/** Returns all configs of a resource. Throws ClientError if the request fails. */
export async function describeConfigs(
  client: Client,
  resource: ConfigResource,
  details: { readonly includeSynonyms?: boolean; readonly includeDocumentation?: boolean } = {},
): Promise<Config[]> {
  const sender = await senderFor(client, brokerIdOf(resource))
  const resources = [{ ...resource, configurationKeys: null }]
  const { results } = await sender.send(API_KEY.DESCRIBE_CONFIGS, { resources, ...details })
  const { errorCode, errorMessage, configs } = results[0]!
  check(errorCode, resourceText(resource), errorMessage)
  return configs
}

/**
 * Returns the configs of several topics, keyed by topic name. No configs are returned for a topic that the client is
 * not authorized to describe.
 */
export async function topicConfigs(
  client: Client,
  topics: readonly string[],
  keys: readonly string[] | null = null,
): Promise<Map<string, Config[]>> {
  const found = new Map<string, Config[]>()
  for await (const part of inParts(client, topics)) {
    const resources = part.map((name) => ({ ...topicResource(name), configurationKeys: keys }))
    const { results } = await client.send(API_KEY.DESCRIBE_CONFIGS, { resources })
    for (const { resourceName, configs } of results) found.set(resourceName, configs)
  }
  return found
}

/**
 * Lists the resources of one type that have configs (KIP-1142), and returns their names. Throws ClientError if the
 * broker returns an error.
 */
export async function configResourceNames(client: Client, resourceType: number): Promise<string[]> {
  const response = await client.send(API_KEY.LIST_CONFIG_RESOURCES, { resourceTypes: [resourceType] })
  check(response.errorCode, 'Config resources')
  return response.configResources.map(({ resourceName }) => resourceName)
}

/**
 * Sets and deletes dynamic configs, and leaves all other configs as they are.
 * @throws InternalTopicError for a config that could make an internal topic delete records
 */
export async function alterConfigs(
  client: Client,
  changes: readonly ConfigChanges[],
  options?: GuardOptions,
): Promise<Outcome[]> {
  const unsafeTopics = changes.filter(isUnsafeChange).map(({ resourceName }) => resourceName)
  guardInternalTopics('configure', unsafeTopics, options)
  const outcomes: Outcome[] = []
  for (const [brokerId, ofBroker] of Map.groupBy(changes, brokerIdOf))
    outcomes.push(...(await sendConfigChanges(await senderFor(client, brokerId), ofBroker)))
  return outcomes
}

/** Like `alterConfigs`, at one broker and without the guard of internal topics. */
export async function sendConfigChanges(
  sender: Pick<Client, 'send'>,
  changes: readonly ConfigChanges[],
): Promise<Outcome[]> {
  const request = { resources: changes.map(withOperations), validateOnly: false }
  const { responses } = await sender.send(API_KEY.INCREMENTAL_ALTER_CONFIGS, request)
  return responses.map((response) => ({ ...response, about: resourceText(response) }))
}

const isUnsafeChange = ({ resourceType, resourceName, configs }: ConfigChanges): boolean =>
  resourceType === RESOURCE.TOPIC && configs.some(({ name, value }) => isUnsafeConfig(resourceName, name, value))

const withOperations = ({ configs, ...resource }: ConfigChanges) => ({
  ...resource,
  configs: configs.map(({ name, value }) => {
    return { name, value, configOperation: value === null ? OPERATION.DELETE : OPERATION.SET }
  }),
})

const brokerIdOf = ({ resourceType, resourceName }: ConfigResource): number | undefined =>
  (resourceType === RESOURCE.BROKER || resourceType === BROKER_LOGGER) && resourceName !== ''
    ? Number(resourceName)
    : undefined

/**
 * Returns where to send a config request. A request about one broker's configs goes to that broker, and any other
 * request goes to the bootstrap server.
 */
async function senderFor(client: Client, brokerId: number | undefined): Promise<Sender> {
  if (brokerId === undefined) return client
  await client.topics([])
  return client.broker(brokerId)
}

function resourceText({ resourceType, resourceName }: ConfigResource): string {
  const types: Record<number, string> = {
    [RESOURCE.TOPIC]: 'Topic',
    [RESOURCE.BROKER]: 'Broker',
    [BROKER_LOGGER]: 'The loggers of broker',
    [RESOURCE.GROUP]: 'Group',
  }
  return resourceName === '' && resourceType === RESOURCE.BROKER
    ? 'The default of all brokers'
    : `${types[resourceType] ?? 'Resource'} ${resourceName}`
}
