import { API_KEY } from '../../../../protocol/api/index.ts'
import { OrderedTasks } from '../../../base/scheduling/ordered-tasks.ts'
import { Scheduler } from '../../../base/scheduling/scheduler.ts'
import type { AppendListener } from '../../../replica/types.ts'
import type { ChaosTimeline } from '../../controls/chaos-timeline.ts'
import type { ObservedCluster, Recording } from '../../controls/observed-cluster.ts'
import { shareOffsets } from '../../controls/share-groups.ts'
import { findOffsets } from '../../local-cluster/groups.ts'
import { timelineOf } from '../timeline.ts'
import { CatchUp } from '../verdicts/catch-up.ts'
import { judge, judgeLosses } from '../verdicts/judge.ts'
import type { Judgement, Rules } from '../verdicts/verdict.ts'
import { readEarlierRecords } from './earlier-records.ts'
import { addEffects, type Effect } from './effects.ts'
import type { FailureNotice } from './failures.ts'
import type { GroupHistory } from './group-history.ts'
import { type Exit, History } from './history.ts'
import { readerGroups } from './reader-groups.ts'
import { ReplicaSamples } from './replica-samples.ts'
import { RequestWitness } from './request-witness.ts'

export interface RecorderOptions extends Partial<Rules> {
  /** The maximum number of produced records that are tracked. A record that is sent again counts again. */
  readonly maxRecords?: number | undefined
}

/** Lists the partitions, groups and transactional ids that the application uses. Injected failures can target them. */
export interface InUse {
  readonly partitions: {
    readonly topic: string
    readonly partition: number
    readonly produced: number
    readonly delivered: number
    /** The client ids of the producers. */
    readonly producers: string[]
  }[]
  readonly groups: { readonly groupId: string; readonly clientIds: string[] }[]
  readonly transactionalIds: string[]
}

const DEFAULT_MAX_RECORDS = 2_000_000
/**
 * By default, the application counts as stalled after this long without progress. The value must exceed the default
 * session timeout of 45 seconds, because a group waits that long for a killed member.
 */
const DEFAULT_STALL_MS = 50_000
const CONSUMER_APIS = [API_KEY.FETCH, API_KEY.LIST_OFFSETS, API_KEY.OFFSET_FETCH, API_KEY.SHARE_FETCH]
const SAMPLE_MS = 200
/**
 * How long to wait for every partition to have a leader before the chaos run is evaluated. Reads from a node have the
 * same timeout.
 */
const LEADERS_MS = 15_000

/**
 * Returns a function that always returns `value`. Unlike an inline closure, it does not keep the caller's other
 * variables from being garbage-collected.
 */
const constant =
  <Value>(value: Value) =>
  (): Value =>
    value

/**
 * Observes an application's traffic on all nodes of an in-process cluster. The `judge` method checks that traffic for
 * faults such as lost or duplicated records.
 */
export class Recorder implements Recording {
  readonly onAppend: AppendListener
  readonly listener: RequestWitness
  readonly #cluster: ObservedCluster
  readonly history: History
  readonly #rules: Rules
  readonly #catchUp: CatchUp
  readonly #samples = new OrderedTasks<'sample'>()
  readonly #replicas: ReplicaSamples
  readonly #learnGroups: () => void
  /**
   * The timeline of the chaos run, as computed by the most recent call of `judge`. The web console shows this timeline.
   */
  #judgedTimeline: ChaosTimeline | undefined
  readonly #scheduler: Scheduler

