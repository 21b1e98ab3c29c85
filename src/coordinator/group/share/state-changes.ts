import { ErrorCode } from '../../../../protocol/errors.ts'
import type { ShareKey, StateResult } from '../../../../protocol/share/state.ts'
import { OrderedTasks } from '../../../base/scheduling/ordered-tasks.ts'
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
   * One queue per group id, for the tasks that create or delete share state. The queues need no size limit: every task
   * comes from a client request, and the broker already limits those.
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
   * Runs `task` after the group's earlier tasks have finished. This keeps a slow deletion of share state from wiping
   * out the state that a later task has initialized.
   */
  inTurn<T>(groupId: string, task: () => Promise<T>): Promise<T> {
    return this.#tasks.run(groupId, task)
  }

  /**
   * Asks the share coordinator to create the state for these partitions, and then marks them as initialized in the
   * group.
   * @param unit if this is 'topic', a topic's partitions are marked only if none of them has failed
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
   * Deletes a share group's state for the given topics. The group must already have marked that state for deletion.
   * Returns the errors by topic id.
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

  /**
   * Updates and stores the group's list of partitions that have state in the share coordinator. `change` takes the
   * current list and returns the new one.
   */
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
