import { ErrorCode } from '../../../protocol/errors.ts'
import { usableOf } from '../../base/config.ts'
import { topicConfig } from '../../log/topic-config.ts'
import { type MetadataImage, RESOURCE, type TopicImage } from '../../metadata/image.ts'
import type { BrokerPart } from '../../node/broker/broker-part.ts'
import type { TopicToCreate } from '../../node/config/config-sources.ts'
import type { StartSchema } from '../../registry/schema-files.ts'
import { sendConfigChanges, topicResource } from '../client/configs.ts'
import { checkAll } from '../client/outcomes.ts'
import { electLeaders, reassignPartitions } from '../client/replicas.ts'
import { deleteTopics } from '../client/topics.ts'
import { type ClusterView, expectNone, transactionsOf } from './cluster-view.ts'
import { deleteAllGroups } from './groups.ts'
import { connectionTo } from './local-connection.ts'
import { CAUGHT_UP_WITHIN_MS, lateFollower } from './readiness.ts'

/** The time limit for a request to the controller, and for the resulting metadata change to reach all nodes. */
const WITHIN_MS = 5000
const MARKERS_WITHIN_MS = 1000

/** Deletes all topics, groups and open transactions, and creates the given topics. */
export async function replaceTopics(view: ClusterView, topics: readonly TopicToCreate[]): Promise<void> {
  const before = topics.map(({ name }) => view.findTopic(name)?.id)
  await Promise.all(view.coordinators.map(abortTransactions))
  // Wait for the abort markers to be written before recreating the topics, or a late marker could land in a new topic.
  // Use a timeout, because a marker for a leaderless partition may never be written.
  await view.waits.atMost(MARKERS_WITHIN_MS, () => !view.hasEndingTransaction)
  const { broker } = await view.brokerAtController()
  for (const { registry } of view.nodes()) registry?.expectDeletion()
  shareSchemaIds(view)
  await Promise.all([deleteAllTopics(view, broker), ...view.coordinators.map(deleteAllGroups)])
  shareSchemaIds(view)
  await broker.createTopics(topics)
  const { offset } = view.image
  const isNew = (image: MetadataImage) =>
    topics.every(({ name }, i) => ![undefined, before[i]].includes(image.topics.byName.get(name)?.id))
  await applied(view, (image) => image.offset >= offset && isNew(image))
}

/**
 * Sets up the schema registry, if the cluster has one: creates the `_schemas` topic and registers the initial schemas.
 */
export async function prepareRegistry(view: ClusterView, schemas: readonly StartSchema[]): Promise<void> {
  if (view.nodes().every(({ registry }) => registry === undefined)) return
  const { registry } = await view.brokerAtController()
  shareSchemaIds(view)
  await registry!.prepare(schemas, true)
  const { offset } = view.image
  await applied(view, (image) => image.offset >= offset)
}

/** Tells each registry of this process the ids that the others have given out. */
function shareSchemaIds(view: ClusterView): void {
  const [first, ...others] = view.nodes().flatMap(({ registry }) => registry?.ids ?? [])
  for (const ids of others) first!.add(ids.stored)
  for (const ids of others) ids.add(first!.stored)
}

/** Writes the ids that were given out before `replaceTopics` to the new `_schemas`, for dumps and for nodes that are down. */
export async function publishSchemaIds(view: ClusterView): Promise<void> {
  if (view.nodes().some(({ registry }) => registry !== undefined))
    await (await view.brokerAtController()).registry!.publishIds()
}

