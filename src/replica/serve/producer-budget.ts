import type { BudgetUse } from '../../../protocol/observations.ts'
import { idempotentBatch } from '../../../protocol/records/batch.ts'
import { RecentMap } from '../../base/bounded.ts'
import { type Account, Accounts, type Spender } from '../../base/budgets/spenders.ts'
import { adviceFor, BudgetWarnings, LARGE_HOLDER, WARNING_LEVEL } from '../../base/budgets/warnings.ts'
import type { Logger } from '../../base/logger.ts'
import type { Clock } from '../../base/time.ts'
import { type ProducerMemory, RETRY_WINDOW_SECONDS, SCARCE_LEVEL } from '../../log/shared/producer-memory.ts'
import type { Partition } from '../partition.ts'

/** Below this fill level, appends are not examined. */
const WATCHED_LEVEL = 1 / 8
/** Above this fill level, which idle states alone do not reach, new producers of crowded topics are throttled. */
const THROTTLED_LEVEL = 5 / 8
/** The parts of the limit that a throttled client may add to a topic: at once, and in each retry window. */
const ALLOWANCE = { burst: 1 / 64, perWindow: 1 / 4 }
/**
 * The allowances of several clients, topics and leaders add up. So above these levels, only so many new producers are
 * admitted in a retry window, for each account. The narrowest account is the first to be limited.
 */
const RATIONS: readonly { level: number; producers: number; of(client: Spender, topic: string): [Spender, string] }[] =
  [
    { level: SCARCE_LEVEL, producers: 16, of: (client, topic) => [client, topic] },
    { level: 13 / 16, producers: 32, of: (client) => [client, ''] },
    { level: 14 / 16, producers: 32, of: (_, topic) => [{ clientId: '', host: '' }, topic] },
  ]
const MAX_REFUSED = 5000
const REFUSAL = `This client creates producer ids faster than the broker can forget them. ${adviceFor('producer ids')}`

export interface ProducerBudgetOptions {
  readonly clock: Clock
  readonly logger: Logger
  readonly memory: ProducerMemory
  partitions(): Iterable<Partition>
}

/** The decision about a producer that is new to a partition. It holds for the whole topic in one request. */
interface Verdict {
  readonly client: Spender
  readonly producerId: number
  readonly account: Account
  readonly isRefused: boolean
}

/**
 * Throttles a client that creates idempotent producers so fast that the broker would have to forget producers that may
 * still send a batch again. Apache Kafka has no such limit, so it can run out of heap (KIP-936).
 */
export class ProducerBudget {
  readonly #options: ProducerBudgetOptions
  readonly #warnings: BudgetWarnings
  /** The states that each client has added to each topic. */
  readonly #accounts = new Accounts()
  /** The time at which the allowance of a throttled account will have covered the states that it has added. */
  readonly #paidSeconds = new WeakMap<Account, number>()
  /**
   * The producers and partitions whose first batch was refused. A log accepts any sequence number from an unknown
   * producer, so the batches in flight behind the first would overtake it.
   */
  readonly #refused = new RecentMap<string, true>(MAX_REFUSED)
  #rationed = { sinceSeconds: Number.NEGATIVE_INFINITY, accounts: new Accounts() }
  #last: Verdict | undefined
  #topics: { readonly atSeconds: number; readonly level: number; readonly states: Map<string, number> } | undefined

  constructor(options: ProducerBudgetOptions) {
    this.#options = options
    this.#warnings = new BudgetWarnings(options, () => this.use())
  }

