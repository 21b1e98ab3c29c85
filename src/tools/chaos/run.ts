import type { ChaosOptions, ChaosReport } from './controls.ts'
import { ChaosError, type ChaosTarget, DisruptedCluster } from './disrupted-cluster.ts'
import { NEAR_MS } from './evidence/failures.ts'
import { Recorder } from './evidence/recorder.ts'
import { FAILURES, type FailureContext, FURTHER_KILLS, type KillableApplication } from './failures.ts'
import { Feed, firstNumber } from './feed.ts'
import { type ChaosSettings, chaosSettings } from './options.ts'
import { Pacing } from './pacing.ts'
import { failureLine, verdictText } from './report.ts'
import { drawSchedule, type PlannedFailure } from './schedule.ts'

/**
 * After the last failure, a chaos run checks at this interval whether the application has finished its pending work.
 */
const CATCH_UP_CHECK_MS = 250

export interface RunHooks {
  /** Returns the last lines that the application has printed. */
  readonly output?: (() => string) | undefined
  /** If this is set, the injected failures include killing the application and starting it again. */
  readonly application?: KillableApplication | undefined
  /**
   * Called after the cluster has recovered from a failure, with the line of text that describes the failure in the
   * report.
   */
  readonly onFailure?: ((line: string) => void) | undefined
}

/**
 * Carries out one chaos run. It waits until the application is at work, and injects the failures that the random seed
 * selects. It then lets the application catch up, and checks what happened to the records.
 */
export class ChaosRun {
  readonly recorder: Recorder
  readonly #cluster: DisruptedCluster
  readonly settings: ChaosSettings
  readonly #hooks: RunHooks
  readonly #pacing: Pacing
  readonly #feeds: readonly Feed[]
  #failures: Promise<void> = Promise.resolve()
  #isCancelled = false
  #areFailuresOver = false

