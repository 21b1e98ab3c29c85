// The rules by which a reader is matched with a group. A member claims the partitions that it is assigned, under its
// client id and host. Among the claims of one client id, the connection and the offset decide. Only this file
// changes which readers a claim has, and the groups and the proof of a reader.
import type { OfPartition } from '../../protocol/journal.ts'
import type { Seen } from './merge.ts'

const MAX_CLAIMS = 50
/** A consumer that is no member fetches within this time after it has looked its commit up. */
const LOOK_UP_MS = 10_000
/** A member that has not fetched within this time is paused or hangs. */
export const START_MS = 5000
/** A consumer that ends closes its connections within this time. */
const CLOSING_MS = 1000

/** A connection that fetches. */
export interface Fetcher {
  readonly key: string
  readonly number: number
  /** Any program with its library may have that client id. */
  readonly hasDefaultId: boolean
  software: string | undefined
  /** By partition. */
  readonly readers: Map<string, Reader>
  /** Whether it is known to read for a group: `certain` if a member has used it, or has committed what it got. */
  proof: 'none' | 'likely' | 'certain'
  /** When it has closed, if its members have stayed. An ad-hoc consumer does that. */
  outlivedMs: number | undefined
}

/** One connection's reading of one partition. */
export interface Reader {
  readonly nodeId: number
  /** The groups that it may belong to. Later facts remove some. */
  groupIds: readonly string[]
  readonly start: number
  position: number
  isOpen: boolean
  readonly spot: Spot
  readonly fetcher: Fetcher
  /** Set if a journal has lost its start or the assignments before it. Members that are heard later may be its own. */
  isAdopted: boolean
  /** The member that it has served, from when that lost the partition until it serves a claim again. */
  formerOwner?: Member | undefined
}

export interface Claim extends OfPartition {
  readonly groupId: string
  /** Undefined for a consumer that chooses its partitions itself. */
  readonly member: Member | undefined
  /** When the member got the partition, or last asked where to begin. It is 0 if the journals do not reach back so far. */
  sinceMs: number
  /** The commit that the client has looked up and not yet read from. */
  lookUp: { readonly offset: number; readonly atMs: number } | undefined
  /** When its member has found no commit after an assignment, until it has chosen where to begin. */
  resetMs?: number | undefined
  /** The last commit of its member. */
  commit?: number
  /** The readers that may serve it, of which only the last ones are kept when they have closed. */
  readers: Reader[]
  readonly spot: Spot
}

export interface Member {
  /** Empty while it is disconnected. */
  connection: string
  readonly software: string | undefined
  claims: Claim[]
}

/** What the connections with one client id and host have to do with one partition. */
export interface Spot {
  readonly claims: Map<string, Claim>
  readonly readers: Set<Reader>
}

export const isPresumed = ({ groupIds, fetcher: { proof, outlivedMs } }: Reader): boolean =>
  groupIds.length > 0 && proof !== 'certain' && (proof === 'none' || outlivedMs !== undefined)

export const claimsOf = ({ groupIds, spot }: Reader): Claim[] => groupIds.flatMap((id) => spot.claims.get(id) ?? [])

/** Some libraries name themselves only on their first connection. */
const fitsSoftware = ({ member }: Claim, { software }: Fetcher): boolean =>
  member?.software === undefined || software === undefined || member.software === software

export function put(claim: Claim): Claim {
  const { claims } = claim.spot
  if (!claims.delete(claim.groupId) && claims.size === MAX_CLAIMS) claims.delete(claims.keys().next().value!)
  claims.set(claim.groupId, claim)
  return claim
}

export function withdraw(claim: Claim): void {
  if (claim.spot.claims.get(claim.groupId) === claim) claim.spot.claims.delete(claim.groupId)
  for (const reader of claim.readers)
    if (reader.groupIds.length === 1 && reader.groupIds[0] === claim.groupId) reader.formerOwner = claim.member
}

