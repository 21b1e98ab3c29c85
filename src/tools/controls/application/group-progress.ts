import type { Offsets } from '../../../../protocol/offsets.ts'
import { GROUP_METADATA_TOPIC } from '../../../api/internal-topics.ts'
import type { GroupInfo } from '../../client/group-types.ts'
import type { ClusterView } from '../../local-cluster/cluster-view.ts'
import { findGroups, findOffsets } from '../../local-cluster/groups.ts'
import { type Cause, unlessInterrupted, wordsOf } from '../../local-cluster/waits.ts'
import type { CommittedOffset } from '../controls.ts'
import type { Journals } from '../journals.ts'
import { isShareGroup, shareOffsets } from '../share-groups.ts'
import type { Deliveries, Delivery } from './deliveries.ts'
import type { Input, KnownGroups } from './known-groups.ts'
import { describeRecord, firstUnread, type Unread, unreadFrom } from './unread.ts'

export const NO_COORDINATOR = 'it has no coordinator'
const NOT_BACK = 'and has not come back: see the log of the service'
/** A client fetches a record once more after a pause or a rebalance. */
const USUAL_DELIVERIES = 2

type Remedy = (kind: 'commitSoon' | 'earliest' | 'seek') => string

/** What the waits know of the groups. */
export interface GroupSources {
  readonly view: ClusterView
  readonly known: KnownGroups
  readonly journals: Journals
}

/** Until the first group joins, no coordinator exists, and none is missing. */
export const lacksCoordinator = (view: ClusterView, answer: object | undefined): boolean =>
  answer === undefined && view.findTopic(GROUP_METADATA_TOPIC) !== undefined

/** If a streams group is waiting for a topic that does not exist, returns a message that says so. */
export function missingInput(view: ClusterView, group: GroupInfo | undefined): string | undefined {
  const missing = group?.state === 'NotReady' && group.topics.find((name) => view.findTopic(name) === undefined)
  return missing ? view.describeMissing(missing) : undefined
}

export const behindText = (groupId: string, cause: Cause): string =>
  `group ${groupId} has not caught up: ${wordsOf(cause)}`

export const leftWith = (record: string): string => `it left with ${record} received and not committed`

export const ifStopped = (groupId: string): string => `If the test expects that, call expectStop for ${groupId}`

/** How far one group has come, at one look of a wait. */
export class GroupProgress {
  readonly offsets: readonly CommittedOffset[]
  readonly #sources: GroupSources
  readonly #groupId: string
  readonly #group: GroupInfo | undefined

  /** Returns undefined if the group has no coordinator. */
  static async of(
    sources: GroupSources,
    groupId: string,
    group: GroupInfo | undefined,
  ): Promise<GroupProgress | undefined> {
    const { view } = sources
    const found = await (isShareGroup(view, groupId) ? shareOffsets : findOffsets)(view, groupId)
    return lacksCoordinator(view, group && found) ? undefined : new GroupProgress(sources, groupId, group, found ?? [])
  }

  private constructor(
    sources: GroupSources,
    groupId: string,
    group: GroupInfo | undefined,
    offsets: readonly CommittedOffset[],
  ) {
    this.#sources = sources
    this.#groupId = groupId
    this.#group = group
    this.offsets = offsets.map(({ topic, partition, offset }) => ({ topic, partition, offset }))
  }