  /** Starts recording the cluster's activity. If the cluster already has a recorder, that recorder is stopped. */
  constructor(cluster: ObservedCluster, options: RecorderOptions = {}) {
    const { maxRecords = DEFAULT_MAX_RECORDS, ...rules } = options
    const history = new History(cluster.view, cluster.system.clock, maxRecords, rules.match)
    this.#learnGroups = readerGroups(history, cluster.journals)
    const witness = new RequestWitness(history, this.#learnGroups)
    this.#cluster = cluster
    this.#scheduler = new Scheduler(cluster.system.timers)
    this.history = history
    this.#rules = { expect: [], exactlyOnce: false, allow: [], fed: [], stallMs: DEFAULT_STALL_MS, ...rules }
    this.#catchUp = new CatchUp(history, this.#rules)
    this.#replicas = new ReplicaSamples(history)
    this.listener = witness
    this.onAppend = witness.produces.appended
    history.hasEarlierDeliveries = CONSUMER_APIS.some((apiKey) => cluster.requests.hasApplicationSent(apiKey))
    cluster.recording?.stop()
    cluster.recording = this
    cluster.timeline = () =>
      this.#judgedTimeline ?? timelineOf(history, this.#replicas, undefined, judgeLosses(history))
    this.#sampleRegularly()
  }

  /** The milliseconds since `startClock` was called or, if it was not called, since this recorder was created. */
  get nowMs(): number {
    return this.history.nowMs - this.history.originMs
  }

  /** Sets the current time as the origin from which the times in the report are counted. */
  startClock(): void {
    this.history.originMs = this.history.nowMs
  }

  get hasClients(): boolean {
    return this.history.clients.size > 0
  }

  /** Whether the application has produced to a partition, or has asked for the records of a partition. */
  get hasTraffic(): boolean {
    return this.history.partitions.some(({ isUsed }) => isUsed)
  }

  /**
   * Returns the partitions, groups and transactional ids that the application uses, with the busiest partition first.
   */
  inUse(): InUse {
    const history = this.history
    const partitions = history.partitions
      .filter((one) => history.exists(one) && one.isUsed)
      .sort((one, other) => other.produced + other.delivered - one.produced - one.delivered)
      .map(({ topic, index: partition, produced, delivered, producers }) => {
        return { topic, partition, produced, delivered, producers: [...producers].map(({ clientId }) => clientId) }
      })
    const groups = [...history.groups.values()]
      .filter(({ clients }) => clients.size > 0)
      .map(({ groupId, clients }) => ({ groupId, clientIds: [...clients].map(({ clientId }) => clientId) }))
    return { partitions, groups, transactionalIds: [...history.transactionalIds] }
  }

  /**
   * Marks the start of an injected failure. When the failure is over, call `end` on the returned object. If `end` is
   * given a text, that text replaces the description of the failure.
   */
  failure(notice: FailureNotice): { end(text?: string): void; metTraffic(): boolean } {
    const history = this.history
    const failure = history.failures.begin(notice, history.nowMs, history.partitions)
    history.healedMs = history.stoppingMs = this.#judgedTimeline = undefined
    return {
      metTraffic: () => failure.metTraffic,
      end: (text = failure.text) => {
        failure.endMs ??= history.nowMs
        failure.text = text
      },
    }
  }

  /**
   * Marks the end of all injected failures. The application has to catch up with the records that exist at this moment.
   */
  healed(): void {
    const history = this.history
    history.healedMs = history.nowMs
    history.stoppingMs = undefined
    for (const failure of history.failures.all) failure.endMs ??= history.healedMs
    for (const partition of history.partitions) partition.healedEnd = undefined
    this.#followLeaders()
  }

  /**
   * Lists what the application under test still has to catch up on, such as "Group billing has 5 records left in
   * orders-0." The list is empty once the application has caught up.
   */
  pending(): string[] {
    return this.#catchUp.pending()
  }

  /**
   * How many times the application's backlog (of unconsumed records, for example) has been seen to shrink. As long as
   * this count keeps rising, the application is still catching up.
   */
  get progress(): number {
    return this.#catchUp.progress
  }

  /**
   * Call this just before asking the application to stop. The chaos report does not blame the application for being
   * inactive after this call.
   */
  stopping(): void {
    this.history.stoppingMs ??= this.history.nowMs
  }

  /**
   * Notes that the application is being killed. A killed application cannot retry its failed writes, so the chaos
   * report does not blame the application for those writes.
   */
  applicationKilled(): void {
    const { killsMs, nowMs, partitions } = this.history
    killsMs.push(nowMs)
    for (const partition of partitions) partition.deliveredAtKill.set(nowMs, partition.deliveredTo)
  }

  /** Notes that the application has ended by itself. */
  exited(exit: Exit): void {
    this.history.exit ??= { ...exit, atMs: this.history.nowMs }
  }

  /**
   * Notes that the application has processed some records, for example by writing them to a database. Each entry
   * identifies a record by topic, partition and offset, or by topic and key. Any other shape throws a TypeError.
   */
  processed(effects: readonly Effect[]): void {
    addEffects(this.history, effects)
  }

  /**
   * Checks the traffic recorded so far for faults such as lost or duplicated records. Recording continues, so this
   * method can be called again.
   */
  async judge(): Promise<Judgement> {
    const history = this.history
    const hasLeaders = () => history.partitions.every((one) => !history.exists(one) || history.leaderOf(one))
    await history.view.waits.atMost(LEADERS_MS, hasLeaders)
    await this.#sample(true)
    await history.identities?.settled()
    const judgement = judge(history, this.#rules)
    this.#replicas.take()
    this.#judgedTimeline = timelineOf(history, this.#replicas, judgement, [...judgement.verdicts, ...judgement.allowed])
    return judgement
  }

  /**
   * Stops recording and frees the recorded data. Only the timeline from the run's report, if any, is kept for the web
   * console.
   */
  stop(): void {
    this.#scheduler.stop()
    if (this.#cluster.recording !== this) return
    this.#cluster.recording = undefined
    this.#cluster.timeline = constant(this.#judgedTimeline)
  }

  #sampleRegularly(): void {
    this.#followLeaders()
    this.#replicas.take()
    void this.#sample(this.history.healedMs !== undefined).then(() => {
      this.#scheduler.after(SAMPLE_MS, () => this.#sampleRegularly())
    })
  }

