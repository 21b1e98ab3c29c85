import { type IdleService, isIdle, unansweredText } from '../application/idleness.ts'
import type { TestRun } from '../test-run.ts'

/** Asks services at the end of a test whether they are idle, and remembers their last answers. */
export class IdleWatch {
  busy: IdleService[] = []
  /** The services whose `idle` has thrown or hung, each with the message. They are not asked again. */
  readonly failures = new Map<IdleService, string>()
  readonly limitMs: number
  readonly #run: TestRun
  readonly #services: readonly IdleService[]

  constructor(run: TestRun, services: readonly IdleService[], limitMs: number) {
    this.#run = run
    this.#services = services
    this.limitMs = limitMs
  }

  /** @param troubled the groups whose services are past helping */
  async areAllIdle(troubled: readonly string[] = []): Promise<boolean> {
    const services = this.#services.filter(({ groupIds }) => !groupIds.some((id) => troubled.includes(id)))
    this.busy = []
    for (const service of services) await this.#ask(service)
    // One may have handed work to another that was asked before it, outside of Kafka.
    for (const service of services.slice(0, -1)) if (this.busy.length === 0) await this.#ask(service)
    return this.busy.length === 0
  }

  async #ask(service: IdleService): Promise<void> {
    if (this.failures.has(service)) return
    try {
      const answer = isIdle(service, this.limitMs)
      if (!(await this.#run.within(this.limitMs, answer, () => unansweredText(service)))) this.busy.push(service)
    } catch (error) {
      this.failures.set(service, (error as Error).message)
    }
  }
}