/** Withdraws the claims of a member that has departed, unless it is only disconnected and reads on. */
export function release(claims: readonly Claim[], { how, atMs }: Seen<'departed'>): void {
  for (const { fetcher } of claims.flatMap(({ readers }) => readers))
    if (atMs - (fetcher.outlivedMs ?? atMs) <= CLOSING_MS) fetcher.outlivedMs = undefined
  const isRead = (claim: Claim) => claim.readers.some(({ isOpen }) => isOpen)
  for (const claim of claims) if (how !== 'disconnected' || !isRead(claim)) withdraw(claim)
  // A removed member that was about to begin does so, since it learns of its removal only with a heartbeat.
  for (const claim of how === 'expelled' ? claims : [])
    if (claim.lookUp && claim.member?.connection && !isRead(claim) && !claim.spot.claims.has(claim.groupId))
      put({ ...claim, member: undefined, lookUp: { ...claim.lookUp, atMs } })
}

/** Whether a claim may be of a reader's consumer. One that joins again has a new member id on the same connection. */
const mayResume = ({ formerOwner }: Reader, { member }: Claim): boolean =>
  formerOwner === undefined ||
  formerOwner === member ||
  (formerOwner.connection !== '' && formerOwner.connection === member?.connection)

/** Returns a reader without a group, which replaces the connection's former one of that partition. */
export function open(spot: Spot, fetcher: Fetcher, partitionKey: string, nodeId: number, start: number): Reader {
  const former = fetcher.readers.get(partitionKey)
  if (former !== undefined) close(former)
  const reader = { nodeId, groupIds: [], start, position: start, isOpen: true, isAdopted: false, spot, fetcher }
  fetcher.readers.set(partitionKey, reader)
  if (spot.readers.size < MAX_CLAIMS) spot.readers.add(reader)
  return reader
}

function close(reader: Reader): void {
  reader.isOpen = false
  reader.spot.readers.delete(reader)
}

export function disconnect(fetcher: Fetcher, atMs: number | undefined): void {
  for (const reader of fetcher.readers.values()) {
    const staying = claimsOf(reader).filter(({ member, readers }) => member?.connection && readers.includes(reader))
    if (staying.length > 0 && staying.length === reader.groupIds.length) fetcher.outlivedMs = atMs
    close(reader)
  }
}

/** Gives a new reader the claims that it may serve, and returns them as they were before. */
export function matchStart(
  reader: Reader,
  former: Reader | undefined,
  fact: Seen<'began'>,
  newLeaderMs: number,
): Claim[] {
  const { fetcher, spot, nodeId } = reader
  const claims = candidates(reader, former, fact, newLeaderMs)
  weigh(fetcher, claims, fact)
  reader.isAdopted = claims.some(({ member, sinceMs }) => member && sinceMs === 0 && member.connection !== fetcher.key)
  const before = claims.map((claim) => ({ ...claim }))
  for (const claim of claims) claim.readers = [...claim.readers.filter(({ isOpen }) => isOpen), reader]
  narrow(reader, claims.length > 0 || !former ? claims.map(({ groupId }) => groupId) : former.groupIds)
  const free = freeClaims(spot, nodeId)
  for (const claim of spot.claims.values()) if (!free.includes(claim)) claim.lookUp = undefined
  for (const claim of claims) claim.resetMs = undefined
  return before
}

/** Moves a reader past the records that it has received. */
export function advance(reader: Reader, position: number): void {
  reader.position = position
  // A member that gets a partition back may read on without a new start.
  const claim = reader.groupIds.length === 1 ? reader.spot.claims.get(reader.groupIds[0]!) : undefined
  if (claim?.readers.includes(reader)) claim.lookUp = undefined
  else if (claim?.readers.length === 0 && mayResume(reader, claim)) claim.readers = [reader]
  if (claim?.readers.includes(reader)) reader.formerOwner = undefined
}

/** A group commits what it has received. That confirms its readers, and may single out one whose group was in doubt. */
export function matchCommit(spot: Spot, groupId: string, offset: number): void {
  const claim = spot.claims.get(groupId)
  if (claim?.member) Object.assign(claim, { commit: offset, resetMs: undefined })
  const ofGroup = [...spot.readers].filter(({ groupIds }) => groupIds.includes(groupId))
  confirm(claim, ofGroup, offset)
  const only = singledOut(spot, claim, ofGroup, offset)
  if (only === undefined) return
  narrow(only, [groupId])
  only.isAdopted = false
  only.fetcher.proof = 'certain'
}

