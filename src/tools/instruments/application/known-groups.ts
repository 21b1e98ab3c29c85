import type { Commit, Facts, Link, Member, Place } from '../../../api/witness/facts.ts'
import { BoundedMap, shortened } from '../../../base/bounded.ts'
import type { ClusterView } from '../../local-cluster/cluster-view.ts'
import { type Client, clientOf } from './commit-advice.ts'
import type { Deliveries } from './deliveries.ts'

const MAX_GROUPS = 1000
const MAX_MEMBERS = 1000
const MAX_MEMBERS_OF_CONNECTION = 16
const MAX_MISSING_TOPICS = 16

/** The end of a group's reading of a topic, and what the waits have found out about it. */
interface Departure {
  /** The log end of each partition at that time. Undefined if the coordinator has removed a connected member. */
  readonly ends?: readonly number[]
  deliveries?: Deliveries
  /** Names the uncommitted record for which a wait was held. It outlasts `clear()`, which removes that record. */
  unfinished?: string
  /** Set once the group is known to have left no work behind. */
  isClean?: boolean
  /** Whether the group has left during a `waitForIdle`, when a test is unlikely to stop it. */
  isSudden?: boolean
  /** Set once `waitForIdle` has nothing more to say about it. */
  isDismissed?: boolean
}

/** A topic that was assigned to a group. */
export interface Input {
  readonly topic: string
  readonly topicId: string
  /** The connected members that have partitions of it. */
  readonly members: Set<string>
  /** The last commit of its members, by partition. An administrator may later rewind or delete the group's. */
  readonly commits: number[]
  client: Client
  /** When a member last got or left it, on the scale of `KnownGroup.joinedAt`. */
  changedAt: number
  departure: Departure
}

export interface KnownGroup {
  readonly groupId: string
  readonly inputs: Map<string, Input>
  /** The topics of each member. */
  readonly members: Map<string, readonly Input[]>
  /** Whether the test has named it in `waitForGroup` or `groups`. */
  isNamed: boolean
  /** Whether it has run during a `clear()` or a `waitForIdle()`, unlike a consumer that a test opens for a moment. */
  isResident: boolean
  /** Its first and last assignment. The numbers count the assignments and departures of all groups. */
  joinedAt: number
  assignedAt: number
}

/** Remembers the topics of each group, which its coordinator forgets when the members leave. */
export class KnownGroups implements Facts {
  readonly #view: ClusterView
  readonly #groups = new BoundedMap<string, KnownGroup>(MAX_GROUPS)
  readonly #ofLink = new WeakMap<Link, Map<string, Member>>()
  /** The client id that has last asked for each unknown topic. */
  readonly #missing = new BoundedMap<string, string>(MAX_MISSING_TOPICS)
  #changes = 0

  constructor(view: ClusterView) {
    this.#view = view
  }

