import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode, errorName } from '../../protocol/errors.ts'
import { buildBatch } from '../../protocol/records/build.ts'
import { ZERO_UUID } from '../../protocol/wire/uuid.ts'
import type { Peer } from '../../src/net/peer.ts'
import type { SeededRandom } from '../../src/testing/seeded-random.ts'
import { expect } from './content.ts'

/** Each simulated day uses this many new groups, idempotent producers and transactional ids, and then abandons them. */
const EACH_DAY = 10
const RECORDS = 20
const TIMEOUT_MS = 30_000
const RETRIABLE: readonly number[] = [
  ErrorCode.COORDINATOR_NOT_AVAILABLE,
  ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
  ErrorCode.NOT_COORDINATOR,
  ErrorCode.CONCURRENT_TRANSACTIONS,
]
const MAX_TRIES = 10_000

interface Producer {
  readonly producerId: bigint
  readonly producerEpoch: number
  readonly transactionalId: string | null
}
type Entry = readonly [key: string, value: string | null]

export interface MonthsLoadOptions {
  readonly random: SeededRandom
  connect(clientId: string): Promise<Peer>
  nowMs(): number
}

/** Imitates applications that use new group ids and new transactional ids each day, and rarely clean up. */
export class MonthsLoad {
  readonly #options: MonthsLoadOptions

  constructor(options: MonthsLoadOptions) {
    this.#options = options
  }

  start(): Promise<void> {
    return this.#connected('start', async (peer) => {
      await createTopic(peer, 'events', {})
      await createTopic(peer, 'state', { 'cleanup.policy': 'compact' })
      await createTopic(peer, 'windows', { 'cleanup.policy': 'compact,delete' })
      for (const keyType of [0, 1]) {
        const body = { keyType, coordinatorKeys: ['first'] }
        await succeeded(async () => (await peer.send(API_KEY.FIND_COORDINATOR, body)).coordinators[0]!)
      }
    })
  }

  async runDay(day: number): Promise<void> {
    await this.#connected(`admin-${day}`, async (peer) => {
      await createTopic(peer, `daily-${day}`, { 'retention.ms': '-1' })
      const topics = [{ name: `daily-${day - 3}`, topicId: ZERO_UUID }]
      if (day >= 3) await peer.send(API_KEY.DELETE_TOPICS, { topics, timeoutMs: TIMEOUT_MS })
    })
    for (let number = 0; number < EACH_DAY; number++) {
      await this.#connected(`app-${day}-${number}`, async (peer) => {
        await this.#produce(peer, day, number)
        await this.#transact(peer, day, number)
        await this.#consume(peer, day, number)
      })
    }
  }

  async #connected(clientId: string, work: (peer: Peer) => Promise<void>): Promise<void> {
    const peer = await this.#options.connect(clientId)
    try {
      await work(peer)
    } finally {
      peer.close()
    }
  }

  /** Writes records with new keys, and writes tombstones for the keys of the previous simulated day. */
  async #produce(peer: Peer, day: number, number: number): Promise<void> {
    const producer = await initProducer(peer, null)
    const keysOf = (ofDay: number) => Array.from({ length: RECORDS }, (_, index) => `${ofDay}-${number}-${index}`)
    const written = keysOf(day).map((key): Entry => [key, 'x'.repeat(this.#options.random.below(400))])
    for (const topic of ['events', 'windows', `daily-${day}`]) await this.#write(peer, producer, topic, written)
    await this.#write(peer, producer, 'state', [...written, ...keysOf(day - 1).map((key): Entry => [key, null])])
  }

  /** Runs a transaction, and then commits it, aborts it, or lets it time out. */
  async #transact(peer: Peer, day: number, number: number): Promise<void> {
    const transactionalId = `billing-${day}-${number}`
    const producer = await initProducer(peer, transactionalId)
    for (const topic of ['events', 'state']) await this.#write(peer, producer, topic, [[`sum-${number}`, `${day}`]])
    const outcome = this.#options.random.below(3)
    if (outcome === 2) return
    await succeeded(() => peer.send(API_KEY.END_TXN, { ...producer, transactionalId, committed: outcome === 1 }))
  }

  /** Joins a new group, opens a fetch session, commits offsets, and disconnects without LeaveGroup. */
  async #consume(peer: Peer, day: number, number: number): Promise<void> {
    const groupId = `readers-${day}-${number}`
    const protocols = [{ name: 'range', metadata: Buffer.alloc(0) }]
    const join = { groupId, sessionTimeoutMs: 45_000, rebalanceTimeoutMs: 45_000, memberId: '', protocolType: 'soak' }
    const { memberId, generationId } = await succeeded(() =>
      peer.send(API_KEY.JOIN_GROUP, { ...join, protocols }, { version: 3 }),
    )
    const assignments = [{ memberId, assignment: Buffer.alloc(0) }]
    await succeeded(() =>
      peer.send(API_KEY.SYNC_GROUP, { groupId, generationId, memberId, assignments }, { version: 3 }),
    )
    const wanted = [
      { topic: `daily-${day}`, partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 10_000 }] },
    ]
    const fetch = { maxWaitMs: 0, minBytes: 0, sessionEpoch: 0, topics: wanted, forgottenTopicsData: [] }
    await succeeded(() => peer.send(API_KEY.FETCH, fetch, { version: 12 }))
    const partitions = [{ partitionIndex: 0, committedOffset: day, committedMetadata: '' }]
    const topics = ['events', `daily-${day}`].map((name) => ({ name, partitions }))
    const commit = { groupId, generationIdOrMemberEpoch: generationId, memberId, topics }
    await succeeded(
      async () => (await peer.send(API_KEY.OFFSET_COMMIT, commit, { version: 8 })).topics[0]!.partitions[0]!,
    )
  }

  async #write(peer: Peer, producer: Producer, name: string, entries: readonly Entry[]): Promise<void> {
    const { transactionalId, producerId, producerEpoch } = producer
    const timestamp = Math.floor(this.#options.nowMs())
    const records = buildBatch({
      producerId: Number(producerId),
      producerEpoch,
      baseSequence: 0,
      isTransactional: transactionalId !== null,
      records: entries.map(([key, value]) => ({
        timestamp,
        key: Buffer.from(key),
        value: value === null ? null : Buffer.from(value),
      })),
    })
    const topicData = [{ name, partitionData: [{ index: 0, records }] }]
    const body = { transactionalId, acks: -1, timeoutMs: TIMEOUT_MS, topicData }
    await succeeded(
      async () => (await peer.send(API_KEY.PRODUCE, body, { version: 12 })).responses[0]!.partitionResponses[0]!,
    )
  }
}

