import type { ApiKey, ApiOf } from '../../protocol/api/index.ts'
import { ErrorCode, ProtocolError } from '../../protocol/errors.ts'
import type { HostPort } from '../base/network.ts'
import type { System } from '../base/ports.ts'
import { pause, type Timer } from '../base/time.ts'
import type { NodeConnector } from '../net/connector.ts'
import { PeerError } from '../net/peer.ts'
import type { NodeAddress } from '../net/peer-check.ts'
import { PeerPool } from '../net/peer-pool.ts'

/**
 * How long to wait before resending a request, or before checking again whether a controller is known. Apache Kafka
 * uses the same backoff when it reconnects to the controller.
 */
const RETRY_MS = 50
/**
 * Timeouts for opening a connection. They do not depend on the deadline of any one request, because requests with
 * different deadlines share the connection.
 */
const OPENING = { connectTimeoutMs: 2000, requestTimeoutMs: 30_000 }
/** A request without a response is repeated on a new connection after this time, as in Apache Kafka. */
const ATTEMPT_MS = 30_000
/**
 * A controller that is also a broker creates or deletes logs before it responds, and may be replaced meanwhile. This is
 * how much longer its response is awaited. Apache Kafka waits for `controller.socket.timeout.ms`.
 */
const FORMER_CONTROLLER_MS = 5000

interface SendOptions {
  readonly timeoutMs: number
  readonly retryMs?: number
  /** Set it if a repeated request gets another response. It then reaches the successor of a silent controller later. */
  readonly awaitsFormer?: boolean
}

/** A request in flight with `awaitsFormer`. The timer runs once its controller has been replaced. */
interface AwaitedResponse {
  readonly address: NodeAddress
  timer?: Timer
}

export interface ChannelOptions {
  readonly system: Pick<System, 'timers' | 'clock'>
  readonly nodeId: number
  readonly clientId: string
  readonly connector: NodeConnector
  /**
   * Returns the active controller, which is the leader of the metadata quorum. The id is -1 if this node knows no
   * leader.
   */
  leader(): { readonly id: number; readonly endpoint: HostPort | undefined }
  /** Sends a request to the controller in this process, without the network. */
  callLocal(key: ApiKey, body: unknown): Promise<unknown>
}

/**
 * Sends requests to whichever node is currently the active controller. A request is retried until it is answered or
 * times out, so a controller may handle it twice. The caller must tolerate that. For example, a repeated CreateTopics
 * can fail with TOPIC_ALREADY_EXISTS because the first attempt created the topic.
 */
export class ControllerChannel {
  readonly #options: ChannelOptions
  readonly #pool: PeerPool
  readonly #awaited = new Set<AwaitedResponse>()
  #closed = false

  constructor(options: ChannelOptions) {
    this.#options = options
    this.#pool = new PeerPool(options.connector, { clientId: options.clientId, ...OPENING })
  }

  /**
   * Sends a request to the active controller. Rejects with ProtocolError REQUEST_TIMED_OUT if no controller answered in
   * time or the channel was closed.
   */
  async send<Key extends ApiKey>(
    key: Key,
    body: ApiOf<Key>['request']['Input'],
    { timeoutMs, retryMs = RETRY_MS, awaitsFormer = false }: SendOptions,
  ): Promise<ApiOf<Key>['response']['T']> {
    const { clock } = this.#options.system
    const deadlineMs = clock.monotonicMs() + timeoutMs
    while (!this.#closed) {
      const leftMs = deadlineMs - clock.monotonicMs()
      if (leftMs <= 0) break
      const response = await this.#ask(key, body, Math.min(leftMs, ATTEMPT_MS), awaitsFormer)
      if (response !== undefined && !saysNotController(response)) return response as ApiOf<Key>['response']['T']
      await this.#pause(Math.min(retryMs, leftMs))
    }
    throw new ProtocolError(ErrorCode.REQUEST_TIMED_OUT)
  }

  get isClosed(): boolean {
    return this.#closed
  }

  /**
   * Drops the connection to the quorum's former leader, unless a response is awaited there. If that node has died, the
   * connection may still look open.
   */
  dropFormerLeaders(): void {
    const { id, endpoint } = this.#options.leader()
    if (id < 0) return
    const retained: NodeAddress[] = endpoint === undefined || id === this.#options.nodeId ? [] : [{ ...endpoint, id }]
    for (const awaited of this.#awaited) {
      if (awaited.address.id === id) continue
      retained.push(awaited.address)
      awaited.timer ??= this.#options.system.timers.after(FORMER_CONTROLLER_MS, () => this.#endWait(awaited))
    }
    this.#pool.retainOnly(retained)
  }

  #await<T>(address: NodeAddress, response: Promise<T>): Promise<T> {
    const awaited = { address }
    this.#awaited.add(awaited)
    return response.finally(() => this.#endWait(awaited))
  }

  #endWait(awaited: AwaitedResponse): void {
    awaited.timer?.cancel()
    if (this.#awaited.delete(awaited) && awaited.timer !== undefined) this.dropFormerLeaders()
  }

  close(): void {
    this.#closed = true
    for (const { timer } of this.#awaited) timer?.cancel()
    this.#awaited.clear()
    this.#pool.close()
  }

  /**
   * Sends the request to the quorum leader, without retrying. Resolves with undefined if no controller could handle it:
   * either the leader cannot be reached, or this node is the leader and its controller is not active yet.
   */
  async #ask(key: ApiKey, body: unknown, timeoutMs: number, awaitsFormer: boolean): Promise<object | undefined> {
    const { leader, nodeId, callLocal } = this.#options
    const { id, endpoint } = leader()
    try {
      if (id === nodeId) return (await callLocal(key, body)) as object
      if (endpoint === undefined) return undefined
      const address = { ...endpoint, id }
      this.dropFormerLeaders()
      const response = this.#pool.send(address, key, body as never, timeoutMs)
      return await (awaitsFormer ? this.#await(address, response) : response)
    } catch (error) {
      if (error instanceof ProtocolError && error.code === ErrorCode.NOT_CONTROLLER) return undefined
      if (error instanceof PeerError) return undefined
      throw error
    }
  }

  #pause(delayMs: number): Promise<void> {
    return pause(this.#options.system.timers, delayMs)
  }
}

/**
 * Returns whether the response has the error NOT_CONTROLLER. Depending on the API, that error is in the top-level error
 * code or in the entries of the response's first array.
 */
function saysNotController(response: object): boolean {
  if ('errorCode' in response) return response.errorCode === ErrorCode.NOT_CONTROLLER
  const parts = Object.values(response).find((value) => Array.isArray(value)) as { errorCode?: number }[] | undefined
  return parts?.some(({ errorCode }) => errorCode === ErrorCode.NOT_CONTROLLER) ?? false
}
