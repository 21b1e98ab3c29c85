import type { SeededRandom } from '../../../src/testing/seeded-random.ts'
import { verify } from '../cluster.ts'
import { ClusterClient } from '../cluster-client.ts'
import { Ledger } from '../ledger.ts'
import { KafkaJsGroup, KafkaJsLoad } from '../loads.ts'
import type { Checks } from '../outcome.ts'
import { until } from '../waiting.ts'
import type { Site } from './site.ts'

export const PARTITIONS = 4
/** A topic with one partition, and its group of two members. */
export const STANDBY = 'alerts'
const WITHIN_MS = 120_000

/** An idempotent producer and a consumer group, whose records are counted over all procedures of a cluster. */
export class Application {
  readonly #site: Site
  readonly #random: SeededRandom
  readonly #ledger = new Ledger('orders', PARTITIONS, true)
  readonly #groups: KafkaJsGroup[] = []
  #standby: KafkaJsGroup[] = []
  #loads: KafkaJsLoad[] = []

  constructor(site: Site, random: SeededRandom) {
    this.#site = site
    this.#random = random
  }

  /** The slowest write since the last `finish`. */
  get slowestMs(): number {
    return Math.max(...this.#loads.map(({ slowestMs }) => slowestMs))
  }

  async start(servers: readonly string[] = this.#site.bootstrap): Promise<void> {
    const options = { patient: true, access: this.#site.access, pauseMs: 200 }
    const load = new KafkaJsLoad([...servers], this.#ledger, this.#random.fork(), options)
    const group = new KafkaJsGroup([...servers], 'billing', ['orders'], options)
    this.#loads.push(load)
    this.#groups.push(group)
    this.#standby = [1, 2].map(() => new KafkaJsGroup([...servers], STANDBY, [STANDBY], options))
    await Promise.all([load, group, ...this.#standby].map((client) => client.start()))
  }

  /** Restarts the clients, with the site's present settings. */
  async restart(servers?: readonly string[]): Promise<void> {
    await this.#loads.at(-1)!.stop()
    await this.#stopConsumers()
    await this.start(servers)
  }

  expectFullStop(): void {
    this.#groups.at(-1)!.expectFullStop()
  }

  /** Waits until each partition has acknowledged a record that is sent after this call. */
  async writes(): Promise<void> {
    const indexes = Array.from({ length: PARTITIONS }, (_, index) => index)
    const next = indexes.map((index) => this.#ledger.take(index, 0).first)
    const waiting = async () => indexes.filter((index) => !this.#ledger.isAcknowledged(index, next[index]!))
    await until(WITHIN_MS, 'some partitions took no writes', waiting, ({ length }) => length === 0)
  }

  /** Stops the clients, and checks all records so far. */
  async finish(checks: Checks): Promise<void> {
    await this.#loads.at(-1)!.stop()
    const errors = this.#loads.flatMap((load) => load.errors)
    this.#loads = []
    checks.check('the producer saw no error', errors.length === 0, () => errors.slice(0, 5).join('; '))
    const client = new ClusterClient(this.#site)
    this.#ledger.stored = 0
    await verify(client, this.#ledger, checks)
    await client.close()
    const { stored } = this.#ledger
    await checks.run(`the group read all ${stored} records`, async () => {
      const read = async () => new Set(this.#groups.flatMap(({ seen }) => [...seen])).size
      await until(WITHIN_MS, 'it did not', read, (size) => size === stored, 500).catch((error: Error) => {
        error.message += `; its errors: ${JSON.stringify(this.#groups.at(-1)!.errors.slice(-5))}`
        throw error
      })
    })
    await this.#stopConsumers()
  }

  async #stopConsumers(): Promise<void> {
    await Promise.all([this.#groups.at(-1)!, ...this.#standby].map((group) => group.stop()))
  }
}
