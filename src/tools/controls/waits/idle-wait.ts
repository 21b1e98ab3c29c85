import type { Attempts, ComingWrites } from '../../../api/activity/coming-writes.ts'
import { fromTemporal } from '../../../base/temporal.ts'
import type { Clock } from '../../../base/time.ts'
import type { Named } from '../../../base/topic-name.ts'
import { clientText } from '../../../clients/identity.ts'
import type { Partition } from '../../../replica/partition.ts'
import { type ClusterView, transactionsOf, withRefusal } from '../../local-cluster/cluster-view.ts'
import { findGroup, groupsWithMembers } from '../../local-cluster/groups.ts'
import { missingCoordinator } from '../../local-cluster/readiness.ts'
import {
  type Cause,
  checkNames,
  checkOptionNames,
  DEFAULT_TIMEOUT_MS,
  type Subject,
  WAIT_OPTIONS,
  wordsOf,
} from '../../local-cluster/waits.ts'
import { judgeDepartures } from '../application/departed-groups.ts'
import { behindText, GroupProgress, type GroupSources, NO_COORDINATOR } from '../application/group-progress.ts'
import type { Checked, IdleWarnings } from '../application/idle-warnings.ts'
import { type Idleness, type IdleService, isIdle, notIdleText, unansweredText } from '../application/idleness.ts'
import { goneServices, goneText } from '../application/services.ts'
import { unreadInput } from '../application/unread-input.ts'
import type { IdleWaitOptions } from '../controls.ts'
import { heldBack } from './message-waits.ts'

export const DEFAULT_QUIET_MS = 100
/** Of a longer gap between two looks only this much counts as quiet: the broker may not have read its sockets. */
const MAX_STEP_MS = 25
/** Spring creates its producer at the first send, and commits while that producer connects and backs off. */
const START_FACTOR = 10
/** A client may connect and never write, which must not use up the time limit of the wait. */
const MAX_START_MS = 3000
/** Times the allowance of a new client. Platformatic retries after a full second. */
const RETRY_FACTOR = 1.5
/** A topic that got this many Produce requests during a wait, the last of them recently, may be a heartbeat. */
const STEADY_WRITES = 3
const STEADY_WITHIN_MS = 2000
/** An `idle` that has taken this long is the cause of a timeout, whatever it said before. */
const HANGS_AFTER_MS = 1000
const UNFINISHED = ['Ongoing', 'PrepareCommit', 'PrepareAbort']

/** A time without writes, at whose beginning all groups had caught up. */
interface Quiet {
  readonly topics: ReadonlySet<string>
  readonly ends: ReadonlyMap<string, number | undefined>
  readonly attempts: ReadonlyMap<string, Attempts>
  lookedMs: number
  leftMs: number
}

export interface IdleSources extends GroupSources {
  readonly clock: Clock
  readonly coming: ComingWrites
  readonly warnings: IdleWarnings
  readonly isStrict: boolean
  readonly idleness: Idleness
  isPaused(): boolean
}

export async function waitForIdle(sources: IdleSources, options: Named<IdleWaitOptions> = {}): Promise<void> {
  checkOptionNames(options, ['groups', 'ignoreTopics', 'quietMs', ...WAIT_OPTIONS])
  const { groups, ignoreTopics = [] } = options
  const quietMs = fromTemporal('quietMs', 'duration', options.quietMs)
  const timeoutMs = fromTemporal('timeoutMs', 'duration', options.timeoutMs) ?? DEFAULT_TIMEOUT_MS
  checkNames('groups', groups, 'billing', { mayBeEmpty: true })
  checkNames('ignoreTopics', ignoreTopics, 'heartbeats', { mayBeEmpty: true })
  if (quietMs !== undefined && !(Number.isFinite(quietMs) && quietMs >= 0))
    throw new RangeError(`quietMs must be a number of milliseconds, 0 or more, got ${quietMs}`)
  const { view, warnings } = sources
  const wait = new IdleWait(sources, groups, new Set(ignoreTopics), quietMs, timeoutMs)
  await view.waits.until(
    () => wait.look(),
    () => ['the application is not idle', wait.explain()],
    options,
    () => wait.subject,
  )
  warnings.resolved(wait.checked!, sources.idleness.services())
}

