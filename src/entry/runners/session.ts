import { temporaryDirectoryOf } from '../../base/system/temporary-directory.ts'
import { fromTemporal } from '../../base/temporal.ts'
import type { Idleness } from '../../tools/controls/application/idleness.ts'
import { contentsOf } from '../../tools/controls/isolation/service-health.ts'
import { type EndedTest, type Outcome, Settler, type Step, strictText } from '../../tools/controls/isolation/settler.ts'
import type { Report } from '../../tools/controls/report/report.ts'
import { type TestRun, testRuns } from '../../tools/controls/test-run.ts'
import { DEFAULT_QUIET_MS } from '../../tools/controls/waits/idle-wait.ts'
import type { CommonOptions, Running } from '../library/common.ts'
import { setVariables, variablesFor } from './environment.ts'
import { attach, type Verdict } from './failures.ts'
import type { Environment, FixtureOptions, ServiceControls } from './fixture-types.ts'
import { removeAfterDeath } from './last-cleanup.ts'
import { Service } from './service.ts'

/** Less than the limit of a stop, since a server may close only when a client that is listed above it has left. */
const STOP_IN_ORDER_MS = 12_000
const WITH_RESET = "with between: 'reset'"
const WORDING = { consequence: 'is replaced', withReset: WITH_RESET, withoutStrict: 'with strict: false' }

export interface SessionOptions extends Required<Omit<FixtureOptions<Running>, 'env' | 'quietMs' | 'between'>> {
  readonly between: FixtureOptions<Running>['between']
  readonly quietMs: number | undefined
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
  /** The state before the running test. */
  #contents = ''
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
    this.#settler = new Settler(this.run, WORDING)
    this.run.defaults.quietMs = options.quietMs
    this.run.defaults.isStrict = options.strict
    this.run.sources.view.waits.failure = () => (this.#failsWaits ? this.#crashes[0] : undefined)
  }

