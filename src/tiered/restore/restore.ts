import { ErrorCode } from '../../../protocol/errors.ts'
import type { BatchView } from '../../../protocol/records/batch.ts'
import { assert } from '../../base/assert.ts'
import { TaskQueue } from '../../base/scheduling/task-queue.ts'
import { REMOTE_METADATA_TOPIC } from '../../metadata/topic-names.ts'
import type { TieringContext } from '../context.ts'
import { isFailure, refusal, unavailable } from '../failures.ts'
import { inQueue } from '../job.ts'
import { gapsIn, storedLog } from '../metadata/lineage.ts'
import type { ClaimedState } from '../owner/claims.ts'
import {
  FORMER_IDS_NOTE,
  isRehearsal,
  isRehearsalUnderWay,
  notesIn,
  REHEARSAL_NOTE,
  RESTORING_NOTE,
} from '../owner/notes.ts'
import { storeSalvage } from '../scrub/give-up.ts'
import { batchesOf } from './additions.ts'
import type { DumpedRecords } from './dumped-records.ts'
import {
  creationOf,
  type PlannedPartition,
  type PlannedTopic,
  planRestore,
  type RestoreChoices,
  type RestorePlan,
  rehearsedStart,
} from './plan.ts'
import { repeated } from './repeated.ts'
import { ensureNoNewClaim } from './source.ts'
import { storeAddition } from './store-addition.ts'

/** The lost cluster may have had elections after its last claim, and its clients ignore lower epochs than they know. */
const EPOCH_MARGIN = 1000
const LISTINGS_AT_A_TIME = 16
const UPLOADS_AT_A_TIME = 4

/** Batches that a rehearsal appends to a log, since it cannot upload them. */
export interface Tail {
  readonly topic: string
  readonly partition: number
  /** The log start offset. */
  readonly startOffset: number
  batches(logEndOffset: number): AsyncIterable<BatchView>
}

export interface RestoreOptions extends RestoreChoices {
  readonly dump?: DumpedRecords | undefined
  /** Called before anything is changed. It may reject, and waits for the brokers that the topics need. */
  prepare(plan: RestorePlan): Promise<void>
  /** Called when the topics are served, as the last step. */
  finish?(tails: readonly Tail[]): Promise<void>
}

/**
 * Makes this cluster the successor of the one whose topics are in the store, or a reader beside it (ADR 28). Each step
 * can be repeated, and until the last one no broker uploads or deletes. Returns undefined if that was done before.
 */
export async function restore(context: TieringContext, options: RestoreOptions): Promise<RestorePlan | undefined> {
  const { cluster, metadata, ownership, store, environment } = context
  const { rehearses = false } = options
  if (isComplete(context, rehearses)) return undefined
  const plan = await planRestore(context, options, options.dump)
  await options.prepare(plan)
  const { owner } = plan.source
  const content = contentOf(context, plan)
  // The plan may have taken long.
  if (plan.takesOver) await ensureNoNewClaim(context, plan.source)
  const notes = { [RESTORING_NOTE]: owner, [FORMER_IDS_NOTE]: content.clusterIds.join() }
  await repeated(context, () => cluster.note({ ...notes, ...(rehearses && { [REHEARSAL_NOTE]: 'begun' }) }))
  await repeated(context, () => metadata.create(owner))
  if (metadata.id !== owner) throw refusal(`a client has created ${REMOTE_METADATA_TOPIC}: delete it`)
  const partitions = plan.topics.flatMap((topic) => topic.partitions)
  if (!rehearses) {
    await repeated(context, () => ownership.takeOver(content))
    await forEach(partitions, UPLOADS_AT_A_TIME, async (one) => {
      for (const addition of one.additions) await storeAddition(context, one, addition)
      for (const { segment, reason, mended } of one.damage) {
        if (mended) one.catalog.assume(await repeated(context, () => storeSalvage(context, mended)))
        await repeated(context, () => store.setAside(segment, reason))
        one.catalog.drop(segment)
      }
    })
  }
  await forEach(partitions, LISTINGS_AT_A_TIME, (one) => repeated(context, () => listSegments(context, one, rehearses)))
  for (const topic of plan.topics)
    await repeated(context, () => createTopic(context, topic, content.leaderEpoch + EPOCH_MARGIN))
  for (const one of partitions) await repeated(context, () => ensureServed(context, one))
  await options.finish?.(rehearses ? tailsOf(partitions, Math.floor(environment.clock.wallMs())) : [])
  const completed = { [RESTORING_NOTE]: null, ...(rehearses && { [REHEARSAL_NOTE]: 'complete' }) }
  await repeated(context, () => cluster.note(completed))
  await ownership.isOwner().catch((error: unknown) => {
    if (!isFailure(error)) throw error
    context.logger.warn(`${store.name} does not know the restored cluster yet: ${error.message}`)
  })
  return plan
}