/**
 * Waits until the groups have caught up, and the services say that they are idle, both before and after a time without
 * writes. They are asked one after the other, but since no log has grown in between, their answers hold at one moment.
 */
class IdleWait {
  /** The group that had not caught up at the last look. */
  subject: Subject | undefined
  checked: Checked | undefined
  readonly #sources: IdleSources
  /** The option `groups`. */
  readonly #groupIds: readonly string[] | undefined
  /** The groups whose topics alone count. Undefined if all topics do. */
  readonly #named: readonly string[] | undefined
  readonly #watchedSinceMs: number
  readonly #ignored: ReadonlySet<string>
  readonly #givenQuietMs: number | undefined
  readonly #timeoutMs: number
  readonly #attemptsBefore: ReadonlyMap<string, Attempts>
  readonly #seen = new Set<string>()
  #quiet: Quiet | undefined
  #lastWrite = ''
  #cause: Cause | undefined
  #asking: { readonly service: IdleService; readonly sinceMs: number } | undefined

  constructor(
    sources: IdleSources,
    groupIds: readonly string[] | undefined,
    ignored: ReadonlySet<string>,
    quietMs: number | undefined,
    timeoutMs: number,
  ) {
    this.#sources = sources
    this.#groupIds = groupIds
    this.#named = groupIds?.length ? groupIds : undefined
    this.#watchedSinceMs = sources.coming.endWatch()
    this.#ignored = ignored
    this.#givenQuietMs = quietMs
    this.#timeoutMs = timeoutMs
    this.#attemptsBefore = new Map(sources.coming.attempts)
  }