const hasCome = ({ start, position }: Reader, offset: number): boolean => start <= offset && offset <= position

/** The readers that have received the committed record are certain, unless they outnumber their groups. */
function confirm(claim: Claim | undefined, ofGroup: readonly Reader[], offset: number): void {
  const come = [...new Set([...ofGroup, ...(claim?.readers ?? [])])].filter(
    (one) => hasCome(one, offset) && one.start < offset && (one.isOpen || !one.fetcher.hasDefaultId),
  )
  for (const { fetcher, groupIds } of come) if (come.length <= groupIds.length) fetcher.proof = 'certain'
  // A consumer that has joined again on another connection may have kept its reader.
  if (claim?.readers.length === 0 && come.length === 1 && come[0]!.formerOwner) claim.readers = come
}

/** Returns the only reader that has come as far as a commit, if the group's reader was not known. */
function singledOut(
  spot: Spot,
  claim: Claim | undefined,
  ofGroup: readonly Reader[],
  offset: number,
): Reader | undefined {
  if (ofGroup.length > 0 && ofGroup.every(({ groupIds }) => groupIds.length === 1)) return undefined
  // The journal may have forgotten the assignment of a reader that seems to be in no group.
  const possible = ofGroup.length > 0 ? ofGroup : [...spot.readers].filter(({ groupIds }) => !groupIds[0])
  const [only, other] = possible.filter((one) => hasCome(one, offset))
  if (only === undefined || other !== undefined || only.start === offset) return undefined
  // A group can commit its first position before it has a reader.
  const lacksReader = claim?.member !== undefined && freeClaims(spot, only.nodeId).includes(claim)
  const { offset: lookedUp = -1 } = claim?.lookUp ?? {}
  const hasReadOn = only.start <= lookedUp && lookedUp < offset
  return lacksReader && (ofGroup.length > 0 || (only.fetcher.hasDefaultId && !hasReadOn)) ? undefined : only
}

/**
 * Returns the claims of the first of these kinds that has any.
 * @param newLeaderMs when the partition's leader last changed
 */
function candidates(reader: Reader, former: Reader | undefined, fact: Seen<'began'>, newLeaderMs: number): Claim[] {
  const ofConnection = (former?.groupIds.length ? former : firstOfGroup(reader.fetcher.readers))?.groupIds ?? []
  const free = freeClaims(reader.spot, reader.nodeId).filter((claim) => fitsSoftware(claim, reader.fetcher))
  const own = free.filter(
    ({ groupId, member }) => ofConnection.includes(groupId) || member?.connection === reader.fetcher.key,
  )
  const ofMembers = free.filter(({ member }) => member?.connection)
  const fitting = (claims: Claim[]) =>
    claims.filter((claim) => fitsOffset(claim, fact) || isAnywhere(claim, newLeaderMs))
  const isCurrent = ({ member, lookUp }: Claim) => !member && fact.atMs - (lookUp?.atMs ?? fact.atMs) <= LOOK_UP_MS
  const kinds = [fitting(own), own, fitting(ofMembers), fitting(free.filter(isCurrent)), ofMembers]
  return kinds.find((claims) => claims.length > 0) ?? []
}

/** Weighs whether a start is that of a consumer with one of these claims, and not of another program with its id. */
function weigh(fetcher: Fetcher, claims: readonly Claim[], fact: Seen<'began'>): void {
  const { atMs, offset, nodeId, hasTraffic } = fact
  const earlier = claims.flatMap(({ readers }) => readers).filter((one) => one.fetcher.proof !== 'none')
  // Some libraries close the connection to a former leader.
  for (const one of earlier) if (one.position === offset && one.nodeId !== nodeId) one.fetcher.outlivedMs = undefined
  // The reader of another group may have taken the place of a closed one.
  const continues = earlier.some(
    (one) => one.position === offset || (one.start === offset && one.isOpen && one.groupIds.length > 1),
  )
  const isExpected = ({ sinceMs, lookUp }: Claim) =>
    continues || atMs - Math.max(sinceMs, lookUp?.atMs ?? 0) <= START_MS
  if (claims.some(({ member }) => member?.connection === fetcher.key)) fetcher.proof = 'certain'
  // Without traffic, no commit could end the doubt.
  else if (!hasTraffic) fetcher.proof = 'certain'
  else if (fetcher.proof === 'none' && claims.some((one) => !fetcher.hasDefaultId || isExpected(one)))
    fetcher.proof = 'likely'
}