  /** Sets the variables, and starts the services. If that fails, it leaves nothing running. */
  async open(): Promise<void> {
    const { running, run } = this
    const { env, services, ofBroker } = this.#options
    try {
      if (this.#options.between !== 'nothing') run.data.claim()
      const dir = temporaryDirectoryOf(run.sources.view.nodes()[0]?.logs.usage()[0]?.path ?? '')
      if (dir !== undefined) this.#cleanups.push(removeAfterDeath(dir))
      const variables = await variablesFor(running, env)
      this.#cleanups.push(setVariables(variables))
      const listing = (groupId: string): Service[] =>
        this.#services.filter((one) => one.isRunning && !one.hasExited && one.groups.entries.includes(groupId))
      const waitTimeoutMs = fromTemporal('waitTimeoutMs', 'duration', ofBroker.waitTimeoutMs)
      const host = { running, run, variables, listing, waitTimeoutMs }
      for (const [name, option] of Object.entries(services)) this.#services.push(new Service(name, option, host))
      for (const { name, controls } of this.#services) this.controls[name] = controls
      run.defaults.idleness = idlenessOf(this.#services)
      await this.#startServices()
      this.noteContents()
    } catch (error) {
      await this.close().catch(() => {})
      throw error
    }
  }

  stopServices(): Promise<void> {
    this.#failsWaits = false
    this.#stopping ??= this.#stopForGood()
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

  /** Notes the connected groups, and begins the part of each command's output that belongs to a test. */
  beginTest(): void {
    this.#settler.beginTest()
    for (const service of this.#services) service.beginTest()
  }

  /** A plain test may have nothing to do with this broker. If it has left no trace, it gets no report, and a seed stays. */
  async endPlainTest(hasFailed: boolean, title: string | undefined): Promise<Verdict | undefined> {
    await this.run.finishWrites()
    const test = { title, hasFailed, awaitsCommits: false, quietMs: this.#quietMs }
    // Its only write may be on its way.
    const idle = this.#settler.watchIdle(this.run.defaults.idleness)
    const isIdle = (await idle.areAllIdle()) && idle.failures.size === 0
    if (isIdle && contentsOf(this.run.sources.view) === this.#contents) await this.#settler.settle([], test)
    const hasLeftTrace =
      !isIdle ||
      contentsOf(this.run.sources.view) !== this.#contents ||
      this.running.faults.list().length > 0 ||
      this.#settler.nodeLoss.hasHappened ||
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
    const { between, strict: isStrict } = this.#options
    const services = this.#services
    this.#failsWaits = this.#followsPlainTest = false
    try {
      // The report of a failure shows the moment of the failure.
      const report = hasFailed ? await run.report() : undefined
      await endCalls?.()
      const stopsAll = this.#step === 'reset' && services.every(({ canStop }) => canStop)
      // A reset that only brings back the seeds does not excuse a service that hangs.
      const awaitsCommits = between !== 'reset' && between !== 'nothing'
      // Rows in a database outlast a reset.
      const idleness = between === 'nothing' ? undefined : run.defaults.idleness
      const test = { title, hasFailed, awaitsCommits, quietMs: this.#quietMs, stopsAll, isStrict, idleness }
      if (run.sources.view.hasBroker)
        for (const service of services) if (!service.isRunning || service.hasExited) await service.groups.removeDead()
      const mends = services.length > 0 && between !== 'nothing'
      const outcome = await (mends ? this.#settler.endTest(services, test) : this.#settler.settle(services, test))
      const crashed = markSpent(services, outcome)
      const doubts = [...outcome.doubts, ...(await this.#judgeLeftovers(test))]
      const failures = [...Array.from(crashed, crashText), ...outcome.failures, ...doubts.map(strictText)]
      if (report === undefined && failures.length === 0) return undefined
      const crash = report ? undefined : failures.join('\n')
      return { crash, report: this.#complete(report ?? (await run.report()), outcome.causes) }
    } finally {
      this.#isUsed = true
      this.#failsWaits = between === 'nothing'
      run.sources.view.waits.checkFailure()
    }
  }

  get #step(): Step | 'nothing' {
    return this.#options.between ?? this.#settler.usualStep(this.#services.some(({ canStop }) => !canStop))
  }

  get #crashes(): string[] {
    return this.#services.flatMap(({ crash }) => crash ?? [])
  }

  get #quietMs(): number {
    const { between, quietMs } = this.#options
    if (between === 'nothing') return 0
    return quietMs ?? (this.#services.some(({ needsQuiet }) => needsQuiet) ? DEFAULT_QUIET_MS : 0)
  }

  async #judgeLeftovers(test: EndedTest): Promise<string[]> {
    const services = this.#services
    const clears = this.#step.startsWith('clear')
    const suspects = services.flatMap(({ name, omitsGroups }) => (omitsGroups ? name : []))
    // An empty list of groups says that the user knows of the others.
    const isSilenced = suspects.length === 0 && services.some(({ groups }) => groups.entries.length === 0)
    if (!test.isStrict && (isSilenced || !clears)) return []
    const listed = services.flatMap(({ groups }) => [...groups.current.keys()])
    // `clear()` warns of a busy service that only `waitForGroup` has declared.
    const declared = new Set([...listed, ...(test.isStrict ? [] : this.run.sources.known.services)])
    const howToDeclare = (groupId: string): string =>
      suspects.length > 0
        ? `If it belongs to service ${suspects.join(' or ')}, give that groups: ['${groupId}']`
        : `If it belongs to the application, list it in the option services, with groups: ['${groupId}']`
    return this.#settler.judgeLeftovers(test, { declared, howToDeclare })
  }

  #complete(report: Report, causes: readonly string[] = []): string {
    const outputs = this.#services.filter(({ crash, isSpent }) => crash || isSpent)
    return report({ causes: [...this.#crashes, ...causes], outputs })
  }

  /** They start in the order of the option. Those that share a group join it together, which saves a rebalance. */
  async #startServices(): Promise<void> {
    const services = this.#services.filter(({ isRunning, isSpent }) => !isRunning || isSpent)
    this.#failsWaits = true
    try {
      for (const [at, service] of services.entries()) {
        await service.launch()
        const isAlone = services[at + 1]?.groups.entries.every(
          (entry) => typeof entry !== 'string' || !service.groups.entries.includes(entry),
        )
        if (isAlone) await service.giveHeadStart(services[at + 1]!)
      }
      await Promise.all(services.map((service) => service.declare()))
    } catch (error) {
      this.#failsWaits = false
      attach(error, { crash: undefined, report: this.#complete(await this.run.report()) })
      throw error
    }
    this.#settler.nodeLoss.forget()
  }

  async #renew(): Promise<void> {
    const { between, strict } = this.#options
    for (const service of this.#services) {
      if (service.crash && !service.isSpent) this.run.warn(`${service.crash}, and is started again`)
      service.forgetCrash()
      if (service.hasExited) service.replace('crashed')
    }
    await this.#stopSpent()
    const step = this.#step
    if (step !== 'nothing' && !(await this.#settler.clear(this.running, step, strict))) {
      await this.#stop(this.#services)
      await this.running.reset({ nodes: true })
    }
    await this.#startServices()
    // Tests that run concurrently share their output.
    if (between !== 'nothing') this.beginTest()
    this.#isUsed = false
  }

  /** A service that stops may still write, which gives the others more work. */
  async #stopSpent(): Promise<void> {
    for (let left = this.#services; left.some(({ isSpent }) => isSpent);) {
      await this.#stop(left.filter(({ isSpent }) => isSpent))
      left = left.filter(({ isSpent }) => !isSpent)
      const test = { title: undefined, hasFailed: false, awaitsCommits: true, quietMs: 0, idleness: idlenessOf(left) }
      if (this.#step.startsWith('clear')) markSpent(left, await this.#settler.settle(left, test))
    }
  }

  /** One service that fails to stop must not fail all later tests. */
  async #stop(services: readonly Service[]): Promise<void> {
    for (const service of services) service.replace('spent')
    await stopAll(services, this.run).catch((error) => this.run.warn(String(error)))
  }

  async #stopForGood(): Promise<void> {
    const services = this.#services
    for (const { groups } of services) groups.expectStop()
    const { view } = this.run.sources
    // A hook may have taken a node down, or a test with between: 'nothing'.
    if (view.faultyNodes?.hasQuorum() && view.hasBroker && this.#settler.nodeLoss.hasHappened)
      await this.#settler.awaitReconnection(services)
    await stopAll(services, this.run)
  }
}

const idlenessOf = (services: readonly Service[]): Idleness => ({
  isComplete: services.length > 0 && services.every(({ hasIdle }) => hasIdle),
  services: () => services.flatMap(({ asIdleService }) => asIdleService ?? []),
})

/** Marks the services that need a new instance, and returns those whose crash fails the test. */
function markSpent(services: readonly Service[], { troubles }: Outcome<Service>): Set<Service> {
  for (const { service, trouble } of troubles) service.replace(trouble)
  for (const service of services) if (service.hasExited || service.isExcused) service.replace('spent')
  const crashed = troubles.flatMap(({ service, trouble }) =>
    trouble === 'crashed' && !service.isExcused ? service : [],
  )
  return new Set([...crashed, ...services.filter(({ crash }) => crash)])
}

const crashText = ({ name }: Service): string =>
  `service ${name} has crashed during this test. To stop it on purpose, use stop() of the test's argument services`

async function stopAfter(service: Service, others: readonly unknown[], { system, warn }: TestRun): Promise<void> {
  if (service.canStop)
    await new Promise<void>((resolve) => {
      const timer = system.timers.after(STOP_IN_ORDER_MS, () => {
        warn(`service ${service.name} stops although those below it still run. If it uses one of them, list that first`)
        resolve()
      })
      void Promise.allSettled(others).then(() => {
        timer.cancel()
        resolve()
      })
    })
  await service.stop()
}

/** A service without groups may be a database, so it stops after those that are listed below it. */
async function stopAll(services: readonly Service[], run: TestRun): Promise<void> {
  const stops = services.map((service) => (service.groups.entries.length > 0 ? service.stop() : undefined))
  for (const [at, service] of [...services.entries()].reverse())
    stops[at] ??= stopAfter(service, stops.slice(at + 1), run)
  for (const outcome of await Promise.allSettled(stops)) if (outcome.status === 'rejected') throw outcome.reason
}
