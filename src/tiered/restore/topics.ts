// Decides which topics come back. A claim may be older than the segments, as in a slow copy of the store, or be lost.
import { TaskQueue } from '../../base/scheduling/task-queue.ts'
import { count, listed } from '../../base/words.ts'
import type { TieringContext } from '../context.ts'
import { USUAL_REPLICAS } from '../metadata/topic-settings.ts'
import { type ClaimContent, type ClaimedTopic, MAX_GONE } from '../owner/claims.ts'
import { isOwnId } from '../segment-ids.ts'
import { MANIFEST } from '../store/segment-store.ts'
import type { DumpedRecords } from './dumped-records.ts'
import type { Inventory, ListedTopic } from './inventory.ts'
import { type ChosenSource, UNCLAIMED } from './source.ts'
import { type FoundPartition, surveyPartition } from './survey.ts'

const READS_AT_A_TIME = 16

export interface FoundTopic extends Omit<ClaimedTopic, 'partitions'> {
  /** `retention.ms` and `retention.bytes`. */
  readonly retention: readonly string[]
  readonly partitions: readonly FoundPartition[]
  /** The latest time at which the topic is known to have existed. */
  readonly seenMs: number
  /** True if that time is only a producer's, because a segment has no manifest. */
  readonly isUndated?: boolean | undefined
}

export const newestUploadMs = (partitions: readonly FoundPartition[]): number =>
  partitions.flatMap(({ catalog }) => catalog.finished).reduce((most, one) => Math.max(most, one.eventTimestampMs), 0)

export class TopicSearch {
  /** What an operator should know about the objects that are left out, and the settings that are guessed. */
  readonly notes: string[] = []
  /** Why objects are left out although their topic is not known to be deleted. */
  readonly problems: string[] = []
  readonly #context: TieringContext
  readonly #source: ChosenSource
  readonly #dump: DumpedRecords | undefined
  readonly #queue = new TaskQueue(READS_AT_A_TIME)

  constructor(context: TieringContext, source: ChosenSource, dump: DumpedRecords | undefined) {
    this.#context = context
    this.#source = source
    this.#dump = dump
  }

