import type { FetchResponse } from '../../../protocol/api/01-fetch.ts'
import { ErrorCode, errorName } from '../../../protocol/errors.ts'
import { AssertionFailure } from '../../base/assert.ts'
import { NetworkError } from '../../base/network.ts'
import type { Partition } from '../partition.ts'
import type { LeaderLink } from '../ports.ts'
import { FetchDeadline } from './fetch-deadline.ts'
import { FetchInterrupter } from './fetch-interrupter.ts'
import { FetchSessionClient } from './fetch-session-client.ts'
import type { FetcherContext } from './fetcher-context.ts'
import { fetchVersion, REPLICA_STATE_SINCE } from './inter-broker-versions.ts'
import { leaderRange } from './leader-range.ts'

/**
 * The errors for a fetch session that is missing or out of step. The next request then starts a new session, without a
 * backoff.
 */
const SESSION_ERRORS: ReadonlySet<number> = new Set([
  ErrorCode.FETCH_SESSION_ID_NOT_FOUND,
  ErrorCode.INVALID_FETCH_SESSION_EPOCH,
])
const NO_REPLICA_STATE = { replicaId: -1, replicaEpoch: -1n }

/** What follows a Fetch that has brought no partition data. */
type Retry = 'at once' | 'after backoff'

/** A fetcher's connection to its leader, with the fetch session on it. It connects again after a failure. */
export class LeaderConnection {
  readonly session = new FetchSessionClient()
  /** Whether the leader has answered the last request; undefined before the first one has ended. */
  isAnswered: boolean | undefined
  readonly #leaderId: number
  readonly #context: FetcherContext
  readonly #interrupter: FetchInterrupter
  readonly #deadline = new FetchDeadline()
  #link: LeaderLink | undefined
  #closed = false

  constructor(leaderId: number, context: FetcherContext) {
    this.#leaderId = leaderId
    this.#context = context
    this.#interrupter = new FetchInterrupter(context.timers, {
      connect: () => context.ports.links.connect(leaderId, this.#timeoutMs(0)),
      replace: (link) => {
        this.#link?.close()
        this.#link = link
      },
    })
  }

  get isClosed(): boolean {
    return this.#closed
  }

  close(): void {
    this.#closed = true
    this.#interrupter.fetchEnded()
    this.#link?.close()
    this.#link = undefined
  }

  partitionAdded(): void {
    this.#interrupter.partitionAdded()
  }

  rangeOf(partition: Partition): ReturnType<typeof leaderRange> {
    const { brokerId, metadataVersion } = this.#context
    return leaderRange(this.#link, partition, { brokerId, metadataVersion: metadataVersion() })
  }

  /** Sends the next Fetch of the session. Only a follower that is caught up aborts it for a new partition. */
  async fetch(waitMs: number, isCaughtUp: boolean): Promise<FetchResponse | Retry> {
    let response: FetchResponse
    const link = this.#link
    // The first Fetch request on a connection does not long-poll. Partitions may be added while the connection is being
    // opened, and a long poll would delay fetching them.
    const maxWaitMs = link === undefined ? 0 : Math.min(this.#context.config['replica.fetch.wait.max.ms'], waitMs)
    this.#interrupter.fetchStarted(maxWaitMs > 0 && isCaughtUp)
    try {
      response = await this.#send(maxWaitMs)
    } catch (error) {
      if (error instanceof AssertionFailure) throw error
      this.session.failed()
      const isReplaced = link !== undefined && link !== this.#link
      return isReplaced ? 'at once' : this.#connectionLost(error)
    } finally {
      this.#interrupter.fetchEnded()
    }
    if (this.#closed) return 'at once'
    this.isAnswered = true
    const code = this.session.accept(response)
    if (code === ErrorCode.NONE) return response
    return SESSION_ERRORS.has(code) ? 'at once' : this.#failed(`leader answered ${errorName(code)}`)
  }

  async #send(maxWaitMs: number): Promise<FetchResponse> {
    const { brokerId, ports, metadataVersion, config, clock } = this.#context
    const timeoutMs = this.#timeoutMs(maxWaitMs)
    const link = this.#link ?? (await this.#connect(timeoutMs))
    const version = fetchVersion(metadataVersion())
    const hasState = version >= REPLICA_STATE_SINCE
    const { sessionId, sessionEpoch, topics, forgottenTopicsData } = this.session.request()
    const sentMs = clock.monotonicMs()
    const response = await link.fetch(
      {
        replicaId: hasState ? -1 : brokerId,
        replicaState: hasState ? { replicaId: brokerId, replicaEpoch: BigInt(ports.brokerEpoch()) } : NO_REPLICA_STATE,
        maxWaitMs,
        minBytes: config['replica.fetch.min.bytes'],
        maxBytes: config['replica.fetch.response.max.bytes'],
        sessionId,
        sessionEpoch,
        topics,
        forgottenTopicsData,
      },
      version,
      timeoutMs,
    )
    this.#deadline.answered(clock.monotonicMs() - sentMs, maxWaitMs)
    return response
  }

  #timeoutMs(maxWaitMs: number): number {
    return this.#deadline.limitMs(maxWaitMs, this.#context.config['replica.socket.timeout.ms'])
  }

  async #connect(timeoutMs: number): Promise<LeaderLink> {
    const link = await this.#context.ports.links.connect(this.#leaderId, timeoutMs)
    if (this.#closed) link.close()
    this.#link = link
    return link
  }

  #connectionLost(error: unknown): Retry {
    this.#link?.close()
    this.#link = undefined
    if (this.#closed) return 'at once'
    this.isAnswered = false
    if (error instanceof NetworkError && error.code === 'ETIMEDOUT')
      this.#deadline.timedOut(this.#context.config['replica.socket.timeout.ms'])
    // The connection has reported a wrong peer itself, and only once.
    const isReported = error instanceof NetworkError && error.code.startsWith('EWRONG')
    return this.#failed(error instanceof Error ? error.message : String(error), isReported ? 'debug' : 'warn')
  }

  #failed(reason: string, level: 'debug' | 'warn' = 'warn'): Retry {
    this.#context.logger[level]('fetch from the leader failed', { reason })
    return 'after backoff'
  }
}
