// This file decides which topics, offset ranges and groups `odradek dump` copies from a cluster. The requests sent here
// must change nothing in the cluster. That rules out FindCoordinator, which creates `__consumer_offsets` if the topic
// is missing.

import { ErrorCode } from '../../../../protocol/errors.ts'
import { problemOfTopicName } from '../../../metadata/topic-names.ts'
import { type Client, check, type TopicMetadata } from '../../client/client.ts'
import { CONFIG_SOURCE, type Config, topicConfigs } from '../../client/configs.ts'
import { type CommittedOffset, offsetsOfGroups } from '../../client/group-offsets.ts'
import { tryListGroups } from '../../client/groups.ts'
import { inParts } from '../../client/in-parts.ts'
import { isInternal } from '../../client/internal-topics.ts'
import { currentLeaders } from '../../client/leader-watch.ts'
import { checkAll } from '../../client/outcomes.ts'
import { ledPartitions, partitionKey } from '../../client/topic-partitions.ts'
import { DumpError, type DumpedGroup } from '../manifest.ts'
import { cannotRead, nameOfPart, type Part, refuseHiddenGroups, refuseOfflineGroups, someOf } from './omissions.ts'
import { type Period, type PlannedRange, planRanges, uploadedEnds } from './ranges.ts'

/**
 * The topic configs that `odradek dump` copies even if the topic only inherits them from the brokers. These configs are
 * needed because they decide which records a topic accepts and keeps.
 */
const INHERITED = ['cleanup.policy', 'max.message.bytes', 'message.timestamp.type', 'retention.bytes', 'retention.ms']

/** The user's choice of what `odradek dump` copies. */
export interface Selection extends Period {
  /**
   * The topics to copy. An empty list selects the topics in which `groups` have committed offsets. If `groups` is empty
   * too, all non-internal topics are copied.
   */
  readonly topics: readonly string[]
  /** The groups whose committed offsets are copied. An empty list means all groups. */
  readonly groups: readonly string[]
  /** Whether the records that tiered storage has are left out. */
  readonly skipsTiered?: boolean
  readonly without: readonly Part[]
}

export interface PlannedTopic extends Pick<TopicMetadata, 'name' | 'topicId'> {
  readonly configs: Readonly<Record<string, string>>
  /** The range of offsets to copy from each partition, in the order of the partitions. */
  readonly ranges: readonly PlannedRange[]
  /** Undefined if this user may not describe the topic's configs. */
  readonly isCompacted: boolean | undefined
  readonly deleteRetentionMs: number
  /** True if its uploaded records are left to a restore. */
  readonly isSkipped: boolean
}

export interface Plan {
  readonly topics: readonly PlannedTopic[]
  readonly groups: readonly DumpedGroup[]
  /** Warnings for the user about data that `odradek dump` will not copy. */
  readonly notes: readonly string[]
}

export async function planDump(client: Client, selection: Selection): Promise<Plan> {
  const leaders = await currentLeaders(client, null, client.timeoutMs)
  // The groups' committed offsets are read before the partitions' end offsets, so that the dump has all that
  // a group has read, and all that it has written in response.
  const hasGroups = !selection.without.includes('groups')
  const hasAllGroups = hasGroups && selection.groups.length === 0
  if (hasAllGroups) await refuseHiddenGroups(client)
  const allGroups = hasGroups ? await readGroups(client, selection.groups) : []
  // Requests the metadata of all topics instead of naming `__consumer_offsets`. Older releases of Kafka would create
  // that topic if the request named it.
  const offsetsTopic = (await client.topics(null)).filter(({ name }) => name === '__consumer_offsets')
  // A group that changes its coordinator meanwhile may be listed by neither the old nor the new one.
  if (hasGroups && leaders.learn(offsetsTopic).hasNewer) check(ErrorCode.NOT_COORDINATOR, 'Groups')
  if (hasAllGroups) refuseOfflineGroups(offsetsTopic)
  const topics = await chooseTopics(client, selection, allGroups)
  const names = topics.map(({ name }) => name)
  const groups = groupsIn(new Set(names), allGroups, selection.groups)
  const configs = await topicConfigs(client, names)
  const hasConfigs = !selection.without.includes('configs')
  const unread = names.filter((name) => !configs.get(name)?.length)
  if (hasConfigs && unread.length > 0)
    throw cannotRead(
      'configs',
      `this user cannot describe those of ${someOf(unread)}`,
      'allow DescribeConfigs on the topics',
    )
  const isTiered = (topic: string) =>
    configs.get(topic)?.some(({ name, value }) => name === 'remote.storage.enable' && value === 'true')
  const skipped = new Set(selection.skipsTiered ? names.filter(isTiered) : [])
  const uploaded = await uploadedEnds(client, ledPartitions(topics.filter(({ name }) => skipped.has(name))))
  const ranges = (await planRanges(client, ledPartitions(topics), selection)).map((range) => ({
    ...range,
    offset: Math.min(Math.max(range.offset, uploaded.get(partitionKey(range)) ?? 0), range.end),
  }))
  const byTopic = Map.groupBy(ranges, ({ topic }) => topic)
  return {
    topics: topics.map(({ name, topicId }) => {
      const all = configs.get(name) ?? []
      const setting = (key: string) => all.find((config) => config.name === key)?.value
      return {
        name,
        topicId,
        configs: hasConfigs ? ownConfigs(all) : {},
        isSkipped: skipped.has(name),
        ranges: byTopic.get(name) ?? [],
        isCompacted: setting('cleanup.policy')?.includes('compact'),
        deleteRetentionMs: Number(setting('delete.retention.ms') ?? Number.POSITIVE_INFINITY),
      }
    }),
    groups,
    notes: [
      ...Array.from(
        skipped,
        (name) => `the uploaded records of topic ${name} are left out: load this dump with --restore`,
      ),
      ...selection.without.map((part) => `the ${nameOfPart(part)} are left out, as --without asks`),
    ],
  }
}

