import { InjectedFaults } from '../../api/faults/faults.ts'
import { EarlyAcks } from '../../api/observer/early-acks.ts'
import { AdjustableTime, ClockShift, REAL_TIME } from '../../base/adjustable-time.ts'
import { type Logger, silentLogger } from '../../base/logger.ts'
import { OrderedTasks } from '../../base/ordered-tasks.ts'
import type { System } from '../../base/ports.ts'
import { endOfTurn } from '../../base/time.ts'
import type { NodeHooks } from '../../node/hooks.ts'
import type { NodeComponents } from '../../node/node-components.ts'
import { type InitialData, writeInitialData } from '../initial-data/initial-data.ts'
import { moveLeader, replaceTopics } from '../initial-data/local-cluster/cluster-admin.ts'
import { ClusterView } from '../initial-data/local-cluster/cluster-view.ts'
import { produce } from '../initial-data/local-cluster/produce.ts'
import { checkOptionNames, Waits } from '../initial-data/local-cluster/waits.ts'
import { ActivityLog } from './activity.ts'
import type { HttpChaos } from './chaos-routes.ts'
import type { RunningNode, TestControls } from './controls.ts'
import { waitForGroup, waitForNoLag } from './group-waits.ts'
import type { Controlled } from './http-routes.ts'
import { messagePages, messagesOf, waitForMessages } from './message-waits.ts'
import type { ObservedCluster } from './observed-cluster.ts'
import { waitForPartition } from './partition-waits.ts'
import { Snapshots } from './snapshots.ts'
import { testClock } from './test-clock.ts'

const DEFAULT_SNAPSHOT = 'default'

export interface InstrumentsOptions {
  /**
   * Logs warnings for the author of a test. One example is an injected fault that matched no request. Another is a
   * `waitForMessages` call that is still waiting after several seconds.
   */
  readonly logger: Logger
  /**
   * Returns the data that the cluster was started with: topics, schemas, and the files written by `odradek dump`. A
   * test's call to `reset()` restores this data.
   */
  initialData(): InitialData
  /** Returns the running nodes. */
  nodes(): readonly NodeComponents[]
  /** Returns all nodes of an in-process cluster, so that the HTTP API can stop and start them. */
  members?(): readonly RunningNode[]
  /**
   * Controls the chaos runs (tests that inject failures) of an in-process cluster. `chaos.reset` ends the current run,
   * and is called before the cluster is reset.
   */
  readonly chaos?: { readonly controls: HttpChaos; reset(): Promise<void> }
}

/** The clock and timers of a node. In a cluster, `alive` becomes false when the node has stopped or been killed. */
type NodeTime = Pick<System, 'clock' | 'timers'> & { readonly alive?: boolean }

/**
 * Provides `TestControls`, the API through which a test controls a broker or a cluster. Also provides the hooks that
 * connect each node to that API.
 */
export class Instruments {
  readonly controls: TestControls
  readonly observed: ObservedCluster
  readonly #system: System
  readonly #options: InstrumentsOptions
  readonly #view: ClusterView
  readonly #faults: InjectedFaults
  readonly #activity: ActivityLog
  readonly #earlyAcks = new EarlyAcks()
  readonly #shift = new ClockShift()
  readonly #times = new Map<NodeTime, readonly AdjustableTime[]>()
  readonly #changes = new OrderedTasks<'all'>()

