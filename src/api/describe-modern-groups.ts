import { undescribedGroup } from '../../protocol/api/69-consumer-group-describe.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { authorizedOperations, rightTo, split } from './authorize.ts'
import { removeGoneMembers } from './group-context.ts'
import type { RequestContext } from './handler.ts'
import type { Services } from './services.ts'

interface DescribeRequest {
  readonly groupIds: readonly string[]
  readonly includeAuthorizedOperations: boolean
}

const HIDDEN_TOPICS = 'The group has described topic(s) that the client is not authorized to describe.'

/**
 * Answers a request to describe consumer, share or streams groups. A group gets an error unless the client may describe
 * the group and all its topics.
 * @param topicsOf returns the topics that appear in a group's description
 * @param hiddenTopics the error message for a group with a topic that the client may not describe
 */
export async function describeModernGroups<Group extends { readonly errorCode: number }>(
  services: Services,
  context: RequestContext,
  { groupIds, includeAuthorizedOperations }: DescribeRequest,
  describe: (groupId: string) => Group,
  topicsOf: (group: Group) => readonly { readonly topicName: string }[],
  hiddenTopics = HIDDEN_TOPICS,
) {
  const mayDescribe = rightTo(services, context, 'DESCRIBE', 'TOPIC')
  const visible = (groupId: string) => {
    const group = describe(groupId)
    if (!topicsOf(group).every(({ topicName }) => mayDescribe(topicName))) {
      return undescribedGroup(groupId, ErrorCode.TOPIC_AUTHORIZATION_FAILED, hiddenTopics)
    }
    if (!includeAuthorizedOperations || group.errorCode !== ErrorCode.NONE) return group
    return { ...group, authorizedOperations: authorizedOperations(services, context, 'GROUP', groupId) }
  }
  // Each group is described once, so that the size of the response does not grow with repeated ids.
  const [asked, refused] = split([...new Set(groupIds)], rightTo(services, context, 'DESCRIBE', 'GROUP'), (id) => id)
  await removeGoneMembers(services, context, 'description', asked)
  const groups = [
    ...refused.map((groupId) => undescribedGroup(groupId, ErrorCode.GROUP_AUTHORIZATION_FAILED)),
    ...asked.map(visible),
  ]
  return { throttleTimeMs: 0, groups }
}

export const refuseModernGroups = ({ groupIds }: DescribeRequest, errorCode: ErrorCode) => ({
  throttleTimeMs: 0,
  groups: groupIds.map((groupId) => undescribedGroup(groupId, errorCode)),
})
