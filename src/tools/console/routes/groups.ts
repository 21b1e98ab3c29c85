import { createHash } from 'node:crypto'
import { oneOfTexts, optional, required } from '../../../http/fields.ts'
import { HttpError } from '../../../http/routes.ts'
import type { Client } from '../../client/client.ts'
import { alterOffsets, type CommittedOffset, offsetsOfGroups } from '../../client/group-offsets.ts'
import { deleteGroups } from '../../client/groups.ts'
import { describeForReset, newOffsets, type ResetTarget } from '../../client/offset-reset.ts'
import { checkAll, hasSucceeded } from '../../client/outcomes.ts'
import { ledPartitions, namedPartitions, partitionKey, partitionText } from '../../client/topic-partitions.ts'
import { Done, Group, Groups, NextRecords, Reset } from '../answers.ts'
import { byName, endpoint } from '../endpoint.ts'
import { allGroups, type FoundGroup } from '../groups.ts'
import { partitionsOf, topicsOf, withLag, withLeaders } from '../lag.ts'
import { nextRecords } from '../next-records.ts'
import { checkShown, checkTopic, shownField } from '../outdated.ts'

const ID = required('string', 'Id of the group.')

/** @param isForChange lets a broker in development remove the members whose processes have ended */
async function oneGroup(client: Client, id: string, isForChange = false): Promise<FoundGroup> {
  const coordinator = await client.coordinator(id)
  const group = await describeForReset(coordinator, id, isForChange)
  if (group.state === 'Dead') throw new HttpError(404, `There is no group ${id}.`)
  const [found] = await offsetsOfGroups(coordinator, group.type, [id])
  return {
    ...group,
    isDescribed: true,
    hasOffsets: found === undefined || hasSucceeded(found),
    offsets: found?.offsets ?? [],
  }
}

async function rowsOf(client: Client, found: readonly FoundGroup[], silent: Map<number, Error>) {
  return (await withLag(client, found, silent)).map((group, at) => {
    const { id, type, state, lag, isLagMissing, uncommittedTopics } = group
    const topics = [...new Set(group.partitions.map(({ topic }) => topic))]
    const members = found[at]!.isDescribed ? group.members.length : null
    return { id, type, state, lag, isLagMissing, uncommittedTopics, topics, members }
  })
}

function targetOf(to: string, text: string | undefined): ResetTarget {
  const kind = oneOfTexts('to', to, ['earliest', 'latest', 'offset', 'shift', 'time'])
  if (kind === 'earliest' || kind === 'latest') return { kind }
  const value = Number(text || Number.NaN)
  if (!Number.isSafeInteger(value) || (value < 0 && kind !== 'shift'))
    throw new HttpError(400, `The ${kind} must be a whole number${kind === 'shift' ? '' : ', 0 or more'}.`)
  return kind === 'offset'
    ? { kind, offset: value }
    : kind === 'shift'
      ? { kind, by: value }
      : { kind, timestamp: value }
}

function offsetOf(given: unknown): CommittedOffset {
  const { topic, partition, offset } = Object(given)
  const areWhole = [partition, offset].every((value) => Number.isSafeInteger(value) && value >= 0)
  if (typeof topic === 'string' && areWhole && partition < 2 ** 31) return { topic, partition, offset }
  throw new HttpError(400, 'Each of the offsets must be like {"topic":"orders","partition":0,"offset":42}.')
}

const commitsOf = ({ offsets }: FoundGroup): string =>
  createHash('sha256')
    .update(
      offsets
        .map((one) => `${partitionKey(one)} ${one.offset}`)
        .sort()
        .join(),
    )
    .digest('base64url')

interface ShownCommit {
  readonly committed?: number | null
  readonly topicId?: string
}

async function checkCommits(client: Client, group: FoundGroup, given: readonly unknown[]): Promise<void> {
  const shown = given.flatMap((one) => {
    const was: ShownCommit | undefined = Object(one).was
    return was ? { ...offsetOf(one), was } : []
  })
  if (shown.length === 0) return
  if (!group.hasOffsets) throw new HttpError(503, `The offsets of group ${group.groupId} could not be read.`)
  const topics = new Map((await client.topics(null)).map((topic) => [topic.name, topic]))
  const commits = new Map(
    group.offsets.filter(({ offset }) => offset >= 0).map((one) => [partitionKey(one), one.offset]),
  )
  for (const one of shown) {
    checkTopic(one.topic, one.was.topicId, topics.get(one.topic))
    const now = commits.get(partitionKey(one)) ?? null
    const text = `${partitionText(one)}: the group has moved from ${placeText(one.was.committed)} to ${placeText(now)}.`
    checkShown(one.was.committed, now, text)
  }
}

const placeText = (offset: number | null | undefined): string => (offset == null ? 'no commit' : `offset ${offset}`)

