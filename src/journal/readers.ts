// Finds the group of a Fetch, which names none. A member claims the partitions that it is assigned, under its client id
// and host. Among the claims of one client id, the connection and the offset decide.
import type { OfClient, OfPartition } from '../../protocol/journal.ts'
import { BoundedMap } from '../base/bounded.ts'
import { fitToHeap } from '../base/system/heap.ts'
import { clientKey } from '../clients/identity.ts'
import type { Seen } from './merge.ts'

const MAX_TRACKED = 50_000
const MAX_CLAIMS = 50
/** A consumer that is no member fetches within this time after it has looked its commit up. */
const LOOK_UP_MS = 10_000

type Place = OfClient & OfPartition & { readonly nodeId: number }

/** One connection's reading of one partition. */
export interface Reader {
  readonly nodeId: number
  /** The groups that it may belong to. Later facts remove some. */
  groupIds: readonly string[]
  readonly start: number
  position: number
  isOpen: boolean
  readonly spot: Spot
  /** All readers of its connection, by partition. */
  readonly siblings: Map<string, Reader>
}

export interface Claim extends OfPartition {
  readonly groupId: string
  /** Undefined for a consumer that chooses its partitions itself. */
  readonly member: Member | undefined
  /** The commit that the client has looked up and not yet read from. */
  lookUp: { readonly offset: number; readonly atMs: number } | undefined
  /** The readers that may serve it, of which only the last ones are kept when they have closed. */
  readers: Reader[]
  readonly spot: Spot
}

interface Member {
  connection: string
  claims: Claim[]
}

/** What the connections with one client id and host have to do with one partition. */
interface Spot {
  readonly claims: Map<string, Claim>
  readonly readers: Set<Reader>
}

export const connectionKey = ({ nodeId, connection }: { nodeId: number; connection: number }): string =>
  `${nodeId} ${connection}`
const partitionKey = ({ topic, partition }: OfPartition): string => `${topic} ${partition}`
const spotKey = (place: Omit<Place, 'nodeId'>): string => `${partitionKey(place)} ${clientKey(place)}`
const memberKey = ({ groupId, memberId }: Seen<'assigned' | 'departed'>): string => JSON.stringify([groupId, memberId])

/** Returns a map for what is known of partitions, members or connections. It may be in the heap of a broker. */
export const trackedMap = <Value>() => new BoundedMap<string, Value>(fitToHeap(MAX_TRACKED))

export class Readers {
  readonly #spots = trackedMap<Spot>()
  readonly #members = trackedMap<Member>()
  readonly #connections = trackedMap<Map<string, Reader>>()

  assigned(fact: Seen<'assigned'>): void {
    const { groupId, assignment } = fact
    const member = this.#members.get(memberKey(fact)) ?? { connection: '', claims: [] }
    const claims = assignment.flatMap(({ topic, partitions }) =>
      partitions.map((partition): Claim => {
        const spot = this.#spotOf({ ...fact, topic, partition })
        const known = spot.claims.get(groupId)
        if (known?.member === member) return known
        // The clocks of two brokers may put a look-up before the assignment that it follows.
        const lookUp = known?.member ? undefined : known?.lookUp
        return put({ topic, partition, groupId, member, lookUp, readers: [], spot })
      }),
    )
    const kept = new Set(claims)
    for (const claim of member.claims) if (!kept.has(claim)) withdraw(claim)
    this.#members.set(memberKey(fact), Object.assign(member, { connection: connectionKey(fact), claims }))
  }

  /** Returns the claims that the member had. They last while it is only disconnected, since it may read on. */
  departed(fact: Seen<'departed'>): readonly Claim[] {
    const { claims = [] } = this.#members.get(memberKey(fact)) ?? {}
    const isRead = (claim: Claim) => claim.readers.some(({ isOpen }) => isOpen)
    for (const claim of claims) if (fact.how !== 'disconnected' || !isRead(claim)) withdraw(claim)
    if (fact.how !== 'disconnected') this.#members.delete(memberKey(fact))
    else if (claims[0]) claims[0].member!.connection = ''
    return claims
  }

