// The rules by which a reader is matched with a group. A member's assignments are kept under its client id and
// host. Among the assignments of one client id, the connection and the offset decide. Only this file
// changes which readers an assignment has, and the groups and the proof of a reader.
import type { OfPartition } from '../../protocol/journal.ts'
import type { Seen } from './merge.ts'

const MAX_ASSIGNMENTS = 50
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
  readonly clientPartition: ClientPartition
  readonly fetcher: Fetcher
  /** Set if a journal has lost its start or the assignments before it. Members that are heard later may be its own. */
  isAdopted: boolean
  /** The member that it has served, from when that lost the partition until it serves an assignment again. */
  formerOwner?: Member | undefined
}

/** One partition that a consumer of a group is to read. */
export interface Assignment extends OfPartition {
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
  readonly clientPartition: ClientPartition
}

export interface Member {
  /** Empty while it is disconnected. */
  connection: string
  readonly software: string | undefined
  assignments: Assignment[]
}

/** What the connections with one client id and host have to do with one partition. */
export interface ClientPartition {
  readonly assignments: Map<string, Assignment>
  readonly readers: Set<Reader>
}

export const isPresumed = ({ groupIds, fetcher: { proof, outlivedMs } }: Reader): boolean =>
  groupIds.length > 0 && proof !== 'certain' && (proof === 'none' || outlivedMs !== undefined)

export const assignmentsOf = ({ groupIds, clientPartition }: Reader): Assignment[] =>
  groupIds.flatMap((id) => clientPartition.assignments.get(id) ?? [])

/** Some libraries name themselves only on their first connection. */
const fitsSoftware = ({ member }: Assignment, { software }: Fetcher): boolean =>
  member?.software === undefined || software === undefined || member.software === software

export function put(assignment: Assignment): Assignment {
  const { assignments } = assignment.clientPartition
  if (!assignments.delete(assignment.groupId) && assignments.size === MAX_ASSIGNMENTS)
    assignments.delete(assignments.keys().next().value!)
  assignments.set(assignment.groupId, assignment)
  return assignment
}

export function withdraw(assignment: Assignment): void {
  if (assignment.clientPartition.assignments.get(assignment.groupId) === assignment)
    assignment.clientPartition.assignments.delete(assignment.groupId)
  for (const reader of assignment.readers)
    if (reader.groupIds.length === 1 && reader.groupIds[0] === assignment.groupId)
      reader.formerOwner = assignment.member
}

/** Withdraws the assignments of a member that has departed, unless it is only disconnected and reads on. */
export function release(assignments: readonly Assignment[], { how, atMs }: Seen<'departed'>): void {
  for (const { fetcher } of assignments.flatMap(({ readers }) => readers))
    if (atMs - (fetcher.outlivedMs ?? atMs) <= CLOSING_MS) fetcher.outlivedMs = undefined
  const isRead = (assignment: Assignment) => assignment.readers.some(({ isOpen }) => isOpen)
  for (const assignment of assignments) if (how !== 'disconnected' || !isRead(assignment)) withdraw(assignment)
  // A removed member that was about to begin does so, since it learns of its removal only with a heartbeat.
  for (const assignment of how === 'expelled' ? assignments : [])
    if (
      assignment.lookUp &&
      assignment.member?.connection &&
      !isRead(assignment) &&
      !assignment.clientPartition.assignments.has(assignment.groupId)
    )
      put({ ...assignment, member: undefined, lookUp: { ...assignment.lookUp, atMs } })
}

/** Whether an assignment may be of a reader's consumer. One that joins again has a new member id on the same connection. */
const mayResume = ({ formerOwner }: Reader, { member }: Assignment): boolean =>
  formerOwner === undefined ||
  formerOwner === member ||
  (formerOwner.connection !== '' && formerOwner.connection === member?.connection)