/** Throws if the cluster has used the store in another way than the one that is asked for. */
function isComplete({ cluster, metadata }: TieringContext, rehearses: boolean): boolean {
  const image = cluster.image()
  const anew = 'give it an empty data directory'
  if (!notesIn(image).has(FORMER_IDS_NOTE)) {
    if (metadata.id !== undefined) throw refusal(`this cluster has used tiered storage already: ${anew}`)
    return false
  }
  if (isRehearsal(image) && !rehearses) throw refusal(`this cluster is a rehearsal: add --rehearse, or ${anew}`)
  if (!isRehearsal(image) && rehearses)
    throw refusal(`this cluster is a real restore, which writes to the store: ${anew}`)
  return rehearses ? !isRehearsalUnderWay(image) : !notesIn(image).has(RESTORING_NOTE)
}

/** Returns the claim that lists the topics of the plan, so that a repeated restore finds them again. */
function contentOf({ cluster }: TieringContext, { source: { content }, topics }: RestorePlan): ClaimedState {
  const epochs = topics.flatMap(({ partitions }) => partitions.map((one) => one.epochs.at(-1)!.epoch))
  const kept = new Set(topics.map(({ id }) => id))
  const replaced = (content?.topics ?? []).map(({ id }) => [id, 'deleted'] as const)
  return {
    clusterIds: content?.clusterIds ?? [cluster.id],
    topics: topics.map(({ name, id, partitions: { length: partitions }, replicationFactor, configs }) => ({
      name,
      id,
      partitions,
      replicationFactor,
      configs,
    })),
    gone: Object.fromEntries([...Object.entries(content?.gone ?? {}), ...replaced].filter(([id]) => !kept.has(id))),
    retention: Object.fromEntries(topics.map(({ name, retention }) => [name, retention])),
    leaderEpoch: epochs.reduce((most, epoch) => Math.max(most, epoch), content?.leaderEpoch ?? 0),
  }
}

async function forEach<T>(all: readonly T[], atATime: number, work: (one: T) => Promise<void>): Promise<void> {
  const queue = new TaskQueue(atATime)
  await Promise.all(all.map((one) => inQueue(queue, () => work(one))))
}

async function listSegments(
  { metadata }: TieringContext,
  planned: PlannedPartition,
  rehearses: boolean,
): Promise<void> {
  const { catalog, epochs, end } = planned
  const start = rehearses ? rehearsedStart(planned) : planned.start
  assert(gapsIn(catalog, epochs, start, end).length === 0, 'a restored log has a segment for each offset')
  await metadata.partitionOf(catalog.partition)!.refresh()
  const listed = new Set(metadata.known(catalog.partition).finished.map(({ segmentId }) => segmentId))
  // The leader continues behind the last segment, also if a rehearsal serves none of it.
  const wanted = catalog.finished.filter(({ endOffset }) => !rehearses || endOffset >= Math.min(start, end - 1))
  await metadata.add(wanted.filter(({ segmentId }) => !listed.has(segmentId)))
}

async function createTopic(context: TieringContext, topic: PlannedTopic, leaderEpoch: number): Promise<void> {
  const { cluster } = context
  const { name, id, partitions } = topic
  await cluster.createTopic({
    ...creationOf(context, topic, leaderEpoch),
    numPartitions: partitions.length,
    replicationFactor: Math.min(topic.replicationFactor, cluster.image().cluster.brokers.size),
  })
  if (cluster.image().topics.byName.get(name)?.id !== id)
    throw unavailable(`a client has created the topic ${name}: delete it`)
}

/** The leader moves its empty log behind the listed segments by itself. */
async function ensureServed({ cluster }: TieringContext, { catalog, start }: PlannedPartition): Promise<void> {
  const { topic, topicId, partition } = catalog.partition
  const end = Math.max(start, (storedLog(catalog)?.last.endOffset ?? -1) + 1)
  const { leader: broker = -1, leaderEpoch = -1 } =
    cluster.image().topics.byId.get(topicId)?.partitions.get(partition) ?? {}
  const answer = broker < 0 ? undefined : await cluster.listOffset({ broker, topic, partition, leaderEpoch }, 'latest')
  if (answer?.errorCode !== ErrorCode.NONE || answer.offset < end)
    throw unavailable(`the leader of ${topic}-${partition} does not continue at offset ${end}`)
}

const tailsOf = (partitions: readonly PlannedPartition[], nowMs: number): Tail[] =>
  partitions.flatMap((planned) => {
    const tail = planned.additions.find(({ isTail }) => isTail)
    if (tail === undefined && planned.damage.length === 0) return []
    async function* batches(from: number) {
      if (tail) yield* batchesOf(tail, nowMs, from)
    }
    return { ...planned.catalog.partition, startOffset: rehearsedStart(planned), batches }
  })