  lookedUp(fact: Seen<'looked-up'>): void {
    const { topic, partition, groupId, offset, atMs } = fact
    const spot = this.#spotOf(fact)
    const claim =
      spot.claims.get(groupId) ??
      put({ topic, partition, groupId, member: undefined, lookUp: undefined, readers: [], spot })
    claim.lookUp = { offset, atMs }
  }

  /** Returns the new reader, and the claims that it may serve as they were before. */
  began(fact: Seen<'began'>): { readonly reader: Reader; readonly claims: readonly Claim[] } {
    const former = this.#siblingsOf(fact).get(partitionKey(fact))
    const reader = this.#open(fact, fact.offset)
    const claims = candidates(reader, former, fact)
    const before = claims.map((claim) => ({ ...claim }))
    for (const claim of claims) claim.readers = [...claim.readers.filter(({ isOpen }) => isOpen), reader]
    narrow(reader, claims.length > 0 || !former ? claims.map(({ groupId }) => groupId) : former.groupIds)
    const free = freeClaims(reader.spot, reader.nodeId)
    for (const claim of reader.spot.claims.values()) if (!free.includes(claim)) claim.lookUp = undefined
    return { reader, claims: before }
  }

  received(fact: Seen<'received'>): Reader {
    const reader = this.#siblingsOf(fact).get(partitionKey(fact)) ?? this.#open(fact, fact.start)
    reader.position = fact.end
    // A member that gets a partition back may read on without a new start.
    const claim = reader.groupIds.length === 1 ? reader.spot.claims.get(reader.groupIds[0]!) : undefined
    if (claim?.readers.includes(reader)) claim.lookUp = undefined
    else if (claim?.readers.length === 0) claim.readers = [reader]
    return reader
  }

  /** A group commits what it has received. If only one reader has come that far, it is the group's. */
  committed(fact: Seen<'committed'>): void {
    const { groupId, offset } = fact
    const spot = this.#spots.get(spotKey(fact))
    if (spot === undefined) return
    const readers = [...spot.readers]
    const hasCome = ({ start, position }: Reader) => start <= offset && offset <= position
    const ofGroup = readers.filter(({ groupIds }) => groupIds.includes(groupId))
    if (ofGroup.length > 0 && ofGroup.every(({ groupIds }) => groupIds.length === 1)) return
    // The journal may have forgotten the assignment of a reader that seems to be in no group.
    const [only, other] = (ofGroup.length > 0 ? ofGroup : readers.filter(({ groupIds }) => !groupIds[0])).filter(
      hasCome,
    )
    if (only === undefined || other !== undefined || only.start === offset) return
    // A group can commit its first position before it has a reader.
    if (freeClaims(spot, only.nodeId).every((claim) => claim.groupId !== groupId || !claim.member))
      narrow(only, [groupId])
  }

