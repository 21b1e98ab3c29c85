import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import type { HostPort } from '../../src/base/network.ts'
import { attempt, type ClusterClient } from './cluster-client.ts'
import type { Trace } from './trace.ts'

/** Thrown by the methods of a simulated client process after that process has been killed. */
export class KilledError extends Error {}

/** Key types of FindCoordinator. */
const KEY_TYPE = { group: 0, transaction: 1 } as const
type KeyType = keyof typeof KEY_TYPE

/** Errors after which a request to a coordinator is sent again. */
const RETRIABLE: ReadonlySet<number> = new Set<ErrorCode>([
  ErrorCode.CONCURRENT_TRANSACTIONS,
  ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
  ErrorCode.COORDINATOR_NOT_AVAILABLE,
  ErrorCode.NOT_COORDINATOR,
  ErrorCode.REQUEST_TIMED_OUT,
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.UNSTABLE_OFFSET_COMMIT,
])

/**
 * Simulates a client process that can be killed. After the kill it sends no requests, and its methods throw
 * `KilledError`.
 */
export class ClientProcess {
  readonly client: ClusterClient
  readonly #trace: Trace
  readonly #coordinators = new Map<string, HostPort>()
  #isKilled = false

  constructor(client: ClusterClient, trace: Trace) {
    this.client = client
    this.#trace = trace
  }

  get isKilled(): boolean {
    return this.#isKilled
  }

  note(what: string): void {
    this.#trace.note(this.client.name, what)
  }

  kill(): void {
    this.note('is killed')
    this.#isKilled = true
    this.client.close()
  }

  /** Sends a request. Returns undefined if no response arrives. */
  async attempt<T>(request: () => Promise<T>): Promise<T | undefined> {
    this.#checkAlive()
    const answer = await attempt(request)
    this.#checkAlive()
    return answer
  }

  async sleep(ms: number): Promise<void> {
    await this.client.sleep(ms)
    this.#checkAlive()
  }

  /** Waits before a request is sent again. */
  backOff(): Promise<void> {
    return this.sleep(20 + this.client.random.below(200))
  }

  /**
   * Sends a request to the coordinator of a group or transactional id, and retries until it gets a response without a
   * retriable error.
   */
  async askCoordinator<Answer extends { readonly errorCode: number }>(
    keyType: KeyType,
    key: string,
    request: (address: HostPort) => Promise<Answer>,
  ): Promise<Answer> {
    for (;;) {
      const address = await this.#findCoordinator(keyType, key)
      const answer = await this.attempt(() => request(address))
      if (answer !== undefined && !RETRIABLE.has(answer.errorCode)) return answer
      if (answer?.errorCode !== ErrorCode.CONCURRENT_TRANSACTIONS) this.#coordinators.delete(`${keyType} ${key}`)
      await this.backOff()
    }
  }

  async #findCoordinator(keyType: KeyType, key: string): Promise<HostPort> {
    const known = this.#coordinators.get(`${keyType} ${key}`)
    if (known !== undefined) return known
    for (;;) {
      const body = { keyType: KEY_TYPE[keyType], coordinatorKeys: [key] }
      const answer = await this.attempt(() =>
        this.client.request(this.client.anyBroker(), API_KEY.FIND_COORDINATOR, body, { version: 4 }),
      )
      const found = answer?.coordinators[0]
      if (found?.errorCode === ErrorCode.NONE) {
        const address = { host: found.host, port: found.port }
        this.#coordinators.set(`${keyType} ${key}`, address)
        return address
      }
      await this.client.refresh()
      await this.backOff()
    }
  }

  #checkAlive(): void {
    if (this.#isKilled) throw new KilledError()
  }
}
