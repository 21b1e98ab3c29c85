import { type Named, withTopicNames } from '../../base/topic-name.ts'
import type { ChaosControls, ChaosOptions, ChaosReport, ProcessedRecord } from '../../tools/chaos/controls.ts'
import type { ChaosTarget } from '../../tools/chaos/disrupted-cluster.ts'
import type { ChaosRun, RunHooks } from '../../tools/chaos/run.ts'

/** How long `verdict()` waits for the application under test to send its first traffic, unless there is a feed. */
const FIRST_TRAFFIC_MS = 10_000

/**
 * Manages the chaos run (a test that injects failures) of a cluster in this process. The code in src/tools/chaos is
 * loaded only when a run begins.
 */
export class ClusterChaos {
  readonly #target: () => ChaosTarget
  #run: Promise<ChaosRun> | undefined
  #report: Promise<ChaosReport> | undefined
  #isUnderWay = false

  constructor(target: () => ChaosTarget) {
    this.#target = target
  }

  readonly controls: ChaosControls = {
    chaos: async (options = {}) => ({ seed: (await this.begin(options)).settings.seed }),
    verdict: async () => {
      this.#report ??= this.#judge(this.#current('verdict'))
      return this.#report
    },
    processed: async (records) =>
      (await this.#current('processed')).recorder.processed(
        (Array.isArray(records) ? records.map(withTopicNames) : records) as Named<ProcessedRecord>[],
      ),
  }

  /**
   * Starts a chaos run (a test that injects failures). Resolves as soon as the cluster's activity is being recorded.
   */
  async begin(options: ChaosOptions, hooks?: RunHooks): Promise<ChaosRun> {
    if (this.#isUnderWay) throw new Error('a chaos run is under way: wait for its verdict before you begin another run')
    this.#isUnderWay = true
    this.#report = undefined
    this.#run = this.#start(options, hooks)
    try {
      return await this.#run
    } catch (error) {
      this.#isUnderWay = false
      this.#run = undefined
      throw error
    }
  }

  /**
   * Cancels the current chaos run (a test that injects failures). Waits until the failure in progress has ended and all
   * nodes are up again, and then discards the run.
   */
  async reset(): Promise<void> {
    const run = await this.#run?.catch(() => undefined)
    run?.cancel()
    if (this.#isUnderWay) await run?.finish().catch(() => {})
    await this.close()
  }

  /** Ends the current chaos run (a test that injects failures) immediately. Call this method before the nodes stop. */
  async close(): Promise<void> {
    const run = this.#run
    this.#run = undefined
    this.#report = undefined
    this.#isUnderWay = false
    ;(await run?.catch(() => undefined))?.close()
  }

  #current(caller: string): Promise<ChaosRun> {
    if (this.#run === undefined) throw new Error(`${caller} needs a chaos run: begin one with chaos`)
    return this.#run
  }

  async #start(options: ChaosOptions, hooks: RunHooks | undefined): Promise<ChaosRun> {
    const { ChaosRun } = await import('../../tools/chaos/run.ts')
    const run = new ChaosRun(this.#target(), options, hooks)
    try {
      await run.start()
    } catch (error) {
      run.close()
      throw error
    }
    return run
  }

  async #judge(starting: Promise<ChaosRun>): Promise<ChaosReport> {
    const run = await starting
    try {
      const { patienceMs, feeds, isStrict } = run.settings
      if (!(await run.awaitTraffic(feeds.length > 0 ? patienceMs : Math.min(FIRST_TRAFFIC_MS, patienceMs))))
        run.cancel()
      await run.finish()
      const report = await run.report()
      if (isStrict && report.provedNothing && report.verdicts.length === 0)
        throw new Error(`the chaos run proved nothing; set strict to false to accept that\n${report.text}`)
      return report
    } finally {
      run.close()
      if (this.#run === starting) this.#isUnderWay = false
    }
  }
}