/** Returns a reader without a group, which replaces the connection's former one of that partition. */
export function open(
  clientPartition: ClientPartition,
  fetcher: Fetcher,
  key: string,
  nodeId: number,
  start: number,
): Reader {
  const former = fetcher.readers.get(key)
  if (former !== undefined) close(former)
  const reader = {
    nodeId,
    groupIds: [],
    start,
    position: start,
    isOpen: true,
    isAdopted: false,
    clientPartition,
    fetcher,
  }
  fetcher.readers.set(key, reader)
  if (clientPartition.readers.size < MAX_ASSIGNMENTS) clientPartition.readers.add(reader)
  return reader
}

function close(reader: Reader): void {
  reader.isOpen = false
  reader.clientPartition.readers.delete(reader)
}

export function disconnect(fetcher: Fetcher, atMs: number | undefined): void {
  for (const reader of fetcher.readers.values()) {
    const staying = assignmentsOf(reader).filter(
      ({ member, readers }) => member?.connection && readers.includes(reader),
    )
    if (staying.length > 0 && staying.length === reader.groupIds.length) fetcher.outlivedMs = atMs
    close(reader)
  }
}

/** Gives a new reader the assignments that it may serve, and returns them as they were before. */
export function matchStart(
  reader: Reader,
  former: Reader | undefined,
  fact: Seen<'began'>,
  newLeaderMs: number,
): Assignment[] {
  const { fetcher, clientPartition, nodeId } = reader
  const assignments = candidates(reader, former, fact, newLeaderMs)
  weigh(fetcher, assignments, fact)
  reader.isAdopted = assignments.some(
    ({ member, sinceMs }) => member && sinceMs === 0 && member.connection !== fetcher.key,
  )
  const before = assignments.map((assignment) => ({ ...assignment }))
  for (const assignment of assignments)
    assignment.readers = [...assignment.readers.filter(({ isOpen }) => isOpen), reader]
  narrow(reader, assignments.length > 0 || !former ? assignments.map(({ groupId }) => groupId) : former.groupIds)
  const free = freeAssignments(clientPartition, nodeId)
  for (const assignment of clientPartition.assignments.values())
    if (!free.includes(assignment)) assignment.lookUp = undefined
  for (const assignment of assignments) assignment.resetMs = undefined
  return before
}

/** Moves a reader past the records that it has received. */
export function advance(reader: Reader, position: number): void {
  reader.position = position
  // A member that gets a partition back may read on without a new start.
  const assignment =
    reader.groupIds.length === 1 ? reader.clientPartition.assignments.get(reader.groupIds[0]!) : undefined
  if (assignment?.readers.includes(reader)) assignment.lookUp = undefined
  else if (assignment?.readers.length === 0 && mayResume(reader, assignment)) assignment.readers = [reader]
  if (assignment?.readers.includes(reader)) reader.formerOwner = undefined
}

/** A group commits what it has received. That confirms its readers, and may single out one whose group was in doubt. */
export function matchCommit(clientPartition: ClientPartition, groupId: string, offset: number): void {
  const assignment = clientPartition.assignments.get(groupId)
  if (assignment?.member) Object.assign(assignment, { commit: offset, resetMs: undefined })
  const ofGroup = [...clientPartition.readers].filter(({ groupIds }) => groupIds.includes(groupId))
  confirm(assignment, ofGroup, offset)
  const only = singledOut(clientPartition, assignment, ofGroup, offset)
  if (only === undefined) return
  narrow(only, [groupId])
  only.isAdopted = false
  only.fetcher.proof = 'certain'
}

const hasCome = ({ start, position }: Reader, offset: number): boolean => start <= offset && offset <= position

/** The readers that have received the committed record are certain, unless they outnumber their groups. */
function confirm(assignment: Assignment | undefined, ofGroup: readonly Reader[], offset: number): void {
  const come = [...new Set([...ofGroup, ...(assignment?.readers ?? [])])].filter(
    (one) => hasCome(one, offset) && one.start < offset && (one.isOpen || !one.fetcher.hasDefaultId),
  )
  for (const { fetcher, groupIds } of come) if (come.length <= groupIds.length) fetcher.proof = 'certain'
  // A consumer that has joined again on another connection may have kept its reader.
  if (assignment?.readers.length === 0 && come.length === 1 && come[0]!.formerOwner) assignment.readers = come
}

