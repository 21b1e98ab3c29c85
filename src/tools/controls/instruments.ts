import { ComingWrites } from '../../api/activity/coming-writes.ts'
import { ConsumerTraffic } from '../../api/activity/consumer-traffic.ts'
import { Positions } from '../../api/activity/positions.ts'
import { InjectedFaults } from '../../api/faults/faults.ts'
import { EarlyAcks } from '../../api/observer/early-acks.ts'
import { AdjustableTime, ClockShift, REAL_TIME } from '../../base/adjustable-time.ts'
import { isObject } from '../../base/json/value.ts'
import { type Logger, silentLogger } from '../../base/logger.ts'
import type { System } from '../../base/ports.ts'
import { OrderedTasks } from '../../base/scheduling/ordered-tasks.ts'
import { endOfTurn } from '../../base/time.ts'
import { type Named, nameOfTopic, withTopicNames } from '../../base/topic-name.ts'
import type { NodeHooks } from '../../node/hooks.ts'
import type { NodeComponents } from '../../node/node-components.ts'
import type { PublicFinding as Finding } from '../findings/finding.ts'
import { type InitialData, writeInitialData } from '../initial-data/initial-data.ts'
import { moveLeader, publishSchemaIds, replaceTopics } from '../local-cluster/cluster-admin.ts'
import { ClusterView, type FaultyNodes } from '../local-cluster/cluster-view.ts'
import { produce } from '../local-cluster/produce.ts'
import {
  CAUGHT_UP_WITHIN_MS,
  coordinatorsReady,
  isUnthrottled,
  lateBroker,
  lateForReplacement,
} from '../local-cluster/readiness.ts'
import { checkOptionNames, checkSignal, WAIT_OPTIONS, Waits } from '../local-cluster/waits.ts'
import { hasBinaryFormat, type StatedFormats, statedOf } from '../records/stated-formats.ts'
import { ActivityLog } from './activity.ts'
import type { GroupSources } from './application/group-progress.ts'
import { IdleWarnings } from './application/idle-warnings.ts'
import { NO_IDLENESS } from './application/idleness.ts'
import { KnownGroups } from './application/known-groups.ts'
import { busyAtClearText, findBusy, goneLines, goneServices } from './application/services.ts'
import { withCallSite, withCallSites } from './call-site.ts'
import { ClearedOffsets, isTestContext, topicsToClear } from './clear.ts'
import type {
  BrokerControls,
  ClearOptions,
  FindingsOptions,
  IdleWaitOptions,
  ProducedRecord,
  ResetOptions,
  RunningNode,
  TestControls,
  WaitOptions,
} from './controls.ts'
import { Encodings } from './encodings.ts'
import type { HttpChaos } from './http/chaos-routes.ts'
import type { Controlled } from './http/http-routes.ts'
import { DataClaim } from './isolation/data-claim.ts'
import type { RemoteTests } from './isolation/remote-tests.ts'
import { TestNotes } from './isolation/test-notes.ts'
import type { ObservedCluster } from './observed-cluster.ts'
import type { Report } from './report/report.ts'
import { Snapshots } from './snapshots.ts'
import { testClock } from './test-clock.ts'
import { createTestRun, testRuns, type WaitDefaults } from './test-run.ts'
import { type TopicSettings, topicControl, withDefinitions } from './typed-topic.ts'
import { expectStop, waitForGroup, waitForNoLag } from './waits/group-waits.ts'
import { waitForIdle } from './waits/idle-wait.ts'
import { type MessageSources, messagesOf, PagedReads, typedReads, waitForMessages } from './waits/message-waits.ts'
import { waitForPartition } from './waits/partition-waits.ts'

const DEFAULT_SNAPSHOT = 'default'
const CREATED_WITHIN_MS = 1000
/** The time for writes that are under way at a restart, or were held back by a pause. */
const WRITTEN_WITHIN_MS = 1000
/** A follower that takes longer is worth a finding. */
const FINDINGS_WAIT_MS = 3000

