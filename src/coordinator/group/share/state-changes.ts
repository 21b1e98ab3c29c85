import { ErrorCode } from '../../../../protocol/errors.ts'
import type { ShareKey, StateResult } from '../../../../protocol/share/state.ts'
import { OrderedTasks } from '../../../base/ordered-tasks.ts'
import { storageErrorToResponse } from '../../runtime/storage-error.ts'
import { append } from '../consumer/assignors/assignor.ts'
import { fromList, type Partitions } from '../modern/partitions.ts'
import type { RequestDeps } from '../requests/deps.ts'
import type { SharePorts } from './ports.ts'
import {
  allPartitions,
  difference,
  endInitializing,
  ofTopics,
  type StatePartitions,
  statePartitionsRecord,
} from './state-partitions.ts'

export type PartitionResult = ShareKey & Pick<StateResult, 'errorCode' | 'errorMessage'>

export const keysOf = (groupId: string, partitions: Partitions): ShareKey[] =>
  [...partitions].flatMap(([topicId, numbers]) => numbers.map((partition) => ({ groupId, topicId, partition })))

/** Creates and deletes the state of share groups in the share coordinator. */
export class StateChanges {
  readonly #deps: RequestDeps
  readonly #ports: SharePorts
  /**
   * For each group id, the queue of tasks that create or delete share state. The queues have no size limit of their
   * own. Each task is started by a client request, so the broker's limits on requests also bound the number of tasks.
   */
  readonly #tasks = new OrderedTasks<string>()

  constructor(deps: RequestDeps, ports: SharePorts) {
    this.#deps = deps
    this.#ports = ports
  }

  isBusy(groupId: string): boolean {
    return this.#tasks.has(groupId)
  }

  /**
   * Runs `task` after the group's earlier tasks have finished. Otherwise a deletion of share state could take effect
   * after a later initialization, and leave the group without state.
   */
  inTurn<T>(groupId: string, task: () => Promise<T>): Promise<T> {
    return this.#tasks.run(groupId, task)
  }

  /**
   * Creates the share state of the partitions that the group has marked as initializing, and then marks them as
   * initialized.
   *
   * @param unit if this is 'topic', a topic's partitions are marked as initialized only if all of them have succeeded
   */
  async initialize(
    groupId: string,
    stateEpoch: number,
    starts: readonly (ShareKey & { readonly startOffset: number })[],
    unit: 'partition' | 'topic' = 'partition',
  ): Promise<PartitionResult[]> {
    const results = await Promise.all(
      starts.map(async ({ startOffset, ...key }) => ({
        ...key,
        ...(await this.#ports.states.initialize(key, { stateEpoch, startOffset })),
      })),
    )
    const failed = partitionsOf(results.filter(({ errorCode }) => errorCode !== ErrorCode.NONE))
    const succeeded = difference(partitionsOf(results), failed)
    const done = ofTopics(succeeded, (topicId) => unit === 'partition' || !failed.has(topicId))
    if (done.size === 0) return results
    const errorCode = await this.note(groupId, (state) => endInitializing(state, done))
    return errorCode === ErrorCode.NONE ? results : results.map((result) => ({ ...result, errorCode }))
  }

  /**
   * Deletes the state of topics that the group has marked as being deleted. Returns the error code of each topic that
   * failed.
   */
  async delete(groupId: string, topicIds: Iterable<string>): Promise<Map<string, ErrorCode>> {
    const { topics } = this.#deps
    const names = [...topicIds].flatMap((topicId) => topics.topicNameOf(topicId) ?? [])
    const errors = new Map<string, ErrorCode>()
    const deletions = keysOf(groupId, allPartitions(topics, names)).map(async (key) => {
      const { errorCode } = await this.#ports.states.delete(key, {})
      // Ignore a failure to delete the share state if the topic itself was deleted meanwhile. Deleting a topic also
      // deletes its share state.
      if (errorCode !== ErrorCode.NONE && topics.topicNameOf(key.topicId) !== undefined)
        errors.set(key.topicId, errorCode)
    })
    await Promise.all(deletions)
    return errors
  }

  /** Applies `change` to the group's list of partitions that have share state, and writes the result as a record. */
  note(groupId: string, change: (state: StatePartitions) => StatePartitions): Promise<ErrorCode> {
    const { runtime, partitionFor, topics } = this.#deps
    return runtime.write<ErrorCode>(
      partitionFor(groupId),
      (shard) => {
        const group = shard.share(groupId)
        if (!group) return { records: [], response: ErrorCode.GROUP_ID_NOT_FOUND }
        return {
          records: [statePartitionsRecord(topics, groupId, change(group.state.get()))],
          response: ErrorCode.NONE,
        }
      },
      storageErrorToResponse,
    )
  }
}

export function partitionsOf(keys: readonly ShareKey[]): Partitions {
  const numbers = new Map<string, number[]>()
  for (const { topicId, partition } of keys) append(numbers, topicId, partition)
  return fromList([...numbers].map(([topicId, partitions]) => ({ topicId, partitions })))
}