  async look(): Promise<true | undefined> {
    let cause = await this.#obstacle()
    if (cause !== undefined && this.#quiet?.leftMs === 0) cause = await this.#obstacle()
    this.#cause = cause
    return cause === undefined || undefined
  }

  /** Returns why the application is not idle. */
  explain(): string | undefined {
    const [asking, cause] = [this.#asking, this.#cause]
    if (asking && (cause === undefined || this.#sources.clock.monotonicMs() - asking.sinceMs > HANGS_AFTER_MS))
      return unansweredText(asking.service)
    return cause && `${wordsOf(cause)}${this.#steadyWrites()}`
  }

  /** A group of no service, such as one that the test has started, has not said that its commits end its work. */
  get #quietMs(): number {
    const { idleness } = this.#sources
    const spokenFor = new Set(idleness.services().flatMap(({ groupIds }) => groupIds))
    const isExact = idleness.isComplete && [...(this.checked?.groups.keys() ?? [])].every((id) => spokenFor.has(id))
    return this.#givenQuietMs ?? (isExact ? 0 : DEFAULT_QUIET_MS)
  }

  async #busyService(): Promise<string | undefined> {
    const { idleness, clock } = this.#sources
    for (const service of idleness.services()) {
      if (this.#named && !service.groupIds.some((id) => this.#named!.includes(id))) continue
      this.#asking = { service, sinceMs: clock.monotonicMs() }
      const isDone = await isIdle(service, this.#timeoutMs)
      this.#asking = undefined
      if (!isDone) return withRefusal(this.#sources.view, notIdleText(service))
    }
    return undefined
  }

  async #obstacle(): Promise<Cause | undefined> {
    const { view, clock, coming } = this.#sources
    const notQuiet = (): string => `there were no ${this.#quietMs} ms without writes${this.#lastWrite}`
    if (this.#sources.isPaused()) {
      this.#quiet = undefined
      return 'the broker is paused, and does not see what clients send: call unpause() first'
    }
    const running = this.#quiet
    const isRunning = running !== undefined && !hasPassed(running, clock.monotonicMs())
    if (isRunning && !(view.hasBroker && this.#noteWrite(running, endsOf(view, running.topics)))) return notQuiet
    const before = isRunning ? undefined : running
    this.#quiet = undefined
    const found = await this.#checkGroups()
    this.subject = 'cause' in found ? found.subject : undefined
    if ('cause' in found) return () => withRefusal(view, wordsOf(found.cause))!
    this.checked = found
    const busy = await this.#busyService()
    if (busy !== undefined) return busy
    const names = this.#named ? [...found.groups.values()].flat() : view.topics.map(({ name }) => name)
    const topics = new Set(names.filter(this.#counts))
    const obstacle = this.#openTransaction(topics) ?? this.#comingWrite(topics) ?? whyUnreadable(view, topics)
    if (obstacle !== undefined) return obstacle
    const ends = endsOf(view, topics)
    if (before !== undefined && !this.#noteWrite(before, ends)) return undefined
    const attempts = new Map(coming.attempts)
    this.#quiet = { topics, ends, attempts, lookedMs: clock.monotonicMs(), leftMs: this.#quietMs }
    return notQuiet
  }

  /** Returns whether something was written during a quiet time. */
  #noteWrite(quiet: Quiet, ends: Quiet['ends']): boolean {
    const write = this.#writeSince(quiet, ends)
    if (write !== undefined) this.#lastWrite = `; the last ${write}`
    return write !== undefined
  }

  readonly #counts = (topic: string): boolean => !this.#ignored.has(topic)

  async #checkGroups(): Promise<Checked | Unfinished> {
    const { view } = this.#sources
    const [named, ignored, seen] = [this.#groupIds, this.#ignored, this.#seen]
    const missing = missingCoordinator(view)
    if (missing !== undefined) return { cause: missing }
    const [gone] = await goneServices(this.#sources)
    if (gone !== undefined) return { cause: goneText(gone), subject: { groupId: gone.groupId } }
    const running = await groupsWithMembers(view)
    const groupIds = named ?? running
    if (groupIds === undefined) return { cause: 'a coordinator is loading its groups' }
    const groups = new Map<string, readonly string[]>()
    for (const groupId of groupIds) {
      const topics = await this.#finishedTopics(groupId)
      if (!Array.isArray(topics)) return behind(groupId, topics)
      if (topics.length > 0) groups.set(groupId, topics)
    }
    if (named !== undefined)
      return { groups, ignored, doubts: [], omits: running?.every((id) => seen.has(id)) ? 'producers' : 'groups' }
    const counts = (groupId: string, topic: string): boolean =>
      this.#counts(topic) && !groups.get(groupId)?.includes(topic)
    const doubts = await judgeDepartures(this.#sources, { counts, seen })
    if (!Array.isArray(doubts)) return behind(doubts.groupId, doubts.cause)
    const checked = { groups, ignored, doubts, omits: 'nothing' } as const
    const unread = await unreadInput(this.#sources, checked, this.#sources.warnings.writtenByTest)
    return unread === undefined ? checked : { cause: unread }
  }

  /** Returns the topics of a group, or what it has not finished. */
  async #finishedTopics(groupId: string): Promise<string[] | Cause> {
    const { view, known } = this.#sources
    const group = await findGroup(view, groupId)
    if (this.#named === undefined && known.isLeftBehind(groupId, group)) return []
    this.#seen.add(groupId)
    const progress = await GroupProgress.of(this.#sources, groupId, group)
    if (progress === undefined) return NO_COORDINATOR
    if (progress.readsNothing) return []
    const { topics } = progress
    return (
      (await progress.unknownTopics()) ??
      (this.#named && (await progress.crash(progress.formerInputs.filter(({ topic }) => this.#counts(topic))))) ??
      (await progress.lag(topics.filter(this.#counts))) ??
      topics
    )
  }

  #openTransaction(topics: ReadonlySet<string>): string | undefined {
    const { view } = this.#sources
    const matters = (names: readonly string[]): boolean =>
      names.some((name) => topics.has(name)) || (this.#named === undefined && names.every(this.#counts))
    const open = view.connectedBrokers
      .flatMap((broker) => transactionsOf(broker, UNFINISHED))
      .find(({ partitions }) => matters(partitions.map(({ topic }) => topic)))
    return open && withRefusal(view, `transaction ${open.transactionalId} is open`)
  }

  #comingWrite(topics: ReadonlySet<string>): string | undefined {
    const { view, coming, known } = this.#sources
    const startMs = firstWriteWithin(this.#quietMs)
    const isOfService = (clientId: string): boolean =>
      this.#named?.some((id) => known.inputsOf(id).some(({ client }) => client.clientId === clientId)) ?? true
    const refused = coming
      .awaitedRetries(RETRY_FACTOR * startMs, this.#watchedSinceMs)
      .find(({ topic, clientId }) => topics.has(topic) || (this.#counts(topic) && isOfService(clientId)))
    if (refused !== undefined)
      return `${clientText(refused.clientId)} may retry its write to ${refused.topic}, which failed with ${refused.error}`
    if (this.#named !== undefined) return undefined
    const starting = coming.startingClient(startMs)
    if (starting !== undefined) return `${clientText(starting)} has just connected, and may be about to write`
    const waiting = view.brokers
      .flatMap(({ server }) => [...server.connections])
      .find((one) => coming.unansweredTopics(one).some(this.#counts))
    return waiting && `a Produce request of ${clientText(waiting.clientId ?? '')} is not answered`
  }

  #writeSince(before: Quiet, ends: Quiet['ends']): string | undefined {
    const grown = [...ends.keys()].find((name) => ends.get(name) !== before.ends.get(name))
    if (grown !== undefined) return `went to ${grown}`
    const [attempt] = this.#named ? [] : this.#attemptsSince(before.attempts)
    return attempt && `attempt was that of ${clientText(attempt.clientId)}`
  }

  #steadyWrites(): string {
    const { clock, known } = this.#sources
    const isRead = (topic: string): boolean => this.#named?.some((id) => known.find(id)?.inputs.has(topic)) ?? true
    const steady = this.#attemptsSince(this.#attemptsBefore).find(
      ({ topic, count, acceptedMs }) =>
        count >= STEADY_WRITES && clock.monotonicMs() - acceptedMs < STEADY_WITHIN_MS && isRead(topic),
    )
    return steady
      ? `; ${clientText(steady.clientId)} keeps writing to ${steady.topic}: if it never stops, list that topic in ignoreTopics`
      : ''
  }

  #attemptsSince(before: Quiet['attempts']): (Attempts & { readonly topic: string })[] {
    return [...this.#sources.coming.attempts].flatMap(([topic, attempts]) => {
      const count = attempts.count - (before.get(topic)?.count ?? 0)
      return count !== 0 && this.#counts(topic) ? { ...attempts, topic, count } : []
    })
  }
}

interface Unfinished {
  readonly cause: Cause
  readonly subject?: Subject
}

const behind = (groupId: string, cause: Cause): Unfinished => ({
  cause: () => behindText(groupId, cause),
  subject: { groupId },
})

/** Returns the time that a client which has just connected gets for its first write. */
export const firstWriteWithin = (quietMs: number): number =>
  Math.min(START_FACTOR * quietMs, Math.max(MAX_START_MS, quietMs))

export function hasPassed(quiet: Pick<Quiet, 'lookedMs' | 'leftMs'>, nowMs: number): boolean {
  quiet.leftMs -= Math.min(MAX_STEP_MS, nowMs - quiet.lookedMs)
  quiet.lookedMs = nowMs
  return quiet.leftMs <= 0
}

/** Yields the name of each partition, and its leader if it has one. */
function* leadersOf(view: ClusterView, topics: Iterable<string>): Generator<[string, Partition | undefined]> {
  for (const topic of topics)
    for (const index of view.findTopic(topic)?.partitions.keys() ?? [])
      yield [`${topic}-${index}`, view.findLeader(topic, index)?.partition]
}

const endsOf = (view: ClusterView, topics: Iterable<string>): Quiet['ends'] =>
  new Map(Array.from(leadersOf(view, topics), ([name, leader]) => [name, leader?.log.logEndOffset]))

/** Says why consumers cannot read to the end of these topics. */
function whyUnreadable(view: ClusterView, topics: Iterable<string>): string | undefined {
  for (const [name, leader] of leadersOf(view, topics)) {
    const cause = leader === undefined ? `${name} has no leader` : heldBack(leader)
    if (cause !== undefined) return cause
  }
  return undefined
}
