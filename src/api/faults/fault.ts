import type { Duration } from '../../base/temporal.ts'
import type { TopicName } from '../../base/topic-name.ts'
import type { CheckedName } from './checked-name.ts'
import type { ApiName, ErrorName } from './names.ts'

export interface HitOptions {
  /**
   * The timeout for `Fault.hit(n)`, which waits until the fault has affected n requests. The promise rejects when the
   * timeout expires. The default is the option `waitTimeoutMs`, and without that there is no timeout.
   */
  readonly timeoutMs?: Duration
  /** Ends the wait, which then rejects with the reason of the signal. */
  readonly signal?: AbortSignal | undefined
}

export interface FaultOptions {
  /**
   * Restricts the fault to requests that name this topic. An injected error then affects only the partitions of this
   * topic.
   */
  readonly topic?: TopicName
  readonly partition?: number
  /** Restricts the fault to the requests of clients with this id. */
  readonly clientId?: string
  /** The fault ends after it has affected this many requests. By default the fault does not end by itself. */
  readonly times?: number
  /** The probability, from 0 to 1, that the fault affects a matching request. The default is 1. */
  readonly probability?: number
  /**
   * The seed of the random numbers for `probability`. With the same seed, the fault affects the same requests in each
   * run. The default follows from the fault's id.
   */
  readonly seed?: number
  /** If true, the broker still handles the request, and only its response is lost or replaced. */
  readonly handled?: boolean
}

/** A fault that is in effect until it is removed or has affected `times` requests. `using` removes it too. */
export interface Fault extends Disposable {
  /** The number that identifies the fault in the HTTP API that controls faults. */
  readonly id: number
  /** A description of the fault, such as `Produce: NOT_ENOUGH_REPLICAS for topic orders`. */
  readonly description: string
  /** Number of requests affected so far. */
  readonly hits: number
  /** Resolves when `times` requests (by default 1) have been affected. Rejects if the fault ends before that. */
  hit(times?: number, options?: HitOptions): Promise<void>
  hit(options: HitOptions): Promise<void>
  remove(): void
}

/**
 * Injects errors, delays and disconnects into a broker's request handling, so that tests can see how their clients
 * react.
 */
export interface Faults {
  /** Answers the requests of an API with a Kafka error code, such as `NOT_ENOUGH_REPLICAS`. */
  error<Api extends string, Name extends string>(
    api: CheckedName<Api, ApiName>,
    error: CheckedName<Name, ErrorName>,
    options?: FaultOptions,
  ): Fault
  /**
   * Delays the requests of an API by `delayMs` before they are handled. A connection's later writes to the same
   * partition wait behind a delayed Produce request.
   */
  delay<Api extends string>(api: CheckedName<Api, ApiName>, delayMs: Duration, options?: FaultOptions): Fault
  /** When a request of this API arrives, makes the broker close the client's connection instead of responding. */
  disconnect<Api extends string>(api: CheckedName<Api, ApiName>, options?: FaultOptions): Fault
  /** Returns the faults that are in effect. */
  list(): readonly Fault[]
  /** Returns the fault with this id, even if the fault has ended. Throws a RangeError if the id is unknown. */
  find(id: number): Fault
  /** Removes all faults. */
  clear(): void
}
