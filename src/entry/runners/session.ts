import { GROUP_METADATA_TOPIC } from '../../api/internal-topics.ts'
import { temporaryDirectoryOf } from '../../base/system/temporary-directory.ts'
import { listed } from '../../base/words.ts'
import { contentsOf } from '../../tools/controls/application/service-health.ts'
import type { Report } from '../../tools/controls/report/report.ts'
import { type TestRun, testRuns } from '../../tools/controls/test-run.ts'
import type { CommonOptions, Running } from '../library/common.ts'
import { WaitTimeout } from '../library/errors.ts'
import { setVariables, variablesFor } from './environment.ts'
import { attach, type Verdict } from './failures.ts'
import type { Environment, FixtureOptions, ServiceControls } from './fixture-types.ts'
import { removeAfterDeath } from './last-cleanup.ts'
import { Service } from './service.ts'
import { Settler } from './settler.ts'

/** `clear()` waits for open transactions, and that of a crashed service stays open. */
const CLEAR_WITHIN_MS = 5000

export interface SessionOptions extends Required<Omit<FixtureOptions<Running>, 'env'>> {
  readonly env: Environment<Running> | undefined
  readonly ofBroker: CommonOptions
}

/** A running broker with its services, and what happens to them between two tests. */
export class Session {
  readonly running: Running
  readonly run: TestRun
  readonly controls: Record<string, ServiceControls> = {}
  readonly #options: SessionOptions
  readonly #services: Service[] = []
  readonly #settler: Settler
  readonly #cleanups: (() => void)[] = []
  /** The topics that still have their seed. */
  #seeded: string[]
  /** The state before the running test. */
  #contents = ''
  #coordinators: unknown[] = []
  #isUsed = false
  /** Whether the last test was a plain one that has left a trace. */
  #followsPlainTest = false
  /** Whether the exit of a command fails the waits. Those with which the fixture cleans up must go on. */
  #failsWaits = true
  #preparing: Promise<void> | undefined
  #stopping: Promise<void> | undefined

