import { ErrorCode } from '../../../protocol/errors.ts'
import { groupBy } from '../../base/group-by.ts'
import { TaskQueue } from '../../base/task-queue.ts'
import { RESTORED_AS } from '../../metadata/tiered-topics.ts'
import { REMOTE_METADATA_TOPIC } from '../../metadata/topic-names.ts'
import type { TieringContext } from '../context.ts'
import { isFailure, unavailable } from '../failures.ts'
import { inQueue } from '../job.ts'
import { piecesFrom } from '../metadata/lineage.ts'
import type { ClaimedTopic, Owner } from '../owner/claims.ts'
import { CLAIM_NOTE, FORMER_IDS_NOTE, notesIn, RESTORING_NOTE } from '../owner/notes.ts'
import { storeSalvage } from '../scrub/give-up.ts'
import { salvage } from '../scrub/salvage.ts'
import { chooseOwner, ensureAbandoned, type FoundPartition, refusal, surveyTopics } from './survey.ts'

/** The lost cluster may have had elections after its last claim, and its clients ignore lower epochs than they know. */
const EPOCH_MARGIN = 1000
const PARTITIONS_AT_A_TIME = 16
const RETRY_FOR_MS = 60_000
const RETRY_MS = 50

export interface RestoreOptions {
  /** Needed if several clusters share the store. */
  readonly owner: string | undefined
  readonly acceptsLoss: boolean
  /** Resolves when this many brokers have registered, or when no more are to be expected. */
  awaitBrokers(count: number): Promise<void>
}

export interface RestoredTopic {
  readonly name: string
  readonly partitions: number
  readonly bytes: number
  readonly newestMs: number | undefined
}

/**
 * Makes this cluster the successor of the one whose topics are in the store (ADR 28). Each step can be repeated, and
 * until the last one no broker uploads or deletes. Returns undefined if the cluster is in use or restored already.
 */
export async function restore(context: TieringContext, options: RestoreOptions): Promise<RestoredTopic[] | undefined> {
  const { cluster, metadata, ownership, store } = context
  const notes = () => notesIn(cluster.image())
  const begun = notes().get(RESTORING_NOTE)
  if (begun === undefined && metadata.id !== undefined) {
    if (notes().has(FORMER_IDS_NOTE)) return undefined
    throw refusal('this cluster has used tiered storage already: give it an empty data directory')
  }
  const owner = await chooseOwner(context, begun ?? options.owner)
  const { claim, content } = owner
  const taken = content.topics.find(({ name, id }) => (cluster.image().topics.byName.get(name)?.id ?? id) !== id)
  if (taken !== undefined)
    throw refusal(`the topic ${taken.name} exists already: delete it, and leave it out of the topics to create`)
  if (!notes().has(CLAIM_NOTE + claim.name)) await ensureAbandoned(context, owner)
  const found = await surveyTopics(context, content.topics)
  const problems = found.flatMap(({ problem }) => problem ?? [])
  if (problems.length > 0 && !options.acceptsLoss)
    throw refusal(
      `${problems[0]}${problems.length > 1 ? `, and ${problems.length - 1} more partitions have losses` : ''}; ` +
        'put the objects back, or add --accept-loss',
    )
  for (const problem of problems) context.logger.warn(`${problem}; the loss is accepted`)
  const replicas = content.topics.reduce((most, { replicationFactor }) => Math.max(most, replicationFactor), 1)
  await options.awaitBrokers(replicas)
  await repeated(context, () =>
    cluster.note({ [RESTORING_NOTE]: claim.owner, [FORMER_IDS_NOTE]: content.clusterIds.join() }),
  )
  await repeated(context, () => metadata.create(claim.owner))
  if (metadata.id !== claim.owner) throw refusal(`a client has created ${REMOTE_METADATA_TOPIC}: delete it`)
  await repeated(context, () => ownership.takeOver(content))
  const queue = new TaskQueue(PARTITIONS_AT_A_TIME)
  await Promise.all(found.map((one) => inQueue(queue, () => repeated(context, () => listSegments(context, one)))))
  const leaderEpoch = found.reduce((most, { epochs }) => Math.max(most, epochs.at(-1)?.epoch ?? 0), content.leaderEpoch)
  for (const topic of content.topics)
    await repeated(context, () => createTopic(context, owner, topic, leaderEpoch + EPOCH_MARGIN))
  for (const one of found) await repeated(context, () => ensureServed(context, one))
  await repeated(context, () => cluster.note({ [RESTORING_NOTE]: null }))
  await ownership.ensure().catch((error: unknown) => {
    if (!isFailure(error)) throw error
    context.logger.warn(`${store.name} does not know the restored cluster yet: ${error.message}`)
  })
  return [...groupBy(found, ({ catalog }) => catalog.partition.topic)].map(([name, all]) => summaryOf(name, all))
}

