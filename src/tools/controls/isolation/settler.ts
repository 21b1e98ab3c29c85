// The end of a test, for the fixtures of Node's runners and for the HTTP routes.
import { silentLogger } from '../../../base/logger.ts'
import { listed } from '../../../base/words.ts'
import { type SeededTopic, writeSeeds } from '../../initial-data/seeds.ts'
import { DEFAULT_TIMEOUT_MS, WaitTimeout } from '../../local-cluster/waits.ts'
import { type Idleness, notIdleText } from '../application/idleness.ts'
import type { TestControls } from '../controls.ts'
import type { TestRun } from '../test-run.ts'
import { IdleWatch } from './idle-watch.ts'
import { NodeLoss } from './node-loss.ts'
import { type GroupHealth, healthOf } from './service-health.ts'
import { UndeclaredGroups } from './undeclared-groups.ts'

/** Most libraries commit every 5 seconds, and the wait must fit a runner's hook. */
const LIMIT_MS = { least: 7000, most: 60_000 }
/** `clear()` waits for open transactions, and that of a crashed service stays open. */
const CLEAR_WITHIN_MS = 5000

/** A group id, or the pattern that has matched it. It stays the same when a new instance has another id. */
export type GroupEntry = string | RegExp

/** What removes the data of a test. */
export type Step = 'clear' | 'clear and seed' | 'reset'

export interface WatchedService {
  readonly name: string
  /** By group id. It is empty while the service is known not to run. */
  readonly runningGroups: ReadonlyMap<string, GroupEntry>
}

export interface EndedTest {
  readonly title: string | undefined
  readonly hasFailed: boolean
  /** False if waiting gains nothing, since the services are replaced anyway, or tests share their records. */
  readonly awaitsCommits: boolean
  /** The time without writes that must follow the commits. */
  readonly quietMs: number
  /** Whether all services stop before the next test, so that none of their writes can reach it. */
  readonly stopsAll?: boolean
  /** Whether a doubt about its isolation fails it. */
  readonly isStrict?: boolean
  /** Without it, no service is asked. */
  readonly idleness?: Idleness | undefined
}

/**
 * Why a service needs a new instance. A `disconnected` one has not come back after the loss of a node. A `spent` one is
 * not at fault: the test has stopped it, for example.
 */
export type Trouble = 'crashed' | 'unfinished' | 'disconnected' | 'spent'

export interface Outcome<Service> {
  readonly troubles: { readonly service: Service; readonly trouble: Trouble }[]
  /** Lines for the report. */
  readonly causes: string[]
  /** Why a strict test fails. For any other test these are warnings, and the list is empty. */
  readonly doubts: string[]
  /** Why any test fails, beside a crash. */
  readonly failures: string[]
}

/** The parts of the warnings that depend on whether the fixture can restart a service. */
export interface Wording {
  /** What becomes of a service that is late. */
  readonly consequence: string
  /** How each test gets new services and a reset. */
  readonly withReset: string
  /** How a test accepts a doubt. */
  readonly withoutStrict: string
}

/** What a fixture knows about the leftovers of a test. */
export interface Leftovers {
  /** The groups that the fixture waits for. */
  readonly declared: ReadonlySet<string>
  /** Says how to declare a group. */
  howToDeclare(groupId: string): string
}

/** Returns the line with which a strict test fails. */
export const strictText = (doubt: string): string => `strict: ${doubt}`

type Doubt = (text: string) => void

export const testName = (title: string | undefined): string =>
  title === undefined ? 'the last test' : `the test "${title}"`

/** Waits until the services have finished the work of a test, and names those that need a new instance. */
export class Settler {
  readonly nodeLoss: NodeLoss
  readonly #run: TestRun
  readonly #wording: Wording
  readonly #limitMs: number
  /** The groups whose commits show no end of their work. */
  readonly #endless = new Set<GroupEntry>()
  /** The groups that were unfinished after a passed test, and have not caught up since. */
  readonly #late = new Set<GroupEntry>()
  /** The services whose setting was named. */
  readonly #advised = new Set<string>()
  readonly #undeclared: UndeclaredGroups
  #hasWarnedOfUndeclared = false
  #doubtsOfClear: string[] = []
  #lastTitle: string | undefined
  #hasCleared = false

  constructor(run: TestRun, wording: Wording) {
    this.nodeLoss = new NodeLoss(run)
    this.#undeclared = new UndeclaredGroups(run.sources)
    this.#run = run
    this.#wording = wording
    this.#limitMs = Math.min(Math.max(run.defaults.timeoutMs ?? DEFAULT_TIMEOUT_MS, LIMIT_MS.least), LIMIT_MS.most)
  }