  constructor(running: Running, options: SessionOptions) {
    this.running = running
    this.run = testRuns.get(running.faults)!
    this.#options = options
    const { topics = {}, waitTimeoutMs } = options.ofBroker
    this.#settler = new Settler(this.run, waitTimeoutMs)
    this.#seeded = Object.entries(topics).flatMap(([name, topic]) => (Object(topic).seed?.length ? name : []))
    this.run.sources.view.waits.failure = () => (this.#failsWaits ? this.#crashes[0] : undefined)
  }

  /** Sets the variables, and starts the services. If that fails, it leaves nothing running. */
  async open(): Promise<void> {
    const { running, run } = this
    const { env, services, ofBroker } = this.#options
    try {
      const dir = temporaryDirectoryOf(run.sources.view.nodes()[0]?.logs.usage()[0]?.path ?? '')
      if (dir !== undefined) this.#cleanups.push(removeAfterDeath(dir))
      const variables = await variablesFor(running, env)
      this.#cleanups.push(setVariables(variables))
      const membersOf = (groupId: string): number =>
        this.#services.filter(({ isRunning, groups }) => isRunning && groups.entries.includes(groupId)).length
      const host = { running, run, variables, membersOf, waitTimeoutMs: ofBroker.waitTimeoutMs }
      for (const [name, option] of Object.entries(services)) this.#services.push(new Service(name, option, host))
      for (const { name, controls } of this.#services) this.controls[name] = controls
      await this.#startServices()
      this.noteContents()
    } catch (error) {
      await this.close().catch(() => {})
      throw error
    }
  }

  stopServices(): Promise<void> {
    this.#failsWaits = false
    this.#stopping ??= stopAll(this.#services)
    for (const { groups } of this.#services) groups.expectStop()
    return this.#stopping
  }

  async close(): Promise<void> {
    try {
      await this.stopServices().finally(this.running.stop)
    } finally {
      for (const cleanup of this.#cleanups.splice(0)) cleanup()
    }
  }

  async prepare(): Promise<void> {
    if (!this.#isUsed) return
    this.#preparing ??= this.#renew().finally(() => {
      this.#preparing = undefined
    })
    await this.#preparing
  }

  noteContents(): void {
    this.#contents = contentsOf(this.run.sources.view)
  }

  /** A plain test may have nothing to do with this broker. If it has left no trace, it gets no report, and a seed stays. */
  async endPlainTest(hasFailed: boolean, title: string | undefined): Promise<Verdict | undefined> {
    await this.run.finishWrites()
    const hasLeftTrace =
      contentsOf(this.run.sources.view) !== this.#contents ||
      this.running.faults.list().length > 0 ||
      this.#hasLostNode ||
      this.#services.some((one) => !one.isRunning || one.hasExited || one.isExcused || one.groups.isDisconnected)
    if (hasFailed && !hasLeftTrace && this.#followsPlainTest)
      this.run.warn(
        `the fixture has emptied the topics before the test "${title}", also of what a hook for all tests had written: with between: 'nothing', tests share their records`,
      )
    const verdict = hasLeftTrace ? await this.endTest(hasFailed, title) : undefined
    this.#followsPlainTest = hasLeftTrace
    return verdict
  }

  async endTest(
    hasFailed: boolean,
    title: string | undefined,
    endCalls?: () => Promise<void>,
  ): Promise<Verdict | undefined> {
    const { run } = this
    const { between } = this.#options
    const services = this.#services
    this.#failsWaits = this.#followsPlainTest = false
    try {
      // The report of a failure shows the moment of the failure.
      const report = hasFailed ? await run.report() : undefined
      await endCalls?.()
      const hasLostNode = between === 'clear' && this.#hasLostNode
      if (services.length > 0 && between !== 'nothing') await run.mend()
      const awaitsCommits = between === 'clear' && !hasLostNode
      const { crashed, causes } = await this.#settler.settle(services, { title, hasFailed, awaitsCommits })
      // A consumer may notice only during the next test that its coordinator has changed, and its LeaveGroup may get lost.
      for (const service of services)
        if (hasLostNode && service.groups.entries.length > 0) service.isSpent = service.mayLeaveMembers = true
      if (report === undefined && crashed.size === 0) return undefined
      const crash = report ? undefined : Array.from(crashed, crashText).join('\n')
      return { crash, report: this.#complete(report ?? (await run.report()), causes) }
    } finally {
      this.#isUsed = true
      this.#failsWaits = between === 'nothing'
      run.sources.view.waits.checkFailure()
    }
  }

  get #crashes(): string[] {
    return this.#services.flatMap(({ crash }) => crash ?? [])
  }

  /** Changes when a broker restarts, or the coordinator of a group moves. */
  get #coordinatorsNow(): unknown[] {
    const { view } = this.run.sources
    const partitions = view.hasBroker ? view.findTopic(GROUP_METADATA_TOPIC)?.partitions.values() : undefined
    const epochs = [...(partitions ?? [])].reduce((sum, { leaderEpoch }) => sum + leaderEpoch, 0)
    return [epochs, ...view.nodes().filter(({ broker }) => broker)]
  }

  get #hasLostNode(): boolean {
    const now = this.#coordinatorsNow
    return (
      Boolean(this.run.sources.view.faultyNodes?.describe()) || this.#coordinators.some((one) => !now.includes(one))
    )
  }

  #complete(report: Report, causes: readonly string[] = []): string {
    const outputs = this.#services.filter(({ crash, isSpent }) => crash || isSpent)
    return report({ causes: [...this.#crashes, ...causes], outputs })
  }

  /** They start in the order of the option, and join their groups at the same time. */
  async #startServices(): Promise<void> {
    const services = this.#services.filter(({ isRunning, isSpent }) => !isRunning || isSpent)
    this.#failsWaits = true
    try {
      for (const service of services) await service.launch()
      await Promise.all(services.map((service) => service.declare()))
    } catch (error) {
      this.#failsWaits = false
      attach(error, { crash: undefined, report: this.#complete(await this.run.report()) })
      throw error
    }
    this.#coordinators = this.#coordinatorsNow
  }

  async #renew(): Promise<void> {
    const { between } = this.#options
    for (const service of this.#services) {
      if (service.crash && !service.isSpent) this.run.warn(`${service.crash}, and is started again`)
      service.forgetCrash()
      service.isSpent ||= service.hasExited
    }
    await this.#stopSpent()
    if (between === 'reset' || (between === 'clear' && !(await this.#hasCleared()))) {
      await this.#stop(this.#services)
      await this.running.reset({ nodes: true })
    }
    await this.#startServices()
    this.#isUsed = false
  }

  /** A service that stops may still write, which gives the others more work. */
  async #stopSpent(): Promise<void> {
    for (let left = this.#services; left.some(({ isSpent }) => isSpent); ) {
      await this.#stop(left.filter(({ isSpent }) => isSpent))
      left = left.filter(({ isSpent }) => !isSpent)
      if (this.#options.between === 'clear')
        await this.#settler.settle(left, { title: undefined, hasFailed: false, awaitsCommits: true })
    }
  }

  /** One service that fails to stop must not fail all later tests. */
  async #stop(services: readonly Service[]): Promise<void> {
    for (const service of services) service.isSpent = true
    await stopAll(services).catch((error) => this.run.warn(String(error)))
  }

  async #hasCleared(): Promise<boolean> {
    await this.run.mend()
    try {
      await this.running.clear({ timeoutMs: CLEAR_WITHIN_MS })
    } catch (error) {
      if (!(error instanceof WaitTimeout)) throw error
      this.run.warn(`the fixture resets the broker, since ${error.message}`)
      return false
    }
    if (this.#seeded.length > 0)
      this.run.warn(
        `the fixture has removed the seed of ${listed(this.#seeded)} after the first test: with between: 'reset', each test gets it`,
      )
    this.#seeded = []
    return true
  }
}

const crashText = ({ name }: Service): string =>
  `service ${name} has crashed during this test. To stop it on purpose, use stop() of the test's argument services`

async function stopAll(services: readonly Service[]): Promise<void> {
  const outcomes = await Promise.allSettled(services.map((service) => service.stop()))
  for (const outcome of outcomes) if (outcome.status === 'rejected') throw outcome.reason
}
