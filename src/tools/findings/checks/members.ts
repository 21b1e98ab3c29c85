import { RECENT_MS } from '../../../../protocol/observations.ts'
import { ledPartitions, partitionKey } from '../../client/topic-partitions.ts'
import type { Finding } from '../finding.ts'
import { topicsOf } from '../groups.ts'
import { adviceOnDropouts } from '../setting-for.ts'
import type { Survey } from '../survey.ts'
import { clientsText, count, duration, listed } from '../words.ts'
import { LEFTOVER_ADVICE, leftoversOf } from './leftover-members.ts'

const MIN_DROPOUTS = 3
/**
 * The threshold for reporting that a group rebalances constantly. The last 30 minutes are split into one-minute slots,
 * and at least this many slots must contain a rebalance. A rolling restart is too short to reach the threshold.
 */
const MIN_REBALANCE_MINUTES = 20
/**
 * How long a group must be stable before the check reports members that have no partitions. A rolling restart briefly
 * leaves such members, because it starts new consumers before it stops the old ones.
 */
const SURPLUS_MS = 60_000
/**
 * A partition that is assigned to no member is reported only after this delay. A cooperative rebalance briefly leaves a
 * partition unassigned while moving it to another member.
 */
const ASSIGNMENT_MS = 10_000

/** Finds groups that keep losing members, or never stop rebalancing. */
export const rebalancingGroups = (survey: Survey): Finding[] =>
  [...survey.groupHistory.values()].flatMap(({ groupId, dropouts, rebalanceMinutes, lastReason }) => {
    const hasDropouts = dropouts.length >= MIN_DROPOUTS
    if (!hasDropouts && rebalanceMinutes < MIN_REBALANCE_MINUTES) return []
    return {
      kind: 'group-rebalancing',
      severity: 'warning',
      summary: `Group ${groupId} keeps rebalancing.`,
      evidence: hasDropouts
        ? dropouts.slice(-MIN_DROPOUTS).map(({ atMs, reason }) => `${duration(survey.nowMs - atMs)} ago: ${reason}.`)
        : [
            `It rebalanced in ${rebalanceMinutes} of the last ${duration(RECENT_MS)}.`,
            `The last reason: ${lastReason}.`,
          ],
      advice: hasDropouts
        ? `${adviceOnDropouts(survey, groupId, raiseLimit)} Close consumers before their process ends.`
        : 'Look for a consumer that crashes and restarts, or that is created for each task. With group.instance.id a ' +
          'restart needs no rebalance.',
      groupId,
    }
  })

/** Finds groups with more members than their topics have partitions. */
export const idleMembers = (survey: Survey): Finding[] =>
  [...survey.groups.values()].flatMap((group) => {
    const { groupId, members, isPlain } = group
    const idle = members.filter(({ partitions }) => partitions.length === 0)
    if (idle.length === 0 || !isPlain) return []
    const leftovers = leftoversOf(survey, group)
    if (leftovers === undefined && !survey.isSettled(group, SURPLUS_MS)) return []
    const topics = [...topicsOf(group)]
    // The partition count is unknown for a topic that is missing or hidden by ACLs, so skip the group. Missing topics
    // are reported by another check.
    if (topics.length === 0 || topics.some((topic) => !survey.topics.has(topic))) return []
    const partitions = topics.reduce((sum, topic) => sum + survey.topics.get(topic)!.partitions.length, 0)
    if (members.length <= partitions) return []
    const add = survey.client.commands.alterTopic(topics[0]!, 'partitions', members.length)
    const share = 'each consumer is to get all records, give each its own group id.'
    return {
      kind: 'idle-members',
      severity: 'warning',
      summary: `Group ${groupId} has ${members.length} members for ${count(partitions, 'partition')}.`,
      evidence: [
        `${count(idle.length, 'member')} without a partition: ${clientsText(idle.map(({ clientId }) => clientId))}.`,
        `The group subscribes to ${listed(topics)}.`,
        ...(leftovers === undefined ? [] : [leftovers]),
      ],
      advice: leftovers === undefined ? `If ${share}` : `${LEFTOVER_ADVICE} If they all run on purpose and ${share}`,
      command: `To share the work, add partitions: ${add}`,
      groupId,
    }
  })

/**
 * Finds partitions that go unread because a group's members subscribe to different topics. Some assignors, including
 * the kafkajs default, assume that all members share the leader's subscription. Such an assignor may give a partition
 * to a member that does not subscribe to the partition's topic.
 */
export const unreadPartitions = (survey: Survey): Finding[] =>
  [...survey.groups.values()].flatMap((group) => {
    const { groupId, members, isPlain } = group
    const subscriptions = Map.groupBy(members, ({ topics }) => topics.toSorted().join(', '))
    if (!isPlain || subscriptions.size < 2 || !survey.isSettled(group, ASSIGNMENT_MS)) return []
    const read = new Set(
      members.flatMap(({ topics, partitions }) =>
        partitions.filter(({ topic }) => topics.includes(topic)).map(partitionKey),
      ),
    )
    const subscribed = ledPartitions([...topicsOf(group)].flatMap((topic) => survey.topics.get(topic) ?? []))
    const unread = subscribed.map(partitionKey).filter((key) => !read.has(key))
    if (unread.length === 0) return []
    return {
      kind: 'unread-partitions',
      severity: 'error',
      summary: `Group ${groupId} has members with different topics, and no member reads ${listed(unread.sort())}.`,
      evidence: [...subscriptions]
        .slice(0, 3)
        .map(
          ([, same]) =>
            `${same.length === 1 ? 'A member' : `${same.length} members`} (${clientsText(same.map(({ clientId }) => clientId))}) ${same.length === 1 ? 'subscribes' : 'subscribe'} to ${listed(same[0]!.topics)}.`,
        ),
      advice: 'Give each application its own group id, or subscribe all members of the group to the same topics.',
      groupId,
    }
  })

const raiseLimit = (limit: string): string =>
  `If the work on one batch takes longer than ${limit}, raise that limit or take fewer records at a time.`
