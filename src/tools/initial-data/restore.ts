import { ExpectedError } from '../../../protocol/expected-error.ts'
import type { BatchView } from '../../../protocol/records/batch.ts'
import { clusterCommands } from '../../base/advice.ts'
import { byteSize } from '../../base/byte-size.ts'
import type { Logger } from '../../base/logger.ts'
import type { System } from '../../base/ports.ts'
import { count, listed, offsetRange } from '../../base/words.ts'
import { REMOTE_METADATA_TOPIC } from '../../metadata/topic-names.ts'
import { ConfigError } from '../../node/config/config-sources.ts'
import type { DumpedRecords } from '../../tiered/restore/dumped-records.ts'
import type { PlannedTopic, RestoreChoices, RestorePlan } from '../../tiered/restore/plan.ts'
import type { Tail } from '../../tiered/restore/restore.ts'
import type { Client } from '../client/client.ts'
import type { Dump } from '../dump/reader.ts'
import { applied } from '../local-cluster/cluster-admin.ts'
import type { ClusterView } from '../local-cluster/cluster-view.ts'
import { FillError, fillPartition } from '../local-cluster/fill-partition.ts'
import { clientOf, releaseClients } from './load-dump/load-client.ts'
import { withLocalLeaders } from './load-dump/local-leaders.ts'

/** The load of a dump that follows a restore. */
export interface ComingLoad {
  readonly dump: Dump
  /** Rejects if the load would fail. The restore has changed nothing yet. */
  plan(ofDump: RestorePlan['ofDump']): Promise<void>
  /** Called just before the restore counts as complete. */
  begin(): void
}

/** Brings the topics of tiered storage back, for `--restore`. Throws a ConfigError if that is not possible. */
export async function restoreTopics(
  view: ClusterView,
  system: System,
  choices: RestoreChoices,
  logger: Logger,
  load?: ComingLoad,
): Promise<void> {
  const broker = view.brokers[0]!
  if (broker.tiering === undefined)
    throw new ConfigError('--restore needs --tiered-storage with the store of the topics.')
  const client = clientOf(view, system)
  try {
    const done = await broker.tiering.restore({
      ...choices,
      dump: load && recordsOf(load.dump),
      async prepare(plan) {
        await load?.plan(plan.ofDump)
        for (const note of [...plan.notes, ...(load ? groupsPassingLosses(plan, load.dump) : [])]) logger.warn(note)
        await broker.awaitReplicasOf(plan.topics.map((topic) => ({ ...topic, partitions: topic.partitions.length })))
        if (plan.takesOver) logger.warn(takeOverText(plan))
      },
      async finish(tails) {
        await fillTails(view, client, tails)
        load?.begin()
      },
    })
    if (done === undefined) logger.info('nothing is restored again: this cluster has completed its restore')
    for (const topic of done?.topics ?? []) logger.warn(summaryText(topic, choices.rehearses === true))
    for (const line of fewerReplicas(view, done?.topics ?? [])) logger.warn(line)
    if (load === undefined) await releaseClients(view, client)
  } catch (cause) {
    if (!(cause instanceof ExpectedError || cause instanceof FillError)) throw cause
    throw new ConfigError(`Cannot restore: ${cause.message.replace(/\.$/, '')}.`, { cause })
  } finally {
    await client.close()
  }
}

function recordsOf(dump: Dump): DumpedRecords {
  const { topics, groups, createdAt } = dump.manifest
  const byName = new Map(topics.map((topic) => [topic.name, topic]))
  const readers = groups.map(({ offsets }) => new Set(offsets.map(({ topic }) => topic)))
  return {
    takenMs: Date.parse(createdAt),
    topics: topics.map((topic) => ({
      ...topic,
      records: dump.facts.get(topic.name)!.records,
      groups: readers.filter((read) => read.has(topic.name)).length,
    })),
    batches: (topic, partition, from) => dump.batches(byName.get(topic)!, partition, from),
  }
}

