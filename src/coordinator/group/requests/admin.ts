import type { DescribeGroupsRequest, DescribeGroupsResponse } from '../../../../protocol/api/15-describe-groups.ts'
import type { ListGroupsRequest, ListGroupsResponse } from '../../../../protocol/api/16-list-groups.ts'
import type { DeleteGroupsRequest, DeleteGroupsResponse } from '../../../../protocol/api/42-delete-groups.ts'
import { ErrorCode } from '../../../../protocol/errors.ts'
import { storageErrorToResponse } from '../../runtime/storage-error.ts'
import type { ClassicGroup } from '../classic/group.ts'
import { metadataOf, NO_BYTES } from '../classic/member.ts'
import type { GroupShard } from '../group-shard.ts'
import { deleteGroup } from '../offsets/removal.ts'
import type { GroupRequestContext } from '../ports.ts'
import type { ShareOffsetRequests } from '../share/offsets.ts'
import type { RequestDeps } from './deps.ts'

type DescribedGroup = (typeof DescribeGroupsResponse.Input)['groups'][number]
type ListedGroup = (typeof ListGroupsResponse.Input)['groups'][number]

/** Handles the group-related requests that admin clients send. */
export class AdminRequests {
  readonly #deps: RequestDeps
  readonly #shares: ShareOffsetRequests

  constructor(deps: RequestDeps, shares: ShareOffsetRequests) {
    this.#deps = deps
    this.#shares = shares
  }

  /** Describes groups. An unknown group gets an error from v6 on (KIP-1043), and the state Dead in earlier versions. */
  async describeGroups(
    request: DescribeGroupsRequest,
    { apiVersion }: GroupRequestContext,
  ): Promise<typeof DescribeGroupsResponse.Input> {
    const { runtime, partitionFor } = this.#deps
    const groups = request.groups.map((groupId) =>
      runtime.read<DescribedGroup>(
        partitionFor(groupId),
        (shard) => describe(shard, groupId, apiVersion >= 6),
        (errorCode) => ({ errorCode, groupId, groupState: '', protocolType: '', protocolData: '', members: [] }),
      ),
    )
    return { groups }
  }

  /**
   * Lists the groups that are stored in the partitions of `__consumer_offsets` that this node leads. The request fails
   * while one of those partitions is still being loaded.
   */
  async listGroups(request: ListGroupsRequest): Promise<typeof ListGroupsResponse.Input> {
    const { runtime } = this.#deps
    // In the states filter of ListGroups, Apache Kafka expects the state NotReady to be spelled not_ready.
    const states = new Set(request.statesFilter.map((state) => state.toLowerCase().replace('not_ready', 'notready')))
    const types = new Set(request.typesFilter.map((type) => type.toLowerCase()))
    const groups: ListedGroup[] = []
    for (const { partition, availability } of runtime.shards()) {
      if (availability !== ErrorCode.NONE) return { errorCode: availability, groups: [] }
      const listed = runtime.read<ListedGroup[]>(partition, list, () => [])
      for (const group of listed) {
        const hasState = states.size === 0 || states.has(group.groupState!.toLowerCase())
        const hasType = types.size === 0 || types.has(group.groupType!.toLowerCase())
        if (hasState && hasType) groups.push(group)
      }
    }
    return { errorCode: ErrorCode.NONE, groups }
  }

  /** Deletes groups. Each group succeeds or fails separately. */
  async deleteGroups(request: DeleteGroupsRequest): Promise<typeof DeleteGroupsResponse.Input> {
    const { runtime, partitionFor } = this.#deps
    const results = request.groupsNames.map(async (groupId) => ({
      groupId,
      errorCode: await this.#shares.withoutState(groupId, () =>
        runtime.write<ErrorCode>(partitionFor(groupId), (shard) => deleteGroup(shard, groupId), storageErrorToResponse),
      ),
    }))
    return { throttleTimeMs: 0, results: await Promise.all(results) }
  }
}

function describe(shard: GroupShard, groupId: string, knowsNotFound: boolean): DescribedGroup {
  const described = { errorCode: ErrorCode.NONE, groupId, protocolType: '', protocolData: '', members: [] }
  const group = shard.committedClassic(groupId)
  if (group) return { ...described, ...describeClassic(group) }
  const other = shard.committedGroup(groupId)
  if (other?.type === 'classic') return { ...described, ...other.listed() }
  const dead = { ...described, groupState: 'Dead' }
  if (!knowsNotFound) return dead
  const errorMessage = other ? `Group ${groupId} is not a classic group.` : `Group ${groupId} not found.`
  return { ...dead, errorCode: ErrorCode.GROUP_ID_NOT_FOUND, errorMessage }
}

/** Describes a classic group. Member metadata and assignments are reported only while the group is Stable. */
function describeClassic(group: ClassicGroup) {
  const isStable = group.state === 'Stable'
  return {
    groupState: group.state,
    protocolType: group.protocolType ?? '',
    protocolData: isStable ? (group.protocolName ?? '') : '',
    members: [...group.members.values()].map((member) => ({
      memberId: member.memberId,
      groupInstanceId: member.groupInstanceId,
      clientId: member.clientId,
      clientHost: member.clientHost,
      memberMetadata: isStable ? metadataOf(member, group.protocolName) : NO_BYTES,
      memberAssignment: isStable ? member.assignment : NO_BYTES,
    })),
  }
}

const list = (shard: GroupShard): ListedGroup[] =>
  Array.from(shard.committedGroups(), ([groupId, group]) => ({ groupId, ...group.listed(), groupType: group.type }))
