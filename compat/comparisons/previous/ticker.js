import { setTimeout as pass } from 'node:timers/promises'
import { eventually } from '../../lib/runner.js'
import { ON_EACH } from './application.js'

const EVERY_MS = 200
/** Each attempt has a new key and no retries, so it doubles no record, and no back-off adds to the time. */
const ONE_ATTEMPT = { retry: { retries: 0 }, requestTimeout: 3000 }

/** Keeps writing to a partition of each broker, and notes the longest time without an acknowledgement. */
export class Ticker {
  #app
  #isStopped = false
  #acknowledged = 0
  #ended

  constructor(app) {
    this.#app = app
    this.#ended = this.#run()
  }

  async #run() {
    const app = this.#app
    for (let producer, lastMs; !this.#isStopped; await pass(EVERY_MS)) {
      const messages = app.newKeys(app.cluster.brokers).map((key, partition) => ({ key, partition, value: 'tick' }))
      try {
        producer ??= await app.connect((kafka) => kafka.producer(), {
          ...ONE_ATTEMPT,
          brokers: app.cluster.addresses.slice(-1),
        })
        await producer.send({ topic: ON_EACH, messages })
      } catch {
        producer?.disconnect().catch(() => {})
        producer = undefined
        continue
      }
      for (const { key } of messages) app.expect(ON_EACH, `${key} 4`, 1)
      app.outageMs = Math.max(app.outageMs, Date.now() - (lastMs ?? Date.now()))
      lastMs = Date.now()
      this.#acknowledged++
    }
  }

  /** Resolves when a write that began after this call is acknowledged. */
  served() {
    const goal = this.#acknowledged + 2
    return eventually('a write succeeds', () => this.#acknowledged >= goal, 60_000)
  }

  stop() {
    this.#isStopped = true
    return this.#ended
  }
}