/** Outlasts elections, brokers that are still starting, and a store that restarts. */
async function repeated({ clock, waits }: TieringContext, step: () => Promise<void>): Promise<void> {
  for (const endMs = clock.monotonicMs() + RETRY_FOR_MS; ; await waits.atMost(RETRY_MS)) {
    try {
      return await step()
    } catch (error) {
      if (!isFailure(error) || clock.monotonicMs() > endMs) throw error
    }
  }
}

async function listSegments(context: TieringContext, { catalog, epochs, gaps }: FoundPartition): Promise<void> {
  const { metadata } = context
  for (const gap of gaps.filter(({ start }) => !piecesFrom(catalog, epochs, start).some((one) => one.start === start)))
    catalog.assume(
      await storeSalvage(context, await salvage(context, { ...gap, log: catalog, epochs, segment: undefined })),
    )
  await metadata.partitionOf(catalog.partition)!.refresh()
  const listed = new Set(metadata.known(catalog.partition).finished.map(({ segmentId }) => segmentId))
  await metadata.add(catalog.finished.filter(({ segmentId }) => !listed.has(segmentId)))
}

async function createTopic(context: TieringContext, { content }: Owner, topic: ClaimedTopic, leaderEpoch: number) {
  const { cluster } = context
  const { name, id, partitions: numPartitions } = topic
  const image = cluster.image()
  const defaults = cluster.topicConfig(image, name)
  const inherited = (['retention.ms', 'retention.bytes'] as const)
    .map((key, i) => [key, content.retention[name]![i]!] as const)
    .filter(([key, value]) => String(defaults[key]) !== value)
  const own = Object.entries(topic.configs).filter(([key]) => !key.endsWith('.throttled.replicas'))
  const configs = Object.fromEntries([...inherited, ...own, [RESTORED_AS, `${id}:${leaderEpoch}`]])
  await cluster.createTopic({
    name,
    numPartitions,
    replicationFactor: Math.min(topic.replicationFactor, image.cluster.brokers.size),
    configs: Object.entries<string>(configs).map(([key, value]) => ({ name: key, value })),
  })
  if (cluster.image().topics.byName.get(name)?.id !== id)
    throw unavailable(`a client has created the topic ${name}: delete it`)
}

/** The leader moves its empty log behind the listed segments by itself. */
async function ensureServed({ cluster }: TieringContext, { catalog, end }: FoundPartition): Promise<void> {
  const { topic, topicId, partition } = catalog.partition
  const { leader: broker = -1, leaderEpoch = -1 } =
    cluster.image().topics.byId.get(topicId)?.partitions.get(partition) ?? {}
  const answer = broker < 0 ? undefined : await cluster.listOffset({ broker, topic, partition, leaderEpoch }, 'latest')
  if (answer?.errorCode !== ErrorCode.NONE || answer.offset < end)
    throw unavailable(`the leader of ${topic}-${partition} does not continue at offset ${end}`)
}

function summaryOf(name: string, partitions: readonly FoundPartition[]): RestoredTopic {
  const segments = partitions.flatMap(({ catalog, epochs, start }) =>
    piecesFrom(catalog, epochs, start).map(({ segment }) => segment),
  )
  const newestMs = segments.reduce((most, { maxTimestampMs }) => Math.max(most, maxTimestampMs), 0)
  const bytes = segments.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)
  return { name, partitions: partitions.length, bytes, newestMs: newestMs > 0 ? newestMs : undefined }
}
