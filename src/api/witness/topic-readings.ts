import { API_KEY, type ApiKey, type ApiOf } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { isLoopback } from '../../base/loopback.ts'
import type { HostPort } from '../../base/network.ts'
import type { ClientConnection } from '../../base/request.ts'
import type { ClientHistory } from './clients.ts'
import type { ObserverOptions } from './observer.ts'

interface Exchange {
  readonly client: ClientHistory
  readonly broker: ObserverOptions
  readonly connection: ClientConnection
  /** First error code of the response. */
  readonly error: number
  readonly nowMs: number
}

type Reader<Key extends ApiKey> = (
  request: ApiOf<Key>['request']['T'],
  response: ApiOf<Key>['response']['Input'],
  exchange: Exchange,
) => void

const reader = <Key extends ApiKey>(key: Key, read: Reader<Key>) =>
  [key, read as (request: never, response: never, exchange: Exchange) => void] as const

const { NONE, UNKNOWN_TOPIC_OR_PARTITION } = ErrorCode
const MAX_ADDRESSES = 5

/**
 * Returns the name of a topic, which a request may identify either by name or by id. Returns undefined if the topic
 * does not exist.
 */
function nameOf({ broker }: Exchange, name: string | undefined, topicId?: string): string | undefined {
  const { topics } = broker.image()
  return (name ? topics.byName.get(name) : topics.byId.get(topicId ?? ''))?.name
}

function sentTo(addresses: readonly HostPort[], { client, broker, connection, nowMs }: Exchange): void {
  if (client.hasArrived || addresses.length === 0) return
  const isHere = ({ host, port }: HostPort) => isLoopback(host) && broker.isListeningOn(port)
  // The broker tracks leader and coordinator lookups to spot clients that cannot reach the advertised address. A local
  // client can always reach this broker's loopback address, so there is no need to track that case.
  if (isLoopback(connection.remote.host) && addresses.some(isHere)) return
  const texts = addresses.map(({ host, port }) => `${host.includes(':') ? `[${host}]` : host}:${port}`)
  client.searched(texts.slice(0, MAX_ADDRESSES), nowMs)
}

const isAccepted = ({ responses }: ApiOf<typeof API_KEY.PRODUCE>['response']['Input'], topic: string): boolean =>
  responses.some(
    ({ name, partitionResponses }) => name === topic && partitionResponses.some(({ errorCode }) => errorCode === NONE),
  )

interface FetchedTopic {
  readonly topic?: string | undefined
  readonly topicId?: string | undefined
  readonly partitions: readonly { readonly errorCode?: number | undefined }[]
}

function sawReads(responses: readonly FetchedTopic[], exchange: Exchange): void {
  for (const { topic, topicId, partitions } of responses) {
    const name = topic || nameOf(exchange, undefined, topicId)
    if (name !== undefined && !partitions[0]?.errorCode) exchange.client.topics.read(name, exchange.nowMs)
  }
}

/**
 * Maps an API key to a function that notes the addresses and topics that a client uses. Requests of other APIs are only
 * counted.
 */
export const READERS = new Map<number, (request: never, response: never, exchange: Exchange) => void>([
  reader(API_KEY.METADATA, (request, { brokers, topics }, exchange) => {
    if (!request.topics?.length) return
    for (const { errorCode, name } of topics)
      if (errorCode === UNKNOWN_TOPIC_OR_PARTITION && name) exchange.client.askedForUnknown(name, exchange.nowMs)
    // Remember which broker addresses the client was given. A client that then sends nothing but Metadata requests
    // probably cannot reach those addresses. Checking `allowAutoTopicCreation` excludes admin clients, which never set
    // that flag and often need nothing but metadata.
    if (request.allowAutoTopicCreation && exchange.error === NONE) sentTo(brokers, exchange)
  }),

  reader(API_KEY.FIND_COORDINATOR, (_, { host, port = 0, coordinators = [] }, exchange) => {
    if (exchange.error === NONE) sentTo(host ? [{ host, port }] : coordinators.slice(0, 1), exchange)
  }),

  reader(API_KEY.PRODUCE, ({ topicData }, response, exchange) => {
    const { client, connection, error, nowMs } = exchange
    const { topics } = client
    topics.produced(connection, nowMs)
    for (const { name, topicId, partitionData } of topicData) {
      const topic = name || nameOf(exchange, undefined, topicId)
      if (topic !== undefined && (error === NONE || isAccepted(response, topic)))
        topics.wrote(topic, partitionData[0]?.records, nowMs)
    }
  }),

  reader(API_KEY.FETCH, ({ replicaId, replicaState }, { responses }, exchange) => {
    if (replicaId < 0 && replicaState.replicaId < 0) sawReads(responses, exchange)
  }),
  reader(API_KEY.SHARE_FETCH, (_, { responses = [] }, exchange) => sawReads(responses, exchange)),
])