  beginTest(): void {
    this.#undeclared.beginTest()
  }

  /** Ends the faults, brings back the nodes, and waits for the services. */
  async endTest<Service extends WatchedService>(
    services: readonly Service[],
    test: EndedTest,
  ): Promise<Outcome<Service>> {
    const hasLostNode = this.nodeLoss.hasHappened
    await this.#run.mend()
    const disconnected = hasLostNode ? await this.awaitReconnection(services) : undefined
    return this.settle(services, test, disconnected)
  }

  /** Returns the groups that have not got over the loss of a node, each with the reason. */
  async awaitReconnection(services: readonly WatchedService[]): Promise<Map<string, string>> {
    this.nodeLoss.forget()
    return this.nodeLoss.awaitGroups(() => services.flatMap(({ runningGroups }) => [...runningGroups.keys()]))
  }

  async settle<Service extends WatchedService>(
    services: readonly Service[],
    test: EndedTest,
    disconnected?: ReadonlyMap<string, string>,
  ): Promise<Outcome<Service>> {
    const { sources, system } = this.#run
    // The records of a failed test have often had its whole time limit.
    const limitMs = test.hasFailed ? LIMIT_MS.least : this.#limitMs
    const groups = services.flatMap((service) =>
      Array.from(service.runningGroups, ([groupId, entry]) => {
        const isGivenUp = (this.#endless.has(entry) && !test.isStrict) || disconnected?.has(groupId)
        return { service, groupId, entry, limitMs, awaitsCommits: test.awaitsCommits && !isGivenUp }
      }),
    )
    const idle = this.watchIdle(test.idleness, limitMs)
    const healths = await healthOf(sources, system, groups, idle, test)
    const outcome: Outcome<Service> = { troubles: [], causes: [], doubts: [], failures: [...idle.failures.values()] }
    const doubt = this.#doubting(test, outcome.doubts)
    for (const [at, { service, groupId, entry }] of groups.entries()) {
      const health = healths[at]!
      if ('cause' in health && health.cause) outcome.causes.push(health.cause)
      if (disconnected?.has(groupId)) {
        outcome.troubles.push({ service, trouble: 'disconnected' })
        doubt(
          `service ${service.name} has not recovered from the loss of a node in ${testName(test.title)}, and ${this.#wording.consequence}: ${disconnected.get(groupId)}`,
        )
      }
      const group = sources.known.find(groupId)
      if (group && (health.state === 'unfinished' || health.state === 'endless'))
        group.stalledIn ??= testName(test.title)
      // The records that keep coming may be those of a service that is about to be replaced.
      if (health.state === 'endless' && healths.some(({ state }) => state === 'unfinished')) continue
      const trouble = this.#judge(service.name, entry, health, test, doubt)
      if (trouble) outcome.troubles.push({ service, trouble })
    }
    this.#judgeBusy(services, idle, test, outcome)
    return outcome
  }

  watchIdle(idleness: Idleness | undefined, limitMs = this.#limitMs): IdleWatch {
    return new IdleWatch(this.#run, idleness?.services() ?? [], limitMs)
  }

  #judgeBusy<Service extends WatchedService>(
    services: readonly Service[],
    { busy, failures, limitMs }: IdleWatch,
    test: EndedTest,
    outcome: Outcome<Service>,
  ): void {
    const doubt = this.#doubting(test, outcome.doubts)
    outcome.causes.push(...failures.values(), ...busy.map(notIdleText))
    for (const { name } of busy) {
      doubt(
        `service ${name} is not idle ${limitMs} ms after ${testName(test.title)}, and ${this.#wording.consequence}. If its work has failed, its log says why`,
      )
      const service = services.find((one) => one.name === name)
      if (service) outcome.troubles.push({ service, trouble: 'unfinished' })
    }
  }

  /** Looks beyond the services for what may reach from one test into another. Returns doubts as `Outcome` has them. */
  async judgeLeftovers(test: EndedTest, { declared, howToDeclare }: Leftovers): Promise<string[]> {
    const { title, isStrict = false, stopsAll } = test
    const doubts: string[] = []
    const doubt = this.#doubting(test, doubts)
    for (const text of this.#doubtsOfClear.splice(0)) doubt(text)
    this.#lastTitle = title
    if (!this.#run.sources.view.hasBroker || (this.#hasWarnedOfUndeclared && !isStrict)) return doubts
    // A group may end with a service that is about to be stopped.
    const search = { test: testName(title), declared, isStrict, judgesAtOnce: isStrict && !stopsAll }
    for (const { groupId, test: source } of await this.#undeclared.find(search)) {
      this.#hasWarnedOfUndeclared = true
      doubt(
        `group ${groupId} outlives tests and is not among the services, so its work on the records of ${source} may reach into another test. ${howToDeclare(groupId)}. If it is a consumer of the test, open and close it inside the test`,
      )
    }
    return doubts
  }

  /**
   * Returns what a test begins with if the user has not chosen. Each test gets the seeds and the dump.
   * @param outlastsTests whether a service keeps running, which a reset could make skip records
   */
  usualStep(outlastsTests: boolean): Step {
    if (this.#run.initialData().backup?.dump !== undefined) return 'reset'
    if (this.#seeded.length === 0) return 'clear'
    return outlastsTests ? 'clear and seed' : 'reset'
  }

  /** Returns false if the step is or takes a reset. One that is not asked for fails the coming test if that is strict. */
  async clear(controls: Pick<TestControls, 'clear'>, step: Step, isStrict: boolean): Promise<boolean> {
    if (step === 'reset') return false
    const { mend, warn, initialData, sources, system } = this.#run
    await mend()
    try {
      await controls.clear({ timeoutMs: CLEAR_WITHIN_MS })
    } catch (error) {
      if (!(error instanceof WaitTimeout)) throw error
      if (isStrict)
        this.#doubtsOfClear = [
          `the fixture has reset the broker after ${testName(this.#lastTitle)}, since ${error.message}`,
        ]
      else warn(`the fixture resets the broker, since ${error.message}`)
      return false
    }
    const { topics, backup } = initialData()
    const removed = backup?.dump
      ? 'the records of load'
      : this.#seeded.length > 0 && `the seed of ${listed(this.#seeded)}`
    if (step === 'clear and seed')
      await writeSeeds(sources.view, topics, system.clock.wallMs(), silentLogger, 'cleared')
    else if (removed && !this.#hasCleared)
      warn(`the fixture has removed ${removed}: without the option between, each test begins with those records`)
    this.#hasCleared = true
    return true
  }

  get #seeded(): string[] {
    return this.#run.initialData().topics.flatMap(({ name, seed }: SeededTopic) => (seed?.length ? name : []))
  }

  /** A test that has failed anyway keeps its own error. */
  #doubting({ isStrict, hasFailed }: EndedTest, doubts: string[]): Doubt {
    return isStrict && !hasFailed ? (text) => void doubts.push(text) : this.#run.warn
  }

  #stopAwaiting(name: string, entry: GroupEntry, reason: string): void {
    this.#endless.add(entry)
    this.#run.warn(
      `the fixture no longer waits for service ${name}, whose work may now reach into the next test: ${reason}. The tests stay isolated ${this.#wording.withReset}`,
    )
  }

  #judge(name: string, entry: GroupEntry, health: GroupHealth, test: EndedTest, doubt: Doubt): Trouble | undefined {
    const { title, hasFailed, isStrict } = test
    const { warn } = this.#run
    const { consequence, withReset, withoutStrict } = this.#wording
    const unfinished = (cause: string): Trouble => {
      doubt(
        `service ${name} has not finished the records of ${testName(title)} in time, and ${consequence}. ${cause}. If it leaves records uncommitted on purpose, avoid this wait ${withReset}${isStrict && !hasFailed ? `, or accept this ${withoutStrict}` : ''}`,
      )
      return 'unfinished'
    }
    switch (health.state) {
      case 'finished':
        this.#late.delete(entry)
        if (health.hasCommitted) this.#endless.delete(entry)
        if (health.advice === undefined || this.#advised.has(name)) return undefined
        this.#advised.add(name)
        warn(
          `after ${testName(title)}, the fixture has waited seconds for the commit of service ${name}. Unless its handler is that slow: ${health.advice}`,
        )
        return undefined
      case 'endless':
        if (isStrict) return unfinished(`No commit shows the end of its work: ${health.reason}`)
        this.#stopAwaiting(name, entry, health.reason)
        return hasFailed ? 'spent' : undefined
      case 'behind':
        return hasFailed ? 'spent' : undefined
      case 'unfinished': {
        const trouble = unfinished(`If its handler has failed, its log says why. The ${health.cause}`)
        if (hasFailed || isStrict) return trouble
        // It may commit too seldom, or one offset too low. A new instance would do the same after each test.
        if (this.#late.has(entry)) this.#stopAwaiting(name, entry, 'it has been late twice in a row')
        this.#late.add(entry)
        return trouble
      }
      default:
        return health.state
    }
  }
}
