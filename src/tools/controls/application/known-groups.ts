import type { Commit, Facts, Link, Member, Place } from '../../../api/witness/facts.ts'
import { BoundedMap, shortened } from '../../../base/bounded.ts'
import { clientText } from '../../../clients/identity.ts'
import type { AdvisedClient } from '../../../clients/settings.ts'
import type { GroupInfo } from '../../client/group-types.ts'
import type { ClusterView } from '../../local-cluster/cluster-view.ts'
import type { Deliveries } from './deliveries.ts'

const MAX_GROUPS = 1000
const MAX_MEMBERS = 1000
const MAX_MEMBERS_OF_CONNECTION = 16
const MAX_MISSING_TOPICS = 16
const MAX_TOPICS = 10_000

/** Unlike a connection, the result keeps no stopped node in memory. */
const clientOf = ({ clientId, connection }: Link): AdvisedClient => ({
  clientId,
  library: connection.library,
  software: connection.softwareName,
})

/** The end of a group's reading of a topic, and what the waits have found out about it. */
interface Departure {
  /** The log end of each partition at that time. Undefined if the coordinator has removed a connected member. */
  readonly ends?: readonly number[]
  deliveries?: Deliveries
  /** Set once the group is known to have left no work behind. */
  isClean?: boolean
  /** Set once `waitForIdle` has warned of it. */
  isTold?: boolean
  /** Names the last record of a service, which `clear()` may remove. */
  lastWork?: string | undefined
}

/** A topic that was assigned to a group. */
export interface Input {
  readonly topic: string
  readonly topicId: string
  /** The connected members that have partitions of it. */
  readonly members: Set<string>
  /** The last commit of its members, by partition. An administrator may later rewind or delete the group's. */
  readonly commits: number[]
  client: AdvisedClient
  /** When a member last got or left it, on the scale of `KnownGroup.joinedAt`. */
  changedAt: number
  departure: Departure
}

export interface KnownGroup {
  readonly groupId: string
  readonly inputs: Map<string, Input>
  /** The topics of each member. */
  readonly members: Map<string, readonly Input[]>
  /** The latest connection of each member, or the moment at which its client has closed that. */
  readonly links: Map<string, Link | number>
  /** Whether the test has named it in `waitForGroup`. */
  isNamed: boolean
  /** Set while the test expects its stop: the members that it had then. Any other member ends that. */
  stopping: Set<string> | undefined
  /** The service of a fixture whose stop has set `stopping`. Undefined if the test has named the group itself. */
  stoppedWith?: string | undefined
  /** When it was last declared as a service, and when its stop was last announced, on the scale of `joinedAt`. */
  declaredAt: number
  stopExpectedAt: number
  /** What a withdrawn service has done since. A declaration between two tests ends this. */
  withdrawal?: 'running' | 'stopped' | 'returned' | undefined
  /** Set from a reset, which removes its members, to its next assignment. */
  isEvicted: boolean
  /** Its first and last assignment. The numbers count the assignments and departures of all groups. */
  joinedAt: number
  assignedAt: number
  /** When a commit has last moved forward, on the same scale. */
  advancedAt: number
  /** The test whose records it had not finished, such as `the test "pays"`. A commit or a new member ends this. */
  stalledIn?: string | undefined
}

/** Remembers the topics of each group, which its coordinator forgets when the members leave. */
export class KnownGroups implements Facts {
  /** The services of a fixture, whose declarations outlast a reset. */
  readonly lasting = new Set<string>()
  /** Whether a client of an application has ever connected. */
  hasSeenClient = false
  readonly #view: ClusterView
  readonly #groups = new BoundedMap<string, KnownGroup>(MAX_GROUPS)
  readonly #ofLink = new WeakMap<Link, Map<string, Member>>()
  /** The client id that has last asked for each unknown topic. */
  readonly #missing = new BoundedMap<string, string>(MAX_MISSING_TOPICS)
  readonly #services = new BoundedMap<string, true>(MAX_GROUPS)
  /** The topics that `produce` has written, each with whether it still has such records. */
  readonly #ofTest = new BoundedMap<string, boolean>(MAX_TOPICS)
  #changes = 0
  #clearedAt = 0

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