  constructor(system: System, options: InstrumentsOptions) {
    const { logger, nodes } = options
    this.#system = system
    this.#options = options
    const waits = new Waits(system.timers, (text, history = []) => {
      for (const line of [`a test is still waiting: ${text}`, ...history]) logger.warn(line)
    })
    this.#view = new ClusterView(nodes, waits)
    this.#faults = new InjectedFaults({
      onUnused: ({ description }) => logger.warn('no request hit a fault', { fault: description }),
      wait: (hit, progress, waitOptions) => {
        checkOptionNames(waitOptions, ['timeoutMs'])
        return waits.for(hit, progress, waitOptions)
      },
    })
    const brokers = () => nodes().flatMap(({ broker }) => broker ?? [])
    this.#activity = new ActivityLog(brokers, () => this.#wallMs)
    waits.historyOf = this.#activity.historyOf
    this.observed = {
      view: this.#view,
      system,
      requests: this.#activity.requestLog,
      journals: this.#activity.journals,
      recording: undefined,
    }
    this.controls = this.#createControls()
  }

  /**
   * Returns the hooks through which a test controls and observes one node, for example to inject faults or move its
   * clock.
   */
  hooksOf(system: NodeTime): NodeHooks {
    const time = new AdjustableTime(system, this.#shift)
    const groupTime = new AdjustableTime(system, this.#shift, 'sessions')
    for (const known of this.#times.keys()) if (known.alive === false) this.#times.delete(known)
    this.#times.set(system, [time, groupTime])
    const context: Controlled = {
      controls: this.controls,
      messagePages: (...args) => messagePages(this.#view, this.#activity.requestLog, ...args),
      members: this.#options.members,
      chaos: this.#options.chaos?.controls,
    }
    return {
      faults: this.#faults,
      time,
      groupTime,
      requests: this.#activity.requestLog,
      earlyAcks: this.#earlyAcks,
      onAppend: (...append) => this.observed.recording?.onAppend(...append),
      listener: () => this.observed.recording?.listener,
      onGroupEvent: this.#activity.addGroupEvent,
      onJournal: this.#activity.journals.add,
      loadControls: async (token) => (await import('./http-controls.ts')).controlsTable(context, token),
    }
  }

  /**
   * Removes the injected faults, and rejects pending calls such as `waitForMessages`. Logs a warning for each unused
   * fault and each pending call. Call this method before the nodes stop.
   */
  close(): void {
    this.observed.recording?.stop()
    this.#endTest()
    this.#view.waits.abort()
  }

  get #wallMs(): number {
    return this.#system.clock.wallMs() + this.#shift.aheadMs
  }

  #endTest(): void {
    this.#view.waits.reportPending()
    this.#faults.clear()
  }

  async #endDisruptions(): Promise<void> {
    await this.#options.chaos?.reset()
    this.#endTest()
    for (const { replicas } of this.#view.stalledBrokers) replicas.fetchers!.release()
  }

  #createControls(): TestControls {
    const view = this.#view
    const { clock } = this.#system
    const snapshots = new Snapshots(view, this.#shift)
    return {
      faults: this.#faults,
      clock: testClock(view, { wallMs: () => this.#wallMs, advance: (...args) => this.#advance(...args) }),
      activity: this.#activity.activity,
      findings: async (options) =>
        (await import('./findings.ts')).findingsOf(view, this.#system, this.#options.members !== undefined, options),
      produce: (name, records) => produce(view, name, records, clock.wallMs(), this.#wallMs),
      messages: ((topic, options) => messagesOf(view, topic, options)) as TestControls['messages'],
      waitForMessages: ((topic: string, goal: number, options?: object) =>
        waitForMessages(view, this.#activity.requestLog, topic, goal, options)) as TestControls['waitForMessages'],
      waitForGroup: (...args) => waitForGroup(view, ...args),
      waitForNoLag: (...args) => waitForNoLag(view, ...args),
      waitForPartition: (...args) => waitForPartition(view, ...args),
      moveLeader: (...args) => moveLeader(view, ...args),
      reset: () => this.#inTurn(() => this.#reset()),
      snapshot: (name = DEFAULT_SNAPSHOT) => this.#inTurn(() => snapshots.take(name)),
      restore: (name = DEFAULT_SNAPSHOT) =>
        this.#inTurn(async () => {
          await this.#endDisruptions()
          return snapshots.restore(name)
        }),
    }
  }

  async #advance(ms: number, keepSessions: boolean): Promise<void> {
    const { clock, timers } = this.#system
    const realMs = clock.wallMs()
    this.#shift.add(ms, realMs, keepSessions)
    for (const [system, times] of this.#times) if (system.alive !== false) for (const time of times) time.runDue()
    // Only its timestamp shows whether a record was written before or after the jump. Wait for the next millisecond, so
    // that the test's next record gets a later timestamp.
    while (clock.wallMs() === realMs) await endOfTurn(timers)
  }

  async #reset(): Promise<void> {
    const { topics, schemas = [], backup } = this.#options.initialData()
    await this.#endDisruptions()
    this.#shift.steps = REAL_TIME
    await replaceTopics(this.#view, topics)
    await writeInitialData(this.#view, this.#system, { topics, schemas, backup }, silentLogger)
    this.#activity.clear()
  }

  /** Queues the calls to `reset`, `snapshot` and `restore`, so that only one of them runs at a time. */
  #inTurn(change: () => Promise<void>): Promise<void> {
    if (this.#options.initialData().backup?.restore === undefined) return this.#changes.run('all', change)
    return Promise.reject(
      new RangeError(
        'a restored cluster has no resets and snapshots: they would delete its records from tiered storage',
      ),
    )
  }
}
