import type { BudgetUse } from '../../../protocol/observations.ts'
import type { Logger } from '../logger.ts'
import type { Clock } from '../time.ts'
import type { Spender } from './spenders.ts'

/** A budget is reported from this fill level on, which is at most half the level of its first refusal. */
export const WARNING_LEVEL = 1 / 4
/** A topic or a pattern of names is a large holder if it has this part of a budget. */
export const LARGE_HOLDER = 1 / 16
const WARNING_INTERVAL_MS = 3_600_000
const REFUSAL_INTERVAL_MS = 60_000

const WORDS = {
  groups: { holder: 'Groups named like', remedy: 'Reuse group ids, delete unused groups' },
  'transactional ids': {
    holder: 'Ids named like',
    remedy: 'Reuse transactional ids, lower transactional.id.expiration.ms',
  },
  'producer ids': { holder: 'The producers of topic', remedy: 'Reuse producers' },
} as const

export const adviceFor = (budget: BudgetUse['budget']): string =>
  `${WORDS[budget].remedy}, or give the broker more memory. If it has enough, raise --max-old-space-size in NODE_OPTIONS.`

/** Returns sentences that say who spends a budget. */
export function describeSpending({ budget, holder, client }: BudgetUse): string[] {
  return [
    ...(holder ? [`${WORDS[budget].holder} ${JSON.stringify(holder.name)} use ${holder.percent}% of the limit.`] : []),
    ...(client ? [`Client ${JSON.stringify(client.clientId)} at ${client.host} has created the most of them.`] : []),
  ]
}

/** Logs, at a limited rate, that a budget fills up or refuses requests. */
export class BudgetWarnings {
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #use: () => BudgetUse | undefined
  #warnedMs = Number.NEGATIVE_INFINITY
  #refusedMs = Number.NEGATIVE_INFINITY

  constructor({ clock, logger }: { clock: Clock; logger: Logger }, use: () => BudgetUse | undefined) {
    this.#clock = clock
    this.#logger = logger
    this.#use = use
  }

  /** Whether a request was refused in the last minute or two. */
  get isRefusing(): boolean {
    return this.#clock.monotonicMs() - this.#refusedMs < 2 * REFUSAL_INTERVAL_MS
  }

  /** Call this when a budget grows above WARNING_LEVEL. */
  filling(): void {
    if (this.#clock.monotonicMs() - this.#warnedMs < WARNING_INTERVAL_MS) return
    this.#warnedMs = this.#clock.monotonicMs()
    this.#logger.warn(`a memory budget is filling up. ${this.#describe()}`)
  }

  refused(message: string, client: Spender | undefined): void {
    if (this.#clock.monotonicMs() - this.#refusedMs < REFUSAL_INTERVAL_MS) return
    this.#refusedMs = this.#clock.monotonicMs()
    this.#logger.warn(`refused a request. ${this.#describe() ?? message}`, { ...client })
  }

  #describe(): string | undefined {
    const use = this.#use()
    if (use === undefined) return undefined
    const level = `The ${use.budget} of this broker use ${use.percent}% of their memory limit.`
    return [level, ...describeSpending(use), adviceFor(use.budget)].join(' ')
  }
}
