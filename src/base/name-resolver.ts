import { RecentMap } from './bounded.ts'
import { type LookupListener, NetworkError } from './network.ts'
import { Scheduler } from './scheduling/scheduler.ts'
import type { Timer, Timers } from './time.ts'

/** A look-up gets this long before the last addresses serve in its place. */
const PATIENCE_MS = 250
/** A look-up is slow after this many times PATIENCE_MS. They are counted, so that a paused process blames no name. */
const SLOW_TICKS = 4
const REMEMBERED_NAMES = 1000
/** The problem of a look-up that is slow. Other problems are error codes of the system's resolver. */
export const SLOW = 'slow'

export interface Resolution {
  readonly addresses: readonly string[]
  /** Why the addresses are those of an earlier look-up. */
  readonly problem?: string
}

export interface ResolveOptions {
  readonly timeoutMs: number
  /** If true, only a look-up that ends after this call counts. */
  readonly needsCurrent?: boolean
  readonly onLookup?: LookupListener | undefined
}

export interface NameResolverOptions {
  readonly timers: Timers
  /** Asks the system's resolver. It cannot be cancelled. */
  lookUp(host: string): Promise<readonly string[]>
  /** The number of look-ups that the system runs at once. */
  threads(): number
}

interface Name {
  addresses?: readonly string[]
  /** Whether the last look-up was slow. */
  wasSlow: boolean
}

interface Lookup {
  ticks: number
  timer?: Timer
  /** Each is called at every tick without an outcome, and at the end with it. */
  readonly waiters: Set<(outcome?: { readonly problem: string | undefined }) => void>
  readonly listeners: Set<LookupListener>
}

/** A host name has given no address. */
export class LookupError extends NetworkError {
  constructor(host: string, problem: string) {
    super(problem === SLOW ? 'ETIMEDOUT' : problem, lookupProblemText(host, problem))
  }
}

export function lookupProblemText(host: string, problem: string): string {
  if (problem === SLOW) return `DNS is slow to answer for the host name ${host}`
  return `the host name ${host} cannot be resolved${problem === 'ENOTFOUND' ? '' : `: DNS fails with ${problem}`}`
}

/**
 * Resolves host names, so that a slow name server holds up only those that need a new address (ADR 34). Each call asks
 * the system, or joins the running look-up of that name.
 */
export class NameResolver {
  /** If false, each caller waits for a current look-up. */
  keepsAddresses = true
  readonly #options: NameResolverOptions
  readonly #names = new RecentMap<string, Name>(REMEMBERED_NAMES)
  readonly #lookups = new Map<string, Lookup>()
  /** Look-ups of slow names that wait, since such names leave one thread to the others. */
  readonly #slowQueue: (() => void)[] = []
  #slowRunning = 0

  constructor(options: NameResolverOptions) {
    this.#options = options
  }

  /** Rejects with a LookupError if the name has no address within `timeoutMs`. */
  resolve(host: string, { timeoutMs, needsCurrent = false, onLookup }: ResolveOptions): Promise<Resolution> {
    const name = this.#names.get(host) ?? { wasSlow: false }
    this.#names.set(host, name)
    const lookup = this.#lookups.get(host) ?? this.#begin(host)
    if (onLookup !== undefined) lookup.listeners.add(onLookup)
    const last = needsCurrent || !this.keepsAddresses ? undefined : name.addresses
    if (last !== undefined && (name.wasSlow || lookup.ticks > 0))
      return Promise.resolve({ addresses: last, problem: SLOW })
    return new Promise((resolve, reject) => {
      const settle = (problem: string | undefined) => {
        timer.cancel()
        lookup.waiters.delete(waiter)
        if (problem === undefined) resolve({ addresses: this.#names.get(host)!.addresses! })
        else if (last !== undefined) resolve({ addresses: last, problem })
        else reject(new LookupError(host, problem))
      }
      const waiter = (outcome?: { readonly problem: string | undefined }) => {
        if (outcome !== undefined) settle(outcome.problem)
        else if (last !== undefined) settle(SLOW)
      }
      const timer = this.#options.timers.after(timeoutMs, () => settle(SLOW))
      lookup.waiters.add(waiter)
    })
  }

  /** Looks a name up again and again, and calls `onMoved` once it has none of these addresses. */
  watch(host: string, addresses: readonly string[], onMoved: () => void): Timer {
    const watch = new Scheduler(this.#options.timers).every(PATIENCE_MS, () => {
      if (this.#names.get(host)?.addresses?.every((address) => !addresses.includes(address))) {
        watch.cancel()
        onMoved()
      } else if (!this.#lookups.has(host)) this.#begin(host)
    })
    return watch
  }

  #begin(host: string): Lookup {
    const lookup: Lookup = { ticks: 0, waiters: new Set(), listeners: new Set() }
    this.#lookups.set(host, lookup)
    if (this.#names.get(host)?.wasSlow) void this.#runSlow(host, lookup)
    else void this.#run(host, lookup)
    return lookup
  }

  async #runSlow(host: string, lookup: Lookup): Promise<void> {
    if (this.#slowRunning < Math.max(1, this.#options.threads() - 1)) this.#slowRunning++
    else await new Promise<void>((resolve) => this.#slowQueue.push(resolve))
    await this.#run(host, lookup)
    const next = this.#slowQueue.shift()
    if (next === undefined) this.#slowRunning--
    else next()
  }

  async #run(host: string, lookup: Lookup): Promise<void> {
    this.#tick(host, lookup)
    let found: Pick<Name, 'addresses'> = {}
    let problem: string | undefined
    try {
      found = { addresses: await this.#options.lookUp(host) }
    } catch (error) {
      problem = (error as { code?: string }).code ?? 'EUNKNOWN'
    }
    lookup.timer?.cancel()
    const wasSlow = lookup.ticks >= SLOW_TICKS
    this.#names.set(host, { ...this.#names.get(host), ...found, wasSlow })
    this.#lookups.delete(host)
    for (const waiter of lookup.waiters) waiter({ problem })
    for (const listener of lookup.listeners) listener(host, wasSlow ? SLOW : problem)
  }

  #tick(host: string, lookup: Lookup): void {
    lookup.timer = this.#options.timers.after(PATIENCE_MS, () => {
      lookup.ticks++
      for (const waiter of lookup.waiters) waiter()
      if (lookup.ticks >= SLOW_TICKS) for (const listener of lookup.listeners) listener(host, SLOW)
      this.#tick(host, lookup)
    })
  }
}
