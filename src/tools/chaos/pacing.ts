import type { TopicPartition } from '../client/topic-partitions.ts'
import type { DisruptedCluster } from './disrupted-cluster.ts'
import type { GroupHistory } from './evidence/group-history.ts'
import type { History, Step, StepPlace } from './evidence/history.ts'
import type { ChaosSettings } from './options.ts'

/** How long to wait for a step that an application need not take. Most clients commit every 5 seconds. */
const STEP_WITHIN_MS = 7000
/** The time without failures in which the application shows what it does with its input anyway. */
const CALM_MS = 2500
/** A feed slows down by `factor` while this many seconds of it are not committed, since the run waits for the backlog. */
const SLOWDOWN = { backlogSeconds: 10, factor: 10, maxPauseMs: 2000 }

type StepTest = (step: Step, place: StepPlace) => boolean

/** Times the failures of a chaos run by what the application does, so that a slow application meets all of them. */
export class Pacing {
  /** Says what the run has waited for in vain. It waits only once for the whole patience. */
  note: string | undefined
  readonly #cluster: Pick<DisruptedCluster, 'holdsWithin'>
  readonly #history: History
  readonly #settings: ChaosSettings
  readonly #isCancelled: () => boolean

  constructor(
    cluster: Pick<DisruptedCluster, 'holdsWithin'>,
    history: History,
    settings: ChaosSettings,
    isCancelled: () => boolean,
  ) {
    this.#cluster = cluster
    this.#history = history
    this.#settings = settings
    this.#isCancelled = isCancelled
  }

