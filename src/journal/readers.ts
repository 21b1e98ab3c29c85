import type { OfClient, OfPartition } from '../../protocol/journal.ts'
import { partitionKey } from '../../protocol/topic-partition.ts'
import { BoundedMap } from '../base/bounded.ts'
import { fitCache } from '../base/system/memory.ts'
import { clientKey, isDefaultClientId } from '../clients/identity.ts'
import type { Seen } from './merge.ts'
import {
  type Assignment,
  adopt,
  advance,
  assignmentsOf,
  type ClientPartition,
  disconnect,
  type Fetcher,
  isPresumed,
  type Member,
  matchCommit,
  matchStart,
  open,
  put,
  type Reader,
  release,
  START_MS,
  withdraw,
} from './reader-matching.ts'

const MAX_TRACKED = 50_000

type Place = OfClient & OfPartition & { readonly nodeId: number }

export const connectionKey = ({ nodeId, connection }: { nodeId: number; connection: number }): string =>
  `${nodeId} ${connection}`
const clientPartitionKey = (place: Omit<Place, 'nodeId'>): string => `${partitionKey(place)} ${clientKey(place)}`
const memberKey = ({ groupId, memberId }: Seen<'assigned' | 'departed' | 'committed'>): string =>
  JSON.stringify([groupId, memberId])

/** Returns a map for what is known of partitions, members or connections. It may be in the heap of a broker. */
export const trackedMap = <Value>() => new BoundedMap<string, Value>(fitCache(MAX_TRACKED))

/** Finds the group of a Fetch, which names none. It follows members and connections, by reader-matching.ts. */
export class Readers {
  readonly #clientPartitions = trackedMap<ClientPartition>()
  readonly #members = trackedMap<Member>()
  readonly #connections = trackedMap<Fetcher>()

  assigned(fact: Seen<'assigned'>): void {
    const { groupId, software, cause, atMs } = fact
    const before = this.#members.get(memberKey(fact))
    const member = before ?? { connection: '', software, assignments: [] }
    const isMidway = cause === 'returned' || (cause === 'rebalanced' && before === undefined)
    const assignments = fact.assignment.flatMap(({ topic, partitions }) =>
      partitions.map((partition): Assignment => {
        const clientPartition = this.#clientPartitionOf({ ...fact, topic, partition })
        const known = clientPartition.assignments.get(groupId)
        if (known?.member === member) return known
        // The clocks of two brokers may put a look-up before the assignment that it follows.
        const lookUp = known?.member ? undefined : known?.lookUp
        return put({
          topic,
          partition,
          groupId,
          member,
          sinceMs: isMidway ? 0 : atMs,
          lookUp,
          readers: [],
          clientPartition,
        })
      }),
    )
    const kept = new Set(assignments)
    for (const assignment of member.assignments) if (!kept.has(assignment)) withdraw(assignment)
    this.#members.set(memberKey(fact), Object.assign(member, { connection: connectionKey(fact), assignments }))
    // A member that joins again at a new coordinator seems to be new, and may still have its readers.
    for (const { clientPartition } of assignments.filter(
      ({ clientPartition }) => isMidway || [...clientPartition.readers].some((one) => one.isAdopted && isPresumed(one)),
    ))
      for (const nodeId of new Set(Array.from(clientPartition.readers, (one) => one.nodeId)))
        adopt(clientPartition, nodeId)
  }

  /** Returns the assignments that the member had. They last while it is only disconnected, since it may read on. */
  departed(fact: Seen<'departed'>): readonly Assignment[] {
    const { assignments = [] } = this.#members.get(memberKey(fact)) ?? {}
    release(assignments, fact)
    if (fact.how !== 'disconnected') this.#members.delete(memberKey(fact))
    else if (assignments[0]) assignments[0].member!.connection = ''
    return assignments
  }

  lookedUp(fact: Seen<'looked-up'>): void {
    const { topic, partition, groupId, offset, atMs } = fact
    const clientPartition = this.#clientPartitionOf(fact)
    const assignment =
      clientPartition.assignments.get(groupId) ??
      put({ topic, partition, groupId, member: undefined, sinceMs: 0, lookUp: undefined, readers: [], clientPartition })
    const isOfMember = assignment.member?.connection === connectionKey(fact)
    // A gauge of the lag may have the member's client id.
    if (assignment.member && !isOfMember && fact.isRepeat) return
    assignment.lookUp = { offset, atMs }
    if (!isOfMember || fact.isRepeat) return
    assignment.sinceMs = atMs
    assignment.resetMs = offset < 0 ? atMs : undefined
  }