/** Gives the open readers that no start has matched to the members that have no such reader at their broker. */
export function adopt(spot: Spot, nodeId: number): void {
  const here = [...spot.readers].filter((one) => one.nodeId === nodeId)
  const orphans = here.filter(({ groupIds, isAdopted }) => isAdopted || groupIds.length === 0)
  for (const claim of spot.claims.values()) claim.readers = claim.readers.filter((one) => !orphans.includes(one))
  const free = freeClaims(spot, nodeId).filter(({ member }) => member?.connection)
  const fitting = orphans.filter(({ fetcher }) => free.some((claim) => fitsSoftware(claim, fetcher)))
  for (const reader of fitting) {
    const { fetcher } = reader
    const claims = free.filter((claim) => fitsSoftware(claim, fetcher))
    for (const claim of claims) claim.readers = [...claim.readers, reader]
    const hasMoreGroups = claims.length > Math.max(1, reader.groupIds.length)
    Object.assign(reader, { isAdopted: true, groupIds: claims.map(({ groupId }) => groupId).sort() })
    const isPlain = !fetcher.hasDefaultId && fitting.length <= claims.length
    if (fetcher.proof !== 'certain' || hasMoreGroups) fetcher.proof = isPlain ? 'likely' : 'none'
  }
}

/** Returns the connections that read beside this one. No two of them are of one group. */
export function rivalsOf(reader: Reader): number[] {
  const serves = (one: Reader) => one.groupIds.every((id) => one.spot.claims.get(id)?.readers.includes(one))
  const rivals = [...reader.spot.readers].filter((one) => one !== reader && one.nodeId === reader.nodeId)
  return serves(reader)
    ? rivals.filter((one) => one.groupIds[0] && serves(one)).map(({ fetcher }) => fetcher.number)
    : []
}

function firstOfGroup(readers: Map<string, Reader>): Reader | undefined {
  for (const reader of readers.values()) if (reader.groupIds.length > 0) return reader
  return undefined
}

/**
 * Returns the claims that still lack a reader. Two readers that may each serve the same two claims leave room for no
 * third. One on a former leader does not count, nor one that is only presumed.
 */
function freeClaims({ claims, readers }: Spot, nodeId: number): Claim[] {
  const mayServe = (reader: Reader, claim: Claim | undefined) =>
    claim?.member?.connection !== '' && claim?.readers.includes(reader)
  const choices = [...readers]
    .filter((one) => one.nodeId === nodeId && !isPresumed(one))
    .map((one) => one.groupIds.filter((id) => mayServe(one, claims.get(id))))
    .filter((ids) => ids.length > 0)
  const isFull = (ids: Set<string>) => choices.filter((other) => other.every((id) => ids.has(id))).length >= ids.size
  const sets = [...choices, choices.flat()].map((ids) => new Set(ids))
  const taken = new Set(sets.filter(isFull).flatMap((ids) => [...ids]))
  return [...claims.values()].filter(({ groupId }) => !taken.has(groupId))
}

/** A member may have begun at a former leader, or before the journals, and so be at any offset. */
const isAnywhere = ({ member, readers, lookUp, sinceMs }: Claim, newLeaderMs: number): boolean =>
  member !== undefined && readers.length === 0 && (lookUp?.atMs ?? sinceMs) <= newLeaderMs

function fitsOffset({ lookUp, commit, readers }: Claim, { offset, logStart, logEnd, isEnd }: Seen<'began'>): boolean {
  if (commit === offset || readers.some(({ position }) => position === offset)) return true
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
  for (const sibling of reader.fetcher.readers.values()) if (isUndecided(sibling)) narrow(sibling, groupIds)
  const rivals = reader.spot.claims.get(groupId)?.readers ?? []
  for (const rival of rivals.includes(reader) ? rivals : [])
    if (rival.nodeId === reader.nodeId && rival.isOpen && isUndecided(rival))
      narrow(
        rival,
        rival.groupIds.filter((id) => id !== groupId),
      )
}