/**
 * Returns the committed offsets of the named groups, or of all groups if `named` is empty. Each broker first lists the
 * groups that it coordinates, and is then asked for their offsets.
 */
async function readGroups(client: Client, named: readonly string[]): Promise<DumpedGroup[]> {
  const groups = new Map<string, DumpedGroup>()
  for (const [nodeId, listed] of await client.everyBroker(tryListGroups)) {
    check(listed.errorCode, `Groups of broker ${nodeId}`)
    const wanted = listed.groups.filter(({ groupId }) => named.length === 0 || named.includes(groupId))
    for (const [type, ofType] of Map.groupBy(wanted, (group) => group.type)) {
      for await (const part of inParts(client, ofType)) {
        const groupIds = part.map(({ groupId }) => groupId)
        const found = await offsetsOfGroups(await client.broker(nodeId), type, groupIds)
        checkAll(found)
        for (const { groupId, offsets } of found)
          groups.set(groupId, { groupId, type, offsets: offsets.flatMap(dumpedOffset) })
      }
    }
  }
  const missing = named.find((groupId) => !groups.has(groupId))
  if (missing !== undefined) throw new DumpError(`Group ${missing} does not exist, or this user may not describe it.`)
  return [...groups.values()]
}

const dumpedOffset = ({ topic, partition, offset, metadata }: CommittedOffset): DumpedGroup['offsets'] =>
  offset < 0 ? [] : [{ topic, partition, offset, metadata: metadata ?? '' }]

async function chooseTopics(client: Client, selection: Selection, groups: readonly DumpedGroup[]) {
  const named = [...new Set(selection.topics)]
  const found = await client.topics(named.length > 0 ? named : null)
  const internal = named.length > 0 ? found.find(isInternal) : undefined
  if (internal !== undefined)
    throw new DumpError(`Topic ${internal.name} is internal: a dump has the groups and schemas of its topics anyway.`)
  const consumed = new Set(groups.flatMap(({ offsets }) => offsets.map(({ topic }) => topic)))
  const onlyConsumed = named.length === 0 && selection.groups.length > 0
  const topics = found.filter((topic) => !isInternal(topic) && (!onlyConsumed || consumed.has(topic.name)))
  // Topic names are used in file paths, so any name that is not a valid Kafka topic name is rejected.
  const problem = topics.map(({ name }) => problemOfTopicName(name)).find(Boolean)
  if (problem !== undefined) throw new DumpError(`A topic cannot be dumped: ${problem}.`)
  return topics.sort((one, other) => (one.name < other.name ? -1 : 1))
}

/**
 * Keeps only the committed offsets that belong to `topics`. A group with no offsets left is omitted.
 * @param named the groups that the user asked for with --group. If one of these has no offsets left, the function
 *   throws.
 */
function groupsIn(topics: ReadonlySet<string>, groups: readonly DumpedGroup[], named: readonly string[]) {
  return groups.flatMap((group): DumpedGroup[] => {
    const offsets = group.offsets.filter(({ topic }) => topics.has(topic))
    if (offsets.length > 0) return [{ ...group, offsets }]
    if (named.length === 0) return []
    throw new DumpError(`Group ${group.groupId} has no offsets in the topics of this dump: leave out its --group.`)
  })
}

function ownConfigs(configs: readonly Config[]): Record<string, string> {
  const isSet = ({ name, configSource }: Config) =>
    configSource === CONFIG_SOURCE.DYNAMIC_TOPIC_CONFIG ||
    (configSource !== CONFIG_SOURCE.DEFAULT_CONFIG && INHERITED.includes(name))
  return Object.fromEntries(configs.filter(isSet).flatMap(({ name, value }) => (value === null ? [] : [[name, value]])))
}
