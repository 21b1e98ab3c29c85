// What the fixtures of all test runners do. An adapter calls it from the hooks of its runner.
import { isObject } from '../../base/json/value.ts'
import { type TestRun, testRuns } from '../../tools/controls/test-run.ts'
import type { CommonOptions, Running } from '../library/common.ts'
import { ConfigError, WaitTimeout } from '../library/errors.ts'
import type { FixtureOptions, ServiceControls } from './fixture-types.ts'
import { Service, type StartService } from './service.ts'

/** The time limit for a runner's hooks. Each step in them has a shorter one, with a message of its own. */
export const HOOK_TIMEOUT_MS = 180_000
/** A wait fails this long before the limit of its test, so that the runner shows the message of the wait. */
const MARGIN = { share: 0.1, maxMs: 500 }
/** `clear()` waits for open transactions, and that of a crashed service stays open. */
const CLEAR_WITHIN_MS = 5000
const BETWEEN = ['clear', 'reset', 'nothing']

/** `startBroker` or `startCluster`, and the name under which a test gets the result. */
export interface Starter {
  readonly name: 'broker' | 'cluster'
  start(options: CommonOptions): Promise<Running>
}

export type Options = CommonOptions & FixtureOptions<Running>

/** Why a test has failed, to be shown in the runner's report. */
export interface Verdict {
  /** Says which services have crashed. It is set only if the test has passed otherwise. */
  readonly crash: string | undefined
  readonly report: string
}

export interface RunningTest {
  readonly context: Record<string, unknown>
  /** Starts the clock of the test, if its time limit runs by now. Otherwise its first wait does. */
  noteStart(): void
  /** Returns undefined if the test has passed, and its services too. */
  end(hasFailed: boolean): Promise<Verdict | undefined>
}

interface Started {
  readonly running: Running
  readonly run: TestRun
  readonly services: readonly Service[]
}

export class Fixture {
  readonly name: Starter['name']
  readonly #starter: Starter
  readonly #options: CommonOptions
  readonly #services: Readonly<Record<string, StartService>>
  readonly #between: string
  /** For each running test, the time that its waits have left. */
  readonly #tests = new Set<() => number>()
  #starting: Promise<Started> | undefined
  #started: Started | undefined
  #preparing: Promise<void> | undefined
  #isOpen = false
  #isUsed = false

  constructor(starter: Starter, given: Options = {}) {
    const { services = {}, between = 'clear', ...options } = given
    if (!BETWEEN.includes(between)) throw new ConfigError(`between ${between}: choose one of ${BETWEEN.join(', ')}`)
    if (!isObject(services as unknown) || Object.values(services).some((start) => typeof start !== 'function'))
      throw new ConfigError(
        'services must map group ids to functions that start them, such as { billing: startBilling }',
      )
    this.name = starter.name
    this.#starter = starter
    this.#options = options
    this.#services = services
    this.#between = between
  }

  get running(): Running {
    if (this.#started !== undefined) return this.#started.running
    throw new Error(`the ${this.name} runs only from the first hook to the last`)
  }

  /** Starts the broker and the services for the tests that follow. Without this call, each test gets its own. */
  async open(): Promise<void> {
    this.#isOpen = true
    await this.#start()
  }

  /** Stops the services, and then the broker, also if a service fails to stop. */
  async close(): Promise<void> {
    const starting = this.#starting
    this.#isOpen = this.#isUsed = false
    this.#starting = undefined
    const started = await starting?.catch(() => undefined)
    if (started !== undefined) await stopAll(started)
    this.#started = undefined
  }

  /** Removes what the last test has left. It does nothing if that is done. */
  async prepare(): Promise<void> {
    if (!this.#isUsed) return
    this.#preparing ??= this.#renew().finally(() => {
      this.#preparing = undefined
    })
    await this.#preparing
  }

