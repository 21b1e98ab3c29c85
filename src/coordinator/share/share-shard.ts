import { ErrorCode } from '../../../protocol/errors.ts'
import { nextInt32 } from '../../../protocol/records/integers.ts'
import type { ShareRecord } from '../../../protocol/share/index.ts'
import type { ShareSnapshotValue } from '../../../protocol/share/share-snapshot.ts'
import { coordinatorKey, NO_START_OFFSET, type ShareKey } from '../../../protocol/share/state.ts'
import type { CoordinatorState, Outcome } from '../runtime/ports.ts'
import type { ShardContext } from '../runtime/shard.ts'
import { TimelineMap } from '../runtime/timeline.ts'
import type { ShareConfig } from './config.ts'
import { applyBatches, combineBatches } from './state-batches.ts'

export interface ShareEnvironment {
  readonly config: ShareConfig
  /** Returns the wall-clock time, for the timestamps in records. */
  nowMs(): number
  /** Returns the total number of state batches in all partitions of `__share_group_state` that this broker serves. */
  storedBatches(): number
  hasPartition(key: ShareKey): boolean
  /** Returns the high watermark of a partition of `__share_group_state`. */
  committedEnd(partition: number): number
  /** Deletes the records below an offset in a partition of `__share_group_state`, on all replicas. */
  deleteRecords(partition: number, offset: number): void
}

/** The stored state of one share partition. */
export interface StoredState {
  readonly key: ShareKey
  /** The most recent snapshot of the share partition's state, with all later updates applied to it. */
  readonly value: ShareSnapshotValue
  /**
   * The highest leader epoch ever stored for this share partition. It is tracked separately because an offset reset
   * sets the stored leader epoch back to 0.
   */
  readonly newestLeaderEpoch: number
  /** The number of updates since the last snapshot. */
  readonly updates: number
}

export const snapshotRecord = (key: ShareKey, value: ShareSnapshotValue | null): ShareRecord => ({
  type: 'ShareSnapshot',
  key,
  version: 0,
  value,
})

const PRUNE_TIMER = 'prune'

/** Holds the state of all share partitions that are stored in one partition of `__share_group_state`. */
export class ShareShard implements CoordinatorState<ShareRecord> {
  readonly env: ShareEnvironment
  readonly #context: ShardContext<ShareRecord>
  readonly #states: TimelineMap<string, StoredState>
  /** The number of records that have been added to the log since it was last pruned. */
  #records = 0

  constructor(context: ShardContext<ShareRecord>, env: ShareEnvironment) {
    this.env = env
    this.#context = context
    this.#states = new TimelineMap(context.timeline)
  }

  get(key: ShareKey): StoredState | undefined {
    return this.#states.get(coordinatorKey(key))
  }

  all(): StoredState[] {
    return [...this.#states.values()]
  }

  get storedBatches(): number {
    let count = 0
    for (const { value } of this.#states.values()) count += value.stateBatches.length
    return count
  }

  replay(record: ShareRecord): void {
    const { key } = record
    const name = coordinatorKey(key)
    const old = this.#states.get(name)
    this.#records++
    if (record.value === null) {
      this.#states.delete(name)
      return
    }
    const newestLeaderEpoch = Math.max(record.value.leaderEpoch, old?.newestLeaderEpoch ?? -1)
    if (record.type === 'ShareSnapshot') {
      // Sort the state batches, because `applyBatches` requires sorted input. The batches of a snapshot may be unsorted
      // if a different broker implementation wrote the snapshot.
      const stateBatches = combineBatches(record.value.stateBatches, record.value.startOffset)
      this.#states.set(name, { key, value: { ...record.value, stateBatches }, newestLeaderEpoch, updates: 0 })
      return
    }
    // The snapshot that this update builds on has been removed from the log. That happens only when a newer snapshot or
    // a tombstone follows, so the update can be skipped.
    if (!old) return
    const update = record.value
    const startOffset = update.startOffset === NO_START_OFFSET ? old.value.startOffset : update.startOffset
    const value = {
      ...old.value,
      startOffset,
      leaderEpoch: update.leaderEpoch === -1 ? old.value.leaderEpoch : update.leaderEpoch,
      deliveryCompleteCount: update.deliveryCompleteCount,
      stateBatches: applyBatches(old.value.stateBatches, update.stateBatches, startOffset),
    }
    this.#states.set(name, { key, value, newestLeaderEpoch, updates: old.updates + 1 })
  }

  /** Does nothing, because `__share_group_state` has no transactions. */
  endTransaction(): void {}

  /**
   * Called after a failed write. No cleanup is needed, because the stored state is rolled back automatically and this
   * object holds no waiting requests.
   */
  reverted(): void {}

  unloaded(): void {}

  loaded(): void {
    this.#maybeSchedulePruning()
  }

  committed(): void {
    this.#maybeSchedulePruning()
  }

  #maybeSchedulePruning(): void {
    const { timers } = this.#context
    if (this.#records <= this.#states.size || timers.has(PRUNE_TIMER)) return
    const intervalMs = this.env.config['share.coordinator.state.topic.prune.interval.ms']
    timers.schedule(PRUNE_TIMER, intervalMs, () => this.#prune())
  }

  /**
   * Writes a snapshot of each share partition to `__share_group_state`, and then deletes the older records. That topic
   * is not compacted, so it would otherwise grow without limit.
   */
  #prune(): Outcome<ShareRecord, void> {
    const { partition } = this.#context
    const offset = this.env.committedEnd(partition)
    const writeTimestamp = this.env.nowMs()
    const records = this.all().map(({ key, value }) =>
      snapshotRecord(key, { ...value, snapshotEpoch: nextInt32(value.snapshotEpoch), writeTimestamp }),
    )
    this.#records = 0
    const settled = (code: ErrorCode) => {
      if (code === ErrorCode.NONE) this.env.deleteRecords(partition, offset)
      return undefined
    }
    return { records, response: undefined, isDivisible: true, settled }
  }
}