  /** For each tracked partition, copies the leader epochs from the leader's log into the chaos run's history. */
  #followLeaders(): void {
    const history = this.history
    // These topics are checked at the end of the chaos run, so track their partitions even if no client has used them.
    // `history.find` starts the tracking as a side effect.
    for (const topic of [
      ...this.#rules.expect.flatMap(({ input, outputs }) => [input, ...outputs]),
      ...this.#rules.fed,
      ...history.effects.keys(),
    ])
      for (let index = 0; !history.isFull && history.find(topic, undefined, index) !== undefined;) index++
    for (const partition of history.partitions) {
      const leader = history.leaderOf(partition)
      if (leader === undefined) continue
      partition.follow(leader)
      // Once the injected failures are over, note the log end offset. The final checks expect the application to
      // consume up to that offset.
      if (history.healedMs !== undefined) partition.healedEnd ??= leader.log.logEndOffset
    }
  }

  /**
   * Reads from the cluster what the recorder cannot learn by watching requests:
   * - the records written before the recording began
   * - the groups' committed offsets, if `withOffsets` is set
   */
  #sample(withOffsets: boolean): Promise<void> {
    const history = this.history
    return this.#samples.run('sample', async () => {
      this.#learnGroups()
      if (withOffsets) this.#followLeaders()
      for (const partition of history.partitions) {
        const leader = partition.earlierReadTo < (partition.earlierEnd ?? 0) && history.leaderOf(partition)
        if (leader) await this.#whileNodesRun(readEarlierRecords(history, partition, leader))
      }
      if (withOffsets) for (const group of history.groups.values()) await this.#readOffsets(group)
    })
  }

  async #readOffsets({ groupId, committed, isShareGroup }: GroupHistory): Promise<void> {
    const history = this.history
    const reading = (isShareGroup ? shareOffsets : findOffsets)(history.view, groupId)
    for (const { topic, partition: index, offset } of (await this.#whileNodesRun(reading)) ?? []) {
      const partition = history.find(topic, undefined, index)
      if (partition !== undefined && committed.get(partition)?.offset !== offset)
        committed.set(partition, { offset, changedMs: history.nowMs })
    }
  }

  /**
   * Awaits a read from a node that may be stopped at any moment. A failure or timeout gives undefined, and the next
   * round of sampling tries again.
   */
  #whileNodesRun<Result>(read: Promise<Result>): Promise<Result | undefined> {
    const answer = read.catch(() => undefined)
    return new Scheduler(this.#cluster.system.timers).atMost(LEADERS_MS, answer)
  }
}