  refuseConcurrency(): void {
    if (this.#between === 'nothing') return
    throw new Error(
      `tests that share a ${this.name} cannot run concurrently, since it is emptied between them: run them in turn, or set between: 'nothing' and give each its own topics`,
    )
  }

  /** @param limitMs returns the runner's time limit for the test, or undefined while none runs, as during its hooks */
  async begin(limitMs: () => number | undefined): Promise<RunningTest> {
    if (this.#tests.size > 0) this.refuseConcurrency()
    let beginMs: number | undefined
    let run: TestRun | undefined
    const leftMs = (): number => {
      const limit = limitMs()
      if (!limit || run === undefined) return Infinity
      beginMs ??= run.monotonicMs()
      const left = beginMs + limit - run.monotonicMs()
      // Past the limit, the runner has either ended the test or stands in a debugger.
      return left < 0 ? Infinity : left - Math.min(MARGIN.share * limit, MARGIN.maxMs)
    }
    this.#tests.add(leftMs)
    try {
      const started = await this.#start()
      await this.prepare()
      run = started.run
      leftMs()
      const endCalls = this.#between === 'nothing' ? undefined : run.beginTest()
      const services: Record<string, ServiceControls> = {}
      for (const { groupId, controls } of started.services) services[groupId] = controls
      return {
        context: { [this.name]: started.running, services },
        noteStart: leftMs,
        end: (hasFailed) => this.#end(started, { leftMs, endCalls }, hasFailed),
      }
    } catch (error) {
      this.#tests.delete(leftMs)
      throw error
    }
  }

  async #end(
    { running, run, services }: Started,
    { leftMs, endCalls }: { leftMs: () => number; endCalls: (() => Promise<void>) | undefined },
    hasFailed: boolean,
  ): Promise<Verdict | undefined> {
    this.#tests.delete(leftMs)
    const isAlone = this.#tests.size === 0
    try {
      if (hasFailed && isAlone) run.reportPending()
      // The report of a failure shows the moment of the failure.
      const report = hasFailed ? await running.report() : undefined
      await endCalls?.()
      if (services.length > 0 && this.#between !== 'nothing') await run.mend()
      const groupIds = services.map(({ groupId }) => groupId)
      const healths = await run.healthOf(groupIds, hasFailed)
      const crashes = groupIds.filter((_, at) => healths[at]!.hasCrashed).map(crashText)
      for (const [at, { isSpent }] of healths.entries()) services[at]!.isSpent = isSpent
      if (report !== undefined) return { crash: undefined, report }
      return crashes.length > 0 ? { crash: crashes.join('\n'), report: await running.report() } : undefined
    } finally {
      this.#isUsed = true
      if (!this.#isOpen && this.#tests.size === 0) await this.close()
    }
  }

  #start(): Promise<Started> {
    this.#starting ??= this.#startAll()
    return this.#starting
  }

  async #startAll(): Promise<Started> {
    const running = await this.#starter.start(this.#options)
    const run = testRuns.get(running.faults)!
    // Of concurrent tests the last limit holds, since a wait does not know its test.
    run.limitWaits(() => {
      const leftMs = Math.max(...Array.from(this.#tests, (left) => left()))
      return Number.isFinite(leftMs) ? leftMs : undefined
    })
    run.keepServices(Object.keys(this.#services))
    const { waitTimeoutMs } = this.#options
    const services = Object.entries(this.#services).map(([id, start]) => new Service(id, start, running, waitTimeoutMs))
    const started = { running, run, services }
    try {
      await startServices(services)
    } catch (error) {
      await stopAll(started).catch(() => {})
      throw error
    }
    this.#started = started
    return started
  }

  async #renew(): Promise<void> {
    const { running, run, services } = await this.#start()
    // One service that fails to stop must not fail all later tests.
    const stop = (which: readonly Service[]): Promise<void> =>
      stopServices(which).catch((error) => run.warn(String(error)))
    await stop(services.filter(({ isSpent }) => isSpent))
    if (this.#between === 'reset' || (this.#between === 'clear' && !(await hasCleared(running, run)))) {
      await stop(services)
      await running.reset({ nodes: true })
    }
    await startServices(services.filter(({ isRunning }) => !isRunning))
    this.#isUsed = false
  }
}

const crashText = (groupId: string): string =>
  `service ${groupId} has crashed during this test. To stop it on purpose, use stop() of the test's argument services`

async function hasCleared(running: Running, run: TestRun): Promise<boolean> {
  await run.mend()
  try {
    await running.clear({ timeoutMs: CLEAR_WITHIN_MS })
    return true
  } catch (error) {
    if (!(error instanceof WaitTimeout)) throw error
    run.warn(`the fixture resets the broker, since ${error.message}`)
    return false
  }
}

/** They start in the order of the option, and join their groups at the same time. */
async function startServices(services: readonly Service[]): Promise<void> {
  for (const service of services) await service.launch()
  await Promise.all(services.map((service) => service.declare()))
}

async function stopServices(services: readonly Service[]): Promise<void> {
  const outcomes = await Promise.allSettled(services.map((service) => service.stop()))
  for (const outcome of outcomes) if (outcome.status === 'rejected') throw outcome.reason
}

const stopAll = ({ running, services }: Started): Promise<void> => stopServices(services).finally(running.stop)
