import { optional, required } from '../../../http/fields.ts'
import { list } from '../../../http/shape.ts'
import { RESOURCE } from '../../../metadata/image.ts'
import { formatHostPort } from '../../../net/listener.ts'
import type { Client, TopicMetadata } from '../../client/client.ts'
import { clusterInfo, type Reassignment, reassignmentKey } from '../../client/cluster-info.ts'
import { describeFeatures } from '../../client/features.ts'
import { isInternal } from '../../client/internal-topics.ts'
import { OFFSET_OF } from '../../client/offsets.ts'
import type { QuorumInfo, QuorumReplica } from '../../client/quorum-info.ts'
import { type OfReplicas, replicaSizes } from '../../client/replicas.ts'
import { ledPartitions, NO_LEADER, partitionKey } from '../../client/topic-partitions.ts'
import { Cluster, Config } from '../answers.ts'
import { shownConfigs } from '../configs.ts'
import { byName, type Call, endpoint } from '../endpoint.ts'
import { HEALTH_ORDER, judgeHealth, knownOffsets, mayBeAlive, withoutDeadBrokers } from '../partitions.ts'
import { sum } from '../sum.ts'

/** A controller is considered down if it has not fetched from the quorum's leader for this many milliseconds. */
const SILENT_MS = 5000

export const CLUSTER = [
  endpoint({
    method: 'GET',
    path: '/api/cluster',
    doc: 'Returns the nodes, the quorum, the partitions with replicas out of sync, and the reassignments.',
    fields: { sizes: optional('string', 'With none, the answer is quicker and has no bytes.') },
    readsAll: true,
    returns: Cluster,
    run: async (call, query) => {
      const { client } = call
      const { quorum, moves } = await call.controller()
      const topics = await withoutDeadBrokers(client, await client.topics(null))
      const ownTopics = topics.filter((topic) => !isInternal(topic))
      const partitions = ledPartitions(ownTopics)
      const sizes: OfReplicas = query.sizes === 'none' ? new Map() : await replicaSizes(client, null)
      const { offsets } = await knownOffsets(client, partitions, OFFSET_OF.LATEST)
      const { clusterId, brokers } = await brokersOf(client, topics, sizes)
      const controllers = quorum === undefined ? [] : controllersOf(quorum)
      const nodes = new Map([...controllers, ...brokers].map((node) => [node.id, node]))
      return {
        clusterId,
        metadataVersion: (await describeFeatures(client)).levels.get('metadata.version') ?? null,
        nodes: [...nodes.values()].sort((one, other) => one.id - other.id),
        quorum: quorum === undefined ? null : shownQuorum(quorum),
        topics: ownTopics.length,
        partitions: partitions.length,
        written: sum(partitions.map((partition) => offsets.get(partitionKey(partition)))),
        unhealthy: await unhealthy(call, topics),
        reassignments: progressOf(moves, topics, sizes),
      }
    },
  }),
  endpoint({
    method: 'GET',
    path: '/api/broker/configs',
    doc: 'Returns the configuration of a broker. Overrides are listed before defaults. Passwords are null.',
    fields: { id: required('integer', 'Id of the broker.') },
    returns: list(Config),
    run: ({ client }, { id }) => shownConfigs(client, { resourceType: RESOURCE.BROKER, resourceName: String(id) }),
  }),
]

type Node = Cluster['nodes'][number]

async function brokersOf(client: Client, topics: readonly TopicMetadata[], sizes: OfReplicas) {
  const { clusterId, brokers } = await clusterInfo(client)
  const partitions = topics.flatMap((topic) => topic.partitions)
  const led = Map.groupBy(partitions, ({ leaderId }) => leaderId)
  const hosted = Map.groupBy(
    partitions.flatMap(({ replicaNodes }) => replicaNodes),
    (id) => id,
  )
  const nodes = brokers.map(
    async ({ id, rack, isFenced, ...address }): Promise<Node> => ({
      id,
      address: formatHostPort(address),
      rack,
      isBroker: true,
      // Try to connect as well, because a dead broker stays unfenced while there is no active controller.
      isLive: !isFenced && (await mayBeAlive(client, id)),
      leaders: led.get(id)?.length ?? 0,
      replicas: hosted.get(id)?.length ?? 0,
      bytes: sizes.has(id) ? sum([...sizes.get(id)!.values()]) : null,
    }),
  )
  return { clusterId, brokers: await Promise.all(nodes) }
}

function controllersOf({ currentVoters, nodes }: QuorumInfo): Node[] {
  const nowMs = Math.max(...currentVoters.map(({ lastFetchTimestamp }) => lastFetchTimestamp))
  return currentVoters.map(({ replicaId: id, lastFetchTimestamp }) => {
    const listener = nodes.find(({ nodeId }) => nodeId === id)?.listeners[0]
    const [address, isLive] = [listener ? formatHostPort(listener) : null, nowMs - lastFetchTimestamp < SILENT_MS]
    return { id, address, rack: null, isBroker: false, isLive, leaders: 0, replicas: 0, bytes: null }
  })
}

function shownQuorum({
  leaderId,
  leaderEpoch,
  highWatermark,
  currentVoters,
  observers,
}: QuorumInfo): Cluster['quorum'] {
  const member = ({ replicaId, logEndOffset, lastFetchTimestamp }: QuorumReplica, isVoter: boolean) => ({
    id: replicaId,
    isVoter,
    logEnd: logEndOffset < 0 ? null : logEndOffset,
    lastFetchMs: lastFetchTimestamp < 0 ? null : lastFetchTimestamp,
  })
  const members = [...currentVoters.map((one) => member(one, true)), ...observers.map((one) => member(one, false))]
  return { leaderId, epoch: leaderEpoch, highWatermark, members: members.sort((one, other) => one.id - other.id) }
}

async function unhealthy(call: Call, topics: readonly TopicMetadata[]): Promise<Cluster['unhealthy']> {
  const { healthOf } = await judgeHealth(call, topics)
  const found = topics.flatMap((metadata) =>
    metadata.partitions.flatMap((each) => {
      const topic = metadata.name
      const health = healthOf(topic, each)
      if (health === 'healthy') return []
      const { partitionIndex: partition, leaderId, replicaNodes: replicas, isrNodes: isr } = each
      const leader = leaderId === NO_LEADER ? null : leaderId
      const shown = { topic, partition, isInternal: isInternal(metadata), health, leader, replicas, isr }
      return { shown, rank: 2 * HEALTH_ORDER.indexOf(health) + Number(shown.isInternal) }
    }),
  )
  return found
    .sort(
      (one, other) =>
        one.rank - other.rank ||
        byName(one.shown.topic, other.shown.topic) ||
        one.shown.partition - other.shown.partition,
    )
    .map(({ shown }) => shown)
}

function progressOf(moves: readonly Reassignment[], topics: readonly TopicMetadata[], sizes: OfReplicas) {
  const leaders = new Map(
    moves.length === 0 ? [] : ledPartitions(topics).map((one) => [partitionKey(one), one.leaderId]),
  )
  return moves.map((move) => {
    const { topic, partitionIndex: partition, addingReplicas: adding, removingReplicas: removing } = move
    const key = reassignmentKey(move)
    const leaderBytes = sizes.get(leaders.get(key) ?? NO_LEADER)?.get(key)
    const copiedBytes = sum(adding.map((id) => sizes.get(id)?.get(key) ?? 0))
    return { topic, partition, adding, removing, copiedBytes, totalBytes: sum(adding.map(() => leaderBytes)) }
  })
}