  /** Returns an error message if the batch must be refused, and otherwise undefined. */
  refusalOf(partition: Partition, records: Buffer, client: Spender): string | undefined {
    const { level } = this.#options.memory
    const batch = level < WATCHED_LEVEL ? undefined : idempotentBatch(records)
    if (batch === undefined || partition.log.producers.knows(batch.producerId)) return undefined
    const { producerId } = batch
    const key = `${producerId} ${partition.index} ${partition.topic}`
    if (batch.baseSequence > 0) return this.#refused.get(key) && REFUSAL
    const { account, isRefused } = this.#verdict(client, partition.topic, producerId)
    if (isRefused) {
      this.#refused.set(key, true)
      this.#warnings.refused(REFUSAL, client)
      return REFUSAL
    }
    this.#refused.delete(key)
    account.count++
    if (level > THROTTLED_LEVEL) this.#charge(account)
    if (level >= WARNING_LEVEL) this.#warnings.filling()
    return undefined
  }

  /** Says who spends the budget. Returns undefined while little of it is used. */
  use(): BudgetUse | undefined {
    const { level, limit } = this.#options.memory
    if (level < WARNING_LEVEL) return undefined
    const [holder] = [...this.#statesByTopic()]
      .sort(([, one], [, other]) => other - one)
      .map(([name, states]) => ({ name, example: name, percent: Math.round((100 * states) / limit) }))
    const client = holder && this.#accounts.top(holder.name)?.client
    const { isRefusing } = this.#warnings
    return { budget: 'producer ids', percent: Math.round(100 * level), isRefusing, holder, client }
  }

  #verdict(client: Spender, topic: string, producerId: number): Verdict {
    const last = this.#last
    if (last?.client === client && last.producerId === producerId && last.account.subject === topic) return last
    const { memory } = this.#options
    const account = this.#accounts.of(client, topic)
    const owedSeconds = (this.#paidSeconds.get(account) ?? Number.NEGATIVE_INFINITY) - memory.nowSeconds
    const isThrottled =
      memory.level > THROTTLED_LEVEL &&
      owedSeconds > secondsToEarn(ALLOWANCE.burst) &&
      (this.#statesByTopic().get(topic) ?? 0) >= LARGE_HOLDER * memory.limit
    const isLimited = (isThrottled || memory.level > SCARCE_LEVEL) && !memory.knows(producerId)
    const isRefused = isLimited && (isThrottled || !this.#takeRation(client, topic))
    if (isRefused) memory.maybeDropIdle()
    this.#last = { client, producerId, account, isRefused }
    return this.#last
  }

  #takeRation(client: Spender, topic: string): boolean {
    const { level, nowSeconds } = this.#options.memory
    if (nowSeconds - this.#rationed.sinceSeconds > RETRY_WINDOW_SECONDS)
      this.#rationed = { sinceSeconds: nowSeconds, accounts: new Accounts() }
    const rations = RATIONS.filter((ration) => level > ration.level)
    const accounts = rations.map((ration) => this.#rationed.accounts.of(...ration.of(client, topic)))
    if (accounts.some(({ count }, at) => count >= rations[at]!.producers)) return false
    for (const account of accounts) account.count++
    return true
  }

  #charge(account: Account): void {
    const { nowSeconds, limit } = this.#options.memory
    const paidSeconds = Math.max(this.#paidSeconds.get(account) ?? nowSeconds, nowSeconds) + secondsToEarn(1 / limit)
    this.#paidSeconds.set(account, Math.min(paidSeconds, nowSeconds + RETRY_WINDOW_SECONDS))
  }

  /** Counting visits every partition, so a result is reused within a second unless many states were added. */
  #statesByTopic(): ReadonlyMap<string, number> {
    const { nowSeconds: atSeconds, level } = this.#options.memory
    if (this.#topics?.atSeconds === atSeconds && level - this.#topics.level < ALLOWANCE.burst)
      return this.#topics.states
    const states = new Map<string, number>()
    for (const { topic, log } of this.#options.partitions())
      states.set(topic, (states.get(topic) ?? 0) + log.producers.producers.size)
    this.#topics = { atSeconds, level, states }
    return states
  }
}

const secondsToEarn = (partOfLimit: number): number => (RETRY_WINDOW_SECONDS * partOfLimit) / ALLOWANCE.perWindow
