import { randomBytes } from 'node:crypto'
import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode, errorName } from '../../../protocol/errors.ts'
import { buildBatch } from '../../../protocol/records/build.ts'
import { ClusterClient } from '../cluster-client.ts'
import type { Nodes } from '../nodes.ts'
import { until } from '../waiting.ts'

export const TOPIC = 'full'
export const PARTITIONS = [0, 1, 2, 3, 4, 5]
export const VALUE = randomBytes(1000)
/** Long enough for a build that pauses for a minute, so that the soak can measure it. */
export const PATIENCE_MS = 300_000
const WAIT = { timeoutMs: PATIENCE_MS }

/** Repeats a request until it succeeds. */
export async function succeeded<T extends { readonly errorCode: number }>(
  what: string,
  send: () => Promise<T>,
): Promise<T> {
  const attempt = async () => {
    const response = await send()
    if (response.errorCode !== ErrorCode.NONE) throw new Error(errorName(response.errorCode))
    return response
  }
  return until(PATIENCE_MS, `${what} did not succeed`, attempt, () => true)
}

/**
 * An idempotent or transactional producer with acks=all. It repeats each request until it succeeds, so the outcome of
 * every record is known. The keys of the records that count are 0, 1, 2 and so on, in each partition.
 */
export class Writer {
  /** The number of acknowledged records in each partition, without those of aborted transactions. */
  readonly counts = PARTITIONS.map(() => 0)
  readonly #client: ClusterClient
  readonly #transactionalId: string | null
  readonly #sequences = PARTITIONS.map(() => 0)
  readonly #leaders = new Map<number, number>()
  #identity = { producerId: -1n, producerEpoch: -1 }

  constructor(nodes: Nodes, transactionalId: string | null = null) {
    this.#client = new ClusterClient(nodes)
    this.#transactionalId = transactionalId
  }

  get producerId(): number {
    return Number(this.#identity.producerId)
  }

  async init(): Promise<void> {
    const body = { transactionalId: this.#transactionalId, transactionTimeoutMs: 900_000 }
    this.#identity = await succeeded('InitProducerId', async () =>
      (await this.#coordinator()).send(API_KEY.INIT_PRODUCER_ID, body, WAIT),
    )
  }

  async write(index: number, count: number): Promise<void> {
    await this.#produce(index, count)
    this.counts[index]! += count
  }

  /** Writes one record to each partition. The leaders add the partitions to the transaction (KIP-890). */
  async transact(committed: boolean): Promise<void> {
    for (const index of PARTITIONS) await this.#produce(index, 1)
    const body = { ...this.#identity, transactionalId: this.#transactionalId!, committed }
    this.#identity = await succeeded('EndTxn', async () =>
      (await this.#coordinator()).send(API_KEY.END_TXN, body, WAIT),
    )
    this.#sequences.fill(0)
    if (committed) for (const index of PARTITIONS) this.counts[index]!++
  }

  async #coordinator() {
    const body = { keyType: 1, coordinatorKeys: [this.#transactionalId ?? TOPIC] }
    const find = async () =>
      (await this.#client.any((peer) => peer.send(API_KEY.FIND_COORDINATOR, body))).coordinators[0]!
    return this.#client.peer((await succeeded('FindCoordinator', find)).nodeId)
  }

  async #produce(index: number, count: number): Promise<void> {
    const timestamp = Date.now()
    const records = buildBatch({
      producerId: this.producerId,
      producerEpoch: this.#identity.producerEpoch,
      baseSequence: this.#sequences[index]!,
      isTransactional: this.#transactionalId !== null,
      records: Array.from({ length: count }, (_, at) => ({
        timestamp,
        key: Buffer.from(String(this.counts[index]! + at)),
        value: VALUE,
      })),
    })
    const topicData = [{ name: TOPIC, partitionData: [{ index, records }] }]
    const body = { transactionalId: this.#transactionalId, acks: -1, timeoutMs: 30_000, topicData }
    await succeeded(`Produce to ${TOPIC}-${index}`, async () => {
      const leader = this.#leaders.get(index) ?? (await this.#client.partition(TOPIC, index)).leader
      this.#leaders.delete(index)
      if (leader < 0) return { errorCode: ErrorCode.LEADER_NOT_AVAILABLE }
      const { responses } = await (await this.#client.peer(leader)).send(API_KEY.PRODUCE, body, {
        ...WAIT,
        version: 12,
      })
      const { errorCode } = responses[0]!.partitionResponses[0]!
      if (errorCode === ErrorCode.NONE) this.#leaders.set(index, leader)
      return { errorCode }
    })
    this.#sequences[index]! += count
  }
}