async function fillTails(view: ClusterView, client: Client, tails: readonly Tail[]): Promise<void> {
  const topics = [...new Set(tails.map(({ topic }) => topic))]
  await applied(view, (image) => topics.every((name) => image.topics.byName.has(name)))
  await withLocalLeaders(view, client, topics, async () => {
    for (const { topic, partition, startOffset, batches } of tails) {
      const { log } = (await view.leaderOf(topic, partition)).partition
      const { logEndOffset } = log
      await fillPartition(view, {
        topic,
        partition,
        startOffset,
        logEndOffset,
        chunks: singly(batches(logEndOffset)),
      })
      await log.flush()
    }
  })
}

async function* singly(batches: AsyncIterable<BatchView>): AsyncGenerator<BatchView[]> {
  for await (const batch of batches) yield [batch]
}

/** Consumers pass over offsets without records as they do after compaction, and notice nothing. */
function* groupsPassingLosses({ topics, ofDump }: RestorePlan, { manifest }: Dump): Generator<string> {
  const joined = new Map(topics.filter(({ name }) => ofDump.joined.includes(name)).map((one) => [one.name, one]))
  for (const { groupId, offsets } of manifest.groups) {
    const unread = offsets.flatMap(({ topic, partition, offset }) =>
      (joined.get(topic)?.partitions[partition]?.lost ?? [])
        .filter(({ end }) => end > offset)
        .map(({ start, end }) => `the ${offsetRange(Math.max(start, offset), end)} of ${topic}-${partition}`),
    )
    if (unread.length > 0) yield `group ${groupId} will pass over lost records that it had not read: ${listed(unread)}`
  }
}

function takeOverText({ source: { content } }: RestorePlan): string {
  const homes = listed(Object.values(content?.homes ?? {}))
  const owner = content
    ? `the cluster ${content.clusterIds[0]}, last seen at ${timeText(content.atMs)} with its data in ${homes}`
    : 'whichever cluster has stored these topics'
  return (
    `this cluster takes the store over from ${owner}. That one can upload no more, and what is deleted here is ` +
    'deleted from the store. --rehearse would only read it.'
  )
}

function summaryText(
  { name, partitions, bytes, newestMs, recordsFromDump }: PlannedTopic,
  isRehearsal: boolean,
): string {
  const newest = newestMs === undefined ? 'no records' : `the newest record from ${timeText(newestMs)}`
  const added = recordsFromDump > 0 ? `, and ${count(recordsFromDump, 'more record')} from the dump` : ''
  const content = `${count(partitions.length, 'partition')}, ${byteSize(bytes)}, ${newest}${added}`
  if (isRehearsal) return `rehearsal: ${name} has ${content}. Nothing is written to the store.`
  return `restored ${name} from the store: ${content}. ${added ? 'Later records' : 'Records'} that had not been uploaded are lost.`
}

function* fewerReplicas(view: ClusterView, topics: readonly PlannedTopic[]): Generator<string> {
  const most = topics.reduce((most, { replicationFactor }) => Math.max(most, replicationFactor), 1)
  // The records of all tiered topics depend on that topic.
  const ofMetadata = { name: REMOTE_METADATA_TOPIC, replicationFactor: Math.min(most, 3) }
  for (const { name, replicationFactor } of topics.length > 0 ? [...topics, ofMetadata] : []) {
    const { length } = view.topic(name).partitions.get(0)!.replicas
    if (length < replicationFactor)
      yield `topic ${name} has ${count(length, 'replica')} instead of ${replicationFactor}; when more brokers run, ` +
        `raise that with: ${clusterCommands().alterTopic(name, 'replication-factor', replicationFactor)}`
  }
}

/** Producers choose the timestamps, and a Date does not take all of them. */
const timeText = (ms: number): string => new Date(ms).toJSON()?.replace(/T(\d\d:\d\d).*/, ' $1 UTC') ?? String(ms)
