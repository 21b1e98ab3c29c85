// Finds what a dump leaves out, and words the warnings and refusals about it.
import { randomUUID } from 'node:crypto'
import { API_KEY } from '../../../../protocol/api/index.ts'
import { ErrorCode } from '../../../../protocol/errors.ts'
import { describeAcls } from '../../client/acls.ts'
import { type Client, lacksApi, type TopicMetadata } from '../../client/client.ts'
import { ClientError } from '../../client/client-error.ts'
import { describeQuotas } from '../../client/quotas.ts'
import { credentialsOf } from '../../client/scram-users.ts'
import { ledPartitions, NO_LEADER, partitionKey } from '../../client/topic-partitions.ts'
import { DumpError } from '../manifest.ts'
import type { PartitionCopy } from './partition-copy.ts'
import type { PlannedTopic } from './plan.ts'

const MAX_SHOWN = 5

export const someOf = (names: readonly (string | number)[]): string =>
  names.slice(0, MAX_SHOWN).join(', ') + (names.length > MAX_SHOWN ? ' and others' : '')

/** Resolves with undefined if the cluster refuses the request or lacks its API. */
const unlessRefused = <T>(answer: Promise<T>): Promise<T | undefined> =>
  answer.catch((error: Error) => (error instanceof ClientError || lacksApi(error) ? undefined : Promise.reject(error)))

/** The parts that `--without` leaves out. A dump fails if it cannot read one of the others. */
export type Part = 'schemas' | 'schema-settings' | 'schema-contexts' | 'configs' | 'groups'

export const nameOfPart = (part: Part): string => part.replace('-', ' ')

export const cannotRead = (part: Part, reason: string, remedy: string): DumpError =>
  new DumpError(`The dump would lack ${nameOfPart(part)}, since ${reason}: ${remedy}, or give --without ${part}.`)

/** ListGroups silently omits the groups in a partition of `__consumer_offsets` that has no leader. */
export function refuseOfflineGroups(offsetsTopic: readonly TopicMetadata[]): void {
  const offline = ledPartitions(offsetsTopic).find(({ leaderId }) => leaderId === NO_LEADER)
  if (offline !== undefined) throw cannotRead('groups', `${partitionKey(offline)} has no leader`, 'start its broker')
}

/**
 * ListGroups silently omits the groups that the user may not describe. It has them all for a user who may describe a
 * group of any name, or the cluster. Brokers check the right to a group before they look for its coordinator.
 */
export async function refuseHiddenGroups(client: Client): Promise<void> {
  const { groups } = await client.send(API_KEY.DESCRIBE_GROUPS, { groups: [`odradek-dump-${randomUUID()}`] })
  if (groups[0]?.errorCode !== ErrorCode.GROUP_AUTHORIZATION_FAILED) return
  if ((await unlessRefused(describeAcls(client))) !== undefined) return
  throw cannotRead(
    'groups',
    'this user may not describe all of them',
    'name each with --group, allow Describe on all groups',
  )
}

export async function accessRulesLeftOut(client: Client): Promise<string[]> {
  const found = {
    ACLs: await unlessRefused(describeAcls(client)),
    'SCRAM users': await unlessRefused(credentialsOf(client)),
    quotas: await unlessRefused(describeQuotas(client)),
  }
  const kinds = Object.entries(found).flatMap(([kind, all]) => (all?.length ? kind : []))
  return kinds.length === 0
    ? []
    : [`the ${new Intl.ListFormat('en-GB').format(kinds)} of the cluster are left out, as in every dump`]
}

/** Returns the warnings about a topic whose partitions have been copied. */
export function* recordsLeftOut(topic: PlannedTopic, copies: readonly PartitionCopy[], hasUntil: boolean) {
  const { name, ranges, isCompacted, deleteRetentionMs } = topic
  if (isCompacted && ranges.some(({ offset, logStart }) => offset > logStart))
    yield `topic ${name} is compacted: --since leaves out the keys that were last written before that time`
  if (isCompacted && hasUntil && copies.some(({ mayLackKeys }) => mayLackKeys))
    yield `topic ${name} is compacted: --until leaves out the keys whose earlier values compaction has removed`
  if (isCompacted && copies.some(({ lastGapAfterMs }) => lastGapAfterMs > deleteRetentionMs))
    yield `topic ${name} was read for longer than its delete.retention.ms, so the dump may have keys that were deleted`
  for (const [at, copy] of copies.entries()) {
    const { lastStable, highWatermark } = ranges[at]!
    for (const [from, to] of copy.deleted)
      yield `the offsets ${from} to ${to - 1} of ${partitionKey(copy)} were deleted before they were read`
    if (copy.end >= lastStable && copy.end < highWatermark)
      yield `${partitionKey(copy)} ends at offset ${copy.end}, where an open transaction begins`
  }
}