/** Returns the only reader that has come as far as a commit, if the group's reader was not known. */
function singledOut(
  clientPartition: ClientPartition,
  assignment: Assignment | undefined,
  ofGroup: readonly Reader[],
  offset: number,
): Reader | undefined {
  if (ofGroup.length > 0 && ofGroup.every(({ groupIds }) => groupIds.length === 1)) return undefined
  // The journal may have forgotten the assignment of a reader that seems to be in no group.
  const possible = ofGroup.length > 0 ? ofGroup : [...clientPartition.readers].filter(({ groupIds }) => !groupIds[0])
  const [only, other] = possible.filter((one) => hasCome(one, offset))
  if (only === undefined || other !== undefined || only.start === offset) return undefined
  // A group can commit its first position before it has a reader.
  const lacksReader =
    assignment?.member !== undefined && freeAssignments(clientPartition, only.nodeId).includes(assignment)
  const { offset: lookedUp = -1 } = assignment?.lookUp ?? {}
  const hasReadOn = only.start <= lookedUp && lookedUp < offset
  return lacksReader && (ofGroup.length > 0 || (only.fetcher.hasDefaultId && !hasReadOn)) ? undefined : only
}

/**
 * Returns the assignments of the first of these kinds that has any.
 * @param newLeaderMs when the partition's leader last changed
 */
function candidates(
  reader: Reader,
  former: Reader | undefined,
  fact: Seen<'began'>,
  newLeaderMs: number,
): Assignment[] {
  const ofConnection = (former?.groupIds.length ? former : firstOfGroup(reader.fetcher.readers))?.groupIds ?? []
  const free = freeAssignments(reader.clientPartition, reader.nodeId).filter((assignment) =>
    fitsSoftware(assignment, reader.fetcher),
  )
  const own = free.filter(
    ({ groupId, member }) => ofConnection.includes(groupId) || member?.connection === reader.fetcher.key,
  )
  const ofMembers = free.filter(({ member }) => member?.connection)
  const fitting = (assignments: Assignment[]) =>
    assignments.filter((assignment) => fitsOffset(assignment, fact) || isAnywhere(assignment, newLeaderMs))
  const isCurrent = ({ member, lookUp }: Assignment) => !member && fact.atMs - (lookUp?.atMs ?? fact.atMs) <= LOOK_UP_MS
  const kinds = [fitting(own), own, fitting(ofMembers), fitting(free.filter(isCurrent)), ofMembers]
  return kinds.find((assignments) => assignments.length > 0) ?? []
}

/** Weighs whether a start is that of a consumer with one of these assignments, and not of another program with its id. */
function weigh(fetcher: Fetcher, assignments: readonly Assignment[], fact: Seen<'began'>): void {
  const { atMs, offset, nodeId, hasTraffic } = fact
  const earlier = assignments.flatMap(({ readers }) => readers).filter((one) => one.fetcher.proof !== 'none')
  // Some libraries close the connection to a former leader.
  for (const one of earlier) if (one.position === offset && one.nodeId !== nodeId) one.fetcher.outlivedMs = undefined
  // The reader of another group may have taken the place of a closed one.
  const continues = earlier.some(
    (one) => one.position === offset || (one.start === offset && one.isOpen && one.groupIds.length > 1),
  )
  const isExpected = ({ sinceMs, lookUp }: Assignment) =>
    continues || atMs - Math.max(sinceMs, lookUp?.atMs ?? 0) <= START_MS
  if (assignments.some(({ member }) => member?.connection === fetcher.key)) fetcher.proof = 'certain'
  // Without traffic, no commit could end the doubt.
  else if (!hasTraffic) fetcher.proof = 'certain'
  else if (fetcher.proof === 'none' && assignments.some((one) => !fetcher.hasDefaultId || isExpected(one)))
    fetcher.proof = 'likely'
}

