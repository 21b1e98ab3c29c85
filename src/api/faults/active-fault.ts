import { hash } from 'node:crypto'
import { OffsetFetchRequest } from '../../../protocol/api/09-offset-fetch.ts'
import { API_KEY } from '../../../protocol/api/index.ts'
import type { ErrorCode } from '../../../protocol/errors.ts'
import { isFromNode } from '../../base/request.ts'
import type { Named } from '../../base/topic-name.ts'
import { CONSOLE_CLIENT_ID } from '../../clients/identity.ts'
import type { Handler, RequestContext } from '../handler.ts'
import type { Fault, FaultOptions, HitOptions } from './fault.ts'
import type { Effect, Run } from './faults.ts'
import { markResponse } from './marked-responses.ts'
import { isAfterAppend, isFetchPartitionError } from './partial-errors.ts'
import { type NameOf, splitRequest } from './split-request.ts'

interface Parts {
  readonly meant: unknown
  readonly rest: unknown
}

interface Waiting {
  readonly times: number
  resolve(): void
  reject(error: Error): void
}

/**
 * The modulus of the random number generator that decides which requests a fault with a `probability` affects. A seed
 * must be above 0 and below the modulus.
 */
export const MODULUS = 2_147_483_647
/**
 * A fault without a seed gets its id times this number, so a run can be repeated. The first random numbers of these seeds
 * are the multiples of 0.618 modulo 1, which spread evenly.
 */
const SEED_STEP = 1_727_276_829

/** The generator only multiplies, so a small seed would begin with almost 0, and the seeds 1 and 2 would hit alike. */
const mixed = (seed: number): number => 1 + (hash('sha256', String(seed), 'buffer').readUInt32BE() % (MODULUS - 1))

/**
 * A function that awaits `hit`, with an optional timeout. `hit` resolves once an injected fault has affected as many
 * requests as the test expects.
 */
export type Wait = (
  hit: Promise<void>,
  /**
   * Called to build the error message if the wait for the injected fault times out. `state` says how many requests the
   * fault has affected. `cause` suggests why that number is lower than expected.
   */
  progress: () => readonly [state: string, cause: string | undefined],
  options: HitOptions,
) => Promise<void>

interface Definition {
  readonly id: number
  readonly api: string
  readonly apiKey: number
  readonly effect: Effect
  readonly description: string
  readonly options: Named<FaultOptions>
}

/** A fault that a test has injected. This class decides which requests the fault affects, and counts those requests. */
export class ActiveFault implements Fault {
  readonly id: number
  readonly description: string
  readonly effect: Effect
  hits = 0
  readonly #api: string
  readonly #apiKey: number
  readonly #options: Named<FaultOptions>
  readonly #wait: Wait
  readonly #onEnd: (fault: ActiveFault) => void
  #waiting: readonly Waiting[] = []
  #hasEnded = false
  #random: number
  /** Number of requests for the fault's API since the fault was added. */
  #requests = 0
  #lastClientId = ''

  constructor(definition: Definition, wait: Wait, onEnd: (fault: ActiveFault) => void) {
    this.id = definition.id
    this.description = definition.description
    this.effect = definition.effect
    this.#api = definition.api
    this.#apiKey = definition.apiKey
    this.#options = definition.options
    this.#wait = wait
    this.#onEnd = onEnd
    const { seed } = definition.options
    this.#random = seed === undefined ? (definition.id * SEED_STEP) % MODULUS : mixed(seed)
  }

  get isForTopic(): boolean {
    return this.#options.topic !== undefined
  }

  /** Returns whether the fault affects individual partitions rather than the whole request. */
  isForPartitions(handler: Handler): boolean {
    return this.isForTopic || (this.effect.kind === 'error' && isFetchPartitionError(handler, this.effect.code))
  }

