import type { FactFields } from '../../../protocol/journal.ts'
import { BoundedMap, MAX_TEXT, shortened } from '../../base/bounded.ts'
import { javaHash } from '../../base/hash.ts'
import type { AnyMember } from '../../coordinator/group/any-member.ts'
import type { OpenEntry } from '../../journal/journal.ts'
import type { Commit, Facts, Link, Member, Place } from '../witness/facts.ts'
import { clientOf, type Notebook, softwareOf } from './notebook.ts'

const MAX_MEMBERS = 10_000
const MAX_MEMBERS_OF_CONNECTION = 16
const MAX_OFFSETS = 5000
const MAX_OUTSIDE_COMMITS = 1000
const MAX_LOOK_UPS = 10_000
/** A larger assignment is cut, since it would displace many other events. */
const MAX_PARTITIONS = 2000
const MAX_SUBSCRIBED = 10

export interface Membership {
  /** Returns undefined unless this broker coordinates the group, and the group has that member. */
  memberOf(member: Member): Pick<AnyMember, 'partitions' | 'subscription' | 'groupSize'> | undefined
  partitionCountOf(topic: string): number
}

interface KnownMember {
  /** The number of its last connection. */
  connection: number
  /** A hash of the partitions that were last noted. */
  noted: number | undefined
  /** Counts its noted assignments and its departure. */
  changes: number
  isNew: boolean
}

function whileAssigned(member: KnownMember, open: ReadonlySet<number>): () => boolean {
  const changes = ++member.changes
  return () => member.changes === changes && open.has(member.connection)
}

const placeKey = ({ topicId, index }: Place): string => `${topicId} ${index}`
const commitKey = (place: Place, groupId: string): string => `${placeKey(place)} ${shortened(groupId)}`
const clientInGroup = ({ client }: Link, groupId: string): string => `${client} ${shortened(groupId)}`

/** A member id ends with its random part. The result is a copy, because a slice would keep the whole id in memory. */
const tailOf = (id: string): string => (id.length <= MAX_TEXT ? id : Buffer.from(id.slice(-MAX_TEXT)).toString())

/** Long ids are not kept whole, so that the budget holds. */
const keyOf = ({ groupId, memberId }: Member): string => JSON.stringify([shortened(groupId), tailOf(memberId)])

/** Notes the members of groups with their partitions, and the commits that they look up and make. */
export class GroupNotes implements Facts {
  readonly #notebook: Notebook
  readonly #membership: Membership
  readonly #members: BoundedMap<string, KnownMember>
  readonly #ofLink = new WeakMap<Link, Map<string, Member>>()
  readonly #commits: BoundedMap<string, OpenEntry<'committed'>>
  /** The last commit of each connection that is no member. Several may commit one partition for one group. */
  readonly #outsideCommits: BoundedMap<string, number>
  /** For each partition, the id of the last entry in which a reader has passed over offsets. */
  readonly #jumps: BoundedMap<string, number>
  /**
   * The clients that are members of a group, each with the number of its last assignment. Some look commits up on
   * another connection.
   */
  readonly #rounds: BoundedMap<string, number>
  /** The round in which a client has last looked a commit up, or 0 if it was no member. */
  readonly #lookUps: BoundedMap<string, number>
  #lastRound = 0

  constructor(notebook: Notebook, membership: Membership) {
    this.#notebook = notebook
    this.#membership = membership
    this.#members = notebook.table(MAX_MEMBERS)
    this.#commits = notebook.table(MAX_OFFSETS)
    this.#outsideCommits = notebook.table(MAX_OUTSIDE_COMMITS)
    this.#jumps = notebook.table(MAX_OFFSETS)
    this.#rounds = notebook.table(MAX_MEMBERS)
    this.#lookUps = notebook.table(MAX_LOOK_UPS)
  }