export interface InstrumentsOptions {
  /**
   * Logs warnings for the author of a test. One example is an injected fault that matched no request. Another is a
   * `waitForMessages` call that is still waiting after several seconds.
   */
  readonly logger: Logger
  /** The time limit of a test's waits that have none of their own. */
  readonly waitTimeoutMs?: number | undefined
  readonly formats?: StatedFormats | undefined
  /** The log directories of all nodes, which have not started yet. */
  readonly dataDirs: readonly string[]
  /**
   * Returns the data that the cluster was started with: topics, schemas, and the files written by `odradek dump`. A
   * test's call to `reset()` restores this data.
   */
  initialData(): InitialData
  /** Returns the running nodes. */
  nodes(): readonly NodeComponents[]
  /** Returns all nodes of an in-process cluster, so that the HTTP API can stop and start them. */
  members?(): readonly RunningNode[]
  readonly faultyNodes?: FaultyNodes
  /** Undefined for a cluster. */
  readonly broker?: BrokerControls
  isPaused?(): boolean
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
  readonly #positions: Positions
  readonly #cleared: ClearedOffsets
  readonly #comingWrites: ComingWrites
  readonly #known: KnownGroups
  readonly #idleWarnings: IdleWarnings
  readonly #sources: GroupSources & MessageSources
  readonly #pagedReads: PagedReads
  readonly #defaults: WaitDefaults
  readonly #encodings = new Encodings()
  readonly #notes = new TestNotes()
  readonly #fetchPositions = () =>
    this.#view.nodes().flatMap(({ broker }) => [...(broker?.witness.fetchPositions() ?? [])])
  readonly #traffic = new ConsumerTraffic(this.#fetchPositions)
  readonly #earlyAcks = new EarlyAcks()
  readonly #shift = new ClockShift()
  readonly #times = new Map<NodeTime, readonly AdjustableTime[]>()
  readonly #changes = new OrderedTasks<'all'>()
  /** The calls of `produce` that have not ended. */
  #writes = 0
  /** Resolves after the restarts that have been asked for. */
  #restarts: Promise<void> | undefined
  #hasWarnedOfClear = false
  #remoteTests: RemoteTests | undefined
  readonly #logger: Pick<Logger, 'warn'> = {
    warn: (message, fields) => {
      this.#notes.addWarning([message, ...Object.values(fields ?? {})].join(': '))
      this.#options.logger.warn(message, fields)
    },
  }

  constructor(system: System, options: InstrumentsOptions) {
    const { nodes } = options
    const logger = this.#logger
    this.#system = system
    this.#options = options
    this.#defaults = { timeoutMs: options.waitTimeoutMs }
    const waits = new Waits(system.timers, (text, history = []) => {
      logger.warn(`a test is still waiting: ${text}`)
      for (const line of history) options.logger.warn(line)
    })
    this.#view = new ClusterView(nodes, waits, options.faultyNodes, options.formats)
    this.#view.warn = logger.warn
    this.#positions = new Positions(system.clock, this.#fetchPositions)
    this.#comingWrites = new ComingWrites(system.clock, (topicId) =>
      this.#view.hasBroker ? this.#view.image.topics.byId.get(topicId)?.name : undefined,
    )
    this.#known = new KnownGroups(this.#view)
    this.#idleWarnings = new IdleWarnings(this.#known, system.clock, logger)
    this.#cleared = new ClearedOffsets(this.#view)
    this.#faults = new InjectedFaults({
      onUnused: ({ description }) => logger.warn('no request hit a fault', { fault: description }),
      wait: withCallSite(async (hit, progress, waitOptions) => {
        checkOptionNames(waitOptions, WAIT_OPTIONS)
        checkSignal(waitOptions)
        this.#comingWrites.beginWatch()
        return waits.for(hit, progress, this.#timed(waitOptions))
      }),
    })
    const brokers = () => nodes().flatMap(({ broker }) => broker ?? [])
    this.#activity = new ActivityLog(brokers, () => this.#wallMs)
    const { journals, requestLog: requests } = this.#activity
    this.#sources = {
      view: this.#view,
      known: this.#known,
      coming: this.#comingWrites,
      journals,
      requests,
      missed: this.#notes.missed,
    }
    this.#pagedReads = new PagedReads(this.#sources)
    waits.historyOf = async (subject) => {
      // A test whose wait is in vain has used the broker, even if no client has.
      this.#notes.hasActivity = true
      const gone = 'topic' in subject ? await goneLines(this.#sources, subject.topic) : []
      return [...gone, ...(await this.#activity.historyOf(subject))]
    }
    this.observed = { view: this.#view, system, requests, journals, recording: undefined }
    const controls = this.#createControls()
    const topic = topicControl((name) => {
      const reads = typedReads(this.#sources, name)
      return {
        produce: (records, create) => this.#produce(name, records, create),
        messages: reads.messages,
        waitForMessages: (goal, given, read) => reads.waitForMessages(goal, this.#timed(given), read),
      }
    }, this.#encodings)
    const named = withCallSites(controls)
    this.controls = { ...named, ...withDefinitions(named, topic), topic }
    testRuns.set(
      this.#faults,
      createTestRun({
        sources: { ...this.#sources, positions: this.#positions, traffic: this.#traffic },
        notes: this.#notes,
        defaults: this.#defaults,
        data: new DataClaim(system.disk, options.dataDirs),
        initialData: options.initialData,
        report: () => this.#report(),
        waitForIdle: (...args) => this.#waitForIdle(...args),
        system,
        logger,
        isWriting: () => this.#writes > 0,
        endDisruptions: () => this.#endDisruptions(),
      }),
    )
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
      waitTimeoutMs: this.#options.waitTimeoutMs,
      formats: this.#view.formats,
      reads: {
        messages: (topic, options) => this.#pagedReads.messages(topic, this.#timed(options)),
        changes: (...args) => this.#pagedReads.changes(...args),
      },
      produce: (...args) => this.#produce(...args),
      tests: () => this.#loadRemoteTests(),
      members: this.#options.members,
      broker: this.#options.broker,
      chaos: this.#options.chaos?.controls,
    }
    return {
      faults: this.#faults,
      time,
      groupTime,
      requests: this.#activity.requestLog,
      earlyAcks: this.#earlyAcks,
      onAppend: (...append) => this.observed.recording?.onAppend(...append),
      clearedOffsetOf: this.#cleared.of,
      listeners: [this.#positions, this.#comingWrites, this.#known, this.#idleWarnings, this.#traffic, this.#notes],
      listener: () => this.observed.recording?.listener,
      onGroupEvent: this.#activity.addGroupEvent,
      onJournal: this.#activity.journals.add,
      loadControls: async (token) => (await import('./http/http-controls.ts')).controlsTable(context, token),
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

  /** Runs `work`, during which no broker runs. Waits, reads, writes and resets go on after it. */
  duringOutage(work: () => Promise<void>): Promise<void> {
    const { waits } = this.#view
    const done = this.#changes.run('all', async () => {
      await waits.atMost(WRITTEN_WITHIN_MS, () => this.#writes === 0)
      await waits.suspendedDuring(work)
    })
    const forget = (): void => {
      if (this.#restarts === restarts) this.#restarts = undefined
    }
    const restarts = done.then(forget, forget)
    this.#restarts = restarts
    return done
  }

  /**
   * Resolves when the writes that clients have sent during a pause are answered, so that none of them outlasts a clear.
   * @param hasRead returns whether a connection has read something since its last call
   */
  async catchUp(hasRead: () => boolean): Promise<void> {
    const { clock, timers } = this.#system
    const untilMs = clock.monotonicMs() + WRITTEN_WITHIN_MS
    const isAnswered = (): boolean =>
      this.#view
        .nodes()
        .flatMap(({ broker }) => [...(broker?.server.connections ?? [])])
        .every((connection) => this.#comingWrites.unansweredTopics(connection).length === 0)
    do {
      await this.#view.waits.atMost(untilMs - clock.monotonicMs(), isAnswered)
      // The sockets are polled between the ends of two turns.
      await endOfTurn(timers)
      await endOfTurn(timers)
    } while ((hasRead() || !isAnswered()) && clock.monotonicMs() < untilMs)
  }

  /** Whether a fault hits requests between nodes. */
  get hasNodeFaults(): boolean {
    return this.#faults.hasNodeFaults
  }

  get #wallMs(): number {
    return this.#system.clock.wallMs() + this.#shift.aheadMs
  }

  async #loadRemoteTests(): Promise<RemoteTests> {
    const { RemoteTests } = await import('./isolation/remote-tests.ts')
    this.#remoteTests ??= new RemoteTests(this.controls, testRuns.get(this.#faults)!)
    return this.#remoteTests
  }

  #endTest(): void {
    this.#view.waits.reportPending()
    this.#faults.clear()
  }

  async #endDisruptions(): Promise<void> {
    await this.#options.chaos?.reset()
    this.#endTest()
    for (const { replicas } of this.#view.stalledBrokers) replicas.fetchers!.release()
    await this.#faults.produceOrder.letThrough(this.#system.timers)
    await this.#options.broker?.unpause()
  }

  /** Options that are no object are left for the wait to refuse. */
  #timed<Options extends WaitOptions>(options: Options = {} as Options): Options {
    const { waitTimeoutMs } = this.#options
    if (waitTimeoutMs === undefined || !isObject(options as unknown)) return options
    return { ...options, timeoutMs: options.timeoutMs ?? waitTimeoutMs }
  }

  #withQuiet(options: Named<IdleWaitOptions>): Named<IdleWaitOptions> {
    const { quietMs } = this.#defaults
    if (quietMs === undefined || !isObject(options as unknown)) return options
    return { ...options, quietMs: options.quietMs ?? quietMs }
  }

  #waitForIdle(options: IdleWaitOptions | undefined, idleness = this.#defaults.idleness ?? NO_IDLENESS): Promise<void> {
    const { isStrict = false } = this.#defaults
    const { isPaused = () => false } = this.#options
    return waitForIdle(
      { ...this.#sources, clock: this.#system.clock, warnings: this.#idleWarnings, isStrict, idleness, isPaused },
      this.#withQuiet(this.#timed(withTopicNames(options))),
    )
  }

  async #produce(name: string, given: unknown, create?: TopicSettings): Promise<ProducedRecord[]> {
    const view = this.#view
    while (this.#restarts) await this.#restarts
    this.#idleWarnings.expectWrites()
    this.#notes.hasActivity = true
    this.#writes++
    try {
      const written = await produce(view, name, given, this.#system.clock.wallMs(), this.#wallMs, create)
      this.#idleWarnings.testWrote(name)
      this.#known.testWrote(name)
      return written
    } finally {
      this.#writes--
    }
  }

  async #findings(options?: FindingsOptions): Promise<Finding[]> {
    const { findingsOf } = await import('./findings.ts')
    const view = this.#view
    return view.despiteKills(() => findingsOf(view, this.#system, this.#options.members !== undefined, options))
  }

  async #report(): Promise<Report> {
    const { reportOf } = await import('./report/report.ts')
    return this.#view.despiteKills(() =>
      reportOf({
        ...this.#sources,
        since: this.#notes.since,
        warnings: this.#notes.warnings,
        earlyIdle: this.#idleWarnings.guess,
        readAsText: [...this.#notes.readAsText],
        listedTopics: this.#options.initialData().topics.map(({ name }) => name),
        findings: () => this.#findings(),
      }),
    )
  }

  #createControls(): Omit<TestControls, 'topic'> {
    const view = this.#view
    const snapshots = new Snapshots(view, this.#shift)
    const noteRead = (topic: string, options: { decode?: boolean } | undefined): string => {
      if (!options?.decode && hasBinaryFormat(statedOf(view.formats, topic))) this.#notes.readAsText.add(topic)
      return topic
    }
    const sources = this.#sources
    return {
      faults: this.#faults,
      clock: testClock(view, this.#logger, {
        wallMs: () => this.#wallMs,
        advance: (...args) => this.#advance(...args),
      }),
      activity: this.#activity.activity,
      findings: async (options) => {
        if (!this.hasNodeFaults) await view.waits.patiently(FINDINGS_WAIT_MS, () => lateBroker(view, isUnthrottled))
        return this.#findings(options)
      },
      report: async () => (await this.#report())(),
      produce: ((topic: string, records: unknown) => this.#produce(topic, records)) as TestControls['produce'],
      messages: ((topic: string, options?: object) =>
        messagesOf(view, noteRead(topic, options), options)) as TestControls['messages'],
      waitForMessages: ((topic: string, goal: number, options?: object) =>
        waitForMessages(
          sources,
          noteRead(topic, options),
          goal,
          this.#timed(options),
        )) as TestControls['waitForMessages'],
      waitForGroup: (groupId, options) => waitForGroup(sources, this.#positions, groupId, this.#timed(options)),
      expectStop: (groupId) => expectStop(sources, groupId),
      waitForIdle: (options) => this.#waitForIdle(options),
      waitForNoLag: (groupId, options) => waitForNoLag(sources, groupId, this.#timed(withTopicNames(options))),
      waitForPartition: (topic, index, options) =>
        waitForPartition(view, nameOfTopic(topic), index, this.#timed(options)),
      moveLeader: (topic, ...args) => view.changing('moveLeader()', moveLeader(view, nameOfTopic(topic), ...args)),
      clear: (options = {}) =>
        this.#inTurn(() => this.#clear(this.#timed(isTestContext(options) ? {} : withTopicNames(options)))),
      // Other keys are not refused, since `beforeEach(broker.reset)` passes the context of the test runner.
      reset: (options: ResetOptions = {}) => this.#inTurn(() => this.#reset(options?.nodes === true)),
      snapshot: (name = DEFAULT_SNAPSHOT) => this.#inTurn(() => view.changing('snapshot()', snapshots.take(name))),
      restore: (name = DEFAULT_SNAPSHOT) =>
        this.#inTurn(async () => {
          await this.#endDisruptions()
          snapshots.ensureExists(name)
          await this.#replaceData('restore()', () => snapshots.restore(name))
        }),
    }
  }

  async #advance(ms: number, keepSessions: boolean): Promise<void> {
    const { clock, timers } = this.#system
    const realMs = clock.wallMs()
    this.#idleWarnings.expectWrites()
    this.#shift.add(ms, realMs, keepSessions)
    for (const [system, times] of this.#times) if (system.alive !== false) for (const time of times) time.runDue()
    // Only its timestamp shows whether a record was written before or after the jump. Wait for the next millisecond, so
    // that the test's next record gets a later timestamp.
    while (clock.wallMs() === realMs) await endOfTurn(timers)
  }

  async #clear(options: Named<ClearOptions>): Promise<void> {
    const topics = topicsToClear(this.#view, options)
    this.#encodings.end('clear()')
    await this.#endDisruptions()
    // This notes the last record of each service that is gone, while the log has it.
    await goneServices(this.#sources)
    // A fixture has waited for its own services, and has its own warnings.
    const unawaited = this.#known.services.filter((groupId) => !this.#known.lasting.has(groupId))
    const busy = this.#hasWarnedOfClear ? undefined : await findBusy(this.#sources, unawaited)
    await this.#cleared.clear(topics, options)
    this.#activity.beginAfter('clear')
    this.#known.cleared(topics.map(({ name }) => name))
    this.#beginTest('clear()')
    if (busy === undefined) return
    this.#hasWarnedOfClear = true
    this.#logger.warn(busyAtClearText(busy))
  }

  #beginTest(control: string): void {
    this.#notes.beginAfter(control)
    this.#idleWarnings.beginTest()
    this.#comingWrites.beginTest()
  }

  async #reset(withNodes: boolean): Promise<void> {
    const { topics, schemas = [], backup } = this.#options.initialData()
    await this.#endDisruptions()
    if (withNodes) await this.#view.faultyNodes?.repair()
    await this.#replaceData('reset()', async () => {
      this.#shift.steps = REAL_TIME
      await replaceTopics(this.#view, topics)
      await writeInitialData(this.#view, this.#system, { topics, schemas, backup }, silentLogger)
      await publishSchemaIds(this.#view)
      this.#activity.beginAfter('reset')
    })
    if (withNodes) await this.#view.waits.untilNo(() => lateBroker(this.#view), 'the ISRs are not full')
  }

  /** Runs `replace` when the cluster has settled, and while the requests of clients wait. */
  async #replaceData(control: string, replace: () => Promise<void>): Promise<void> {
    const view = this.#view
    const { pause } = this.#faults
    this.#encodings.end(control)
    const faulty = view.faultyNodes?.describe()
    const hint = faulty && `${faulty}; reset({ nodes: true }) heals and starts all nodes`
    if (hint) this.#options.logger.warn(hint)
    try {
      await view.waits.patiently(CAUGHT_UP_WITHIN_MS, () => lateForReplacement(view))
      // A single node may be part of a cluster whose other coordinators it cannot see.
      await (view.faultyNodes ? coordinatorsReady(view) : view.brokers[0]!.settled())
      await pause.during(async () => {
        await view.waits.atMost(CREATED_WITHIN_MS, () => !pause.mayCreateTopics)
        const { aheadMs } = this.#shift
        await view.changing(control, replace()).finally(() => {
          this.#known.reset()
          this.#beginTest(control)
          this.#idleWarnings.expectWrites()
          if (this.#shift.aheadMs < aheadMs) this.#activity.clockSetBack()
        })
      })
    } catch (error) {
      if (hint && error instanceof Error) error.message += ` (${hint})`
      throw error
    }
  }

  /** Queues the calls to `clear`, `reset`, `snapshot` and `restore`, so that only one of them runs at a time. */
  #inTurn(change: () => Promise<void>): Promise<void> {
    if (this.#options.initialData().backup?.restore === undefined) return this.#changes.run('all', change)
    return Promise.reject(
      new RangeError(
        'a restored cluster has no resets and snapshots, and cannot be cleared: that would delete its records from tiered storage',
      ),
    )
  }
}