  async run({ topics: stored, unknown }: Inventory): Promise<FoundTopic[]> {
    const { content } = this.#source
    const unclaimed = new Map(stored.map((topic) => [topic.name + topic.id, topic]))
    const claimed = (content?.topics ?? []).map(async (topic): Promise<FoundTopic> => {
      const objects = unclaimed.get(topic.name + topic.id)
      unclaimed.delete(topic.name + topic.id)
      const partitions = await this.#survey(topic, objects, topic.partitions)
      const seenMs = Math.max(content!.atMs, newestUploadMs(partitions))
      return { ...topic, retention: content!.retention[topic.name]!, partitions, seenMs }
    })
    const found = await Promise.all(claimed)
    const rebuilt = await this.#rebuild([...unclaimed.values()])
    // Of the topics with one name, each was deleted before the next was created.
    const byName = [...Map.groupBy([...found, ...rebuilt], ({ name }) => name).values()]
    for (const all of byName) all.sort((one, other) => other.seenMs - one.seenMs)
    this.#leaveOut(
      byName.flatMap((all) => all.slice(1)),
      'a later topic has the same name',
    )
    for (const [latest, ...earlier] of byName.filter((all) => all.some(({ isUndated }) => isUndated)))
      for (const { name, id } of earlier)
        this.problems.push(
          `the store has the topics ${id} and ${latest!.id} named ${name}, and only the timestamps of records say that the first is the deleted one`,
        )
    const kept = byName.map(([latest]) => latest!)
    for (const topic of rebuilt) if (kept.includes(topic)) this.#noteGuesses(topic)
    if (unknown.count > 0)
      this.notes.push(`the store has ${count(unknown.count, 'object')} of no topic, such as ${unknown.first}`)
    return kept
  }

  /** Returns those of the topics outside the claim that the cluster has created since. */
  async #rebuild(unclaimed: readonly ListedTopic[]): Promise<FoundTopic[]> {
    const { content, others } = this.#source
    const ofOthers = new Set(
      others.flatMap(({ topics, gone = {} }) => [...topics.map(({ id }) => id), ...deleted(gone)]),
    )
    const isOwn = ({ partitions }: ListedTopic) =>
      content === undefined ||
      [...partitions.values()].flat().some(({ segmentId }) => isOwnId(segmentId, content.clusterIds))
    const shared = unclaimed.filter(({ id }) => ofOthers.has(id))
    const [own, unknown] = split(
      unclaimed.filter(({ id }) => !ofOthers.has(id)),
      isOwn,
    )
    this.#leaveOut(shared, 'they are of another cluster')
    this.#leaveOut(unknown, `they are of a cluster without a lease, which --restore=${UNCLAIMED} restores`)
    const all = await Promise.all(own.map((topic) => this.#guess(topic)))
    const [created, gone] = split(all, (topic) => content === undefined || isCreatedSince(content, topic))
    this.#leaveOut(gone, 'their topic was deleted, or its tiering turned off')
    return created
  }

  async #guess(objects: ListedTopic): Promise<FoundTopic> {
    const { name, id } = objects
    const dumped = this.#dumped(id)?.configs ?? {}
    const isCompacted = dumped['cleanup.policy']?.includes('compact')
    const configs = { ...(isCompacted ? {} : dumped), 'remote.storage.enable': 'true' }
    const replicationFactor = Math.min(USUAL_REPLICAS, this.#context.cluster.image().cluster.brokers.size)
    const partitions = await this.#survey(objects, objects, 1)
    return {
      name,
      id,
      configs,
      replicationFactor,
      retention: ['-1', '-1'],
      partitions,
      seenMs: newestUploadMs(partitions),
      isUndated:
        this.#context.store.addManifest &&
        [...objects.partitions.values()].flat().some(({ sizes }) => !sizes.has(MANIFEST)),
    }
  }

  #noteGuesses({ name, id, partitions, replicationFactor }: FoundTopic): void {
    const configs = this.#dumped(id) ? 'the configs of the dump' : 'default configs and no retention limit'
    this.notes.push(
      `no lease lists the topic ${name}, so its settings are not known: it gets ${configs}, ` +
        `${count(replicationFactor, 'replica')}, and the ${count(partitions.length, 'partition')} that it had at least`,
    )
  }

  #dumped(id: string) {
    return this.#dump?.topics.find((topic) => topic.id === id)
  }

  /** Partitions may have been added after the claim. */
  #survey(
    { name: topic, id: topicId }: Pick<ListedTopic, 'name' | 'id'>,
    objects: ListedTopic | undefined,
    atLeast: number,
  ) {
    const length = Math.max(
      atLeast,
      this.#dumped(topicId)?.partitions.length ?? 0,
      1 + Math.max(-1, ...(objects?.partitions.keys() ?? [])),
    )
    return Promise.all(
      Array.from({ length }, (_, partition) =>
        surveyPartition(
          this.#context,
          { topic, topicId, partition },
          objects?.partitions.get(partition) ?? [],
          this.#queue,
        ),
      ),
    )
  }

  #leaveOut(topics: readonly Pick<ListedTopic, 'name' | 'id'>[], reason: string): void {
    const names = topics.map(({ name, id }) => `${name} (${id})`)
    if (names.length > 0) this.notes.push(`the objects of ${listed(names)} are left out: ${reason}`)
  }
}

const deleted = (gone: NonNullable<ClaimContent['gone']>): string[] =>
  Object.keys(gone).filter((id) => gone[id] === 'deleted')

function split<T>(all: readonly T[], holds: (one: T) => boolean): [T[], T[]] {
  return [all.filter(holds), all.filter((one) => !holds(one))]
}

/** A topic is in the claim before its first upload. So one that had uploads before the claim has left it. */
function isCreatedSince({ gone, atMs }: ClaimContent, { id, seenMs, isUndated }: FoundTopic): boolean {
  if (gone !== undefined && Object.hasOwn(gone, id)) return gone[id] === 'untiered' && seenMs >= atMs
  const wouldBeNoted = gone !== undefined && Object.keys(gone).length < MAX_GONE
  return wouldBeNoted || isUndated || seenMs >= atMs
}
