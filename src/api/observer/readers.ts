import { API_KEY, type ApiKey, type ApiOf } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { isLoopback } from '../../base/loopback.ts'
import type { HostPort } from '../../base/network.ts'
import type { ClientConnection } from '../../base/request.ts'
import type { Partition } from '../../replica/partition.ts'
import type { ClientHistory } from './clients.ts'
import type { GroupHistories } from './groups.ts'
import type { ObserverOptions } from './observer.ts'
import type { PartitionHistories } from './partitions.ts'

interface Exchange {
  readonly histories: { client: ClientHistory; groups: GroupHistories; partitions: PartitionHistories }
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
const READ_COMMITTED = 1
const LATEST = -1n
const MAX_ADDRESSES = 5

/**
 * Returns the name of a topic, which a request may identify either by name or by id. Returns undefined if the topic
 * does not exist.
 */
function nameOf({ broker }: Exchange, name: string | undefined, topicId?: string): string | undefined {
  const { topics } = broker.image()
  return (name ? topics.byName.get(name) : topics.byId.get(topicId ?? ''))?.name
}

function led({ broker }: Exchange, topic: string | undefined, index: number): Partition | undefined {
  const partition = topic === undefined ? undefined : broker.replicas().partition(topic, index)
  return partition?.isLeader ? partition : undefined
}

function sentTo(addresses: readonly HostPort[], { histories, broker, connection, nowMs }: Exchange): void {
  if (histories.client.hasArrived || addresses.length === 0) return
  const isHere = ({ host, port }: HostPort) => isLoopback(host) && broker.isListeningOn(port)
  // The broker tracks leader and coordinator lookups to spot clients that cannot reach the advertised address. A local
  // client can always reach this broker's loopback address, so there is no need to track that case.
  if (isLoopback(connection.remote.host) && addresses.some(isHere)) return
  const texts = addresses.map(({ host, port }) => `${host.includes(':') ? `[${host}]` : host}:${port}`)
  histories.client.searched(texts.slice(0, MAX_ADDRESSES), nowMs)
}

interface TopicOffsets {
  readonly name?: string | undefined
  readonly topicId?: string | undefined
  readonly partitions: readonly { readonly partitionIndex: number; readonly committedOffset: number | bigint }[]
}

function sawOffsets(
  groupId: string,
  topics: readonly TopicOffsets[],
  exchange: Exchange,
  isMemberCommit = false,
): void {
  const { histories, error, nowMs } = exchange
  if (error !== NONE) return
  for (const { name, topicId, partitions } of topics) {
    const topic = nameOf(exchange, name, topicId)
    if (topic === undefined) continue
    for (const { partitionIndex: partition, committedOffset } of partitions) {
      const place = { topic, partition, offset: Number(committedOffset) }
      histories.groups.sawOffset(groupId, histories.client.clientId, place, nowMs, isMemberCommit)
    }
  }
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
    if (name !== undefined && !partitions[0]?.errorCode) exchange.histories.client.topics.read(name, exchange.nowMs)
  }
}

/**
 * Records a heartbeat from a member of a consumer, share or streams group. In these protocols, members also use the
 * heartbeat request to join and to leave.
 */
function sawHeartbeat(request: { groupId: string | null; memberEpoch: number }, _: unknown, exchange: Exchange): void {
  const { groupId, memberEpoch } = request
  const { histories, connection, error, nowMs } = exchange
  if (error !== NONE || groupId === null) return
  histories.groups.heard(groupId, connection, histories.client, nowMs)
  if (memberEpoch < 0) histories.groups.left(groupId, connection, histories.client, nowMs)
  else if (memberEpoch === 0) histories.groups.joined(groupId, connection, histories.client.clientId, nowMs)
}

/**
 * Maps an API key to a function that extracts diagnostic details from a request and its response. Requests of other
 * APIs are only counted.
 */
