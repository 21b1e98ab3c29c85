import type { StreamsGroupHeartbeatRequest } from '../../../../protocol/api/88-streams-group-heartbeat.ts'
import { ErrorCode } from '../../../../protocol/errors.ts'
import { bytesOfTaskOffsets } from '../memory/estimates.ts'
import { ascending, NO_PARTITIONS } from '../modern/partitions.ts'
import { isRefusal, type Refusal, refusal } from '../modern/refusal.ts'
import { byKey } from './member.ts'
import { TOPOLOGY_LIMITS } from './subtopology.ts'
import type { Topology } from './topology.ts'

/**
 * For each Kafka Streams task, the sum of the offsets of its changelog partitions. The outer key is the task's
 * subtopology id, and the inner key is its partition number.
 */
export type TaskOffsets = ReadonlyMap<string, ReadonlyMap<number, bigint>>

/**
 * What a member reports for each task: the changelog offset that its local state has reached, and the changelog's end
 * offset.
 */
export interface ReportedOffsets {
  readonly taskOffsets: TaskOffsets
  readonly taskEndOffsets: TaskOffsets
}

export const NO_OFFSETS: ReportedOffsets = { taskOffsets: NO_PARTITIONS, taskEndOffsets: NO_PARTITIONS }

/**
 * Returns a member's changelog offsets, updated from its heartbeat. If a field of the heartbeat is null, the previous
 * values from `last` are kept. Offsets of subtopologies that are not in the group's topology are left out.
 */
export function readOffsets(
  request: StreamsGroupHeartbeatRequest,
  last: ReportedOffsets,
  topology: Topology,
): ReportedOffsets | Refusal {
  if (!request.taskOffsets && !request.taskEndOffsets) return last
  const taskOffsets = request.taskOffsets ? byTask(request.taskOffsets, topology) : last.taskOffsets
  if (isRefusal(taskOffsets)) return taskOffsets
  const taskEndOffsets = request.taskEndOffsets ? byTask(request.taskEndOffsets, topology) : last.taskEndOffsets
  return isRefusal(taskEndOffsets) ? taskEndOffsets : { taskOffsets, taskEndOffsets }
}

function byTask(
  list: NonNullable<StreamsGroupHeartbeatRequest['taskOffsets']>,
  { subtopologies }: Topology,
): TaskOffsets | Refusal {
  if (list.length > TOPOLOGY_LIMITS.tasks) {
    return refusal(ErrorCode.INVALID_REQUEST, `Task offsets contain more than ${TOPOLOGY_LIMITS.tasks} entries.`)
  }
  const offsets = new Map<string, Map<number, bigint>>()
  for (const { subtopologyId, partition, offset } of list) {
    if (!subtopologies.has(subtopologyId)) continue
    const partitions = offsets.get(subtopologyId) ?? new Map<number, bigint>()
    if (partitions.has(partition)) {
      const task = `subtopology ${subtopologyId} and partition ${partition}`
      return refusal(ErrorCode.INVALID_REQUEST, `Task offsets contain a duplicate entry for ${task}.`)
    }
    offsets.set(subtopologyId, partitions.set(partition, offset))
  }
  return offsets
}

export const toOffsetList = (offsets: TaskOffsets) =>
  [...offsets].sort(byKey).flatMap(([subtopologyId, partitions]) =>
    ascending(partitions.keys()).map((partition) => ({
      subtopologyId,
      partition,
      offset: partitions.get(partition)!,
    })),
  )

export function bytesOfOffsets({ taskOffsets, taskEndOffsets }: ReportedOffsets): number {
  return [...taskOffsets.values(), ...taskEndOffsets.values()].reduce(
    (sum, { size }) => sum + bytesOfTaskOffsets(size),
    0,
  )
}
