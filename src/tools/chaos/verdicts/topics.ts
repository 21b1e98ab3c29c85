import type { Client } from '../evidence/clients.ts'
import type { History } from '../evidence/history.ts'
import type { PartitionHistory } from '../evidence/partition-history.ts'
import { ResultList, Results } from '../evidence/results.ts'
import { observedUntilMs } from './abandoned.ts'
import { ALL_OFFSETS, Fate, type Fates } from './fates.ts'
import type { Rules } from './verdict.ts'

/** Tells what the topics of a chaos run hold, who has consumed them, and how far. */
export class Topics {
  readonly history: History
  readonly fates: Fates
  readonly rules: Rules

  constructor(history: History, fates: Fates, rules: Rules) {
    this.history = history
    this.fates = fates
    this.rules = rules
  }

  readonly keyOf = (record: number): number => this.history.records.keys.get(record)

  /** Returns the hash by which the outputs of an input record are recognized. */
  readonly inputId = (record: number): number => this.history.identities?.asInput.get(record) ?? this.keyOf(record)

  /** Returns the `inputId` of the record for which an output was written. */
  readonly outputId = (record: number): number => this.history.identities?.asOutput.get(record) ?? this.keyOf(record)

  /**
   * Indexes the records of some topics that were sent by `untilMs`. Records in open transactions are included, since they
   * may still be committed.
   */
  index(topics: readonly string[], hashOf: (record: number) => number, untilMs = Number.POSITIVE_INFINITY): Results {
    const list = new ResultList()
    const add = (record: number, _: number, send: number) => {
      const sentMs = this.history.sends.sentMs.get(send)
      if (sentMs <= untilMs) list.add(hashOf(record), sentMs)
    }
    for (const partition of topics.flatMap((topic) => this.partitionsOf(topic)))
      this.fates.eachRecord(partition, ALL_OFFSETS, add, [Fate.STORED, Fate.IN_OPEN_TRANSACTION])
    return new Results(list)
  }

  partitionsOf(topic: string): PartitionHistory[] {
    return this.fates.partitions.filter((partition) => partition.topic === topic)
  }

  isConsumed(topic: string): boolean {
    return this.history.readersOf(topic).length > 0
  }

  /**
   * Returns whether a topic can be checked, which requires a leader for each of its partitions.
   * @param isComplete also require that the chaos run has observed every record of the topic
   */
  isKnown(topic: string, isComplete = false): boolean {
    const known = this.partitionsOf(topic).filter((partition) => !isComplete || partition.isComplete)
    return known.length === this.history.view.findTopic(topic)?.partitions.size
  }

  /**
   * Returns the offset at which the application first began to read a partition on purpose, as with
   * auto.offset.reset=latest, or else 0. If some readers also write the `outputs`, only those readers count.
   */
  startIn(partition: PartitionHistory, outputs: readonly string[]): number {
    const written = outputs.flatMap((topic) => this.partitionsOf(topic))
    const all = [...partition.readers.values()].sort((one, other) => one.firstOffset - other.firstOffset)
    const served = all.filter(({ delivered }) => delivered.end > 0)
    const writer = served.find(({ client }) => written.some(({ producers }) => producers.has(client)))
    return (writer ?? served[0] ?? all[0])?.start ?? 0
  }

  /** Returns the offset up to which the application has to process a partition: its end after the last failure. */
  dueTo(partition: PartitionHistory): number {
    return partition.healedEnd ?? this.history.leaderOf(partition)!.log.logEndOffset
  }

  /** Returns the offset below which the application will not receive the records of a partition again. */
  finishedTo(partition: PartitionHistory): number {
    if (this.isUnread(partition.topic)) return this.dueTo(partition)
    const ofTopic = this.partitionsOf(partition.topic)
    const groups = [...this.history.groups.values()].filter(({ clients }) => clients.size > 0)
    const committing = groups.filter(({ committed }) => ofTopic.some((one) => committed.has(one)))
    const reading = committing.length > 0 ? committing : groups.filter((group) => group.readersIn(partition).length > 0)
    const offsets = reading.map(
      ({ committed, restarts }) => committed.get(partition)?.offset ?? restarts.get(partition)?.at(-1)?.to ?? 0,
    )
    if (offsets.length > 0) return Math.min(...offsets)
    // Consumers without a group commit nothing, so their deliveries are the only measure of their progress.
    return this.history.healedMs === undefined ? 0 : Math.min(partition.deliveredTo, this.dueTo(partition))
  }

  /**
   * Returns whether the application seems to have stopped reading a topic for good, meaning that the topic's consumers
   * have sent no Fetch for `stallMs` while the cluster was healthy.
   */
  isUnread(topic: string): boolean {
    const { failures, healedMs } = this.history
    const silentSinceMs = observedUntilMs(this.history) - this.rules.stallMs
    if (healedMs === undefined || healedMs > silentSinceMs) return false
    // Returns whether a consumer has stopped fetching on purpose. Returns false for a group member that stopped after
    // the first failure was injected, because that member is assumed to be stuck.
    const isGone = ({ lastFetchMs, groupIds }: Client) =>
      lastFetchMs <= silentSinceMs && (groupIds.size === 0 || !failures.hadBegunBy(lastFetchMs))
    return this.partitionsOf(topic).every(({ readers }) => [...readers.keys()].every(isGone))
  }

  /**
   * Returns the group and the client that the report names as a partition's consumer. Either field is left undefined if
   * the choice is ambiguous, for example when two groups read the partition. Within a group, the client that fetched
   * first is chosen.
   */
  consumerOf(partition: PartitionHistory): { client?: Client | undefined; groupId?: string | undefined } {
    const groups = [...this.history.groups.values()].filter(
      (group) =>
        (group.positions.has(partition) && group.clients.size > 0) ||
        group.readersIn(partition).some(({ client }) => partition.groupIdsOf(client).length === 1),
    )
    const readers = [...partition.readers.keys()]
    if (groups.length !== 1) return { client: readers.length === 1 ? readers[0] : undefined }
    return { client: readers.find((client) => groups[0]!.clients.has(client)), groupId: groups[0]!.groupId }
  }
}