  clear(): void {
    for (const table of [this.#members, this.#commits, this.#outsideCommits, this.#jumps, this.#lookUps]) table.clear()
  }

  heard(link: Link, member: Member, step: 'join' | 'heartbeat', isAccepted: boolean): void {
    // In a full table, an unknown member may only have been dropped from it.
    const isLost = step === 'heartbeat' && this.#members.isFull && !this.#members.has(keyOf(member))
    if (!isAccepted || isLost) return
    const known = this.#meet(link, member, step === 'join')
    if (step === 'heartbeat' && known.noted === undefined && !known.isNew)
      this.#noteAssignment(link, member, known, 'returned')
  }

  assigned(link: Link, member: Member): void {
    const known = this.#meet(link, member, true)
    this.#rounds.set(clientInGroup(link, member.groupId), ++this.#lastRound)
    this.#noteAssignment(link, member, known, known.isNew ? 'joined' : 'rebalanced')
  }

  /** An administrator who removes a static member gives no member id. The coordinator tells of that one. */
  left(link: Link, member: Member): void {
    if (member.memberId !== '') this.#departed(member, link.clientId, 'left')
  }

  expelled(member: Member, clientId: string, reason: string): void {
    this.#departed(member, shortened(clientId), 'expelled', shortened(reason))
  }

  disconnected(link: Link): void {
    for (const [key, { groupId, memberId }] of link.connection.isEndedByClient ? (this.#ofLink.get(link) ?? []) : []) {
      const known = this.#members.get(key)
      if (known?.connection !== link.number) continue
      known.noted = undefined
      this.#notebook.note('rare', { kind: 'departed', groupId, memberId, clientId: link.clientId, how: 'disconnected' })
    }
  }

  /**
   * A member looks a commit up once after each assignment. A gauge of the lag does so again and again, often under the
   * same client id, which must displace nothing.
   */
  lookedUp(link: Link, groupId: string, place: Place, offset: number): void {
    const round = this.#rounds.get(clientInGroup(link, groupId)) ?? 0
    if (link.isTool || !(round > 0 || this.#notebook.hasTraffic)) return
    // The member begins again, or seeks as kafkajs does. Its commits up to here must keep their time.
    const ofCommit = commitKey(place, groupId)
    if (this.#commits.get(ofCommit)?.connection === link.number) this.#commits.delete(ofCommit)
    const key = `${ofCommit} ${link.client}`
    const isRepeat = this.#lookUps.get(key) === round
    this.#lookUps.set(key, round)
    const fact = { groupId, topic: place.topic, partition: place.index, offset, isRepeat: isRepeat || undefined }
    const shelf = isRepeat ? 'tools' : round > 0 ? 'starts' : 'traffic'
    this.#notebook.note(shelf, { kind: 'looked-up', ...clientOf(link), ...fact })
  }

  /** The commits before a seek must not merge with those after it. */
  jumped(place: Place, entryId: number): void {
    this.#jumps.set(placeKey(place), entryId)
  }

  committed(link: Link, place: Place, commit: Commit): void {
    const notebook = this.#notebook
    if (!notebook.hasTraffic) return
    const { groupId, offset, transactionalId } = commit
    const key = commitKey(place, groupId)
    const last = this.#commits.get(key)
    if (this.#repeatsOutside(link, key, commit) && last?.offset === offset) return
    if (last?.connection === link.number && transactionalId === undefined) {
      // Some libraries repeat their commits every few seconds.
      if (last.offset === offset) return
      if (last.offset < offset && last.id > (this.#jumps.get(placeKey(place)) ?? 0) && notebook.extends(last)) {
        last.previous = last.offset
        last.offset = offset
        return
      }
    }
    // A new coordinator may get a member's commit before its next heartbeat.
    const isUnknown = transactionalId === undefined && !this.#members.has(keyOf(commit))
    if (isUnknown && this.#membership.memberOf(commit)) this.heard(link, commit, 'heartbeat', true)
    notebook.use(link)
    const fields = {
      ...commit,
      memberId: tailOf(commit.memberId),
      topic: place.topic,
      partition: place.index,
      previous: undefined,
    }
    const entry = notebook.note('traffic', { kind: 'committed', ...clientOf(link), ...fields, isTool: undefined })
    if (groupId.length <= MAX_TEXT && transactionalId === undefined) this.#commits.set(key, entry)
    else this.#commits.delete(key)
  }

  transaction({ clientId }: Link, transactionalId: string, outcome: 'initialized' | 'committed' | 'aborted'): void {
    if (this.#notebook.hasTraffic)
      this.#notebook.note('traffic', { kind: 'transaction', transactionalId, outcome, clientId })
  }

  #repeatsOutside(link: Link, key: string, { memberId, offset, transactionalId }: Commit): boolean {
    if (memberId !== '' || transactionalId !== undefined) return false
    const ofLink = `${link.number} ${key}`
    const isRepeat = this.#outsideCommits.get(ofLink) === offset
    this.#outsideCommits.set(ofLink, offset)
    return isRepeat
  }

  #meet(link: Link, { groupId, memberId }: Member, isNew: boolean): KnownMember {
    const key = keyOf({ groupId, memberId })
    const known = this.#members.get(key)
    if (known?.connection === link.number) return known
    const member = known ?? { noted: undefined, changes: 0, isNew, connection: 0 }
    member.connection = link.number
    const ofLink = this.#ofLink.get(link) ?? new BoundedMap<string, Member>(MAX_MEMBERS_OF_CONNECTION)
    this.#ofLink.set(link, ofLink.set(key, { groupId, memberId: tailOf(memberId) }))
    this.#members.set(key, member)
    const client = clientInGroup(link, groupId)
    this.#rounds.set(client, this.#rounds.get(client) ?? ++this.#lastRound)
    this.#notebook.use(link)
    return member
  }

  #noteAssignment(link: Link, member: Member, known: KnownMember, cause: FactFields['assigned']['cause']): void {
    const { groupId, memberId } = member
    let [room, omitted] = [MAX_PARTITIONS, 0]
    const found = this.#membership.memberOf(member)
    const assignment = (found?.partitions() ?? []).flatMap(({ topic, partitions }) => {
      const kept = partitions.slice(0, room)
      room -= kept.length
      omitted += partitions.length - kept.length
      return kept.length > 0 ? { topic, partitions: kept.sort((one, other) => one - other) } : []
    })
    const noted = javaHash(JSON.stringify(assignment))
    if (noted === known.noted) return
    Object.assign(known, { noted, isNew: false })
    const fields = { groupId, memberId: tailOf(memberId), cause, assignment, omitted: omitted || undefined }
    const names = found?.subscription()
    const topicOf = (topic: string) => ({
      topic: shortened(topic),
      partitions: this.#membership.partitionCountOf(topic),
    })
    const subscription =
      names && names.length <= MAX_SUBSCRIBED ? { topics: names.map(topicOf), members: found!.groupSize } : undefined
    const client = { ...clientOf(link), software: softwareOf(link), isTool: undefined }
    const holds = whileAssigned(known, this.#notebook.used)
    this.#notebook.note('rare', { kind: 'assigned', ...client, ...fields, subscription }, holds)
  }

  #departed({ groupId, memberId }: Member, clientId: string, how: 'left' | 'expelled', reason?: string): void {
    const key = keyOf({ groupId, memberId })
    const known = this.#members.get(key)
    if (known !== undefined) known.changes++
    this.#members.delete(key)
    this.#notebook.note('rare', {
      kind: 'departed',
      groupId,
      memberId: tailOf(memberId),
      clientId,
      how,
      reason,
    })
  }
}
