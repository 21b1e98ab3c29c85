import { ZERO_UUID } from '../../protocol/wire/uuid.ts'
import type { ClientConnection } from '../base/request.ts'
import { isOnlineDirectory } from '../metadata/directory-id.ts'
import type { BrokerImage, MetadataImage, PartitionImage } from '../metadata/image.ts'
import { problemOfTopicName } from '../metadata/topic-names.ts'

export const isLegalTopicName = (name: string): boolean => problemOfTopicName(name) === undefined

/**
 * Returns a function that gives the name of a topic in a request. If `byId` is true, the function looks the name up by
 * topic id, and returns undefined for an unknown id.
 */
export function topicNaming(
  { image }: { image(): MetadataImage },
  byId: boolean,
): (topic: { name: string; topicId: string }) => string | undefined {
  const { topics } = byId ? image() : { topics: undefined }
  return ({ name, topicId }) => (topics ? topics.byId.get(topicId)?.name : name)
}

/** Groups results by topic, in the order in which topics first appear. */
export function groupByTopic<R extends { topic: string; topicId?: string }>(
  results: readonly R[],
): { topic: string; topicId: string; items: R[] }[] {
  const [first] = results
  if (first && results.every(({ topic, topicId }) => topic === first.topic && topicId === first.topicId))
    return [{ topic: first.topic, topicId: first.topicId ?? ZERO_UUID, items: [...results] }]
  const groups = new Map<string, { topic: string; topicId: string; items: R[] }>()
  for (const result of results) {
    const { topic, topicId = ZERO_UUID } = result
    const key = `${topicId}/${topic}`
    const group = groups.get(key)
    if (group) group.items.push(result)
    else groups.set(key, { topic, topicId, items: [result] })
  }
  return [...groups.values()]
}

type Client = Pick<ClientConnection, 'listener' | 'hostForPeer'>
type Address = { host: string; port: number; rack: string | null }

/**
 * Returns the host to advertise to a client. A client in another container cannot reach the broker at `localhost`. For
 * such a client, `localhost` is replaced by the address that the client connected to.
 */
export const hostFor = ({ hostForPeer }: Client, host: string): string =>
  host === 'localhost' ? (hostForPeer ?? host) : host

/**
 * Returns the address at which the client can reach a broker. Returns undefined if that broker is unknown, is fenced,
 * or lacks the listener that the client uses.
 */
export function brokerEndpoint(image: MetadataImage, nodeId: number, client: Client): Address | undefined {
  const broker = image.cluster.brokers.get(nodeId)
  return !broker || broker.fenced ? undefined : registeredEndpoint(broker, client)
}

/** Returns the address that a broker has registered for the client's listener, also if the broker is fenced. */
export function registeredEndpoint({ endpoints, rack }: BrokerImage, client: Client): Address | undefined {
  const endpoint = endpointFor(endpoints, client)
  return endpoint && { host: hostFor(client, endpoint.host), port: endpoint.port, rack }
}

/** Picks the endpoint for the client's listener. An in-process client has no listener, and gets the first endpoint. */
export const endpointFor = <Endpoint extends { readonly name: string }>(
  endpoints: readonly Endpoint[],
  { listener }: Pick<ClientConnection, 'listener'>,
): Endpoint | undefined => endpoints.find(({ name }) => name === listener || listener === '')

/** Returns the replicas that are on a fenced or unregistered broker, or in an offline log directory (KIP-858). */
export function offlineReplicas(image: MetadataImage, { replicas, directories }: PartitionImage): number[] {
  return replicas.filter((id, index) => {
    const broker = image.cluster.brokers.get(id)
    if (broker === undefined || broker.fenced) return true
    const directory = directories[index]
    return directory !== undefined && broker.logDirs.length > 0 && !isOnlineDirectory(broker, directory)
  })
}

/**
 * Returns the live brokers, sorted by node id. Each broker is listed with its address on the listener that this client
 * is using.
 */
export function liveBrokers(image: MetadataImage, client: Client) {
  const ids = [...image.cluster.brokers.keys()].sort((one, other) => one - other)
  return nodeEndpoints(image, ids, client)
}

/**
 * Returns the address of each broker in `nodeIds`, without duplicates. A response includes these addresses when it
 * redirects the client to the current leaders of partitions (KIP-951).
 */
export function nodeEndpoints(image: MetadataImage, nodeIds: readonly number[], client: Client) {
  if (nodeIds.length === 0) return []
  return [...new Set(nodeIds)].flatMap((nodeId) => {
    const endpoint = brokerEndpoint(image, nodeId, client)
    return endpoint ? [{ nodeId, ...endpoint }] : []
  })
}
