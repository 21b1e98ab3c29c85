import { ExpectedError } from '../../../protocol/expected-error.ts'
import { withCommas } from '../../base/words.ts'
import type { Client } from './client.ts'
import { topicConfigs } from './configs.ts'
import { retrying } from './retry.ts'

/** The size of a batch before compression, unless its topic allows less. A larger record has a batch of its own. */
export const BATCH_BYTES: number = 512 * 1024

/** What a producer has learned about the size of the batches that its topics take. */
export class TopicLimits {
  readonly #client: Client
  readonly #batchBytes = new Map<string, number>()
  /** Has no entry for a topic whose configs this client may not read. */
  readonly #configured = new Map<string, number>()

  constructor(client: Client) {
    this.#client = client
  }

  batchBytes(topic: string): number {
    return this.#batchBytes.get(topic) ?? BATCH_BYTES
  }

  /** Takes note that a leader has refused a batch of several records for its size. */
  refused(topic: string, bytes: number): void {
    this.#batchBytes.set(topic, Math.min(Math.floor(bytes / 2), this.batchBytes(topic)))
  }

  /** Reads the topic's `max.message.bytes`, if this client may. */
  async lookUp(topic: string): Promise<void> {
    this.#configured.delete(topic)
    try {
      const configs = await retrying(this.#client, () => topicConfigs(this.#client, [topic], ['max.message.bytes']))
      const value = configs.get(topic)?.[0]?.value
      if (value) this.#configured.set(topic, Number(value))
    } catch (error) {
      if (!(error instanceof ExpectedError)) throw error
    }
    this.#batchBytes.set(topic, Math.min(this.#configured.get(topic) ?? BATCH_BYTES, BATCH_BYTES))
  }

  isKnown(topic: string): boolean {
    return this.#configured.has(topic)
  }

  /** Returns whether a batch is above the limit that `lookUp` has found. */
  isExceeded(topic: string, bytes: number): boolean {
    return bytes > (this.#configured.get(topic) ?? Number.POSITIVE_INFINITY)
  }

  /** Says why a leader does not take a batch of one record. */
  explain(topic: string, bytes: number): string {
    const limit = this.isExceeded(topic, bytes) ? `, which is ${withCommas(this.#configured.get(topic)!)}` : ''
    return `It takes ${withCommas(bytes)} bytes. Raise max.message.bytes of topic ${topic}${limit}. (MESSAGE_TOO_LARGE)`
  }
}