  /** Begins to record the clients' requests. Create this object before the application connects. */
  constructor(target: ChaosTarget, options: ChaosOptions, hooks: RunHooks = {}) {
    const settings = chaosSettings(options, target.observed.system.random)
    this.#cluster = new DisruptedCluster(target)
    this.settings = settings
    this.#hooks = hooks
    const { rules, patienceMs } = settings
    // The run gives up on an application that makes no progress for `patienceMs`. The report must list that application
    // as stalled, so the threshold for a stall is slightly shorter.
    const stallMs = Math.max(patienceMs - CATCH_UP_CHECK_MS, patienceMs / 2)
    this.recorder = new Recorder(target.observed, { ...rules, stallMs })
    this.#pacing = new Pacing(this.#cluster, this.recorder.history, settings, () => this.#isCancelled)
    const first = firstNumber(target.observed.system.clock.wallMs(), settings.feedRate)
    this.#feeds = settings.feeds.map(
      (source, index) => new Feed({ ...target.observed, view: this.#cluster.view }, source, index, first),
    )
  }

  /**
   * Resolves when the cluster is prepared. The failures are then injected in the background, starting when the
   * application is at work. Throws a RangeError if a topic or its schema refuses a record of its feed.
   */
  async start(): Promise<void> {
    await this.#cluster.recover()
    for (const feed of this.#feeds) await feed.prepare()
    await this.#cluster.requireTwoInSync()
    this.#failures = this.#disrupt()
    // This handler only prevents an unhandled rejection. The error is not lost, because `finish` later awaits
    // `#failures` and throws the error.
    this.#failures.catch(() => {})
  }

  /**
   * Waits until a client has produced or fetched, and resolves with true. Resolves with false if `limitMs` passes or
   * the run is cancelled first.
   */
  async awaitTraffic(limitMs: number): Promise<boolean> {
    await this.#cluster.holdsWithin(limitMs, () => this.recorder.hasTraffic || this.#isCancelled)
    return this.recorder.hasTraffic
  }

  /**
   * Cancels the chaos run. The run injects no further failures after the current one, and stops waiting for the
   * application to catch up.
   */
  cancel(): void {
    this.#isCancelled = true
  }

  /**
   * Resolves when the injected failures are over, and the application has either caught up or stopped making progress.
   */
  async finish(): Promise<void> {
    await this.#failures
    const { recorder } = this
    let { progress } = recorder
    let idleMs = 0
    while (!this.#isCancelled && idleMs < this.settings.patienceMs && recorder.pending().length > 0) {
      await this.#cluster.pause(CATCH_UP_CHECK_MS)
      idleMs = recorder.progress > progress ? 0 : idleMs + CATCH_UP_CHECK_MS
      progress = recorder.progress
    }
    if (idleMs >= this.settings.patienceMs || this.#pacing.note !== undefined)
      recorder.history.stalledOutput = this.#hooks.output?.() ?? ''
    recorder.stopping()
  }

  /**
   * Checks the recorded traffic for bugs in the application, and returns the report.
   * @param notes extra remarks to include in the report
   * @throws ChaosError instead of reporting success, if an input topic that the user asked to check does not exist
   */
  async report(notes: readonly string[] = []): Promise<ChaosReport> {
    await this.#cluster.replicated()
    const judged = await this.recorder.judge()
    const { view } = this.#cluster
    const absent = this.settings.rules.expect.find(({ input }) => view.findTopic(input) === undefined)
    if (absent !== undefined && judged.verdicts.length === 0)
      throw new ChaosError(
        `expect ${absent.input}:${absent.outputs} was not checked: ${view.describeMissing(absent.input)}`,
      )
    const { note } = this.#pacing
    const report = {
      seed: this.settings.seed,
      ...judged,
      provedNothing: judged.provedNothing || this.#isFeedRefused,
      notes: [...judged.notes, ...(note === undefined ? [] : [note]), ...notes],
    }
    return { ...report, text: report.failures.map(failureLine).join('') + verdictText(report) }
  }

  /** Immediately stops recording requests and injecting failures. Nodes that are down stay down. */
  close(): void {
    this.cancel()
    this.#cluster.close()
    this.recorder.stop()
  }

  /** True if the application has taken none of a feed for the whole patience. Further failures would show nothing. */
  get #isFeedRefused(): boolean {
    return this.#feeds.length > 0 && this.#pacing.note !== undefined
  }

  async #disrupt(): Promise<void> {
    const feeding = Promise.all(this.#feeds.map((feed) => this.#runFeed(feed)))
    // The error of a feed ends the failures, and is thrown below, when the cluster has recovered.
    feeding.catch(() => this.cancel())
    try {
      await this.#runSchedule()
    } finally {
      this.#areFailuresOver = true
      for (const feed of this.#feeds) feed.stop()
    }
    await feeding
    this.recorder.healed()
  }

  async #runFeed(feed: Feed): Promise<void> {
    if (!(await this.#pacing.consumerOf(feed.topic, () => this.#areFailuresOver))) return
    try {
      // The application may have registered the topic's schema during its start.
      await feed.prepare()
      await feed.run(this.settings.feedRate, (ms) => this.#cluster.pause(this.#pacing.feedPause(feed.topic, ms)))
    } catch (cause) {
      throw cause instanceof RangeError ? new ChaosError(cause.message, { cause }) : cause
    }
  }

  async #runSchedule(): Promise<void> {
    await this.awaitTraffic(Number.POSITIVE_INFINITY)
    this.recorder.startClock()
    await this.#pacing.started()
    let leftMs = this.settings.durationMs
    let hasRested = false
    for (const planned of drawSchedule(this.settings.seed, this.#hooks.application !== undefined)) {
      if (leftMs <= 0 || this.#isCancelled || this.#isFeedRefused) break
      if (!hasRested) await this.#cluster.pause(planned.quietMs)
      await this.#pacing.takesFeeds()
      if (this.#isCancelled || this.#isFeedRefused) break
      // If the planned failure has nothing to disrupt, it is skipped, and the next failure follows without a pause.
      hasRested = !(await this.#cause(planned))
      if (hasRested) continue
      leftMs -= planned.costMs
      if (planned.kind === 'application killed') await this.#killFurther(planned)
    }
  }

  async #killFurther(planned: PlannedFailure): Promise<void> {
    for (const kill of FURTHER_KILLS) if (!this.#isFeedRefused) await this.#cause(planned, kill)
  }

  /**
   * Injects a failure and waits until the cluster has recovered. Resolves with false if the failure was skipped because
   * it could not have affected the application.
   */
  async #cause(planned: PlannedFailure, failure = FAILURES[planned.kind]): Promise<boolean> {
    const { recorder } = this
    const { application, onFailure } = this.#hooks
    let end: ((outcome: string) => Promise<void>) | undefined
    const begin: FailureContext['begin'] = (text, aim) => {
      const atMs = recorder.nowMs
      const noted = recorder.failure({ kind: planned.kind, text, ...aim })
      end = async (outcome) => {
        noted.end(text + outcome)
        const metTraffic = await this.#cluster.holdsWithin(NEAR_MS, noted.metTraffic)
        onFailure?.(failureLine({ atMs, text: text + outcome, metTraffic }))
      }
    }
    const context = { ...planned, cluster: this.#cluster, recorder, application, begin, pacing: this.#pacing }
    const outcome = await failure(context)
    await this.#cluster.recover()
    await end?.(outcome ?? '')
    return end !== undefined
  }
}
