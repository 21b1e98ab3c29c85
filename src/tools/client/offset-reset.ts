import type { Client, Connection } from './client.ts'
import { ClientError } from './client-error.ts'
import { type CommittedOffset, commitOffsets, offsetsOfGroup } from './group-offsets.ts'
import { describeGroup } from './groups.ts'
import { OFFSET_OF, offsetsAt } from './offsets.ts'
import { type LedPartition, ledPartitions, namedPartitions, partitionKey, partitionText } from './topic-partitions.ts'

/** Position to which offsets are reset. */
export type ResetTarget =
  | { readonly kind: 'earliest' | 'latest' | 'current' | 'file' }
  | { readonly kind: 'offset'; readonly offset: number }
  | { readonly kind: 'shift'; readonly by: number }
  | { readonly kind: 'time'; readonly timestamp: number }

export interface OffsetChange {
  readonly topic: string
  readonly partition: number
  /** The group's committed offset before the reset, or undefined if no offset has been committed. */
  readonly current: number | undefined
  readonly offset: number
}

/** The group states in which a group has no members, so that its offsets may be reset. */
export const INACTIVE_STATES = ['Empty', 'Dead']

export interface GroupChange extends OffsetChange {
  readonly group: string
}

interface Scope {
  readonly target: ResetTarget
  readonly topic: readonly string[]
  readonly allTopics: boolean
  readonly rows: readonly (CommittedOffset & { readonly group?: string | undefined })[] | undefined
}

/**
 * Describes a group. Before a real reset, it lets a broker in development remove the members whose processes have
 * ended: that takes a commit, which may be empty.
 */
export async function describeForReset(coordinator: Connection, group: string, execute: boolean) {
  const info = await describeGroup(coordinator, group)
  if (!execute || INACTIVE_STATES.includes(info.state)) return info
  await commitOffsets(coordinator, group, [])
  return describeGroup(coordinator, group)
}

/**
 * Computes the offsets that a reset would give a group, without committing them. Throws ClientError if the group has
 * members.
 */
export async function planGroup(
  client: Client,
  group: string,
  { target, topic, allTopics, rows }: Scope,
  execute = false,
) {
  const coordinator = await client.coordinator(group)
  const info = await describeForReset(coordinator, group, execute)
  if (!INACTIVE_STATES.includes(info.state))
    throw new ClientError(`Group ${group} has members (${info.state}): stop its consumers, then reset its offsets.`)
  const committed = await offsetsOfGroup(coordinator, info)
  const ownRows = rows?.filter((row) => row.group === undefined || row.group === group)
  const names = ownRows?.map(({ topic, partition }) => `${topic}:${partition}`) ?? topic
  const committedKeys = new Set(committed.map(partitionKey))
  const partitions = allTopics
    ? ledPartitions(await client.topics([...new Set(committed.map(({ topic }) => topic))])).filter((partition) =>
        committedKeys.has(partitionKey(partition)),
      )
    : await namedPartitions(client, names)
  const { changes, notes } = await newOffsets(client, partitions, { target, committed, rows: ownRows ?? [] })
  return { info, notes, changes: changes.map((change): GroupChange => ({ group, ...change })) }
}

interface ResetInput {
  readonly target: ResetTarget
  readonly committed: readonly CommittedOffset[]
  /** The offsets that were read from a file, if the reset target is `file`. */
  readonly rows: readonly CommittedOffset[]
}

/**
 * Computes the offset to which each partition is to be reset. An offset outside the log is clamped to the start or the
 * end of the log, as in kafka-consumer-groups. For each clamped offset, the returned `notes` have a message for the
 * user.
 */
export async function newOffsets(
  client: Client,
  partitions: readonly LedPartition[],
  { target, committed, rows }: ResetInput,
): Promise<{ changes: OffsetChange[]; notes: string[] }> {
  const first = await offsetsAt(client, partitions, OFFSET_OF.EARLIEST)
  const last = await offsetsAt(client, partitions, OFFSET_OF.LATEST)
  const atTime = target.kind === 'time' ? await offsetsAt(client, partitions, target.timestamp) : undefined
  const currentOffsets = new Map(committed.map((one) => [partitionKey(one), one.offset]))
  const fileOffsets = new Map(rows.map((row) => [partitionKey(row), row.offset]))
  const notes: string[] = []
  const changes = partitions.map(({ topic, partition }) => {
    const key = partitionKey({ topic, partition })
    const where = partitionText({ topic, partition })
    const [earliest, latest] = [first.get(key)!.offset, last.get(key)!.offset]
    const current = currentOffsets.get(key)
    const within = (wanted: number): number => {
      const offset = Math.min(Math.max(wanted, earliest), latest)
      if (offset !== wanted)
        notes.push(`${where}: offset ${wanted} is not between ${earliest} and ${latest}; using ${offset}.`)
      return offset
    }
    const wanted = (): number => {
      switch (target.kind) {
        case 'earliest':
          return earliest
        case 'latest':
          return latest
        case 'current':
          return current ?? latest
        case 'offset':
          return within(target.offset)
        case 'file':
          return within(fileOffsets.get(key)!)
        case 'shift':
          if (current === undefined) throw new ClientError(`${where}: there is no committed offset to shift.`)
          return within(current + target.by)
        case 'time': {
          const found = atTime!.get(key)!.offset
          if (found < 0) notes.push(`${where}: no record at or after this time; using the end, ${latest}.`)
          return found < 0 ? latest : found
        }
      }
    }
    return { topic, partition, current, offset: wanted() }
  })
  return { changes, notes }
}
