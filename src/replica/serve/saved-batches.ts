import { RECENT_MS, type SavedBatch } from '../../../protocol/observations.ts'
import { FIRST_DELIVERY_ADVICE } from '../../../protocol/remedies.ts'
import { BoundedMap, shortened } from '../../base/bounded.ts'
import { LineLimit } from '../../base/line-limit.ts'
import type { Logger } from '../../base/logger.ts'

const MAX_KEPT = 200
const LINES_A_MINUTE = 5

/**
 * Reports the first batches that the guard has kept from being overtaken (ADR 42), since the same application can lose
 * them on Apache Kafka. It logs each pair of client and topic once, and keeps the recent pairs for `doctor`.
 */
export class SavedBatches {
  readonly #logger: Logger
  readonly #saved = new BoundedMap<string, SavedBatch>(MAX_KEPT)
  readonly #lines: LineLimit

  constructor(logger: Logger) {
    this.#logger = logger
    this.#lines = new LineLimit(LINES_A_MINUTE, () =>
      logger.warn('further first batches that are saved in this minute are not logged; odradek doctor lists them'),
    )
  }

  add(client: string, topic: string, nowMs: number): void {
    const clientId = shortened(client)
    const key = `${topic} ${clientId}`
    const isNew = !this.#saved.has(key)
    this.#saved.set(key, { clientId, topic, lastMs: nowMs })
    if (!isNew || !this.#lines.admits(nowMs)) return
    this.#logger.warn(
      `kept a later batch from overtaking a producer's first, which Apache Kafka 4.4 could have lost. ${FIRST_DELIVERY_ADVICE}`,
      { client: clientId, topic },
    )
  }

  recent(nowMs: number): SavedBatch[] {
    return [...this.#saved.values()].filter(({ lastMs }) => nowMs - lastMs <= RECENT_MS)
  }

  clear(): void {
    this.#saved.clear()
  }
}
