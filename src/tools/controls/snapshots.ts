import { BatchView } from '../../../protocol/records/batch.ts'
import type { ClockShift } from '../../base/adjustable-time.ts'
import type { Offset } from '../../base/brand.ts'
import { noSuch } from '../../base/words.ts'
import type { TopicToCreate } from '../../node/config/config-sources.ts'
import type { Partition } from '../../replica/partition.ts'
import { type CommittedOffset, commitOffsets } from '../client/group-offsets.ts'
import { hasSucceeded } from '../client/outcomes.ts'
import { creationOf, publishSchemaIds, replaceTopics } from '../local-cluster/cluster-admin.ts'
import type { ClusterView } from '../local-cluster/cluster-view.ts'
import { fillPartition } from '../local-cluster/fill-partition.ts'
import { findGroups, findOffsets } from '../local-cluster/groups.ts'
import { connectionTo } from '../local-cluster/local-connection.ts'
import { coordinatorsReady, missingCoordinator } from '../local-cluster/readiness.ts'
import { committedBatches } from './messages.ts'
import { restoreShareProgress, type ShareProgress, shareProgress } from './share-groups.ts'

/** A snapshot's copy of one partition, which holds the raw bytes of the partition's record batches. */
interface StoredPartition {
  readonly index: number
  readonly logStartOffset: Offset
  readonly batches: readonly Buffer[]
}

interface StoredTopic {
  readonly topic: TopicToCreate
  readonly partitions: readonly StoredPartition[]
}

interface Snapshot {
  readonly topics: readonly StoredTopic[]
  readonly groups: ReadonlyMap<string, readonly CommittedOffset[]>
  readonly shareGroups: ReadonlyMap<string, readonly ShareProgress[]>
  /**
   * How far the test had advanced the broker's clock when the snapshot was taken. Restoring the snapshot also restores
   * this clock shift.
   */
  readonly steps: ClockShift['steps']
}

const MAX_BYTES = 256 * 1024 * 1024

/**
 * Takes snapshots, keeps them in memory, and restores them. A snapshot is a copy of the topics, the committed records
 * of those topics, and the offsets of the groups.
 */
export class Snapshots {
  readonly #view: ClusterView
  readonly #shift: ClockShift
  readonly #maxBytes: number
  readonly #known = new Map<string, Snapshot>()

  constructor(view: ClusterView, shift: ClockShift, maxBytes = MAX_BYTES) {
    this.#view = view
    this.#shift = shift
    this.#maxBytes = maxBytes
  }

  /**
   * Stores a snapshot of the current topics and groups under a name. An earlier snapshot of that name is replaced only
   * if this call succeeds.
   */
  async take(name: string): Promise<void> {
    const view = this.#view
    await coordinatorsReady(view)
    await view.transactionsEnded()
    const { steps } = this.#shift
    const { image } = view
    const topics: StoredTopic[] = []
    const taken = { bytes: 0 }
    for (const topic of view.topics) {
      const partitions: StoredPartition[] = []
      for (const { partition } of await view.leadersOf(topic)) partitions.push(await this.#copy(partition, taken))
      topics.push({ topic: creationOf(topic, image), partitions })
    }
    const progress = () => ['the groups are not copied', missingCoordinator(view)] as const
    this.#known.set(name, { topics, steps, ...(await view.waits.until(() => this.#copyGroups(), progress)) })
  }

  /** Returns undefined if a coordinator does not answer. */
  async #copyGroups(): Promise<Pick<Snapshot, 'groups' | 'shareGroups'> | undefined> {
    const view = this.#view
    const listed = missingCoordinator(view) === undefined ? await findGroups(view) : undefined
    const groups = new Map<string, readonly CommittedOffset[]>()
    const shareGroups = new Map<string, readonly ShareProgress[]>()
    for (const { groupId, type } of listed ?? []) {
      const offsets = type === 'share' ? [] : await findOffsets(view, groupId)
      if (offsets === undefined) return undefined
      groups.set(groupId, offsets)
      shareGroups.set(groupId, await shareProgress(view, groupId))
    }
    return listed && missingCoordinator(view) === undefined ? { groups, shareGroups } : undefined
  }

  /** Copies the committed batches of a partition, and adds their size to `taken`, the running size of the snapshot. */
  async #copy(partition: Partition, taken: { bytes: number }): Promise<StoredPartition> {
    const { topic, index, log, highWatermark } = partition
    if (log.lastStableOffset() < highWatermark)
      throw new Error(`${topic}-${index} has an open transaction: commit or abort it before a snapshot`)
    const copied: Buffer[] = []
    for await (const batch of committedBatches(partition)) {
      taken.bytes += batch.sizeInBytes
      if (taken.bytes > this.#maxBytes)
        throw new RangeError(`a snapshot holds up to ${this.#maxBytes / 1024 / 1024} MiB of records`)
      copied.push(Buffer.from(batch.bytes))
    }
    return { index, logStartOffset: log.logStartOffset, batches: copied }
  }

  /** @throws RangeError that lists the existing snapshots */
  ensureExists(name: string): void {
    if (this.#known.has(name)) return
    throw new RangeError(noSuch('snapshot', name, this.#known.keys()))
  }

  /** Replaces all topics and groups by those of a snapshot. */
  async restore(name: string): Promise<void> {
    this.ensureExists(name)
    const snapshot = this.#known.get(name)!
    this.#shift.steps = snapshot.steps
    await replaceTopics(
      this.#view,
      snapshot.topics.map(({ topic }) => topic),
    )
    await Promise.all(
      snapshot.topics.flatMap(({ topic, partitions }) =>
        partitions.map((partition) => this.#fill(topic.name, partition)),
      ),
    )
    await publishSchemaIds(this.#view)
    for (const [groupId, offsets] of snapshot.groups) await this.#commit(groupId, offsets)
    for (const [groupId, progress] of snapshot.shareGroups) await restoreShareProgress(this.#view, groupId, progress)
  }

  async #fill(topic: string, { index, logStartOffset, batches }: StoredPartition): Promise<void> {
    // Copy the batches, because the log takes ownership of their buffers, and the snapshot may be restored again.
    const chunks = [batches.map((bytes) => BatchView.at(Buffer.from(bytes)))]
    await fillPartition(this.#view, { topic, partition: index, startOffset: logStartOffset, chunks })
  }

  async #commit(groupId: string, offsets: readonly CommittedOffset[]): Promise<void> {
    const existing = offsets.filter(({ topic }) => this.#view.findTopic(topic) !== undefined)
    if (existing.length === 0) return
    const commit = async () => {
      const commits = this.#view.coordinators.map((broker) => commitOffsets(connectionTo(broker), groupId, existing))
      return (await Promise.all(commits)).flat().some(hasSucceeded) ? true : undefined
    }
    await this.#view.waits.until(commit, () => `the offsets of group ${groupId} could not be committed`)
  }
}
