import { API_KEY } from '../../../protocol/api/index.ts'
import type { Timer } from '../../base/time.ts'
import { PeerError } from '../../net/peer.ts'
import type { Client, Connection } from './client.ts'

/** The default `batch.size` of the Java client. A link or a topic that serves that client takes this much. */
export const SMALL_BATCH_BYTES: number = 16 * 1024
/** The default `max.request.size` of the Java client. */
const MAX_REQUEST_BYTES = 1024 * 1024
/** Buffers on the way let the first bytes pass at once, so one quick answer proves little. */
export const GROWTH = 4
/** A request is sized for this fraction of the time limit. If the link then slows down, it gets this multiple of it. */
const MARGIN = 8
/** With acks=0 no response announces a throttle. The broker just stops reading, for a time that nothing tells. */
const SILENT_THROTTLE_MS = 5 * 60_000

/** Sizes the Produce requests to one broker by how fast it has answered, and tells a slow broker from a dead one. */
export class LeaderLink {
  /** The size of the next request. A batch that cannot be cut may exceed it. */
  requestBytes: number
  readonly #client: Client
  readonly #nodeId: number
  readonly #maxBytes: number
  #bytesInFlight = 0
  /** What has been answered since the link was last idle. */
  #carriedBytes = 0
  /** When the oldest request in flight got its turn. */
  #turnMs = 0
  #watch: Timer | undefined
  /** Why this client has closed a connection. */
  readonly #reasons = new WeakMap<Connection, Error>()

  constructor(client: Client, nodeId: number, maxBytes = MAX_REQUEST_BYTES) {
    this.#client = client
    this.#nodeId = nodeId
    this.#maxBytes = Math.min(maxBytes, MAX_REQUEST_BYTES)
    this.requestBytes = Math.min(SMALL_BATCH_BYTES, maxBytes)
  }

  /** Runs one request of `bytes`, and gives it its time limit. */
  async carry<T>(
    connection: Connection,
    { bytes, isOneWay }: { bytes: number; isOneWay: boolean },
    send: (limitMs: number) => Promise<T>,
  ): Promise<T> {
    const { timeoutMs, system } = this.#client
    if (this.#bytesInFlight === 0) this.#nextTurn(connection)
    this.#bytesInFlight += bytes
    const limitMs = timeoutMs * Math.min(Math.max(this.#bytesInFlight / SMALL_BATCH_BYTES, 1), MARGIN)
    try {
      const answer = await send(Math.min(Math.max(limitMs, isOneWay ? SILENT_THROTTLE_MS : 0), 2 ** 31 - 1))
      this.#resize(bytes, system.clock.monotonicMs() - this.#turnMs)
      return answer
    } catch (error) {
      this.requestBytes = Math.min(SMALL_BATCH_BYTES, this.#maxBytes)
      throw this.#reasons.get(connection) ?? error
    } finally {
      this.#bytesInFlight -= bytes
      this.#watch?.cancel()
      this.#watch = undefined
      if (this.#bytesInFlight > 0) this.#nextTurn(connection)
      else this.#carriedBytes = 0
    }
  }

  #resize(bytes: number, tookMs: number): void {
    this.#carriedBytes += bytes
    const proven = GROWTH * this.#carriedBytes
    const fitting = (bytes * this.#client.timeoutMs) / MARGIN / tookMs
    // A small request that is answered in time says nothing against a larger one.
    const next = fitting < bytes ? fitting : Math.max(this.requestBytes, Math.min(fitting, proven))
    this.requestBytes = Math.floor(Math.min(Math.max(next, SMALL_BATCH_BYTES), this.#maxBytes))
  }

  #nextTurn(connection: Connection): void {
    this.#turnMs = this.#client.system.clock.monotonicMs()
    this.#watchOver(connection)
  }

  /** A request outlasts the client's time limit only while the broker answers on another connection. */
  #watchOver(connection: Connection): void {
    const { timeoutMs, system } = this.#client
    const dueMs = system.clock.monotonicMs() + timeoutMs
    const watch = system.timers.after(timeoutMs / 2, async () => {
      const failure = await this.#probe()
      if (failure !== undefined) await this.#client.pause(Math.max(0, dueMs - system.clock.monotonicMs()))
      if (this.#watch !== watch) return
      if (failure === undefined) return this.#watchOver(connection)
      this.#reasons.set(connection, failure)
      connection.close()
    })
    this.#watch = watch
  }

  async #probe(): Promise<Error | undefined> {
    try {
      const other = await this.#client.secondConnection(this.#nodeId)
      await other.send(API_KEY.METADATA, { topics: [], allowAutoTopicCreation: false })
      return undefined
    } catch (error) {
      // A broker that hangs up lives, and may only have no room for another connection.
      if (error instanceof PeerError && error.code === 'ECLOSED') return undefined
      const reason = `Broker ${this.#nodeId} has not answered Produce: ${(error as Error).message}`
      return new PeerError('ETIMEDOUT', reason, error as Error)
    }
  }
}
