import { type TestRun, testRuns } from '../../tools/controls/test-run.ts'
import { DEFAULT_TIMEOUT_MS, WaitTimeout } from '../../tools/local-cluster/waits.ts'
import type { Running } from '../library/common.ts'
import type { ServiceControls, StopService } from './fixture-types.ts'

const START_WITHIN_MS = 60_000
/** kafkajs stops only after the backoff of its retry. */
const STOP_WITHIN_MS = 20_000

export type StartService = (running: Running) => StopService | Promise<StopService>

/** A service of the application, which a fixture starts and stops. */
export class Service {
  readonly groupId: string
  /** Whether the next test gets a new instance. */
  isSpent = false
  readonly #start: StartService
  readonly #running: Running
  readonly #run: TestRun
  readonly #joinMs: number
  #stop: (() => unknown) | undefined

  constructor(groupId: string, start: StartService, running: Running, waitTimeoutMs = 0) {
    this.groupId = groupId
    this.#start = start
    this.#running = running
    this.#run = testRuns.get(running.faults)!
    this.#joinMs = Math.max(waitTimeoutMs, DEFAULT_TIMEOUT_MS)
  }

  readonly controls: ServiceControls = {
    stop: async () => {
      await this.#running.expectStop(this.groupId)
      await this.stop()
    },
    start: async () => {
      await this.launch()
      await this.declare()
    },
  }

  get isRunning(): boolean {
    return this.#stop !== undefined
  }

  /** Calls the user's function, unless the service runs. */
  async launch(): Promise<void> {
    if (this.isRunning) return
    const starting = (async () => this.#start(this.#running))()
    const result = await this.#run.within(START_WITHIN_MS, starting, `service ${this.groupId} has not started`)
    const stop = typeof result === 'function' ? result : result?.[Symbol.asyncDispose]?.bind(result)
    if (typeof stop !== 'function')
      throw new TypeError(
        `services: ${this.groupId} must return a function that stops it, such as () => consumer.disconnect()`,
      )
    this.#stop = stop
    this.isSpent = true
  }

  async declare(): Promise<void> {
    const { groupId } = this
    await this.#running.waitForGroup(groupId, { service: true, timeoutMs: this.#joinMs }).catch((error: Error) => {
      throw new WaitTimeout(
        `services: ${groupId} must be the group id of its service, which has not joined. ${error.message}`,
      )
    })
    this.isSpent = false
  }

  async stop(): Promise<void> {
    const stop = this.#stop
    this.#stop = undefined
    if (stop) await this.#run.within(STOP_WITHIN_MS, (async () => stop())(), `service ${this.groupId} has not stopped`)
  }
}
