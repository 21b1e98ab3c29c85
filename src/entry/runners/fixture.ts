// What the fixtures of all test runners do. An adapter calls it from the hooks of its runner.

import { isObject } from '../../base/json/value.ts'
import { fromTemporal } from '../../base/temporal.ts'
import type { CommonOptions, Running } from '../library/common.ts'
import { ConfigError } from '../library/errors.ts'
import { checkEnvironment } from './environment.ts'
import type { Verdict } from './failures.ts'
import type { FixtureOptions } from './fixture-types.ts'
import { checkService } from './service-options.ts'
import { Session, type SessionOptions } from './session.ts'

/** The time limit for a runner's hooks. Each step in them has a shorter one, with a message of its own. */
export const HOOK_TIMEOUT_MS = 180_000
/** A wait fails this long before the limit of its test, so that the runner shows the message of the wait. */
const MARGIN = { share: 0.1, maxMs: 500 }
const BETWEEN = ['clear', 'reset', 'nothing']

/** `startBroker` or `startCluster`, and the name under which a test gets the result. */
export interface Starter {
  readonly name: 'broker' | 'cluster'
  start(options: CommonOptions): Promise<Running>
}

export type Options = CommonOptions & FixtureOptions<Running>

type Context = Record<string, unknown>

/** Returns undefined if the test has passed, and its services too. */
export type EndTest = (hasFailed: boolean, title?: string) => Promise<Verdict | undefined>

export interface RunningTest {
  readonly context: Context
  /** Starts the clock of the test, if its time limit runs by now. Otherwise its first wait does. */
  noteStart(): void
  readonly end: EndTest
}

export class Fixture {
  readonly name: Starter['name']
  readonly #starter: Starter
  readonly #options: SessionOptions
  /** For each running test of the fixture's own `test`, the time that its waits have left. */
  readonly #tests = new Set<() => number>()
  #testsBegun = 0
  /** The running tests of any kind, with their subtests. */
  #entered = 0
  /** The calls of `open` that no `close` has followed. */
  #opened = 0
  #hasClosed = false
  #starting: Promise<Session> | undefined
  #session: Session | undefined

  constructor(starter: Starter, given: Options = {}) {
    const { services = {}, between, env, quietMs: quiet, strict: givenStrict, ...ofBroker } = given
    const quietMs = fromTemporal('quietMs', 'duration', quiet)
    if (between !== undefined && !BETWEEN.includes(between))
      throw new ConfigError(`between ${between}: choose one of ${BETWEEN.join(', ')}`)
    if (givenStrict !== undefined && typeof givenStrict !== 'boolean')
      throw new ConfigError(`strict must be true or false, got ${givenStrict}`)
    if (givenStrict && between === 'nothing')
      throw new ConfigError("strict needs between: 'clear' or 'reset', since with 'nothing' tests share their records")
    if (!isObject(services as unknown))
      throw new ConfigError(
        'services must map group ids to functions that start them, such as { billing: startBilling }, or names to objects with start or command',
      )
    for (const [name, service] of Object.entries(services)) checkService(name, service)
    if (quietMs !== undefined && !(Number.isFinite(quietMs) && quietMs >= 0))
      throw new ConfigError(`quietMs must be a number of milliseconds, 0 or more, got ${quietMs}`)
    checkEnvironment('env', env)
    const strict = givenStrict ?? (Object.keys(services).length > 0 && between !== 'nothing')
    this.name = starter.name
    this.#starter = starter
    this.#options = { services, between, env, quietMs, strict, ofBroker }
  }

  get running(): Running {
    return this.context[this.name] as Running
  }