  /** The topics of its members. Without members, those in which it has commits, and those that it had last. */
  get topics(): string[] {
    const { view, known } = this.#sources
    const subscribed = (this.#group?.topics ?? []).filter((name) => view.findTopic(name) !== undefined)
    if (subscribed.length > 0) return subscribed.filter((name) => !this.#isOwnChangelog(name))
    const last = this.formerInputs.filter(({ changedAt }) => changedAt >= known.find(this.#groupId)!.assignedAt)
    return [...new Set([...this.offsets, ...last].map(({ topic }) => topic))]
  }

  /** The topics that it had, and that none of its members reads any more. */
  get formerInputs(): Input[] {
    const { known } = this.#sources
    const isLeftBehind = known.isLeftBehind(this.#groupId, this.#group)
    if (this.#isRebalancing && !isLeftBehind) return []
    const current = new Set(isLeftBehind ? [] : this.#group?.members.flatMap(({ topics }) => topics))
    return known.inputsOf(this.#groupId).filter(({ topic }) => !current.has(topic) && !this.#isOwnChangelog(topic))
  }

  /** Such as the workers of Kafka Connect, or a consumer whose topic no producer has created yet. */
  get readsNothing(): boolean {
    return this.#group?.state === 'Stable' && !this.#group.topics.some((name) => this.#sources.view.findTopic(name))
  }

  /** Whether the group began after a record, such as one of a seed, and has received nothing since. */
  async beganAfter({ topic, partition, offset, end }: Unread): Promise<boolean> {
    const { deliveriesOf } = await import('./deliveries.ts')
    const { starts, received } = deliveriesOf(this.#sources.journals, this.#groupId, topic)
    return (starts[partition] ?? 0) >= end && !received[partition]?.some((read) => read.end > offset)
  }

  /** Returns the first uncommitted record of its topics for which `counts` holds. */
  async firstOpen(counts: (unread: Unread) => Promise<boolean>): Promise<Unread | string | undefined> {
    for (const topic of this.topics) {
      const found = await firstUnread(this.#sources.view, topic, async (leader) => {
        const unread = await unreadFrom(leader, this.#commitIn(topic, leader.index))
        return unread && (await counts(unread)) ? unread : undefined
      })
      if (found !== undefined) return found
    }
    return undefined
  }

  /** Says why the group's topics are not known, if they are not. */
  async unknownTopics(): Promise<string | undefined> {
    const { view } = this.#sources
    const group = this.#group
    if (this.#isRebalancing) return missingInput(view, group) ?? `it is ${group!.state}`
    if (this.topics.length > 0) return undefined
    if (!group?.members.length) return this.absence()
    const [missing] = group.topics
    return `it subscribes to no existing topic${missing === undefined ? '' : `: ${view.describeMissing(missing)}`}`
  }

  /** Says why the group has no members. */
  async absence(): Promise<string> {
    const { view, known } = this.#sources
    const crash = await this.crash(this.formerInputs)
    if (crash !== undefined) return crash
    const others = ((await findGroups(view)) ?? []).flatMap(({ groupId }) => (groupId === this.#groupId ? [] : groupId))
    const causes = known.find(this.#groupId)?.joinedAt
      ? ['its members have left, and none has joined again']
      : ['no consumer has joined it', others.length > 0 && `the groups are ${others.join(', ')}`]
    return [...causes, known.describeMissingTopic()].filter(Boolean).join('; ')
  }

  /** Names the first record of these topics that the group has not committed, and says why. */
  async lag(topics: readonly string[]): Promise<Cause | undefined> {
    const former = new Set(this.formerInputs.map(({ topic }) => topic))
    for (const topic of topics) {
      const unread = await this.unread(topic)
      if (unread === undefined) continue
      if (typeof unread === 'string') return unread
      const commit = this.#commitIn(topic, unread.partition)
      const done = commit < 0 ? 'no offset' : `offset ${commit}`
      const lag = `it has committed ${done} in ${topic}-${unread.partition}, which ends at ${unread.end}`
      if (former.has(topic)) return () => `${lag}; its members have left, and ${describeRecord(unread)} waits for them`
      // The member of a process that has died stays in its group for a while.
      const input = this.#sources.known.inputsOf(this.#groupId).find((one) => one.topic === topic)
      if (input?.members.size === 0)
        return (
          (await this.crash([input])) ??
          (() => `${lag}; its client has disconnected, and ${describeRecord(unread)} waits for it`)
        )
      const { deliveriesOf } = await import('./deliveries.ts')
      const { remedyFor } = await import('../../../clients/settings.ts')
      const remedy: Remedy = (kind) => remedyFor(kind, input?.client)
      return () =>
        `${lag}; ${this.#explain(unread, remedy, deliveriesOf(this.#sources.journals, this.#groupId, topic))}`
    }
    return undefined
  }

  /** Counts how often the first uncommitted record of each topic was delivered, and names one that was too often. */
  async repeats(): Promise<{ readonly repeats: number; readonly unusual: Unread | undefined }> {
    const { deliveriesOf } = await import('./deliveries.ts')
    let repeats = 0
    let unusual: Unread | undefined
    for (const topic of this.topics) {
      const unread = await this.unread(topic)
      if (typeof unread !== 'object') continue
      const { partition, offset } = unread
      const reads = deliveriesOf(this.#sources.journals, this.#groupId, topic).received[partition] ?? []
      const count = timesDelivered(reads, offset)
      repeats += Math.max(0, count - 1)
      if (count > USUAL_DELIVERIES) unusual ??= unread
    }
    return { repeats, unusual }
  }

  hasCommitted({ topic, partition, offset }: Unread): boolean {
    return this.#commitIn(topic, partition) > offset
  }

  /** In a topic that the group has left without a commit, the records from before its start do not count. */
  unread(topic: string): Promise<Unread | string | undefined> {
    const { view, known } = this.#sources
    const { isClean, deliveries } = known.find(this.#groupId)?.inputs.get(topic)?.departure ?? {}
    const skipsOld = isClean && this.offsets.length > 0 && this.offsets.every((one) => one.topic !== topic)
    return firstUnread(view, topic, (leader) =>
      unreadFrom(leader, skipsOld ? (deliveries?.starts[leader.index] ?? 0) : this.#commitIn(topic, leader.index)),
    )
  }

  /** Names the work that the group has left unfinished in its former topics. */
  async crash(inputs: readonly Input[]): Promise<string | undefined> {
    for (const input of inputs) {
      const record = await this.unfinished(input)
      if (typeof record === 'string') return record
      if (record !== undefined) return `${leftWith(describeRecord(record))}, ${NOT_BACK}`
    }
    return undefined
  }

  /** Says at which record a group without connected members has ended, also if it has committed that record. */
  async end(): Promise<string> {
    const inputs = this.#sources.known.inputsOf(this.#groupId)
    const noted = inputs.find(({ departure }) => departure.lastWork)?.departure.lastWork
    if (noted !== undefined || inputs.length === 0) return noted ?? this.absence()
    const text = (await this.crash(inputs)) ?? (await this.#lastDelivery(inputs))
    inputs[0]!.departure.lastWork = text
    return text
  }

  async #lastDelivery(inputs: readonly Input[]): Promise<string> {
    const { view, journals } = this.#sources
    const last = (await import('./deliveries.ts')).lastDeliveryOf(journals, this.#groupId)
    const input = inputs.find(({ topic }) => topic === last?.topic)
    if (last === undefined || input === undefined) return `it has left, ${NOT_BACK}`
    const { topic, partition, start, end } = last
    const commit = input.commits[partition] ?? -1
    const offset = Math.min(Math.max(start, commit), end - 1)
    const leader = view.findLeader(topic, partition)?.partition
    const stored = leader && (await view.reading([leader], unreadFrom(leader, offset)).catch(unlessInterrupted))
    const record = stored?.offset === offset ? describeRecord(stored) : `offset ${offset} of ${topic}-${partition}`
    return commit < end
      ? `${leftWith(record)}, ${NOT_BACK}`
      : `it left after ${record}, ${NOT_BACK}, since a client may commit a failed record as it closes`
  }

  /** Returns the first record that the group had received and not committed when it left, if the log still has it. */
  async unfinished({ topic, departure, commits }: Input): Promise<Unread | string | undefined> {
    if (departure.isClean) return undefined
    const found = await firstUnread(this.#sources.view, topic, async (leader) => {
      const { index } = leader
      const from = Math.max(this.#commitIn(topic, index), commits[index] ?? 0, leader.log.logStartOffset)
      const upTo = departure.ends ? (departure.ends[index] ?? 0) : leader.log.logEndOffset
      if (from >= upTo) return undefined
      const { deliveriesOf } = await import('./deliveries.ts')
      departure.deliveries ??= deliveriesOf(this.#sources.journals, this.#groupId, topic)
      for (const { start, end } of possiblyReceived(departure.deliveries, index)) {
        const unread = end > from ? await unreadFrom(leader, Math.max(start, from)) : undefined
        if (unread !== undefined && unread.offset < Math.min(end, upTo)) return unread
      }
      return undefined
    })
    departure.isClean = found === undefined
    return found
  }

  #explain(unread: Unread, remedyFor: Remedy, { received, starts, isWhole }: Deliveries): string {
    const { partition, offset } = unread
    const start = starts[partition] ?? 0
    const reads = (received[partition] ?? []).filter(({ end }) => end > offset)
    const isReceived = reads.some((read) => read.start <= offset)
    const record = describeRecord(unread)
    if (start > offset && reads.every(({ end }) => end <= start)) {
      const hasNoCommit = this.#commitIn(unread.topic, partition) < 0
      const remedy = hasNoCommit
        ? `, the end of the log, since it had no commit. ${remedyFor('earliest')}`
        : `. ${remedyFor('seek')}`
      return isReceived
        ? `it received ${record}, did not commit it, and began again at ${start}${remedy}`
        : `it began at ${start}, after these records, and clear() removes them. If it should read them: ${remedyFor(hasNoCommit ? 'earliest' : 'seek')}`
    }
    const advice = `For a commit right after the handler: ${remedyFor('commitSoon')}`
    if (reads.length === 0 && !this.#group?.members.length) return `it has no members, and ${record} is next`
    if (reads.length === 0)
      return isWhole ? `it has not fetched ${record}, so it may be paused or busy` : `${record} is next. ${advice}`
    const first = isReceived ? record : `offset ${reads[0]!.start}`
    if (this.#group?.type === 'share') return `${first} is received, not yet acknowledged`
    const state = `${first} is received, not yet committed`
    if (timesDelivered(reads, offset) > USUAL_DELIVERIES)
      return `${state}, and fetched again and again, as when the handler fails: see the log of the service`
    return `${state}: the handler still runs or has failed, or the client commits later. ${advice}`
  }

  /** The members' subscriptions are known only once the rebalance has ended. */
  get #isRebalancing(): boolean {
    return Boolean(this.#group?.members.length) && this.#group!.state !== 'Stable'
  }

  /** Quix Streams subscribes to the changelogs that it writes, reads them only to recover, and never commits there. */
  #isOwnChangelog(topic: string): boolean {
    return topic.startsWith(`changelog__${this.#groupId}--`)
  }

  #commitIn(topic: string, partition: number): number {
    return this.offsets.find((one) => one.topic === topic && one.partition === partition)?.offset ?? -1
  }
}

const timesDelivered = (reads: readonly Delivery[], offset: number): number =>
  reads.reduce((sum, { start, end, times }) => sum + (start <= offset && offset < end ? times : 0), 0)

/** Where the journals have a gap, the group may have received everything since its start. */
const possiblyReceived = ({ received, starts, isWhole }: Deliveries, partition: number): readonly Offsets[] => [
  ...(received[partition] ?? []),
  ...(isWhole ? [] : [{ start: starts[partition] ?? 0, end: Infinity }]),
]
