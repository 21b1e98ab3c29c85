import type { Logger } from '../../base/logger.ts'
import type { Clock } from '../../base/time.ts'
import { type Breakpoints, SUGGESTION } from '../../clients/breakpoints.ts'
import type { TransactionConfig } from './config.ts'
import { isTimedOut, type Transaction } from './transaction.ts'

export interface OverdueOptions {
  readonly config: TransactionConfig
  readonly clock: Clock
  readonly logger: Logger
  readonly breakpoints?: Breakpoints
  /** Returns whether a connection that has carried this transactional id is open. */
  readonly isConnected?: (transactionalId: string) => boolean
}

/** Decides whether a transaction that has timed out by the wall clock is aborted, and logs what becomes of it. */
export class OverdueTransactions {
  readonly #options: OverdueOptions
  readonly #reported = new WeakSet<Transaction>()

  constructor(options: OverdueOptions) {
    this.#options = options
  }

  keeps(transaction: Transaction): boolean {
    const { config, clock, logger, breakpoints, isConnected } = this.#options
    const { transactionalId, startMs, timeoutMs } = transaction
    const nowMs = clock.wallMs() - (clock.standstillSince?.(startMs) ?? 0)
    if (!isTimedOut(transaction, nowMs)) return true
    if (breakpoints !== 'on' || !isConnected?.(transactionalId)) return false
    if ((clock.jumpedSince?.(startMs) ?? 0) >= timeoutMs) return false
    if (nowMs - startMs > config['transaction.max.timeout.ms']) return false
    if (!this.#reported.has(transaction))
      logger.info(
        `kept the transaction of a connected producer beyond its timeout of ${timeoutMs} ms, because of --breakpoints. ` +
          'Apache Kafka would have aborted it now',
        { transactionalId },
      )
    this.#reported.add(transaction)
    return true
  }

  logAbort(transactionalId: string): void {
    const { logger, breakpoints, isConnected } = this.#options
    const sentences = ['aborted a transaction at its timeout']
    if (isConnected?.(transactionalId)) {
      sentences.push('Its producer was still connected')
      if (breakpoints === 'suggest') sentences.push(SUGGESTION)
    }
    logger.info(sentences.join('. '), { transactionalId })
  }
}