/** Moves the leadership of a partition to the node `nodeId`, and makes that node the partition's preferred leader. */
export async function moveLeader(view: ClusterView, topic: string, index: number, nodeId: number): Promise<void> {
  const { partitions } = view.topic(topic)
  const current = partitions.get(index)
  if (current === undefined)
    throw new RangeError(`there is no partition ${topic}-${index}: ${topic} has ${[...partitions.keys()].join(', ')}`)
  if (!current.replicas.includes(nodeId))
    throw new RangeError(
      `${topic}-${index} has its replicas on the nodes ${current.replicas.join(', ')}, not on ${nodeId}`,
    )
  const partitionIn = ({ topics }: MetadataImage) => topics.byName.get(topic)?.partitions.get(index)
  // Wait for the target node to join the ISR. A node that has just started is still catching up, and cannot be elected
  // leader.
  await view.waits.patiently(CAUGHT_UP_WITHIN_MS, () => {
    const partition = partitionIn(view.image)
    const pair = view.connectedBrokers.filter((broker) => [nodeId, partition?.leader].includes(broker.nodeId))
    if (pair.length > 1 && view.image.cluster.brokers.get(nodeId)?.fenced) return `broker ${nodeId} is fenced`
    return partition && lateFollower(pair, topic, partition)
  })
  const replicas = [nodeId, ...current.replicas.filter((id) => id !== nodeId)]
  const what = `${topic}-${index} could not move to node ${nodeId}`
  const controller = connectionTo((await view.brokerAtController()).broker)
  for (const { errorCode } of await reassignPartitions(controller, [{ topic, partition: index, replicas }]))
    expectNone(errorCode, what)
  for (const { errorCode } of await electLeaders(controller, 'PREFERRED', [{ topic, partition: index }]))
    if (errorCode !== ErrorCode.ELECTION_NOT_NEEDED) expectNone(errorCode, what)
  // If the node already led, only the order of the replicas has changed.
  await applied(view, (image) => partitionIn(image)?.leader === nodeId && partitionIn(image)!.replicas[0] === nodeId)
  // The new leader knows its high watermark once its followers have fetched, which a stalled one does not.
  await view.waits.patiently(WITHIN_MS, () =>
    view.stalledBrokers.length > 0 || view.findLeader(topic, index) ? undefined : `${topic}-${index} has no leader`,
  )
}

/**
 * Waits until every node has applied a metadata change. `hasChange` returns whether a metadata image includes the
 * change. The wait for each node's image is limited to WITHIN_MS.
 */
export async function applied(view: ClusterView, hasChange: (image: MetadataImage) => boolean): Promise<void> {
  await Promise.all(
    view.nodes().map(async ({ watch, broker }) => {
      if (broker && view.faultyNodes?.isIsolated(broker.nodeId)) return
      await watch.until(hasChange, WITHIN_MS)
      await broker?.settled()
    }),
  )
}

/** Gives a topic retention.ms=-1. */
export async function liftRetention(view: ClusterView, topic: string): Promise<void> {
  const { broker } = await view.brokerAtController()
  const configs = [{ name: 'retention.ms', value: '-1' }]
  checkAll(await sendConfigChanges(connectionTo(broker), [{ ...topicResource(topic), configs }]))
  await applied(view, (image) => image.configs.of(RESOURCE.TOPIC, topic).has('retention.ms'))
}

/** Deletes all topics, including `_schemas`, but not the internal topics of the coordinators. */
async function deleteAllTopics(view: ClusterView, broker: BrokerPart): Promise<void> {
  const names = view.topics.map(({ name }) => name)
  if (names.length === 0) return
  const outcomes = await deleteTopics(connectionTo(broker), names, { allowInternal: true })
  for (const { name, errorCode } of outcomes) expectNone(errorCode, `topic ${name} could not be deleted`)
}

/** Aborts the open transactions that a broker coordinates. */
async function abortTransactions(broker: BrokerPart): Promise<void> {
  await Promise.all(
    transactionsOf(broker, ['Ongoing']).map(({ transactionalId, producerId, producerEpoch }) => {
      const producer = { transactionalId, producerId, producerEpoch }
      return broker.transactions.endTransaction({ ...producer, isCommit: false, clientVersion: 0 })
    }),
  )
}

/** Returns the settings that are needed to recreate a topic as it is now. */
export const creationOf = ({ name, partitions }: TopicImage, { configs }: MetadataImage): TopicToCreate => ({
  name,
  partitions: partitions.size,
  replicationFactor: partitions.get(0)!.replicas.length,
  configs: Object.fromEntries(usableOf(topicConfig, configs.of(RESOURCE.TOPIC, name))),
})