  get all(): KnownGroup[] {
    return [...this.#groups.values()]
  }

  find(groupId: string): KnownGroup | undefined {
    return this.#groups.get(groupId)
  }

  /** Returns the topics that a group has or had, unless they were deleted since. */
  inputsOf(groupId: string): Input[] {
    const inputs = [...(this.find(groupId)?.inputs.values() ?? [])]
    return inputs.filter(({ topic, topicId }) => this.#view.findTopic(topic)?.id === topicId)
  }

  name(groupId: string): KnownGroup {
    return Object.assign(this.#meet(groupId), { isNamed: true })
  }

  markResidents(): void {
    for (const { groupId, inputs } of this.all)
      if ([...inputs.values()].some(({ members }) => members.size > 0)) this.#meet(groupId).isResident = true
  }

  /** To be called when all topics and groups are replaced. The names stay, since running services join again. */
  reset(): void {
    this.#missing.clear()
    for (const { inputs, members } of this.#groups.values()) for (const table of [inputs, members]) table.clear()
  }

  /** Names the last topic that a client has asked for in vain. librdkafka joins no group until its topic exists. */
  describeMissingTopic(): string | undefined {
    const last = [...this.#missing].findLast(([topic]) => this.#view.findTopic(topic) === undefined)
    return last && `client ${last[1]} has asked for ${last[0]}, but ${this.#view.describeMissing(last[0])}`
  }

  askedForMissing({ role, clientId }: Link, topic: string): void {
    if (role === 'application') this.#missing.set(shortened(topic), clientId)
  }

  assigned(link: Link, member: Member): void {
    const { groupId, memberId } = member
    if (!this.#view.hasBroker) return
    const found = this.#view.coordinators.flatMap(({ groups }) => groups.departures.find(groupId, memberId) ?? [])[0]
    if (found === undefined) return
    const group = this.#meet(groupId)
    group.assignedAt = ++this.#changes
    group.joinedAt ||= group.assignedAt
    const inputs = found.partitions().flatMap(({ topic }) => this.#inputOf(group, topic, link) ?? [])
    const kept = new Set(inputs)
    for (const former of group.members.get(memberId) ?? []) {
      former.members.delete(memberId)
      const isGivenUp = !kept.has(former) && former.members.size === 0 && former.departure.ends === undefined
      if (isGivenUp && group.inputs.get(former.topic) === former) group.inputs.delete(former.topic)
    }
    group.members.set(memberId, inputs)
    this.heard(link, member, 'heartbeat', true)
  }

  heard(link: Link, member: Member, step: 'join' | 'heartbeat', isAccepted: boolean): void {
    const inputs = isAccepted && this.find(member.groupId)?.members.get(member.memberId)
    // Its assignment may be older than this process, or than a reset.
    if (inputs === undefined && step === 'heartbeat') this.assigned(link, member)
    if (!inputs) return
    const ofLink = this.#ofLink.get(link) ?? new BoundedMap<string, Member>(MAX_MEMBERS_OF_CONNECTION)
    this.#ofLink.set(link, ofLink.set(member.memberId, member))
    for (const input of inputs) {
      if (input.members.size < MAX_MEMBERS) input.members.add(member.memberId)
      input.departure = {}
    }
  }

  lookedUp(_link: Link, groupId: string, { topic, index }: Place, offset: number): void {
    const input = this.find(groupId)?.inputs.get(topic)
    if (input?.members.size) input.commits[index] = offset
  }

  committed(link: Link, place: Place, { groupId, offset, transactionalId }: Commit): void {
    if (transactionalId === undefined) this.lookedUp(link, groupId, place, offset)
  }

  left(_link: Link, member: Member): void {
    this.#depart(member)
    this.find(member.groupId)?.members.delete(member.memberId)
  }

  disconnected(link: Link): void {
    if (link.connection.isEndedByClient)
      for (const member of this.#ofLink.get(link)?.values() ?? []) this.#depart(member)
  }

  /** Returns the log end of each partition, which is infinite without a leader. */
  endsOf(topic: string): number[] {
    const view = this.#view
    return Array.from(
      { length: view.findTopic(topic)?.partitions.size ?? 0 },
      (_, index) => view.findLeader(topic, index)?.partition.log.logEndOffset ?? Infinity,
    )
  }

  #depart({ groupId, memberId }: Member): void {
    if (!this.#view.hasBroker) return
    for (const input of this.find(groupId)?.members.get(memberId) ?? []) {
      input.members.delete(memberId)
      input.changedAt = ++this.#changes
      input.departure = input.members.size > 0 ? {} : { ends: this.endsOf(input.topic) }
    }
  }

  #inputOf({ inputs, assignedAt }: KnownGroup, topic: string, link: Link): Input | undefined {
    const topicId = this.#view.findTopic(topic)?.id
    if (topicId === undefined) return undefined
    const news = { client: clientOf(link), changedAt: assignedAt, departure: {} }
    if (inputs.get(topic)?.topicId !== topicId)
      inputs.set(topic, { topic, topicId, members: new Set(), commits: [], ...news })
    return Object.assign(inputs.get(topic)!, news)
  }

  /** Makes the group the newest entry, so that short-lived groups displace no running service. */
  #meet(groupId: string): KnownGroup {
    const group = this.find(groupId) ?? {
      groupId,
      inputs: new Map(),
      members: new BoundedMap(MAX_MEMBERS),
      isNamed: false,
      isResident: false,
      joinedAt: 0,
      assignedAt: 0,
    }
    this.#groups.set(groupId, group)
    return group
  }
}
