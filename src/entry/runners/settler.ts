import { type GroupHealth, healthOf } from '../../tools/controls/application/service-health.ts'
import type { TestRun } from '../../tools/controls/test-run.ts'
import { DEFAULT_TIMEOUT_MS } from '../../tools/local-cluster/waits.ts'
import type { Service } from './service.ts'

/** Most libraries commit every 5 seconds, and the wait must fit a runner's hook. */
const LIMIT_MS = { least: 7000, most: 60_000 }

export interface EndedTest {
  readonly title: string | undefined
  readonly hasFailed: boolean
  /** False if waiting gains nothing, since the services are replaced anyway, or tests share their records. */
  readonly awaitsCommits: boolean
}

export interface Outcome {
  readonly crashed: Set<Service>
  /** Lines for the report. */
  readonly causes: string[]
}

/** Waits until the services have finished the work of a test, and marks those that need a new instance. */
export class Settler {
  readonly #run: TestRun
  readonly #limitMs: number
  /** The entries of `groups` whose commits show no end of their work. */
  readonly #endless = new Set<string | RegExp>()
  /** The entries that were unfinished after a passed test, and have not caught up since. */
  readonly #late = new Set<string | RegExp>()
  /** The services whose setting was named. */
  readonly #advised = new Set<Service>()

  constructor(run: TestRun, waitTimeoutMs = DEFAULT_TIMEOUT_MS) {
    this.#run = run
    this.#limitMs = Math.min(Math.max(waitTimeoutMs, LIMIT_MS.least), LIMIT_MS.most)
  }

  async settle(services: readonly Service[], test: EndedTest): Promise<Outcome> {
    // The records of a failed test have often had its whole time limit.
    const limitMs = test.hasFailed ? LIMIT_MS.least : this.#limitMs
    const groups = services
      .filter((service) => service.isRunning && !service.hasExited)
      .flatMap((service) =>
        Array.from(service.groups.current, ([groupId, entry]) => {
          const isAwaited = test.awaitsCommits && !this.#endless.has(entry)
          return { service, groupId, entry, limitMs: isAwaited ? limitMs : 0 }
        }),
      )
    const healths = await healthOf(this.#run.sources, this.#run.system, groups, test.hasFailed)
    const outcome: Outcome = { crashed: new Set(), causes: [] }
    for (const [at, { service, entry }] of groups.entries()) {
      const health = healths[at]!
      if ('cause' in health && health.cause) outcome.causes.push(health.cause)
      if (health.state === 'crashed' && !service.isExcused) outcome.crashed.add(service)
      // The records that keep coming may be those of a service that is about to be replaced.
      if (health.state === 'endless' && healths.some(({ state }) => state === 'unfinished')) continue
      this.#apply(service, entry, health, test)
    }
    for (const service of services) {
      service.isSpent ||= service.hasExited || service.isExcused
      if (service.crash) outcome.crashed.add(service)
    }
    return outcome
  }

  #stopAwaiting({ name }: Service, entry: string | RegExp, reason: string): void {
    this.#endless.add(entry)
    this.#run.warn(
      `the fixture no longer waits for service ${name}, whose work may now reach into the next test: ${reason}`,
    )
  }

  #apply(service: Service, entry: string | RegExp, health: GroupHealth, { title, hasFailed }: EndedTest): void {
    const { warn } = this.#run
    const test = title === undefined ? 'the last test' : `the test "${title}"`
    switch (health.state) {
      case 'finished':
        this.#late.delete(entry)
        if (health.hasCommitted) this.#endless.delete(entry)
        if (health.advice === undefined || this.#advised.has(service)) break
        this.#advised.add(service)
        warn(
          `after ${test}, the fixture has waited seconds for the commit of service ${service.name}. Unless its handler is that slow: ${health.advice}`,
        )
        break
      case 'endless':
        this.#stopAwaiting(service, entry, health.reason)
        service.isSpent ||= hasFailed
        break
      case 'behind':
        service.isSpent ||= hasFailed
        break
      case 'unfinished':
        warn(
          `service ${service.name} has not finished the records of ${test} in time, and is replaced: ${health.cause}`,
        )
        service.isSpent = service.isStuck = true
        if (hasFailed) break
        // It may commit too seldom, or one offset too low. A new instance would do the same after each test.
        if (this.#late.has(entry)) this.#stopAwaiting(service, entry, 'it has been late twice in a row')
        this.#late.add(entry)
        break
      default:
        service.isSpent = true
    }
  }
}
