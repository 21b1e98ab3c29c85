import { API_TABLE } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { nearestName } from '../../base/nearest-name.ts'
import { type Duration, fromTemporal } from '../../base/temporal.ts'
import { type Named, withTopicNames } from '../../base/topic-name.ts'
import { noSuch } from '../../base/words.ts'
import { CloseConnection, type Handler, type RequestContext } from '../handler.ts'
import { ActiveFault, type Wait } from './active-fault.ts'
import { ClientPause } from './client-pause.ts'
import { bringAbout, type Call, errorInVersion } from './consequences.ts'
import type { Fault, FaultOptions, Faults } from './fault.ts'
import { checkFaultOptions } from './fault-options.ts'
import { isMarked } from './marked-responses.ts'
import { isAllOrNothing, refuseAsKafka } from './partial-errors.ts'
import { ProduceOrder } from './produce-order.ts'
import { isSharePartitionError, withShareError } from './share-errors.ts'
import { atOnce, FETCH_SESSION_ENDED, mergeResponses, type NameOf, withoutFetchSession } from './split-request.ts'

export type Effect =
  | { readonly kind: 'error'; readonly code: ErrorCode }
  | { readonly kind: 'delay'; readonly delayMs: number }
  | { readonly kind: 'disconnect' }

export type Run = (handler: Handler, request: unknown, context: RequestContext) => unknown

export interface FaultPorts {
  delay(delayMs: number): Promise<void>
  readonly nameOf: NameOf
  readonly call: Call
}

export interface FaultListeners {
  /** Called when `clear` removes a fault that has not affected any request. */
  onUnused(fault: Fault): void
  /**
   * Waits for a fault to be triggered, on behalf of a test. If the test has given a timeout, the promise rejects when
   * that timeout expires. Otherwise the wait continues, and a warning is eventually logged.
   */
  readonly wait: Wait
}

interface Situation {
  readonly handler: Handler
  readonly context: RequestContext
  readonly ports: FaultPorts
}

/** The maximum number of faults that are remembered for look-up by id, including faults that have ended. */
const MAX_KNOWN = 1000
const FENCING: readonly number[] = [ErrorCode.PRODUCER_FENCED, ErrorCode.INVALID_PRODUCER_EPOCH]

/** Holds the faults that a test has injected, and applies them to incoming requests. */
export class InjectedFaults implements Faults {
  readonly pause = new ClientPause()
  readonly produceOrder = new ProduceOrder()
  #active: readonly ActiveFault[] = []
  /** The most recently injected faults, keyed by id. Includes faults that have ended. */
  readonly #known = new Map<number, ActiveFault>()
  readonly #codes = new Set<number>()
  readonly #listeners: FaultListeners
  #lastId = 0

  constructor(listeners: FaultListeners) {
    this.#listeners = listeners
  }

  error(api: string, error: string, options: FaultOptions = {}): Fault {
    const code = known(ERRORS, error, 'error') as ErrorCode
    return this.#add(api, { kind: 'error', code }, `${error}`, options)
  }

  delay(api: string, delay: Duration, options: FaultOptions = {}): Fault {
    const delayMs = fromTemporal('the delay', 'duration', delay)
    if (!(Number.isFinite(delayMs) && delayMs >= 0))
      throw new RangeError(`a delay must be a number of milliseconds, 0 or more, got ${delayMs}`)
    return this.#add(api, { kind: 'delay', delayMs }, `delayed by ${delayMs} ms`, options)
  }

  disconnect(api: string, options: FaultOptions = {}): Fault {
    return this.#add(api, { kind: 'disconnect' }, 'disconnected', options)
  }

  list(): readonly Fault[] {
    return this.#active
  }

