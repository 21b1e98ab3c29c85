import type { OfClient, OfPartition } from '../../protocol/journal.ts'
import { BoundedMap } from '../base/bounded.ts'
import { fitCache } from '../base/system/memory.ts'
import { clientKey, isDefaultClientId } from '../clients/identity.ts'
import {
  adopt,
  advance,
  type Claim,
  claimsOf,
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
  type Spot,
  START_MS,
  withdraw,
} from './claims.ts'
import type { Seen } from './merge.ts'

const MAX_TRACKED = 50_000

type Place = OfClient & OfPartition & { readonly nodeId: number }

export const connectionKey = ({ nodeId, connection }: { nodeId: number; connection: number }): string =>
  `${nodeId} ${connection}`
const partitionKey = ({ topic, partition }: OfPartition): string => `${topic} ${partition}`
const spotKey = (place: Omit<Place, 'nodeId'>): string => `${partitionKey(place)} ${clientKey(place)}`
const memberKey = ({ groupId, memberId }: Seen<'assigned' | 'departed' | 'committed'>): string =>
  JSON.stringify([groupId, memberId])

/** Returns a map for what is known of partitions, members or connections. It may be in the heap of a broker. */
export const trackedMap = <Value>() => new BoundedMap<string, Value>(fitCache(MAX_TRACKED))

/** Finds the group of a Fetch, which names none. It follows members and connections, and claims.ts has the rules. */
export class Readers {
  readonly #spots = trackedMap<Spot>()
  readonly #members = trackedMap<Member>()
  readonly #connections = trackedMap<Fetcher>()

  assigned(fact: Seen<'assigned'>): void {
    const { groupId, assignment, software, cause, atMs } = fact
    const before = this.#members.get(memberKey(fact))
    const member = before ?? { connection: '', software, claims: [] }
    const isMidway = cause === 'returned' || (cause === 'rebalanced' && before === undefined)
    const claims = assignment.flatMap(({ topic, partitions }) =>
      partitions.map((partition): Claim => {
        const spot = this.#spotOf({ ...fact, topic, partition })
        const known = spot.claims.get(groupId)
        if (known?.member === member) return known
        // The clocks of two brokers may put a look-up before the assignment that it follows.
        const lookUp = known?.member ? undefined : known?.lookUp
        return put({ topic, partition, groupId, member, sinceMs: isMidway ? 0 : atMs, lookUp, readers: [], spot })
      }),
    )
    const kept = new Set(claims)
    for (const claim of member.claims) if (!kept.has(claim)) withdraw(claim)
    this.#members.set(memberKey(fact), Object.assign(member, { connection: connectionKey(fact), claims }))
    // A member that joins again at a new coordinator seems to be new, and may still have its readers.
    for (const { spot } of claims.filter(
      ({ spot }) => isMidway || [...spot.readers].some((one) => one.isAdopted && isPresumed(one)),
    ))
      for (const nodeId of new Set(Array.from(spot.readers, (one) => one.nodeId))) adopt(spot, nodeId)
  }

  /** Returns the claims that the member had. They last while it is only disconnected, since it may read on. */
  departed(fact: Seen<'departed'>): readonly Claim[] {
    const { claims = [] } = this.#members.get(memberKey(fact)) ?? {}
    release(claims, fact)
    if (fact.how !== 'disconnected') this.#members.delete(memberKey(fact))
    else if (claims[0]) claims[0].member!.connection = ''
    return claims
  }

  lookedUp(fact: Seen<'looked-up'>): void {
    const { topic, partition, groupId, offset, atMs } = fact
    const spot = this.#spotOf(fact)
    const claim =
      spot.claims.get(groupId) ??
      put({ topic, partition, groupId, member: undefined, sinceMs: 0, lookUp: undefined, readers: [], spot })
    const isOfMember = claim.member?.connection === connectionKey(fact)
    // A gauge of the lag may have the member's client id.
    if (claim.member && !isOfMember && fact.isRepeat) return
    claim.lookUp = { offset, atMs }
    if (!isOfMember || fact.isRepeat) return
    claim.sinceMs = atMs
    claim.resetMs = offset < 0 ? atMs : undefined
  }

  /**
   * Returns whether a member without a commit jumps to the end after a rebalance, and that end is its position. It drops
   * what it has fetched ahead, and the answer to a Fetch that was still waiting.
   */
  beginsAnew(fact: Seen<'listed'>): boolean {
    const reader = this.#connections.get(connectionKey(fact))?.readers.get(partitionKey(fact))
    if (reader === undefined) return false
    const claims = claimsOf(reader)
    const isReset = claims.every(({ resetMs }) => resetMs !== undefined && fact.atMs - resetMs <= START_MS)
    if (claims.length === 1) claims[0]!.resetMs = undefined
    if (!isReset || !fact.isEnd || fact.offset !== fact.was || reader.position === reader.start) return false
    for (const claim of claims) claim.lookUp = { offset: -1, atMs: fact.atMs }
    return claims.length > 0
  }

  /** Returns the new reader, and the claims that it may serve as they were before. */
  began(fact: Seen<'began'>, newLeaderMs: number): { readonly reader: Reader; readonly claims: readonly Claim[] } {
    const fetcher = this.#fetcherOf(fact)
    fetcher.software = fact.software
    const former = fetcher.readers.get(partitionKey(fact))
    const reader = this.#open(fact, fact.offset)
    return { reader, claims: matchStart(reader, former, fact, newLeaderMs) }
  }

  received(fact: Seen<'received' | 'repeated'>): Reader {
    const known = this.#fetcherOf(fact).readers.get(partitionKey(fact))
    const reader = known ?? this.#open(fact, fact.start)
    if (known === undefined) adopt(reader.spot, reader.nodeId)
    advance(reader, fact.end)
    return reader
  }

  committed(fact: Seen<'committed'>): void {
    const spot = this.#spots.get(spotKey(fact))
    if (spot !== undefined) matchCommit(spot, fact.groupId, fact.offset)
  }

  /** Returns since when the client of a commit has had its partition. An administrator has not had it before. */
  ownedSinceMs(fact: Seen<'committed'>): number | undefined {
    const { groupId, memberId, transactionalId, atMs } = fact
    // A producer commits for a consumer, and has another client id.
    if (transactionalId !== undefined) return undefined
    const spot = this.#spots.get(spotKey(fact))
    const claim = spot?.claims.get(groupId)
    if (memberId !== '') return (claim?.member === this.#members.get(memberKey(fact)) && claim?.sinceMs) || undefined
    const isReading = [...(spot?.readers ?? [])].some(({ groupIds }) => groupIds.includes(groupId))
    return isReading || (!claim?.member && claim?.readers.length) ? undefined : atMs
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
    const [spot, fetcher] = [this.#spotOf(place), this.#fetcherOf(place)]
    return open(spot, fetcher, partitionKey(place), place.nodeId, start)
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

  #spotOf(place: Omit<Place, 'nodeId'>): Spot {
    const key = spotKey(place)
    return this.#spots.get(key) ?? this.#spots.set(key, { claims: new Map(), readers: new Set() }).get(key)!
  }
}