async function createTopic(peer: Peer, name: string, values: Readonly<Record<string, string>>): Promise<void> {
  const configs = Object.entries(values).map(([key, value]) => ({ name: key, value }))
  const topics = [{ name, numPartitions: 1, replicationFactor: 1, assignments: [], configs }]
  await succeeded(async () => (await peer.send(API_KEY.CREATE_TOPICS, { topics, timeoutMs: TIMEOUT_MS })).topics[0]!)
}

async function initProducer(peer: Peer, transactionalId: string | null): Promise<Producer> {
  const body = { transactionalId, transactionTimeoutMs: 60_000 }
  const { producerId, producerEpoch } = await succeeded(() => peer.send(API_KEY.INIT_PRODUCER_ID, body))
  return { transactionalId, producerId, producerEpoch }
}

/**
 * Sends a request, and repeats it while the error code says that the coordinator is not ready.
 *
 * @throws Violation if the response has any other error code, or if `MAX_TRIES` attempts have failed
 */
async function succeeded<T extends { readonly errorCode: number }>(send: () => Promise<T>): Promise<T> {
  for (let tries = 1; ; tries++) {
    const answer = await send()
    if (answer.errorCode === ErrorCode.NONE) return answer
    const mayRetry = RETRIABLE.includes(answer.errorCode) && tries < MAX_TRIES
    expect(mayRetry, () => `${errorName(answer.errorCode)} for ${send}`)
  }
}