/** Gives the open readers that no start has matched to the members that have no such reader at their broker. */
export function adopt(clientPartition: ClientPartition, nodeId: number): void {
  const here = [...clientPartition.readers].filter((one) => one.nodeId === nodeId)
  const orphans = here.filter(({ groupIds, isAdopted }) => isAdopted || groupIds.length === 0)
  for (const assignment of clientPartition.assignments.values())
    assignment.readers = assignment.readers.filter((one) => !orphans.includes(one))
  const free = freeAssignments(clientPartition, nodeId).filter(({ member }) => member?.connection)
  const fitting = orphans.filter(({ fetcher }) => free.some((assignment) => fitsSoftware(assignment, fetcher)))
  for (const reader of fitting) {
    const { fetcher } = reader
    const assignments = free.filter((assignment) => fitsSoftware(assignment, fetcher))
    for (const assignment of assignments) assignment.readers = [...assignment.readers, reader]
    const hasMoreGroups = assignments.length > Math.max(1, reader.groupIds.length)
    Object.assign(reader, { isAdopted: true, groupIds: assignments.map(({ groupId }) => groupId).sort() })
    const isPlain = !fetcher.hasDefaultId && fitting.length <= assignments.length
    if (fetcher.proof !== 'certain' || hasMoreGroups) fetcher.proof = isPlain ? 'likely' : 'none'
  }
}

/** Returns the connections that read beside this one. No two of them are of one group. */
export function rivalsOf(reader: Reader): number[] {
  const serves = (one: Reader) =>
    one.groupIds.every((id) => one.clientPartition.assignments.get(id)?.readers.includes(one))
  const rivals = [...reader.clientPartition.readers].filter((one) => one !== reader && one.nodeId === reader.nodeId)
  return serves(reader)
    ? rivals.filter((one) => one.groupIds[0] && serves(one)).map(({ fetcher }) => fetcher.number)
    : []
}

function firstOfGroup(readers: Map<string, Reader>): Reader | undefined {
  for (const reader of readers.values()) if (reader.groupIds.length > 0) return reader
  return undefined
}

/**
 * Returns the assignments that still lack a reader. Two readers that may each serve the same two leave room for no
 * third. One on a former leader does not count, nor one that is only presumed.
 */
function freeAssignments({ assignments, readers }: ClientPartition, nodeId: number): Assignment[] {
  const mayServe = (reader: Reader, assignment: Assignment | undefined) =>
    assignment?.member?.connection !== '' && assignment?.readers.includes(reader)
  const choices = [...readers]
    .filter((one) => one.nodeId === nodeId && !isPresumed(one))
    .map((one) => one.groupIds.filter((id) => mayServe(one, assignments.get(id))))
    .filter((ids) => ids.length > 0)
  const isFull = (ids: Set<string>) => choices.filter((other) => other.every((id) => ids.has(id))).length >= ids.size
  const sets = [...choices, choices.flat()].map((ids) => new Set(ids))
  const taken = new Set(sets.filter(isFull).flatMap((ids) => [...ids]))
  return [...assignments.values()].filter(({ groupId }) => !taken.has(groupId))
}

/** A member may have begun at a former leader, or before the journals, and so be at any offset. */
const isAnywhere = ({ member, readers, lookUp, sinceMs }: Assignment, newLeaderMs: number): boolean =>
  member !== undefined && readers.length === 0 && (lookUp?.atMs ?? sinceMs) <= newLeaderMs

function fitsOffset(
  { lookUp, commit, readers }: Assignment,
  { offset, logStart, logEnd, isEnd }: Seen<'began'>,
): boolean {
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
  const rivals = reader.clientPartition.assignments.get(groupId)?.readers ?? []
  for (const rival of rivals.includes(reader) ? rivals : [])
    if (rival.nodeId === reader.nodeId && rival.isOpen && isUndecided(rival))
      narrow(
        rival,
        rival.groupIds.filter((id) => id !== groupId),
      )
}