export const GROUPS = [
  endpoint({
    method: 'GET',
    path: '/api/groups',
    doc: 'Lists the groups of all kinds with their lag.',
    readsAll: true,
    returns: Groups,
    run: async ({ client }) => {
      const silent = new Map<number, Error>()
      const { items: groups, unchecked: problems } = await allGroups(client, (found) => rowsOf(client, found, silent))
      return { groups: groups.sort((one, other) => byName(one.id, other.id)), problems }
    },
  }),
  endpoint({
    method: 'GET',
    path: '/api/group',
    doc: 'Returns the members of a group, their assignment, and the lag in each partition.',
    fields: { id: ID },
    returns: Group,
    run: async ({ client }, { id }) => {
      const group = await oneGroup(client, id)
      return { ...(await withLag(client, [group]))[0]!, commits: commitsOf(group) }
    },
  }),
  endpoint({
    method: 'GET',
    path: '/api/group/next-records',
    doc: 'Returns the record that a group reads next in the partitions with the most lag, and the age of that record.',
    fields: {
      id: ID,
      topic: optional('string', 'Default: all topics of the group.'),
      partition: optional('integer', 'Default: all partitions.'),
      offset: optional('integer', 'Where the group reads the given partition, if it has no commit there.'),
    },
    returns: NextRecords,
    run: async (call, { id, topic, partition, offset }) => {
      const [group] = await withLag(call.client, [await oneGroup(call.client, id)])
      const lagging = group!.partitions
        .filter(
          (one) => one.lag && one.topic === (topic ?? one.topic) && one.partition === (partition ?? one.partition),
        )
        .sort((one, other) => other.lag! - one.lag!)
        .flatMap(({ committed, ...place }) => (committed === null ? [] : { ...place, offset: committed }))
      const hasCommit = group!.partitions.some(
        (one) => one.topic === topic && one.partition === partition && one.committed !== null,
      )
      const places = offset === undefined || hasCommit ? lagging : [offsetOf({ topic, partition, offset })]
      return nextRecords(call, places, await withLeaders(call.client, places))
    },
  }),
  endpoint({
    method: 'DELETE',
    path: '/api/group',
    doc: 'Deletes a group without members.',
    fields: { id: ID, commits: shownField('string', 'The `commits` of the group.') },
    returns: Done,
    run: async ({ client }, { id, commits }) => {
      if (commits !== undefined)
        checkShown(commits, commitsOf(await oneGroup(client, id)), `Group ${id} has committed other offsets since.`)
      checkAll(await deleteGroups(await client.coordinator(id), [id]))
      return {}
    },
  }),
  endpoint({
    method: 'GET',
    path: '/api/group/reset-preview',
    doc: 'Returns the offsets that a reset would give a group, and changes nothing.',
    fields: {
      id: ID,
      topic: optional('string', 'Default: all topics of the group.'),
      partition: optional('integer', 'Default: all partitions of the topic.'),
      to: required('string', 'earliest, latest, offset, shift or time.'),
      value: optional('string', 'The offset, the number of offsets to shift by, or milliseconds since 1970.'),
    },
    returns: Reset,
    run: async ({ client }, { id, topic, partition, to, value }) => {
      if (partition !== undefined && topic === undefined) throw new HttpError(400, 'A partition needs its topic.')
      const target = targetOf(to, value)
      const group = await oneGroup(client, id)
      const committed = partitionsOf(group).filter(({ offset }) => offset >= 0)
      const topics = new Set(topic === undefined ? topicsOf(group) : [topic])
      const metadata = (await client.topics(null)).filter(({ name }) => topics.has(name))
      const ids = new Map(metadata.map(({ name, topicId }) => [name, topicId]))
      const all =
        partition === undefined ? ledPartitions(metadata) : await namedPartitions(client, [`${topic}:${partition}`])
      // Shifting by N records works only for partitions that have a committed offset. Every other kind of reset applies
      // to all partitions, so that consumers do not fall back to auto.offset.reset.
      const hasOffset = new Set(committed.map(partitionKey))
      const partitions = all.filter((partition) => target.kind !== 'shift' || hasOffset.has(partitionKey(partition)))
      const { changes, notes } = await newOffsets(client, partitions, { target, committed, rows: [] })
      return {
        changes: changes.map((change) => ({
          ...change,
          topicId: ids.get(change.topic) ?? '',
          current: change.current ?? null,
        })),
        notes,
      }
    },
  }),
  endpoint({
    method: 'POST',
    path: '/api/group/offsets',
    doc: 'Commits offsets for a group without members.',
    fields: {
      id: ID,
      offsets: required(
        'array',
        'Objects with topic, partition and offset, as in the preview. Each may have `was`, with the `topicId` and the `committed` offset or null. If these have changed, the answer is 409.',
      ),
    },
    maxBodyBytes: 16 * 1024 * 1024,
    returns: Done,
    run: async ({ client }, { id, offsets }) => {
      const checked = offsets.map(offsetOf)
      const group = await oneGroup(client, id, true)
      if (group.members.length > 0)
        throw new HttpError(400, `Group ${id} has members: stop its consumers, then reset its offsets.`)
      await checkCommits(client, group, offsets)
      await alterOffsets(await client.coordinator(id), group, checked)
      return {}
    },
  }),
]