  /**
   * Returns whether a member without a commit jumps to the end after a rebalance, and that end is its position. It drops
   * what it has fetched ahead, and the answer to a Fetch that was still waiting.
   */
  beginsAnew(fact: Seen<'listed'>): boolean {
    const reader = this.#connections.get(connectionKey(fact))?.readers.get(partitionKey(fact))
    if (reader === undefined) return false
    const assignments = assignmentsOf(reader)
    const isReset = assignments.every(({ resetMs }) => resetMs !== undefined && fact.atMs - resetMs <= START_MS)
    if (assignments.length === 1) assignments[0]!.resetMs = undefined
    if (!isReset || !fact.isEnd || fact.offset !== fact.was || reader.position === reader.start) return false
    for (const assignment of assignments) assignment.lookUp = { offset: -1, atMs: fact.atMs }
    return assignments.length > 0
  }

  /** Returns the new reader, and the assignments that it may serve as they were before. */
  began(
    fact: Seen<'began'>,
    newLeaderMs: number,
  ): { readonly reader: Reader; readonly assignments: readonly Assignment[] } {
    const fetcher = this.#fetcherOf(fact)
    fetcher.software = fact.software
    const former = fetcher.readers.get(partitionKey(fact))
    const reader = this.#open(fact, fact.offset)
    return { reader, assignments: matchStart(reader, former, fact, newLeaderMs) }
  }

  received(fact: Seen<'received' | 'repeated'>): Reader {
    const known = this.#fetcherOf(fact).readers.get(partitionKey(fact))
    const reader = known ?? this.#open(fact, fact.start)
    if (known === undefined) adopt(reader.clientPartition, reader.nodeId)
    advance(reader, fact.end)
    return reader
  }

  committed(fact: Seen<'committed'>): void {
    const clientPartition = this.#clientPartitions.get(clientPartitionKey(fact))
    if (clientPartition !== undefined) matchCommit(clientPartition, fact.groupId, fact.offset)
  }

  /** Returns since when the client of a commit has had its partition. An administrator has not had it before. */
  ownedSinceMs(fact: Seen<'committed'>): number | undefined {
    const { groupId, memberId, transactionalId, atMs } = fact
    // A producer commits for a consumer, and has another client id.
    if (transactionalId !== undefined) return undefined
    const clientPartition = this.#clientPartitions.get(clientPartitionKey(fact))
    const assignment = clientPartition?.assignments.get(groupId)
    if (memberId !== '')
      return (assignment?.member === this.#members.get(memberKey(fact)) && assignment?.sinceMs) || undefined
    const isReading = [...(clientPartition?.readers ?? [])].some(({ groupIds }) => groupIds.includes(groupId))
    return isReading || (!assignment?.member && assignment?.readers.length) ? undefined : atMs
  }

  /** @param atMs undefined if the broker has ended */
  closed(key: string, atMs?: number): void {
    const fetcher = this.#connections.get(key)
    if (fetcher === undefined) return
    disconnect(fetcher, atMs)
    this.#connections.delete(key)
  }

  /** Ends the connections of a broker that has started again, and so counts them from the beginning. */
  restarted(nodeId: number): void {
    for (const key of [...this.#connections.keys()]) if (key.startsWith(`${nodeId} `)) this.closed(key)
  }

  #open(place: Place, start: number): Reader {
    const [clientPartition, fetcher] = [this.#clientPartitionOf(place), this.#fetcherOf(place)]
    return open(clientPartition, fetcher, partitionKey(place), place.nodeId, start)
  }

  #fetcherOf(place: Place): Fetcher {
    const key = connectionKey(place)
    if (!this.#connections.has(key))
      this.#connections.set(key, {
        key,
        number: place.connection,
        hasDefaultId: isDefaultClientId(place.clientId),
        software: undefined,
        readers: new Map(),
        proof: 'none',
        outlivedMs: undefined,
      })
    return this.#connections.get(key)!
  }

  #clientPartitionOf(place: Omit<Place, 'nodeId'>): ClientPartition {
    const key = clientPartitionKey(place)
    return (
      this.#clientPartitions.get(key) ??
      this.#clientPartitions.set(key, { assignments: new Map(), readers: new Set() }).get(key)!
    )
  }
}
