import type { BudgetUse } from '../../../protocol/observations.ts'
import { Accounts, namePattern, type Spender } from '../../base/budgets/spenders.ts'
import { adviceFor, BudgetWarnings, LARGE_HOLDER, WARNING_LEVEL } from '../../base/budgets/warnings.ts'
import { MIB } from '../../base/byte-size.ts'
import type { Logger } from '../../base/logger.ts'
import type { Clock } from '../../base/time.ts'
import { LOAD_CLIENT_ID } from '../../clients/identity.ts'
import { type Holder, type Holdings, largeHolders } from './large-holders.ts'

/**
 * The fill level up to which a request may add memory. The narrowest description of a careless application has the
 * lowest level. A wider one, which may also fit a bystander, is reached only if the narrower ones did not stop the
 * growth.
 */
const LEVEL = {
  /** A large request for a new name. */
  largeAndNew: 24 / 32,
  /** A new name with the pattern of a large holder, from a client that has created many such names. */
  patternAndClient: 24 / 32,
  /** A new name with such a pattern, from any client. */
  pattern: 25 / 32,
  /** A new name from a client that has created many of that length. Random names have no pattern. */
  lengthAndClient: 26 / 32,
  /** A new name from a client that has created many. */
  client: 27 / 32,
  /** A large request for a known name. */
  large: 27 / 32,
  /** A known name of a large holder. */
  holder: 29 / 32,
  newName: 30 / 32,
  knownName: 1,
} as const
const MANY_NAMES = 16
const LARGE_GROWTH_BYTES = 64 * 1024
/** The holders are determined again when the memory has changed by this part of the limit, or after this time. */
const RECOUNT = { part: 1 / 64, afterMs: 60_000 }
const UNKNOWN_CLIENT: Spender = { clientId: '', host: '' }

/** A request from the broker's own process has no host. */
const isLoad = (client: Spender): boolean =>
  client !== UNKNOWN_CLIENT && (client.host === '' || client.clientId === LOAD_CLIENT_ID)

export interface MemoryBudgetOptions {
  readonly budget: BudgetUse['budget']
  limitBytes(): number
  /** Returns the most loaded state that does not count. The default is the limit. */
  readonly inheritableBytes?: (() => number) | undefined
  /** Returns the estimated memory that the coordinator's state uses on this broker, summed over all its partitions. */
  heldBytes(): number
  readonly holdings: Holdings
  readonly clock: Clock
  readonly logger: Logger
}

/**
 * Limits the memory that clients can make a coordinator use, and refuses first the application that spends it. The log
 * does not say which client created a name (a group id or a transactional id), and applications often share a client
 * id. So an application is recognized mainly by the pattern of its names.
 *
 * Overwriting, removing and loading state are always allowed.
 */
export class MemoryBudget {
  readonly #options: MemoryBudgetOptions
  readonly #warnings: BudgetWarnings
  readonly #byClient = new Accounts()
  readonly #byPattern = new Accounts()
  /** Counts the names without a large holder's pattern that were created above the lowest level. */
  readonly #withoutPattern = new Accounts()
  #counted: { readonly atMs: number; readonly heldBytes: number; readonly holders: Map<string, Holder> } | undefined
  /**
   * Loaded state above the lowest level, up to `inheritableBytes`. It does not count for the higher levels, or else
   * taking over another broker's partitions would lock out every client.
   */
  #inheritedBytes = 0

  constructor(options: MemoryBudgetOptions) {
    this.#options = options
    this.#warnings = new BudgetWarnings(options, () => this.use())
  }

  get heldBytes(): number {
    return this.#options.heldBytes()
  }

  /** Call this when a partition's state has been loaded. */
  loaded(): void {
    this.#inheritedBytes = Number.POSITIVE_INFINITY
  }

  /** Returns whether the state of a known name may grow by `bytes`. */
  admits(name: string, bytes: number, client?: Spender): boolean {
    if (bytes <= 0) return true
    const { counted } = this.#levelsWith(bytes)
    if (counted <= LEVEL.large) return true
    const level = this.#holders().has(namePattern(name)) ? LEVEL.holder : LEVEL.knownName
    return (bytes <= LARGE_GROWTH_BYTES && counted <= level) || this.#refuse(client)
  }