  closed(key: string): void {
    for (const reader of this.#connections.get(key)?.values() ?? []) close(reader)
    this.#connections.delete(key)
  }

  /** Ends the connections of a broker that has started again, and so counts them from the beginning. */
  restarted(nodeId: number): void {
    for (const key of [...this.#connections.keys()]) if (key.startsWith(`${nodeId} `)) this.closed(key)
  }

  #open(place: Place, start: number): Reader {
    const [spot, siblings] = [this.#spotOf(place), this.#siblingsOf(place)]
    const former = siblings.get(partitionKey(place))
    if (former !== undefined) close(former)
    const reader = { nodeId: place.nodeId, groupIds: [], start, position: start, isOpen: true, spot, siblings }
    siblings.set(partitionKey(place), reader)
    if (spot.readers.size < MAX_CLAIMS) spot.readers.add(reader)
    return reader
  }

  #siblingsOf(place: Place): Map<string, Reader> {
    const key = connectionKey(place)
    return this.#connections.get(key) ?? this.#connections.set(key, new Map()).get(key)!
  }

  #spotOf(place: Omit<Place, 'nodeId'>): Spot {
    const key = spotKey(place)
    return this.#spots.get(key) ?? this.#spots.set(key, { claims: new Map(), readers: new Set() }).get(key)!
  }
}

function put(claim: Claim): Claim {
  const { claims } = claim.spot
  if (!claims.delete(claim.groupId) && claims.size === MAX_CLAIMS) claims.delete(claims.keys().next().value!)
  claims.set(claim.groupId, claim)
  return claim
}

function withdraw(claim: Claim): void {
  if (claim.spot.claims.get(claim.groupId) === claim) claim.spot.claims.delete(claim.groupId)
}

function close(reader: Reader): void {
  reader.isOpen = false
  reader.spot.readers.delete(reader)
}

/** Returns the claims of the first of these kinds that has any. */
function candidates(reader: Reader, former: Reader | undefined, fact: Seen<'began'>): Claim[] {
  const ofConnection = (former?.groupIds.length ? former : firstOfGroup(reader.siblings))?.groupIds ?? []
  const free = freeClaims(reader.spot, reader.nodeId)
  const own = free.filter(
    ({ groupId, member }) => ofConnection.includes(groupId) || member?.connection === connectionKey(fact),
  )
  const ofMembers = free.filter(({ member }) => member?.connection)
  const fitting = (claims: Claim[]) => claims.filter((claim) => fitsOffset(claim, fact))
  const isCurrent = ({ member, lookUp }: Claim) => !member && fact.atMs - (lookUp?.atMs ?? fact.atMs) <= LOOK_UP_MS
  const kinds = [fitting(own), own, fitting(ofMembers), fitting(free.filter(isCurrent)), ofMembers]
  return kinds.find((claims) => claims.length > 0) ?? []
}

function firstOfGroup(readers: Map<string, Reader>): Reader | undefined {
  for (const reader of readers.values()) if (reader.groupIds.length > 0) return reader
  return undefined
}

/**
 * Returns the claims that still lack a reader. Two readers that may each serve the same two claims leave room for no
 * third. One on a former leader does not count.
 */
function freeClaims({ claims, readers }: Spot, nodeId: number): Claim[] {
  const mayServe = (reader: Reader, claim: Claim | undefined) =>
    claim?.member?.connection !== '' && claim?.readers.includes(reader)
  const choices = [...readers]
    .filter((one) => one.nodeId === nodeId)
    .map((one) => one.groupIds.filter((id) => mayServe(one, claims.get(id))))
    .filter((ids) => ids.length > 0)
  const isFull = (ids: Set<string>) => choices.filter((other) => other.every((id) => ids.has(id))).length >= ids.size
  const sets = [...choices, choices.flat()].map((ids) => new Set(ids))
  const taken = new Set(sets.filter(isFull).flatMap((ids) => [...ids]))
  return [...claims.values()].filter(({ groupId }) => !taken.has(groupId))
}

function fitsOffset({ lookUp, readers }: Claim, { offset, logStart, logEnd, isEnd }: Seen<'began'>): boolean {
  if (readers.some(({ position }) => position === offset)) return true
  if (lookUp === undefined) return false
  const isValid = logStart <= lookUp.offset && lookUp.offset <= logEnd
  return isValid ? offset === lookUp.offset : offset === logStart || isEnd
}

/** A reader's group is also that of its connection's other readers, and not that of a rival for its partition. */
function narrow(reader: Reader, groupIds: readonly string[]): void {
  const wasCertain = reader.groupIds.length === 1
  reader.groupIds = groupIds.toSorted()
  if (wasCertain || groupIds.length !== 1) return
  const groupId = groupIds[0]!
  const isUndecided = (one: Reader) => one.groupIds.length > 1 && one.groupIds.includes(groupId)
  for (const sibling of reader.siblings.values()) if (isUndecided(sibling)) narrow(sibling, groupIds)
  const rivals = reader.spot.claims.get(groupId)?.readers ?? []
  for (const rival of rivals.includes(reader) ? rivals : [])
    if (rival.nodeId === reader.nodeId && rival.isOpen && isUndecided(rival))
      narrow(
        rival,
        rival.groupIds.filter((id) => id !== groupId),
      )
}