  get context(): Context {
    if (this.#session !== undefined) return { [this.name]: this.#session.running, services: this.#session.controls }
    const advice = this.#hasClosed
      ? 'Define this hook below the call that returns test, in the same file'
      : `In a hook that comes before it has started, write: const { ${this.name} } = await test.started()`
    throw new Error(`the ${this.name} runs only from the first hook to the last. ${advice}`)
  }

  get isInTest(): boolean {
    return this.#tests.size > 0
  }

  async started(): Promise<Context> {
    if (this.#opened > 0 || !this.#hasClosed) await this.#start()
    return this.context
  }

  /** Starts the broker and the services for the tests that follow. Without this call, each test gets its own. */
  async open(): Promise<void> {
    this.#opened++
    await this.#start()
  }

  /** Leaves the broker to the hooks that follow. If a service fails to stop, `close` rejects. */
  async stopServices(): Promise<void> {
    await this.#session?.stopServices().catch(() => {})
  }

  /** Ends one `open`. The last call stops the services, and then the broker, also if a service fails to stop. */
  async close(): Promise<void> {
    this.#opened = Math.max(0, this.#opened - 1)
    if (this.#opened > 0) return
    const starting = this.#starting
    this.#starting = undefined
    this.#hasClosed = true
    try {
      await (await starting?.catch(() => undefined))?.close()
    } finally {
      this.#session = undefined
    }
  }

  /** Removes what the last test has left. It does nothing if that is done. */
  async prepare(): Promise<void> {
    await this.#session?.prepare()
  }

  refuseConcurrency(): void {
    if (this.#options.between === 'nothing') return
    throw new Error(
      `tests that share a ${this.name} cannot run concurrently, since it is emptied between them: run them in turn, or set between: 'nothing' and give each its own topics`,
    )
  }

  /**
   * To be called before each test in the fixture's scope. The result ends a plain test of the runner, for which nothing
   * calls `begin`. Plain tests that overlap, such as a test and its subtests, count as one.
   */
  async enter(): Promise<EndTest> {
    const [begun, wasInTest] = [this.#testsBegun, this.isInTest]
    if (!wasInTest) {
      await this.prepare()
      if (this.#entered === 0) {
        this.#session?.noteContents()
        this.#session?.beginTest()
      }
    }
    this.#entered++
    return async (hasFailed, title) => {
      const isPlain = !wasInTest && this.#testsBegun === begun
      if (--this.#entered > 0 || !isPlain || this.#options.between === 'nothing') return undefined
      return this.#session?.endPlainTest(hasFailed, title)
    }
  }

  /** @param limitMs returns the runner's time limit for the test, or undefined while none runs, as during its hooks */
  async begin(limitMs: () => number | undefined): Promise<RunningTest> {
    if (this.isInTest) this.refuseConcurrency()
    let beginMs: number | undefined
    let run: Session['run'] | undefined
    const leftMs = (): number => {
      const limit = limitMs()
      if (!limit || run === undefined) return Infinity
      beginMs ??= run.monotonicMs()
      const left = beginMs + limit - run.monotonicMs()
      // Past the limit, the runner has either ended the test or stands in a debugger.
      return left < 0 ? Infinity : left - Math.min(MARGIN.share * limit, MARGIN.maxMs)
    }
    this.#tests.add(leftMs)
    this.#testsBegun++
    try {
      const session = await this.#start()
      await session.prepare()
      if (this.#entered === 0 && this.#tests.size === 1) session.beginTest()
      run = session.run
      leftMs()
      const endCalls = this.#options.between === 'nothing' ? undefined : run.beginTest()
      const end: EndTest = async (hasFailed, title) => {
        this.#tests.delete(leftMs)
        try {
          if (hasFailed && !this.isInTest) session.run.reportPending()
          return await session.endTest(hasFailed, title, endCalls)
        } finally {
          if (this.#opened === 0 && !this.isInTest) await this.close()
        }
      }
      return { context: this.context, noteStart: leftMs, end }
    } catch (error) {
      this.#tests.delete(leftMs)
      throw error
    }
  }

  #start(): Promise<Session> {
    this.#starting ??= this.#startSession()
    return this.#starting
  }

  async #startSession(): Promise<Session> {
    const session = new Session(await this.#starter.start(this.#options.ofBroker), this.#options)
    // Of concurrent tests the last limit holds, since a wait does not know its test.
    session.run.limitWaits(() => {
      const leftMs = Math.max(...Array.from(this.#tests, (left) => left()))
      return Number.isFinite(leftMs) ? leftMs : undefined
    })
    await session.open()
    this.#session = session
    return session
  }
}