  find(id: number): Fault {
    const fault = this.#known.get(id)
    if (fault === undefined) throw new RangeError(noSuch('fault', id, this.#known.keys()))
    return fault
  }

  clear(): void {
    const unused = this.#active.filter(({ hits }) => hits === 0)
    for (const fault of this.#active) fault.remove()
    this.#codes.clear()
    for (const fault of unused) this.#listeners.onUnused(fault)
  }

  /** Returns whether a fault with this error code was added since the last `clear`, even if that fault has ended. */
  hasInjected(code: number): boolean {
    // Injecting PRODUCER_FENCED or INVALID_PRODUCER_EPOCH can really fence the producer, which may then get either
    // error. So if one of the two was injected, return true for both.
    return (FENCING.includes(code) ? FENCING : [code]).some((one) => this.#codes.has(one))
  }

  get isEmpty(): boolean {
    return this.#active.length === 0
  }

  get hasNodeFaults(): boolean {
    return this.#active.some(({ isForNode }) => isForNode)
  }

  #add(api: string, effect: Effect, what: string, given: FaultOptions): Fault {
    const options = withTopicNames(given)
    const key = apiKeyOf(api)
    checkFaultOptions(api, effect, options)
    if (effect.kind === 'error') this.#codes.add(effect.code)
    const id = ++this.#lastId
    const definition = { id, api, apiKey: key, effect, description: describe(api, what, options), options }
    const fault = new ActiveFault(definition, this.#listeners.wait, (ended) => {
      this.#active = this.#active.filter((one) => one !== ended)
    })
    this.#active = [...this.#active, fault]
    this.#known.set(id, fault)
    this.#known.delete(id - MAX_KNOWN)
    return fault
  }

  /** Applies the matching faults to a request, and runs its handler unless a fault prevents that. */
  apply(run: Run, handler: Handler, request: unknown, context: RequestContext, ports: FaultPorts): Promise<unknown> {
    return pass(this.#active, run, request, { handler, context, ports })
  }
}

/** Applies the given faults to a request one after another, and then runs the handler unless a fault prevents that. */
async function pass(faults: readonly ActiveFault[], run: Run, request: unknown, at: Situation): Promise<unknown> {
  const { handler, context, ports } = at
  const [fault, ...others] = faults
  if (fault === undefined) return run(handler, request, context)
  if (!fault.concerns(handler, context)) return pass(others, run, request, at)
  const { effect } = fault
  if (effect.kind === 'error' && isMarked(handler, effect.code, fault.isForTopic))
    return pass(others, fault.marking(run, effect.code, ports.nameOf), request, at)
  if (effect.kind === 'error' && isSharePartitionError(handler, effect.code, fault.isForTopic))
    return pass(others, run, request, { ...at, context: withShareError(fault, handler, context, effect.code) })
  // A fault can be injected only into partitions that the request lists, and an incremental Fetch leaves some
  // partitions out. So force the client to send a full Fetch, by reporting that its fetch session has ended.
  const complete = fault.isForPartitions(handler) ? withoutFetchSession(handler, request) : request
  if (complete === undefined) return FETCH_SESSION_ENDED
  const parts = fault.partsOf(handler, complete, ports.nameOf)
  if (parts === undefined || !fault.strike()) return pass(others, run, complete, at)
  if (effect.kind === 'delay') {
    await ports.delay(effect.delayMs)
    return pass(others, run, complete, at)
  }
  if (effect.kind === 'disconnect') {
    if (fault.isHandled(handler)) await pass(others, run, complete, at)
    throw Object.assign(new CloseConnection(fault.description), { isInjected: true })
  }
  if (fault.isHandled(handler)) await pass(others, run, parts.meant, at)
  const code = errorInVersion(handler, effect.code, context)
  // The handler must learn of the refusal before it gets the next pipelined request.
  const refused = refuseAsKafka(handler, parts.meant, code, context, fault.isForTopic)
  await bringAbout(handler, parts.meant, effect.code, ports.call)
  if (parts.rest === undefined) return refused
  const answered = isAllOrNothing(handler, context)
    ? handler.refuse(parts.rest, ErrorCode.OPERATION_NOT_ATTEMPTED, context)
    : await pass(others, run, atOnce(handler, parts.rest), at)
  // A Produce with acks=0 has no response that could carry an injected error, so the connection is closed instead.
  return refused instanceof CloseConnection ? refused : mergeResponses(refused, answered)
}

/** The error code NONE cannot be injected, because a request that was not handled must not look successful. */
const { NONE: _, ...ERRORS } = ErrorCode

const API_KEYS: Readonly<Record<string, number>> = Object.fromEntries(API_TABLE.map(({ name, key }) => [name, key]))

/** Returns the key of an API. For an unknown name, it throws a TypeError whose message suggests valid names. */
export const apiKeyOf = (api: string): number => known(API_KEYS, api, 'API')

/**
 * Looks up a name in a table. Throws a TypeError if the name is unknown. The error message either suggests the closest
 * match or lists all valid names.
 */
function known(table: Readonly<Record<string, number>>, name: string, what: string): number {
  const value = Object.hasOwn(table, name) ? table[name] : undefined
  if (value !== undefined) return value
  if (typeof name !== 'string') throw new TypeError(`the name of an ${what} must be a string`)
  const names = Object.keys(table)
  const typed = name.toLowerCase()
  const nearest = nearestName(
    names.map((one) => one.toLowerCase()),
    typed,
  )
  const suggestion =
    names.find((one) => one.toLowerCase() === nearest) ??
    (typed.length > 2 ? names.find((one) => one.toLowerCase().startsWith(typed)) : undefined)
  throw new TypeError(
    `there is no ${what} ${name}${suggestion ? `; did you mean ${suggestion}?` : `; the ${what}s are ${names.join(', ')}`}`,
  )
}

function describe(api: string, what: string, { topic, partition, clientId }: Named<FaultOptions>): string {
  const of =
    topic === undefined ? '' : ` for topic ${topic}${partition === undefined ? '' : `, partition ${partition}`}`
  return `${api}: ${what}${of}${clientId === undefined ? '' : ` for client ${clientId}`}`
}
