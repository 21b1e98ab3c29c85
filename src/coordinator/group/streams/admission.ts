import type { StreamsGroupHeartbeatRequest } from '../../../../protocol/api/88-streams-group-heartbeat.ts'
import { ErrorCode } from '../../../../protocol/errors.ts'
import { Timeline } from '../../runtime/timeline.ts'
import type { GroupShard } from '../group-shard.ts'
import { Meter } from '../memory/meter.ts'
import { EPOCH, MEMBER_STATE } from '../modern/group-types.ts'
import {
  checkEpoch,
  checkReleased,
  checkRoom,
  fenced,
  findMember,
  notFound,
  predecessorOf,
} from '../modern/member-checks.ts'
import { isRefusal, type Refusal, refusal } from '../modern/refusal.ts'
import { StreamsChange } from './change.ts'
import type { Layout } from './layout.ts'
import { NO_TASKS, ROLES } from './member.ts'
import { ownsOnly, type Report } from './reconcile.ts'
import { StreamsGroup } from './streams-group.ts'
import { type ReportedOffsets, readOffsets } from './task-offsets.ts'
import { Topology } from './topology.ts'

/**
 * This module validates a heartbeat against its group before anything is changed. The error messages match those of
 * Apache Kafka.
 */

export interface Admitted {
  readonly change: StreamsChange
  readonly topology: Topology
  readonly metadataHash: bigint
  readonly layout: Layout
  readonly offsets: ReportedOffsets
}

export function reportOf({ activeTasks, standbyTasks, warmupTasks }: StreamsGroupHeartbeatRequest): Report {
  return activeTasks && standbyTasks && warmupTasks && { activeTasks, standbyTasks, warmupTasks }
}

export function admit(shard: GroupShard, request: StreamsGroupHeartbeatRequest): Admitted | Refusal {
  const change = openGroup(shard, request)
  if (isRefusal(change)) return change
  const { group, env } = change
  const topology = checkMember(change, request) ?? topologyOf(group, request)
  if (isRefusal(topology)) return topology
  const { metadataHash, layout } = topology.configure(env.topics)
  if (isRefusal(layout)) return layout
  const offsets = checkTasks(layout, request) ?? readOffsets(request, group.offsetsOf(request.memberId), topology)
  return isRefusal(offsets) ? offsets : { change, topology, metadataHash, layout, offsets }
}

/**
 * Looks up the group that a heartbeat names, and returns an object that collects changes to that group. If the member
 * is joining, the group is created if necessary. A new group may replace an empty classic group, in which case it
 * inherits the classic group's offsets.
 */
function openGroup(shard: GroupShard, { groupId, memberEpoch }: StreamsGroupHeartbeatRequest): StreamsChange | Refusal {
  const known = shard.streams(groupId)
  if (known) return new StreamsChange(shard.env, known)
  const other = shard.group(groupId)
  const isFree = !other || (other.type === 'classic' && other.checkDelete() === ErrorCode.NONE)
  if (memberEpoch !== EPOCH.JOIN || !isFree) return notFound('streams', groupId, other, 'Streams group')
  // This StreamsGroup is temporary, and is only used to compute the records that the heartbeat writes. The real group
  // is created when those records are replayed.
  return new StreamsChange(shard.env, new StreamsGroup(groupId, new Timeline(), new Meter()), other?.tombstones())
}

function checkMember({ env, group }: StreamsChange, request: StreamsGroupHeartbeatRequest): Refusal | undefined {
  if (request.memberEpoch === EPOCH.JOIN) {
    const maxSize = env.config['group.streams.max.size']
    return checkRoom(group, maxSize, request) ?? checkReleased(predecessorOf(group, request), request)
  }
  const member = findMember(group, request)
  if (isRefusal(member)) return member
  const { state, assigned } = member.current
  const report = reportOf(request)
  const ownsNoMoreThan = (tasks: typeof assigned) => report !== null && ownsOnly(report, tasks)
  if (state > MEMBER_STATE.UNRELEASED && !ownsNoMoreThan(NO_TASKS)) return fenced('streams', 'is in a unknown state')
  return checkEpoch('streams', member, request.memberEpoch, () => ownsNoMoreThan(assigned))
}

/**
 * Returns the group's topology, which never changes after the first member has sent it. A member whose topology epoch
 * is older than the group's may still join, and gets the status STALE_TOPOLOGY.
 */
function topologyOf({ topology: stored }: StreamsGroup, request: StreamsGroupHeartbeatRequest): Topology | Refusal {
  const sent = request.topology
  if (!stored) return sent ? new Topology(sent) : fenced('streams', 'is in a group without a topology')
  if (!sent || sent.epoch < stored.epoch || stored.equals(sent)) return stored
  return refusal(ErrorCode.INVALID_REQUEST, 'Topology updates are not supported yet.')
}

function checkTasks({ status, taskCounts }: Layout, request: StreamsGroupHeartbeatRequest): Refusal | undefined {
  if (status) return undefined
  for (const { subtopologyId: id, partitions } of ROLES.flatMap((role) => request[role] ?? [])) {
    const count = taskCounts.get(id)
    if (count === undefined) {
      return refusal(ErrorCode.INVALID_REQUEST, `Subtopology ${id} does not exist in the topology.`)
    }
    const wrong = partitions.find((partition) => partition < 0 || partition >= count)
    if (wrong !== undefined) {
      const message = `Task ${wrong} for subtopology ${id} is invalid. Number of tasks for this subtopology: ${count}`
      return refusal(ErrorCode.INVALID_REQUEST, message)
    }
  }
  return undefined
}
