import type { Positions } from '../../../api/activity/positions.ts'
import type { Named } from '../../../base/topic-name.ts'
import type { GroupInfo } from '../../client/group-types.ts'
import { type ClusterView, withRefusal } from '../../local-cluster/cluster-view.ts'
import { findGroup, groupsWithMembers } from '../../local-cluster/groups.ts'
import {
  type Cause,
  checkNames,
  checkOptionNames,
  WAIT_OPTIONS,
  WaitTimeout,
  wordsOf,
} from '../../local-cluster/waits.ts'
import {
  GroupProgress,
  type GroupSources,
  lacksCoordinator,
  missingInput,
  NO_COORDINATOR,
} from '../application/group-progress.ts'
import { goneServices, goneText } from '../application/services.ts'
import type { CommittedOffset, GroupState, GroupWaitOptions, LagWaitOptions } from '../controls.ts'
import { shareGroupDelay } from '../share-groups.ts'

/** Resolves when every member of a group has its partitions, and a position in each unless it does not fetch. */
export async function waitForGroup(
  sources: GroupSources,
  positions: Positions,
  groupId: string,
  options: GroupWaitOptions = {},
): Promise<GroupState> {
  checkOptionNames(options, [...WAIT_OPTIONS, 'members', 'service'])
  const { members = 1, service = false } = options
  checkGroupId(groupId)
  if (typeof service !== 'boolean') throw new TypeError(`service must be true or false, got ${service}`)
  const { view, known } = sources
  known.name(groupId, service)
  let last: GroupState = { groupId, state: 'Dead', members: [] }
  let cause: string | undefined
  let isAssigned = false
  const look = async () => {
    const group = await findGroup(view, groupId)
    const { state, members: joined } = group ?? last
    last = { groupId, state, members: joined.map(({ memberId, clientId }) => ({ memberId, clientId })) }
    if (lacksCoordinator(view, group)) cause = NO_COORDINATOR
    else if (known.goneSince(groupId, group) !== undefined) {
      const progress = await GroupProgress.of(sources, groupId, group)
      cause =
        (await (joined.length > 0 || known.isService(groupId) ? progress?.end() : progress?.absence())) ??
        NO_COORDINATOR
    } else cause = missingInput(view, group) ?? (await shareGroupDelay(view, groupId))
    isAssigned = state === 'Stable' && joined.length >= members && cause === undefined
    if (!isAssigned) return undefined
    cause = await missingPosition(view, positions, group!)
    return cause === undefined ? last : undefined
  }
  const state = () => `group ${groupId} is ${last.state} with ${last.members.length} of ${members} members`
  try {
    return await view.waits.until(look, () => [state(), withRefusal(view, cause)], options, { groupId })
  } catch (error) {
    // A paused member never fetches, which must not fail a wait with a short time limit.
    if (error instanceof WaitTimeout && isAssigned) return last
    throw error
  }
}

/** Excuses a group until a new member joins it. */
export async function expectStop({ known }: GroupSources, groupId: string): Promise<void> {
  checkGroupId(groupId)
  known.expectStop(groupId)
}

function checkGroupId(groupId: unknown): void {
  if (typeof groupId !== 'string') throw new TypeError(`a group id is a string, such as 'billing', got ${groupId}`)
}

/** The position of a share group is on the broker, and `shareGroupDelay` waits for it. */
async function missingPosition(view: ClusterView, positions: Positions, group: GroupInfo): Promise<string | undefined> {
  if (group.type === 'share') return undefined
  const hasInput = group.topics.some((name) => view.findTopic(name) !== undefined)
  const missing = positions.missingIn(group, [], hasInput)
  if (missing !== undefined) return missing
  const groupIds = await groupsWithMembers(view)
  if (groupIds === undefined) return 'a coordinator is loading its groups'
  const others = await Promise.all(groupIds.filter((id) => id !== group.groupId).map((id) => findGroup(view, id)))
  return positions.missingIn(
    group,
    others.flatMap((other) => (other && other.type !== 'share' ? other : [])),
  )
}

/** Waits until a group has no lag in any of its topics, and resolves with the group's committed offsets. */
export async function waitForNoLag(
  sources: GroupSources,
  groupId: string,
  options: Named<LagWaitOptions> = {},
): Promise<CommittedOffset[]> {
  checkOptionNames(options, [...WAIT_OPTIONS, 'topics'])
  checkNames('topics', options.topics, 'orders')
  const { view } = sources
  let offsets: CommittedOffset[] = []
  const obstacle = async (): Promise<Cause | undefined> => {
    if (view.hasEndingTransaction) return 'a transaction has not ended'
    const [gone] = await goneServices(sources)
    if (gone !== undefined) return goneText(gone)
    const progress = await GroupProgress.of(sources, groupId, await findGroup(view, groupId))
    if (progress === undefined) return NO_COORDINATOR
    const topics = options.topics ?? progress.topics
    offsets = progress.offsets.filter(({ topic }) => topics.includes(topic))
    return (
      (options.topics ? undefined : await progress.unknownTopics()) ??
      (await progress.crash(progress.formerInputs.filter(({ topic }) => options.topics?.includes(topic) ?? true))) ??
      progress.lag(topics)
    )
  }
  const explained = async (): Promise<Cause | undefined> => {
    const cause = await obstacle()
    return cause && (() => withRefusal(view, wordsOf(cause))!)
  }
  await view.waits.untilNo(explained, `group ${groupId} has not caught up`, options, undefined, { groupId })
  return offsets.sort((one, other) => one.topic.localeCompare(other.topic) || one.partition - other.partition)
}
