import type { FactFields, OfPartition } from '../../protocol/journal.ts'
import type { Offsets } from '../../protocol/offsets.ts'

/**
 * The groups for which a connection reads: none for a reader outside of groups, and several if the brokers cannot tell
 * which of them it is.
 */
interface OfReader {
  readonly groupIds: readonly string[]
  /** Set if the connection may also be of another program with the same client id, such as kcat. */
  readonly isPresumed?: true | undefined
  /** With several groups: the other connections to the broker that read the partition for one of them at that time. */
  readonly rivals?: readonly number[] | undefined
}

interface OfDelivery extends OfReader {
  /** Set if the reader's member had lost the partition. It fetches until it learns of that, and may drop the records. */
  readonly isOfFormerOwner?: true | undefined
}

/**
 * Why a reader began at an offset:
 * - `commit`: it is the group's commit.
 * - `start`, `end`: it is that end of the log, and there is no commit.
 * - `out of range`: the log does not have the committed offset.
 * - `seek`: the client has chosen it.
 * - `continued`: the reader goes on over another connection, as after a change of leader.
 * - `deleted topic`: it is the reader's position in a former topic of that name.
 */
export type StartReason = 'commit' | 'start' | 'end' | 'out of range' | 'seek' | 'continued' | 'deleted topic'

interface EventFields extends Omit<FactFields, 'looked-up' | 'listed' | Refined>, Pick<RefinedFields, Refined> {}
type Refined = keyof RefinedFields

interface RefinedFields {
  /** Connections that a client opens or closes within a second are one event. `open` counts all that it has then. */
  connected: FactFields['connected'] & { readonly count: number; readonly open: number }
  disconnected: FactFields['disconnected'] & { readonly count: number; readonly open: number }
  /** `isNewConnection` is set for a connection's first write, if the client has closed another on which it wrote. */
  wrote: FactFields['wrote'] & { readonly isNewConnection?: true | undefined }
  /** `uncommitted` is what the member had received beyond the commits of its group. */
  departed: FactFields['departed'] & { readonly uncommitted: readonly (OfPartition & Offsets)[] }
  began: FactFields['began'] &
    OfReader & {
      readonly reason: StartReason
      /** The commit that the group had looked up, or -1 if it had none. */
      readonly commit?: number | undefined
      /** The offsets that the group passes over by this start. */
      readonly skipped?: Offsets | undefined
      /** The offsets that it also passes over, but that it has received before and not committed. */
      readonly abandoned?: Offsets | undefined
    }
  received: Omit<FactFields['received'], 'groupId'> & OfDelivery & { readonly isShareFetch?: true | undefined }
  repeated: FactFields['repeated'] & OfDelivery
  /** The client has had the partition only since `ownedSinceMs`, so its commit says nothing of earlier deliveries. */
  committed: FactFields['committed'] & { readonly ownedSinceMs?: number | undefined }
  /** Says that the events of a broker are incomplete before `atMs`, or from then on if it is `unreachable`. */
  gap: {
    readonly cause: 'forgotten' | 'restarted' | 'unreachable' | 'no traffic'
    readonly message?: string | undefined
  }
}

export type EventKind = keyof EventFields

/** Something that has happened in a cluster, as the broker `nodeId` has seen it. Ranges of offsets exclude `end`. */
export type ClusterEvent<Kind extends EventKind = EventKind> = {
  [One in Kind]: { readonly kind: One; readonly atMs: number; readonly nodeId: number } & EventFields[One]
}[Kind]

/** An event must fit every criterion that is given, by one of its names. */
export interface EventFilter {
  readonly topics?: readonly string[] | undefined
  readonly groupIds?: readonly string[] | undefined
  readonly clientIds?: readonly string[] | undefined
  /** Includes the console and the commands that only look. Naming their client id does so too. */
  readonly withTools?: boolean | undefined
}

export function topicsOf(event: ClusterEvent): readonly string[] {
  if (event.kind === 'assigned') return event.assignment.map(({ topic }) => topic)
  if (event.kind === 'departed') return event.uncommitted.map(({ topic }) => topic)
  return 'topic' in event && event.topic !== undefined ? [event.topic] : []
}

export function groupIdsOf(event: ClusterEvent): readonly string[] {
  if ('groupIds' in event) return event.groupIds
  return 'groupId' in event && event.groupId !== undefined ? [event.groupId] : []
}

const fitsAny = (wanted: readonly string[] | undefined, names: readonly string[]): boolean =>
  !wanted?.length || names.some((name) => wanted.includes(name))

/** A gap fits every filter, since it may hide any event. */
export function fits(event: ClusterEvent, { topics, groupIds, clientIds, withTools }: EventFilter): boolean {
  if (event.kind === 'gap') return true
  if ('isTool' in event && event.isTool && !withTools && !clientIds?.length) return false
  const clients = 'clientId' in event && event.clientId !== undefined ? [event.clientId] : []
  return fitsAny(topics, topicsOf(event)) && fitsAny(groupIds, groupIdsOf(event)) && fitsAny(clientIds, clients)
}
