import type { FactFields } from '../../../protocol/journal.ts'
import { BoundedMap, MAX_TEXT, shortened } from '../../base/bounded.ts'
import { javaHash } from '../../base/hash.ts'
import type { AnyMember } from '../../coordinator/group/any-member.ts'
import type { OpenEntry } from '../../journal/journal.ts'
import type { Commit, Facts, Link, Member, Place } from '../witness/facts.ts'
import { clientOf, type Notebook } from './notebook.ts'

const MAX_MEMBERS = 10_000
const MAX_MEMBERS_OF_CONNECTION = 16
const MAX_OFFSETS = 5000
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
  isNew: boolean
}

/** A member id ends with its random part. The result is a copy, because a slice would keep the whole id in memory. */
const tailOf = (id: string): string => (id.length <= MAX_TEXT ? id : Buffer.from(id.slice(-MAX_TEXT)).toString())

/** Long ids are not kept whole, so that the budget holds. */
const keyOf = ({ groupId, memberId }: Member): string => JSON.stringify([shortened(groupId), tailOf(memberId)])

/** Notes the members of groups with their partitions, and the commits that they look up and make. */
export class GroupNotes implements Facts {
  readonly #notebook: Notebook
  readonly #membership: Membership
  readonly #onUse: (link: Link) => void
  readonly #members: BoundedMap<string, KnownMember>
  readonly #ofLink = new WeakMap<Link, Map<string, Member>>()
  readonly #commits: BoundedMap<string, OpenEntry<'committed'>>
  /** The clients that are members of a group. Some look commits up on another connection. */
  readonly #clients: BoundedMap<string, true>

  constructor(notebook: Notebook, membership: Membership, onUse: (link: Link) => void) {
    this.#notebook = notebook
    this.#membership = membership
    this.#onUse = onUse
    this.#members = notebook.table(MAX_MEMBERS)
    this.#commits = notebook.table(MAX_OFFSETS)
    this.#clients = notebook.table(MAX_MEMBERS)
  }

  clear(): void {
    this.#members.clear()
    this.#commits.clear()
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

  /** A monitor looks all commits up again and again, which must not displace the rare events. */
  lookedUp(link: Link, groupId: string, { topic, index: partition }: Place, offset: number): void {
    const isOfMember = this.#clients.has(`${link.clientId} ${shortened(groupId)}`)
    if (link.isTool || !(isOfMember || this.#notebook.hasTraffic)) return
    const fact = { kind: 'looked-up', ...clientOf(link), groupId, topic, partition, offset } as const
    this.#notebook.note(isOfMember ? 'starts' : 'traffic', fact)
  }

  committed(link: Link, { topic, topicId, index: partition }: Place, commit: Commit): void {
    const notebook = this.#notebook
    if (!notebook.hasTraffic) return
    const { groupId, offset, transactionalId } = commit
    const key = `${topicId} ${partition} ${shortened(groupId)}`
    const last = this.#commits.get(key)
    if (last?.connection === link.number && transactionalId === undefined) {
      // Some libraries repeat their commits every few seconds.
      if (last.offset === offset) return
      if (last.offset < offset && notebook.extends(last)) {
        last.offset = offset
        return
      }
    }
    this.#onUse(link)
    const fields = { ...commit, memberId: tailOf(commit.memberId), topic, partition }
    const entry = notebook.note('traffic', { kind: 'committed', ...clientOf(link), ...fields, isTool: undefined })
    if (groupId.length <= MAX_TEXT && transactionalId === undefined) this.#commits.set(key, entry)
    else this.#commits.delete(key)
  }

  transaction({ clientId }: Link, transactionalId: string, outcome: 'initialized' | 'committed' | 'aborted'): void {
    if (this.#notebook.hasTraffic)
      this.#notebook.note('traffic', { kind: 'transaction', transactionalId, outcome, clientId })
  }

  #meet(link: Link, { groupId, memberId }: Member, isNew: boolean): KnownMember {
    const key = keyOf({ groupId, memberId })
    const known = this.#members.get(key)
    if (known?.connection === link.number) return known
    const member = { noted: undefined, isNew, ...known, connection: link.number }
    const ofLink = this.#ofLink.get(link) ?? new BoundedMap<string, Member>(MAX_MEMBERS_OF_CONNECTION)
    this.#ofLink.set(link, ofLink.set(key, { groupId, memberId: tailOf(memberId) }))
    this.#members.set(key, member)
    this.#clients.set(`${link.clientId} ${shortened(groupId)}`, true)
    this.#onUse(link)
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
    this.#notebook.note('rare', { kind: 'assigned', ...clientOf(link), ...fields, subscription, isTool: undefined })
  }

  #departed({ groupId, memberId }: Member, clientId: string, how: 'left' | 'expelled', reason?: string): void {
    this.#members.delete(keyOf({ groupId, memberId }))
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