  /** The groups that the test has declared as its services. */
  get services(): string[] {
    return [...this.#services.keys()]
  }

  isService(groupId: string): boolean {
    return this.#services.has(groupId)
  }

  name(groupId: string, isService: boolean): void {
    const group = Object.assign(this.#meet(groupId), { isNamed: true })
    if (!isService) return
    group.declaredAt = ++this.#changes
    this.#declare(group)
  }

  expectStop(groupId: string, service?: string): void {
    const group = this.#meet(groupId)
    this.#excuse(group, service)
    group.stopExpectedAt = ++this.#changes
  }

  endExcuse(groupId: string): void {
    const group = this.find(groupId)
    if (group) group.stopping = undefined
  }

  /** Ends the declaration of a service whose next instance may have another group id. */
  retire(groupId: string): void {
    for (const table of [this.#services, this.lasting]) table.delete(groupId)
    this.#excuse(this.#meet(groupId))
  }

  /**
   * Withdraws the services whose stop was announced after a moment. One that has returned counts only if it is connected
   * now, since the new member may be another consumer with the same group id.
   */
  updateWithdrawals(since: number): void {
    for (const group of this.all.filter((one) => one.withdrawal || this.isService(one.groupId))) {
      const { groupId, declaredAt, stopExpectedAt } = group
      const isService = this.isService(groupId)
      const isConnected = this.hasOpenLink(groupId)
      const isStopping = this.isExcused(groupId) && stopExpectedAt > declaredAt
      if (isStopping && stopExpectedAt > since) group.withdrawal = isConnected ? 'running' : 'stopped'
      else if (isService && declaredAt > since) group.withdrawal = undefined
      if (group.withdrawal === 'returned' && isConnected && (isService || !isStopping)) this.#declare(group)
      else if (group.withdrawal && isService) this.retire(groupId)
    }
  }

  /** The present, on the scale of `KnownGroup.joinedAt`. */
  get moment(): number {
    return this.#changes
  }

  /** Returns the groups with a connected member that have got an assignment after a moment. */
  assignedAfter(moment: number): string[] {
    return this.all.flatMap(({ groupId, assignedAt }) =>
      assignedAt > moment && this.hasOpenLink(groupId) ? groupId : [],
    )
  }

  isExcused(groupId: string): boolean {
    return this.find(groupId)?.stopping !== undefined
  }

  /**
   * Returns the moment since which a group has no connected member, or undefined if it has one. The member of a process
   * that has died stays in its group until its session ends.
   */
  goneSince(groupId: string, group: GroupInfo | undefined): number | undefined {
    const links = (group?.members ?? []).map(({ memberId }) => this.find(groupId)?.links.get(memberId))
    return links.every((link) => typeof link === 'number') ? Math.max(0, ...links) : undefined
  }

  hasOpenLink(groupId: string): boolean {
    return [...(this.find(groupId)?.links.values() ?? [])].some((link) => typeof link !== 'number')
  }

  /** Whether a group has only members whose clients are gone, and the test expects that or has gone on since. */
  isLeftBehind(groupId: string, group: GroupInfo | undefined): boolean {
    const since = this.goneSince(groupId, group)
    if (!since) return false
    return this.isExcused(groupId) || this.#clearedAt > since || this.hasNamedJoinAfter(since, this.find(groupId)!)
  }

  hasNamedJoinAfter(moment: number, except: KnownGroup): boolean {
    return this.all.some((other) => other !== except && other.isNamed && other.joinedAt > moment)
  }

  /** Returns a group for each topic that connected members read. */
  readers(): Map<string, string> {
    const read = (groupId: string): Input[] => this.inputsOf(groupId).filter(({ members }) => members.size > 0)
    return new Map(this.all.flatMap(({ groupId }) => read(groupId).map(({ topic }) => [topic, groupId] as const)))
  }

  get topicsOfTest(): string[] {
    return [...this.#ofTest.keys()].filter((topic) => this.isWrittenByTest(topic))
  }

  isWrittenByTest(topic: string): boolean {
    return this.#ofTest.get(topic) === true
  }

  /** Unlike `isWrittenByTest`, this stays true after `clear()` and `reset()`. */
  wasEverWrittenByTest(topic: string): boolean {
    return this.#ofTest.has(topic)
  }

  testWrote(topic: string): void {
    this.#ofTest.set(topic, true)
  }

  cleared(topics: readonly string[]): void {
    this.#clearedAt = ++this.#changes
    for (const topic of topics) if (this.#ofTest.has(topic)) this.#ofTest.set(topic, false)
  }

  /** To be called when all topics and groups are replaced. The names stay, since running services join again. */
  reset(): void {
    this.#missing.clear()
    for (const topic of this.topicsOfTest) this.#ofTest.set(topic, false)
    for (const groupId of this.services) if (!this.lasting.has(groupId)) this.#services.delete(groupId)
    for (const group of this.#groups.values()) {
      for (const table of [group.inputs, group.members]) table.clear()
      group.isEvicted = true
      if (!this.lasting.has(group.groupId)) group.stopping = undefined
    }
  }

  /** Names the last topic that a client has asked for in vain. librdkafka joins no group until its topic exists. */
  describeMissingTopic(): string | undefined {
    const last = [...this.#missing].findLast(([topic]) => this.#view.findTopic(topic) === undefined)
    return last && `${clientText(last[1])} has asked for ${last[0]}, but ${this.#view.describeMissing(last[0])}`
  }

  connected({ role }: Link): void {
    this.hasSeenClient ||= role === 'application'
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
    // A test may expect the stop of a group that has yet to start.
    if (group.joinedAt === 0) group.stopping?.add(memberId)
    if (group.withdrawal && this.#isNewInstance(group, memberId)) group.withdrawal = 'returned'
    if (!group.stopping?.has(memberId)) group.stopping = undefined
    if (!group.members.has(memberId)) group.stalledIn = undefined
    group.isEvicted = false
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
    this.find(member.groupId)!.links.set(member.memberId, link)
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
    // Some clients repeat their commits at each interval.
    if (offset > (this.find(groupId)?.inputs.get(place.topic)?.commits[place.index] ?? -1)) this.#advance(groupId)
    if (transactionalId === undefined) this.lookedUp(link, groupId, place, offset)
  }

  acknowledged(_link: Link, { groupId }: Member): void {
    this.#advance(groupId)
  }

  left(_link: Link, member: Member): void {
    this.#depart(member)
    const group = this.find(member.groupId)
    for (const table of [group?.members, group?.links]) table?.delete(member.memberId)
  }

  disconnected(link: Link): void {
    for (const member of this.#ofLink.get(link)?.values() ?? []) {
      const links = this.find(member.groupId)?.links
      // The member may have moved to another connection.
      if (links?.get(member.memberId) !== link) continue
      links.delete(member.memberId)
      if (!link.connection.isEndedByClient) continue
      this.#depart(member)
      links.set(member.memberId, ++this.#changes)
    }
  }

  /** Returns the log end of each partition, which is infinite without a leader. */
  #endsOf(topic: string): number[] {
    const view = this.#view
    return Array.from(
      { length: view.findTopic(topic)?.partitions.size ?? 0 },
      (_, index) => view.findLeader(topic, index)?.partition.log.logEndOffset ?? Infinity,
    )
  }

  #advance(groupId: string): void {
    const group = this.find(groupId)
    if (group === undefined) return
    group.advancedAt = ++this.#changes
    group.stalledIn = undefined
  }

  #excuse(group: KnownGroup, service?: string): void {
    if (group.stopping === undefined || service === undefined) group.stoppedWith = service
    group.stopping = new Set(group.members.keys())
  }

  #declare(group: KnownGroup): void {
    this.#services.set(group.groupId, true)
    group.stopping = undefined
  }

  /** A reset ends `stopping`, and gives a running instance a new member id. */
  #isNewInstance({ groupId, stopping, withdrawal }: KnownGroup, memberId: string): boolean {
    return stopping ? !stopping.has(memberId) : withdrawal === 'stopped' || !this.hasOpenLink(groupId)
  }

  #depart({ groupId, memberId }: Member): void {
    const group = this.find(groupId)
    if (group?.withdrawal === 'running') group.withdrawal = 'stopped'
    if (!this.#view.hasBroker) return
    for (const input of group?.members.get(memberId) ?? []) {
      input.members.delete(memberId)
      input.changedAt = ++this.#changes
      input.departure = input.members.size > 0 ? {} : { ends: this.#endsOf(input.topic) }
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
      links: new BoundedMap(MAX_MEMBERS),
      isNamed: false,
      stopping: undefined,
      declaredAt: 0,
      stopExpectedAt: 0,
      isEvicted: false,
      joinedAt: 0,
      assignedAt: 0,
      advancedAt: 0,
    }
    this.#groups.set(groupId, group)
    return group
  }
}
