import { ErrorCode } from '../../protocol/errors.ts'
import { PeerError } from '../../src/net/peer.ts'
import type { ClusterClient } from './cluster-client.ts'
import type { Ledger } from './ledger.ts'
import { sleep, until } from './waiting.ts'

const PAUSE_MS = 40
const RETRY_MS = 20

/**
 * Continuously sends small Produce requests to every partition of a topic, to measure when each partition
 * is unavailable.
 */
export class Probe {
  readonly ledger: Ledger
  readonly #client: ClusterClient
  readonly #acks: number
  /** For each partition, the times at which each acknowledged request was sent and answered. */
  readonly #answers: { sentMs: number; answeredMs: number }[][]
  #running: Promise<unknown> | undefined
  #ending = false

  constructor(client: ClusterClient, ledger: Ledger, { acks } = { acks: -1 }) {
    this.#acks = acks
    this.#client = client
    this.ledger = ledger
    this.#answers = Array.from({ length: ledger.partitions }, () => [])
  }

  start(): void {
    this.#running = Promise.all(this.#answers.map((_, partition) => this.#loop(partition)))
  }

  async stop(): Promise<void> {
    this.#ending = true
    await this.#running
  }

  /**
   * Returns how long the partition was unavailable after `sinceMs`. The outage ends as soon as a request sent at or
   * after `sinceMs` is acknowledged. Returns undefined if no such request was acknowledged.
   */
  unavailableMs(partition: number, sinceMs: number): number | undefined {
    const next = this.#answers[partition]!.find(({ answeredMs, sentMs }) => answeredMs > sinceMs && sentMs >= sinceMs)
    return next && next.answeredMs - sinceMs
  }

  /** Writes nothing while `task` runs. */
  async paused(task: () => Promise<void>): Promise<void> {
    await this.stop()
    await task()
    this.#ending = false
    this.start()
  }

  /** Returns the longest time after `sinceMs` in which a partition has acknowledged no write. */
  longestWaitMs(sinceMs: number): number {
    const waits = this.#answers.flatMap((answers) => {
      const times = answers.flatMap(({ answeredMs }) => (answeredMs > sinceMs ? answeredMs : []))
      return [...times, performance.now()].map((ms, i) => ms - (times[i - 1] ?? sinceMs))
    })
    return Math.round(Math.max(...waits))
  }

  /** Resolves when each partition has acknowledged a write that was sent after this call. */
  async allWritten(withinMs = 60_000): Promise<void> {
    const sinceMs = performance.now()
    const waits = async () => this.#answers.map((_, partition) => this.unavailableMs(partition, sinceMs))
    await until(withinMs, 'not all partitions took a write', waits, (all) => !all.includes(undefined))
  }

  get latenciesMs(): number[] {
    return this.#answers.flat().map(({ sentMs, answeredMs }) => answeredMs - sentMs)
  }

  async #loop(partition: number): Promise<void> {
    const { topic } = this.ledger
    let leader = -1
    while (!this.#ending) {
      const sentMs = performance.now()
      try {
        if (leader < 0) leader = (await this.#client.partition(topic, partition)).leader
        if (leader >= 0) {
          const { first, values } = this.ledger.take(partition, 1)
          const { errorCode, baseOffset } = await this.#client.produce(leader, topic, partition, values, {
            acks: this.#acks,
          })
          if (errorCode === ErrorCode.NONE) {
            this.ledger.acknowledge(partition, first, 1, Number(baseOffset))
            this.#answers[partition]!.push({ sentMs, answeredMs: performance.now() })
            await sleep(PAUSE_MS)
            continue
          }
        }
      } catch (error) {
        if (!(error instanceof PeerError)) throw error
      }
      leader = -1
      await sleep(RETRY_MS)
    }
  }
}