  /** Waits until a consumer has its position in each partition of a topic. Resolves with false if `isOver` comes first. */
  async consumerOf(topic: string, isOver: () => boolean): Promise<boolean> {
    const history = this.#history
    // A fetch session that began before the recording does not name its partitions until they have new records.
    const mayBeInSession = () =>
      history.hasEarlierDeliveries && [...history.clients.values()].some(({ lastFetchMs }) => lastFetchMs >= 0)
    const hasAll = () => history.partitions.every((one) => one.topic !== topic || one.readers.size > 0)
    await this.#within(
      Number.POSITIVE_INFINITY,
      () => isOver() || mayBeInSession() || history.readersOf(topic).length > 0,
    )
    await this.#within(STEP_WITHIN_MS, () => isOver() || mayBeInSession() || hasAll())
    return !isOver() && !this.#isCancelled()
  }

  /** Returns the time until the next write of a feed whose rate asks for `usualMs`. */
  feedPause(topic: string, usualMs: number): number {
    const history = this.#history
    let backlog = 0
    for (const partition of history.partitions.filter((one) => one.topic === topic)) {
      const commits = [...history.groups.values()].flatMap(({ positions }) => positions.get(partition)?.base ?? [])
      if (commits.length > 0)
        backlog += Math.max((history.leaderOf(partition)?.highWatermark ?? 0) - Math.max(...commits), 0)
    }
    const isBehind = backlog > SLOWDOWN.backlogSeconds * this.#settings.feedRate
    return isBehind ? Math.min(SLOWDOWN.factor * usualMs, SLOWDOWN.maxPauseMs) : usualMs
  }

  /** Waits until the application processes its input, and has done so for a while. */
  async started(): Promise<void> {
    await this.#patiently(this.#named, (topic) => this.#hasWorked(topic, 0))
    await this.#processing(0)
    if (this.#named.length > 0 || this.#history.effects.size > 0) await this.#within(CALM_MS, () => false)
  }

  /** Starts the application after a kill, and waits until it processes its input again. */
  async restarted(start: () => Promise<void>): Promise<void> {
    const history = this.#history
    const sinceMs = history.nowMs
    const consumed = history.partitions
      .filter(
        ({ topic, delivered, readers }) =>
          delivered > 0 &&
          (this.#named.includes(topic) || [...readers.keys()].some(({ groupIds }) => groupIds.size > 0)),
      )
      .map(({ topic }) => topic)
    const hasTraffic = () => history.partitions.some(({ lastUsedMs }) => lastUsedMs >= sinceMs)
    await start()
    await this.#patiently([...new Set(consumed)], (topic) =>
      history.readersOf(topic).some(({ lastFetchMs }) => lastFetchMs >= sinceMs),
    )
    await this.#within(consumed.length > 0 ? STEP_WITHIN_MS : this.#settings.patienceMs, hasTraffic)
    await this.#processing(sinceMs)
  }

  /** Waits until the application takes more of each feed, which shows that it has got over the previous failure. */
  async takesFeeds(): Promise<void> {
    const sinceMs = this.#history.nowMs
    await this.#patiently(this.#settings.rules.fed, (topic) => this.#hasWorked(topic, sinceMs))
  }

  /**
   * Calls `kill` when the application has sent a commit, and has no response yet. What it has not processed by then
   * is lost. Under exactly-once, every other kill follows a result instead, which is repeated if it is not committed.
   * The groups that are at work take turns, so that a stage with few commits is hit too.
   */
  async atWorstMoment(kill: () => Promise<void>): Promise<void> {
    const history = this.#history
    const { seed, rules } = this.#settings
    const turn = seed + history.killsMs.length
    const aim: Step = rules.exactlyOnce && turn % 2 === 1 ? 'result' : 'commit'
    const atWork = [...history.groups.values()]
      .filter(({ lastCommitMs }) => lastCommitMs >= history.nowMs - STEP_WITHIN_MS)
      .map(({ groupId }) => groupId)
      .sort()
    const target = atWork[Math.floor(rules.exactlyOnce ? turn / 2 : turn) % atWork.length]
    const outputs = rules.expect.flatMap(({ outputs }) => outputs)
    const commits = [...history.groups.values()].some(({ lastCommitMs }) => lastCommitMs >= 0)
    let killing: Promise<void> | undefined
    const isAimedAt: StepTest = (step, { partition, groupId = target }) =>
      step === aim &&
      (partition === undefined || outputs.includes(partition.topic)) &&
      (target === undefined || groupId === target)
    await this.#atStep(commits ? isAimedAt : undefined, () => {
      if (!this.#isCancelled()) killing = kill()
    })
    await killing
  }

  /** Calls `kill` as an output or a commit arrives, before it is handled, unless the application sends none. */
  async atRequest(aim: 'send' | 'commit', kill: () => Promise<void>): Promise<void> {
    const { partitions, groups } = this.#history
    const written = partitions.filter(({ producers }) => producers.size > 0).map(({ topic }) => topic)
    const outputs = this.#settings.rules.expect.flatMap(({ outputs }) => outputs).filter((one) => written.includes(one))
    if (aim === 'send' ? written.length === 0 : [...groups.values()].every(({ lastCommitMs }) => lastCommitMs < 0))
      return
    let killing: Promise<void> | undefined
    const isAimedAt: StepTest = (step, { partition }) =>
      step === aim && (partition === undefined || outputs.length === 0 || outputs.includes(partition.topic))
    await this.#atStep(isAimedAt, (isHit) => {
      if (isHit && !this.#isCancelled()) killing = kill()
    })
    await killing
  }

  /**
   * Calls `cutOff` when a batch arrives for a partition that is written without acks=all. A consumer gets no input while
   * a replica is cut off, so it would write nothing later that could be lost.
   */
  async atUnsafeWrite({ topic, partition: index }: TopicPartition, cutOff: () => void): Promise<void> {
    const target = this.#history.find(topic, undefined, index)
    const isUnsafe = this.#history.sends.sources.some(({ partition, acks }) => partition === target && acks >= 0)
    await this.#atStep(isUnsafe ? (step, { partition }) => step === 'send' && partition === target : undefined, cutOff)
  }

  /** Calls `act` once: during the first step that passes the test, or else when no such step is to be expected. */
  async #atStep(isAimedAt: StepTest | undefined, act: (isHit: boolean) => void): Promise<void> {
    let hasActed = false
    this.#history.onStep = (step, place = {}) => {
      if (hasActed || !isAimedAt?.(step, place)) return
      hasActed = true
      act(true)
    }
    try {
      if (isAimedAt !== undefined) await this.#within(STEP_WITHIN_MS, () => hasActed)
    } finally {
      this.#history.onStep = undefined
    }
    if (!hasActed) act(false)
  }

  /** The input topics that the user has named. */
  get #named(): string[] {
    const { fed, expect } = this.#settings.rules
    return [...new Set([...fed, ...expect.map(({ input }) => input)])]
  }

  #hasWorked(topic: string, sinceMs: number): boolean {
    return this.#history.readersOf(topic).some(({ lastWorkMs }) => lastWorkMs >= sinceMs)
  }

  /** Waits until each group that has joined since `sinceMs` fetches, and has committed if it has received records. */
  async #processing(sinceMs: number): Promise<void> {
    const { groups, partitions } = this.#history
    const fetches = ({ clients }: GroupHistory) => [...clients].some(({ lastFetchMs }) => lastFetchMs >= sinceMs)
    const joined = () => [...groups.values()].filter((group) => group.lastSeenMs >= sinceMs || fetches(group))
    await this.#within(STEP_WITHIN_MS, () => joined().every(fetches))
    await this.#within(STEP_WITHIN_MS, () =>
      joined().every(
        (group) =>
          group.lastCommitMs >= sinceMs ||
          partitions.flatMap((one) => group.readersIn(one)).every(({ lastWorkMs }) => lastWorkMs < sinceMs),
      ),
    )
  }

  async #patiently(topics: readonly string[], isRead: (topic: string) => boolean): Promise<void> {
    const { patienceMs } = this.#settings
    if (await this.#within(this.note === undefined ? patienceMs : STEP_WITHIN_MS, () => topics.every(isRead))) return
    const unread = topics.filter((topic) => !isRead(topic)).join(' and ')
    this.note ??= `The failures waited in vain for ${patienceMs / 1000} s (--patience) for the application to consume ${unread}.`
  }

  #within(limitMs: number, holds: () => boolean): Promise<boolean> {
    return this.#cluster.holdsWithin(limitMs, () => this.#isCancelled() || this.#history.isFull || holds())
  }
}