  /** Splits a request into the part that the fault matches and the rest. Returns undefined if nothing matches. */
  partsOf(handler: Handler, request: unknown, nameOf: NameOf): Parts | undefined {
    if (!this.isForPartitions(handler)) return { meant: request, rest: undefined }
    const split = (part: unknown) => splitRequest(part, this.#isFor, nameOf)
    // From v8 on, OffsetFetch nests its topics inside groups, so search each group. If any topic matches, the fault
    // applies to the whole request instead of just that topic.
    const { groups = [] } = handler.key === OffsetFetchRequest.key ? (request as OffsetFetchRequest) : {}
    return groups.some(split) ? { meant: request, rest: undefined } : split(request)
  }

  /**
   * Wraps the request handler `run`. The wrapper edits the response, so that each topic or partition that matches the
   * fault reports the injected error.
   */
  marking(run: Run, code: ErrorCode, nameOf: NameOf): Run {
    return async (handler, request, context) => {
      const response = await run(handler, request, context)
      const marked = markResponse(handler, response, { request, isMeant: this.#isFor, nameOf, code })
      return marked !== undefined && this.strike() ? marked : response
    }
  }

  /**
   * Returns whether this injected fault applies to a request. Requests from other nodes or from the web console are
   * affected only if the fault names their client id. The console's Produce requests, however, are treated like any
   * client's.
   */
  concerns({ key }: Handler, { clientId, connection }: RequestContext): boolean {
    if (key !== this.#apiKey || this.#hasEnded) return false
    const { clientId: wanted } = this.#options
    const isExempt = isFromNode(connection) || (clientId === CONSOLE_CLIENT_ID && key !== API_KEY.PRODUCE)
    if (isExempt && wanted !== clientId) return false
    this.#requests++
    this.#lastClientId = clientId
    return wanted === undefined || wanted === clientId
  }

  /** Whether the fault names a client id with which nodes replicate or send heartbeats. */
  get isForNode(): boolean {
    return /^(?:broker|raft-client)-\d/.test(this.#options.clientId ?? '')
  }

  /**
   * Returns whether the request should really be executed, even though the client will see an injected error or a
   * closed connection.
   */
  isHandled(handler: Handler): boolean {
    return this.#options.handled ?? (this.effect.kind === 'error' && isAfterAppend(handler, this.effect.code))
  }

  readonly #isFor = (topic: string, partition: number | undefined): boolean =>
    (this.#options.topic ?? topic) === topic && (this.#options.partition ?? partition) === partition

  /**
   * Called for each request that matches the fault's filters. Decides at random, with the configured probability,
   * whether to inject the fault. Returns true and counts a hit if the fault is to be injected.
   */
  strike(): boolean {
    const { probability = 1, times = Number.POSITIVE_INFINITY } = this.#options
    // The fault may have ended after the request matched it, for example during an injected delay.
    if (this.#hasEnded || this.#nextRandom() >= probability) return false
    this.hits++
    for (const waiting of this.#waiting) if (this.hits >= waiting.times) waiting.resolve()
    if (this.hits >= times) this.remove()
    return true
  }

  /** Returns a random number from 0 to 1, using the minimal standard generator of Park and Miller. */
  #nextRandom(): number {
    // Do not change this formula. Users' tests rely on the same seed always injecting the fault into the same requests.
    this.#random = (this.#random * 48_271) % MODULUS
    return this.#random / MODULUS
  }

  hit(timesOrOptions: number | HitOptions = 1, given: HitOptions = {}): Promise<void> {
    const [times, options] = typeof timesOrOptions === 'object' ? [1, timesOrOptions] : [timesOrOptions, given]
    if (this.hits >= times) return Promise.resolve()
    const met = new Promise<void>((resolve, reject) => {
      this.#waiting = [...this.#waiting, { times, resolve, reject }]
    })
    met.catch(() => {})
    const state = () => `fault ${this.id} has affected ${this.hits} requests`
    const waited = this.#wait(met, () => [state(), this.#describeMisses(times)], options)
    // A test may remove the fault before it awaits this promise. The promise then rejects, and this empty handler
    // prevents an unhandled rejection.
    waited.catch(() => {})
    if (this.#hasEnded) this.#giveUp()
    return waited
  }

  #describeMisses(times: number): string {
    const awaited = `${times} awaited of "${this.description}"`
    if (this.#requests === 0) return `${awaited}; no client has sent a ${this.#api} request since it was added`
    const missed = this.#requests - this.hits
    if (missed === 0) return awaited
    return `${awaited}; ${missed} ${this.#api} requests did not match it, the last request was of client ${this.#lastClientId}`
  }

  [Symbol.dispose](): void {
    this.remove()
  }

  remove(): void {
    this.#hasEnded = true
    this.#onEnd(this)
    this.#giveUp()
  }

  #giveUp(): void {
    const error = new Error(`the fault ended after ${this.hits} requests: ${this.description}`)
    for (const waiting of this.#waiting) waiting.reject(error)
    this.#waiting = []
  }
}
