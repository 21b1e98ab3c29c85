import { decodeShareRecord, encodeShareRecord, type ShareRecord } from '../../../protocol/share/index.ts'
import {
  coordinatorKey,
  type ShareKey,
  type StateRequests,
  type StateResult,
  stateResult,
} from '../../../protocol/share/state.ts'
import { coordinatorPartition } from '../../base/hash.ts'
import type { Logger } from '../../base/logger.ts'
import type { Clock, Timers } from '../../base/time.ts'
import type { CoordinatorLog, Leadership } from '../runtime/ports.ts'
import { CoordinatorRuntime } from '../runtime/runtime.ts'
import { storageErrorToResponse } from '../runtime/storage-error.ts'
import { OPERATIONS } from './operations.ts'
import { type ShareEnvironment, ShareShard, snapshotRecord } from './share-shard.ts'

export interface ShareCoordinatorOptions extends Omit<ShareEnvironment, 'nowMs' | 'storedBatches'> {
  readonly log: CoordinatorLog
  readonly clock: Clock
  readonly timers: Timers
  readonly logger: Logger
  /** Returns the number of partitions of `__share_group_state`, or undefined if that topic does not exist yet. */
  partitionCount(): number | undefined
}

/**
 * Stores the delivery state of share groups (KIP-932). This state tells which records a group has finished with, and
 * how often each remaining record was delivered. The clients of this coordinator are brokers: partition leaders read
 * and write the state, and group coordinators create and delete the state.
 */
export class ShareCoordinator {
  readonly #options: ShareCoordinatorOptions
  readonly #runtime: CoordinatorRuntime<ShareShard, ShareRecord>

  constructor(options: ShareCoordinatorOptions) {
    const { config, log, clock, timers, logger } = options
    const env = { ...options, nowMs: () => clock.wallMs(), storedBatches: () => this.#storedBatches() }
    this.#options = options
    this.#runtime = new CoordinatorRuntime<ShareShard, ShareRecord>({
      log,
      codec: { encode: encodeShareRecord, decode: decodeShareRecord },
      createState: (context) => new ShareShard(context, env),
      clock,
      timers,
      logger,
      lingerMs: config['share.coordinator.append.linger.ms'],
      compression: config['share.coordinator.state.topic.compression.codec'],
      writeTimeoutMs: config['share.coordinator.write.timeout.ms'],
    })
  }

  /**
   * Handles a request to read or change share group state. Resolves once the state that was read or written has been
   * committed.
   */
  handle<Name extends keyof StateRequests>(
    name: Name,
    key: ShareKey,
    request: StateRequests[Name],
  ): Promise<StateResult> {
    return this.#runtime.write(
      this.partitionFor(coordinatorKey(key)),
      (shard) => OPERATIONS[name](shard, key, request),
      (code) => stateResult(storageErrorToResponse(code)),
    )
  }

  /** Returns the partition of `__share_group_state` for a `coordinatorKey`. */
  partitionFor(key: string): number {
    const { partitionCount, config } = this.#options
    return coordinatorPartition(key, partitionCount() ?? config['share.coordinator.state.topic.num.partitions'])
  }

  get leadership(): Leadership {
    return this.#runtime
  }

  /** Deletes the state that any share group has for the partitions of these deleted topics. */
  async onTopicsDeleted(topicIds: ReadonlySet<string>): Promise<void> {
    const drop = (shard: ShareShard) => ({
      records: shard.all().flatMap(({ key }) => (topicIds.has(key.topicId) ? snapshotRecord(key, null) : [])),
      response: undefined,
      isDivisible: true,
    })
    await Promise.all(
      [...this.#runtime.shards()].map(({ partition }) => this.#runtime.write(partition, drop, () => {})),
    )
  }

  #storedBatches(): number {
    const countOf = (shard: ShareShard): number => shard.storedBatches
    const counts = [...this.#runtime.shards()].map(({ partition }) => this.#runtime.read(partition, countOf, () => 0))
    return counts.reduce((sum, count) => sum + count, 0)
  }

  shutdown(): void {
    this.#runtime.close()
  }
}