  /** Returns whether a client may create a name whose state takes `bytes`. */
  admitsNew(name: string, bytes: number, client = UNKNOWN_CLIENT): boolean {
    if (bytes <= 0) return true
    const { all, counted } = this.#levelsWith(bytes)
    if (this.#options.budget === 'groups' && isLoad(client)) return this.#admitsLoaded(all, client)
    const pattern = namePattern(name)
    const ofPattern = this.#byPattern.of(client, pattern)
    const accounts = [ofPattern, this.#byClient.of(client)]
    if (counted > (bytes > LARGE_GROWTH_BYTES ? LEVEL.largeAndNew : LEVEL.newName)) return this.#refuse(client)
    const isScarce = all > LEVEL.patternAndClient
    if (isScarce && this.#holders().has(pattern)) {
      if (ofPattern.count >= MANY_NAMES || counted > LEVEL.pattern) return this.#refuse(client)
    } else if (isScarce) {
      const ofLength = this.#withoutPattern.of(client, String(name.length))
      const ofClient = this.#withoutPattern.of(client)
      if (ofLength.count >= MANY_NAMES && counted > LEVEL.lengthAndClient) return this.#refuse(client)
      if (ofClient.count >= MANY_NAMES && counted > LEVEL.client) return this.#refuse(client)
      accounts.push(ofLength, ofClient)
    }
    for (const account of accounts) account.count++
    return true
  }

  /** The groups of a dump are stored state, not the work of one careless application. */
  #admitsLoaded(level: number, client: Spender): boolean {
    if (level > 1) return this.#refuse(client)
    this.loaded()
    return true
  }

  /** Says who spends the budget. Returns undefined while little of it is used. */
  use(): BudgetUse | undefined {
    const { budget, heldBytes, limitBytes } = this.#options
    if (heldBytes() < WARNING_LEVEL * limitBytes()) return undefined
    const percentOf = (bytes: number) => Math.round((100 * bytes) / limitBytes())
    const [holder] = Array.from(this.#holders(), ([name, { example, bytes }]) => {
      return { name, example, percent: percentOf(bytes) }
    })
    const top = holder ? this.#byPattern.top(holder.name) : this.#byClient.top()
    const client = top?.client.host && (holder || top.count >= MANY_NAMES) ? top.client : undefined
    return { budget, percent: percentOf(heldBytes()), isRefusing: this.#warnings.isRefusing, holder, client }
  }

  /** The error message for a refused request. It names no other client. */
  get message(): string {
    const { budget, limitBytes } = this.#options
    const limit = `${Math.round(limitBytes() / MIB)} MiB`
    return `This client may use no more of the broker's memory limit of ${limit} for ${budget}. ${adviceFor(budget)}`
  }

  /** Returns the fill level after a growth, with and without the inherited state. */
  #levelsWith(bytes: number): { readonly all: number; readonly counted: number } {
    const [held, limit] = [this.#options.heldBytes(), this.#options.limitBytes()]
    if (held >= WARNING_LEVEL * limit) this.#warnings.filling()
    const most = this.#options.inheritableBytes?.() ?? limit
    this.#inheritedBytes = Math.min(this.#inheritedBytes, most, Math.max(0, held - LEVEL.patternAndClient * limit))
    return { all: (held + bytes) / limit, counted: (held + bytes - this.#inheritedBytes) / limit }
  }

  #holders(): ReadonlyMap<string, Holder> {
    const { holdings, clock } = this.#options
    const [heldBytes, limit, atMs] = [this.#options.heldBytes(), this.#options.limitBytes(), clock.monotonicMs()]
    const last = this.#counted
    if (last && atMs - last.atMs < RECOUNT.afterMs && Math.abs(heldBytes - last.heldBytes) < RECOUNT.part * limit)
      return last.holders
    this.#counted = { atMs, heldBytes, holders: largeHolders(holdings, heldBytes, LARGE_HOLDER * limit) }
    return this.#counted.holders
  }

  /** Logs the reason for a refusal, because most Kafka responses have no field for an error message. */
  #refuse(client: Spender | undefined): false {
    this.#warnings.refused(this.message, client)
    return false
  }
}
