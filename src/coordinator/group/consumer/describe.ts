import type { ConsumerGroupDescribeResponse } from '../../../../protocol/api/69-consumer-group-describe.ts'
import { ErrorCode } from '../../../../protocol/errors.ts'
import type { GroupEnvironment } from '../environment.ts'
import { mergeOwned, NO_PARTITIONS, type Partitions, toList, withoutEpochs } from '../modern/partitions.ts'
import { Tally } from '../modern/tally.ts'
import { preferredAssignor } from './assignors/names.ts'
import type { ConsumerGroup } from './consumer-group.ts'
import { KEYS_OF } from './member-index.ts'

export type DescribedGroup = (typeof ConsumerGroupDescribeResponse.Input)['groups'][number]

/**
 * The values of the member type field in ConsumerGroupDescribe, which tells admin clients which protocol a member uses
 * (KIP-1099).
 */
const MEMBER_TYPE = { CLASSIC: 0, CONSUMER: 1 } as const

/**
 * Describes the committed state of a consumer group. Partitions that a member is still giving up are reported as part
 * of that member's assignment.
 */
export function describeConsumerGroup({ topics, assignors }: GroupEnvironment, group: ConsumerGroup): DescribedGroup {
  const named = (partitions: Partitions) => ({
    topicPartitions: toList(partitions).flatMap((topic) => {
      const topicName = topics.topicNameOf(topic.topicId)
      return topicName === undefined ? [] : { ...topic, topicName }
    }),
  })
  const votes = new Tally<string>()
  const members = [...group.members.committedEntries()].map(([memberId, { metadata, current }]) => {
    votes.count(KEYS_OF.assignors(metadata), 1)
    const { instanceId, rackId, clientId, clientHost } = metadata
    return {
      memberId,
      instanceId,
      rackId,
      memberEpoch: current.epoch,
      clientId,
      clientHost,
      subscribedTopicNames: [...metadata.topicNames],
      subscribedTopicRegex: metadata.topicRegex,
      assignment: named(withoutEpochs(mergeOwned(current.assigned, current.revoking))),
      targetAssignment: named(group.targets.getCommitted(memberId) ?? NO_PARTITIONS),
      memberType: metadata.classic ? MEMBER_TYPE.CLASSIC : MEMBER_TYPE.CONSUMER,
    }
  })
  const { epoch, assignmentEpoch } = group.header.getCommitted()
  return {
    errorCode: ErrorCode.NONE,
    groupId: group.groupId,
    groupState: group.listed().groupState,
    groupEpoch: epoch,
    assignmentEpoch,
    assignorName: preferredAssignor(assignors, votes),
    members,
  }
}