export const READERS = new Map<number, (request: never, response: never, exchange: Exchange) => void>([
  reader(API_KEY.METADATA, (request, { brokers, topics }, exchange) => {
    if (!request.topics?.length) return
    for (const { errorCode, name } of topics)
      if (errorCode === UNKNOWN_TOPIC_OR_PARTITION && name)
        exchange.histories.client.askedForUnknown(name, exchange.nowMs)
    // Remember which broker addresses the client was given. A client that then sends nothing but Metadata requests
    // probably cannot reach those addresses. Checking `allowAutoTopicCreation` excludes admin clients, which never set
    // that flag and often need nothing but metadata.
    if (request.allowAutoTopicCreation && exchange.error === NONE) sentTo(brokers, exchange)
  }),

  reader(API_KEY.FIND_COORDINATOR, (_, { host, port = 0, coordinators = [] }, exchange) => {
    if (exchange.error === NONE) sentTo(host ? [{ host, port }] : coordinators.slice(0, 1), exchange)
  }),

  reader(API_KEY.LIST_OFFSETS, (request, { topics }, exchange) => {
    const { client, partitions } = exchange.histories
    const asked = new Set(
      request.topics.flatMap(({ name, partitions }) =>
        partitions.flatMap(({ partitionIndex, timestamp }) =>
          timestamp === LATEST ? `${partitionIndex} ${name}` : [],
        ),
      ),
    )
    for (const { name, partitions: answers } of topics) {
      for (const { partitionIndex, offset = -1, oldStyleOffsets } of answers) {
        const partition = asked.has(`${partitionIndex} ${name}`) && led(exchange, name, partitionIndex)
        if (partition) partitions.toldEnd(partition, client.clientId, oldStyleOffsets?.[0] ?? offset)
      }
    }
  }),

  reader(API_KEY.PRODUCE, ({ topicData }, response, exchange) => {
    const { histories, connection, error, nowMs } = exchange
    const { topics } = histories.client
    topics.produced(connection, nowMs)
    for (const { name, topicId, partitionData } of topicData) {
      const topic = name || nameOf(exchange, undefined, topicId)
      if (topic !== undefined && (error === NONE || isAccepted(response, topic)))
        topics.wrote(topic, partitionData[0]?.records, nowMs)
    }
  }),

  reader(API_KEY.FETCH, ({ replicaId, replicaState, isolationLevel, rackId, topics }, { responses }, exchange) => {
    if (replicaId >= 0 || replicaState.replicaId >= 0) return
    const { histories, connection, error, nowMs } = exchange
    const { client } = histories
    const isCommitted = isolationLevel === READ_COMMITTED
    for (const { topic, topicId, partitions } of topics) {
      const name = topic || nameOf(exchange, undefined, topicId)
      for (const { partition: index, fetchOffset } of partitions) {
        const partition = led(exchange, name, index)
        if (partition === undefined) continue
        histories.partitions.fetched(partition, client.clientId, fetchOffset, isCommitted, nowMs)
        if (error !== NONE) histories.partitions.fetchFailed(partition, client.clientId, fetchOffset, nowMs)
        else if (exchange.broker.keepsReceipts())
          histories.partitions.served(partition, connection.remote.port, client.clientId, fetchOffset, nowMs)
        // A consumer with a rack may go on at a follower (KIP-392), where the leader does not see its progress.
        if (!rackId)
          histories.partitions
            .positionsOf(partition)
            .fetched(connection.remote.port, client.clientId, fetchOffset, nowMs)
      }
    }
    sawReads(responses, exchange)
  }),
  reader(API_KEY.SHARE_FETCH, (_, { responses = [] }, exchange) => sawReads(responses, exchange)),

  reader(API_KEY.OFFSET_FETCH, ({ groupId }, { topics = [], groups = [] }, exchange) => {
    sawOffsets(groupId, topics, exchange)
    for (const group of groups) sawOffsets(group.groupId, group.topics, exchange)
  }),
  reader(API_KEY.OFFSET_COMMIT, ({ groupId, memberId, topics }, _, exchange) =>
    sawOffsets(groupId, topics, exchange, Boolean(memberId)),
  ),
  reader(API_KEY.TXN_OFFSET_COMMIT, ({ groupId, topics }, _, exchange) => sawOffsets(groupId, topics, exchange)),

  reader(API_KEY.HEARTBEAT, ({ groupId }, _, { histories, connection, error, nowMs }) => {
    if (error === NONE) histories.groups.heard(groupId, connection, histories.client, nowMs)
  }),
  reader(API_KEY.LEAVE_GROUP, ({ groupId }, _, { histories, connection, error, nowMs }) => {
    if (error === NONE) histories.groups.left(groupId, connection, histories.client, nowMs)
  }),
  reader(API_KEY.JOIN_GROUP, ({ groupId }, _, { histories, connection, error, nowMs }) => {
    if (error === NONE) histories.groups.joined(groupId, connection, histories.client.clientId, nowMs)
  }),
  reader(API_KEY.CONSUMER_GROUP_HEARTBEAT, sawHeartbeat),
  reader(API_KEY.STREAMS_GROUP_HEARTBEAT, sawHeartbeat),
  reader(API_KEY.SHARE_GROUP_HEARTBEAT, sawHeartbeat),
])
