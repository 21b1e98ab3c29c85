import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode, errorName } from '../../../protocol/errors.ts'
import { createSystem } from '../../../src/base/system/create-system.ts'
import { Peer } from '../../../src/net/peer.ts'
import type { SeededRandom } from '../../../src/testing/seeded-random.ts'
import { REPLICATED, verify } from '../cluster.ts'
import { ClusterClient } from '../cluster-client.ts'
import { expect, Violation } from '../content.ts'
import { Ledger } from '../ledger.ts'
import { COMBINED, Nodes, SOAK_TIMES } from '../nodes.ts'
import { type Outcome, type SoakRun, say, withNodes } from '../outcome.ts'
import { sleep, until, within } from '../waiting.ts'
import { ADMIN_KEY, type MixedBatch, metricOf, mixedBatch, THREAD_BATCHES, WITH_THREADS } from './common.ts'

const IN_FLIGHT = 5
const PARTITIONS = 2
const WITHIN_MS = 120_000
/** Keeps the ledgers small. */
const PAUSE_MS = 40
const RETRIABLE: readonly number[] = [
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.NOT_ENOUGH_REPLICAS,
  ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
  ErrorCode.REQUEST_TIMED_OUT,
]

/** An idempotent producer of one partition that sends five requests at once, and all of them again after a failure. */
class PipeliningProducer {
  resent = 0
  isEnding = false
  readonly #client: ClusterClient
  readonly #nodes: Nodes
  readonly #ledger: Ledger
  readonly #index: number
  readonly #random: SeededRandom
  readonly #unacknowledged: MixedBatch[] = []

  constructor(client: ClusterClient, nodes: Nodes, ledger: Ledger, index: number, random: SeededRandom) {
    this.#client = client
    this.#nodes = nodes
    this.#ledger = ledger
    this.#index = index
    this.#random = random
  }

  async run(): Promise<void> {
    const ask = (peer: Peer) => peer.send(API_KEY.INIT_PRODUCER_ID, { transactionalId: null, transactionTimeoutMs: 1 })
    const { producerId } = await until(
      WITHIN_MS,
      'no producer id',
      () => this.#client.any(ask),
      ({ errorCode }) => errorCode === 0,
    )
    while (!this.isEnding || this.#unacknowledged.length > 0) {
      await this.#useLeader(Number(producerId)).catch(async (error) => {
        if (error instanceof Violation) throw error
        this.resent += this.#unacknowledged.length
        await sleep(100)
      })
    }
  }

  async #useLeader(producerId: number): Promise<void> {
    const batches = this.#unacknowledged
    const { leader } = await this.#client.partition(this.#ledger.topic, this.#index)
    if (leader < 0) throw new Error('no leader')
    const peer = await Peer.connect({
      system: createSystem(),
      address: this.#nodes.node(leader).address,
      clientId: 'soak',
    })
    try {
      while (!this.isEnding || batches.length > 0) {
        while (!this.isEnding && batches.length < IN_FLIGHT)
          batches.push(mixedBatch(this.#ledger, this.#index, this.#random, { producerId, producerEpoch: 0 }))
        await this.#exchange(peer)
        await sleep(PAUSE_MS)
      }
    } finally {
      peer.close()
    }
  }

  async #exchange(peer: Peer): Promise<void> {
    const { topic } = this.#ledger
    const answers = this.#unacknowledged.map(({ records }) => {
      const topicData = [{ name: topic, partitionData: [{ index: this.#index, records }] }]
      return peer.send(API_KEY.PRODUCE, { acks: -1, timeoutMs: 10_000, topicData }, { version: 11 })
    })
    for (const answer of answers) answer.catch(() => {})
    for (const answer of answers) {
      const { errorCode, baseOffset } = (await answer).responses[0]!.partitionResponses[0]!
      if (RETRIABLE.includes(errorCode)) throw new Error(errorName(errorCode))
      const { first, count } = this.#unacknowledged.shift()!
      expect(errorCode === ErrorCode.NONE, () => `${topic}-${this.#index}: record ${first} got ${errorName(errorCode)}`)
      this.#ledger.acknowledge(this.#index, first, count, baseOffset)
    }
  }
}

/** Kills leaders whose threads are at work. Idempotent producers must lose, double and reorder nothing. */
export function killLeaders(run: SoakRun, kills: number): Promise<Outcome> {
  const config = { ...SOAK_TIMES, ...REPLICATED, ...WITH_THREADS }
  const start = () => Nodes.start({ random: run.random, roles: COMBINED, config, portKeys: [ADMIN_KEY] })
  return withNodes(run, `${kills} kills of a leader with codec threads`, start, async (nodes, checks) => {
    const client = new ClusterClient(nodes)
    const ledgers = ['gzip', 'zstd'].map((codec) => new Ledger(codec, PARTITIONS, true))
    for (const { topic } of ledgers) await client.createTopic(topic, PARTITIONS, 3, { 'compression.type': topic })
    const producers = ledgers.flatMap((ledger) =>
      Array.from(
        { length: PARTITIONS },
        (_, index) => new PipeliningProducer(client, nodes, ledger, index, run.random.fork()),
      ),
    )
    const producing = Promise.all(producers.map((producer) => producer.run()))
    try {
      for (let kill = 0; kill < kills; kill++) await Promise.race([killLeader(nodes, client, run.random), producing])
    } finally {
      for (const producer of producers) producer.isEnding = true
    }
    await within(WITHIN_MS, 'the producers did not get all responses', producing)
    const resent = producers.reduce((sum, producer) => sum + producer.resent, 0)
    say(`${ledgers.map(({ topic, sent }) => `${topic}: ${sent} records`).join(', ')}; ${resent} batches sent again`)
    checks.check(
      'every record was acknowledged',
      ledgers.every(({ sent, acknowledged }) => sent === acknowledged),
    )
    for (const ledger of ledgers) await verify(client, ledger, checks)
    checks.check(
      'no thread has failed',
      nodes.all.every(({ log }) => !log.includes('codec thread')),
    )
    await client.close()
  })
}

async function killLeader(nodes: Nodes, client: ClusterClient, random: SeededRandom): Promise<void> {
  const index = random.below(PARTITIONS)
  const ask = async () => {
    const { leader } = await client.partition('gzip', index)
    return { leader, batches: leader < 0 ? 0 : await metricOf(nodes.node(leader).property(ADMIN_KEY), THREAD_BATCHES) }
  }
  const { leader } = await until(WITHIN_MS, 'the leader used no thread', ask, ({ batches }) => batches >= 20, 200)
  await sleep(random.below(300))
  await nodes.node(leader).kill()
  await until(
    WITHIN_MS,
    'no other node took over',
    () => client.partition('gzip', index),
    (now) => now.leader !== leader,
  )
  await nodes.node(leader).start()
  await client.waitForIsr(null)
}
