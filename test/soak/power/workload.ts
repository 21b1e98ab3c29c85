import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { buildBatch } from '../../../protocol/records/build.ts'
import { type Peer, PeerError } from '../../../src/net/peer.ts'
import type { ClusterClient } from '../cluster-client.ts'
import { expect } from '../content.ts'
import { Ledger } from '../ledger.ts'
import { sleep, until } from '../waiting.ts'

const PARTITIONS = 3
const KEYS = 7
const GROUP = 'readers'
const FILLER = '.'.repeat(600)
const PAUSE_MS = 10
const WITHIN_MS = 90_000
const SMALL_SEGMENTS = { 'internal.segment.bytes': '4096', 'file.delete.delay.ms': '200' }

/** Returns whether the broker has acknowledged it. `serial` rises with each step. */
type Step = (serial: number) => Promise<boolean>

/** Writes, commits and deletes, and remembers what was acknowledged. The nodes sync all topics but `unsynced`. */
export class Workload {
  readonly ledger: Ledger = new Ledger('synced', PARTITIONS, true)
  readonly #client: ClusterClient
  readonly #replicas: number
  readonly #newestByKey = new Map<number, number>()
  /** Whether each short-lived topic exists. One with an unanswered request is left out. */
  readonly #topics = new Map<string, boolean>()
  #committed = -1
  #serial = 0

  constructor(client: ClusterClient, replicas: number) {
    this.#client = client
    this.#replicas = replicas
  }

  async createTopics(): Promise<void> {
    const create = (name: string, partitions: number, configs = {}) =>
      this.#client.createTopic(name, partitions, this.#replicas, { ...SMALL_SEGMENTS, ...configs })
    await create('synced', PARTITIONS)
    await create('truncated', 1)
    await create('unsynced', 1, { 'flush.messages': '1000000000', 'retention.bytes': '20000' })
    await create('compacted', 1, { 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': '0.01' })
  }

  /** Runs all kinds of steps until each has succeeded `count` times, and calls `cut` in the middle of the next ones. */
  async runInto(count: number, cut: () => Promise<void>): Promise<void> {
    const steps: Step[] = [
      (serial) => this.#writeSynced(serial % PARTITIONS),
      async (serial) => (await this.#write('unsynced', serial)) !== undefined,
      (serial) => this.#writeKey(serial),
      (serial) => this.#deleteRecords(serial),
      (serial) => this.#commit(serial),
      (serial) => this.#createOrDeleteTopic(serial),
    ]
    const successes = steps.map(() => 0)
    let isCut = false
    const repeat = async (step: Step, at: number) => {
      for (; !isCut; await sleep(PAUSE_MS)) {
        try {
          if (await step(this.#serial++)) successes[at]!++
        } catch (error) {
          if (!isCut && !(error instanceof PeerError)) throw error
        }
      }
    }
    const running = Promise.all(steps.map(repeat))
    const areEnough = (all: number[]) => Math.min(...all) >= count
    try {
      await Promise.race([running, until(WITHIN_MS, 'not all steps succeeded', async () => successes, areEnough)])
    } finally {
      isCut = true
    }
    await cut()
    await running
  }

  async verify(): Promise<void> {
    const client = this.#client
    for (let index = 0; index < PARTITIONS; index++) this.ledger.verify(index, await client.readAll('synced', index))
    const serials = (await client.readAll('compacted', 0)).map(({ value }) => Number.parseInt(value, 10))
    for (const [key, newest] of this.#newestByKey) {
      const found = serials.findLast((serial) => serial % KEYS === key) ?? -1
      expect(found >= newest, () => `key ${key} has value ${found}, but ${newest} was acknowledged`)
    }
    const names = new Set((await client.partitions(null)).map(({ topic }) => topic))
    for (const [name, exists] of this.#topics)
      expect(names.has(name) === exists, () => `topic ${name} ${exists ? 'is lost' : 'is back after its deletion'}`)
    const request = { groupId: GROUP, topics: [{ name: 'synced', partitionIndexes: [0] }] }
    const fetch = async () => (await this.#coordinator()).send(API_KEY.OFFSET_FETCH, request, { version: 7 })
    const { topics } = await until(WITHIN_MS, 'the group was not loaded', fetch, isAccepted)
    const found = topics[0]!.partitions[0]!.committedOffset
    expect(found >= this.#committed, () => `the group is at ${found}, but ${this.#committed} was acknowledged`)
  }

  async #leaderOf(topic: string, index = 0): Promise<number> {
    const { leader } = await this.#client.partition(topic, index)
    if (leader < 0) throw new PeerError('ENOLEADER', `${topic}-${index} has no leader`)
    return leader
  }

  async #coordinator(): Promise<Peer> {
    const request = { keyType: 0, coordinatorKeys: [GROUP] }
    const [found] = (await this.#client.any((peer) => peer.send(API_KEY.FIND_COORDINATOR, request))).coordinators
    if (!isAccepted(found!)) throw new PeerError('ENOLEADER', 'the group has no coordinator')
    return this.#client.peer(found!.nodeId)
  }

  async #writeSynced(index: number): Promise<boolean> {
    const { first, values } = this.ledger.take(index, 3)
    const answer = await this.#client.produce(await this.#leaderOf('synced', index), 'synced', index, values)
    if (isAccepted(answer)) this.ledger.acknowledge(index, first, values.length, answer.baseOffset)
    return isAccepted(answer)
  }

  /** Returns the offset of the record if it is acknowledged. */
  async #write(name: string, serial: number, leader?: number): Promise<number | undefined> {
    const record = { timestamp: Date.now(), key: Buffer.from([serial % KEYS]), value: Buffer.from(serial + FILLER) }
    const topicData = [{ name, partitionData: [{ index: 0, records: buildBatch({ records: [record] }) }] }]
    const peer = await this.#client.peer(leader ?? (await this.#leaderOf(name)))
    const { responses } = await peer.send(API_KEY.PRODUCE, { acks: -1, timeoutMs: 2000, topicData }, { version: 11 })
    return responses[0]!.partitionResponses.find(isAccepted)?.baseOffset
  }

  async #writeKey(serial: number): Promise<boolean> {
    if ((await this.#write('compacted', serial)) === undefined) return false
    this.#newestByKey.set(serial % KEYS, serial)
    return true
  }

  async #deleteRecords(serial: number): Promise<boolean> {
    const offset = await this.#write('truncated', serial)
    if (offset === undefined) return false
    const request = { topics: [{ name: 'truncated', partitions: [{ partitionIndex: 0, offset }] }], timeoutMs: 2000 }
    const peer = await this.#client.peer(await this.#leaderOf('truncated'))
    return (await peer.send(API_KEY.DELETE_RECORDS, request)).topics[0]!.partitions.every(isAccepted)
  }

  async #commit(serial: number): Promise<boolean> {
    const partitions = [{ partitionIndex: 0, committedOffset: serial, committedMetadata: '' }]
    const request = { groupId: GROUP, memberId: '', topics: [{ name: 'synced', partitions }] }
    const { topics } = await (await this.#coordinator()).send(API_KEY.OFFSET_COMMIT, request, { version: 8 })
    if (!topics[0]!.partitions.every(isAccepted)) return false
    this.#committed = serial
    return true
  }

  async #createOrDeleteTopic(serial: number): Promise<boolean> {
    const client = this.#client
    const [oldest, ...later] = [...this.#topics].flatMap(([name, exists]) => (exists ? name : []))
    if (later.length > 0) {
      this.#topics.delete(oldest!)
      const request = { topicNames: [oldest!], timeoutMs: 2000 }
      const { responses } = await client.any((peer) => peer.send(API_KEY.DELETE_TOPICS, request, { version: 5 }))
      if (responses.every(isAccepted)) this.#topics.set(oldest!, false)
      return this.#topics.has(oldest!)
    }
    const name = `short-lived-${serial}`
    if ((await client.tryToCreate(name, 1, this.#replicas)) !== ErrorCode.NONE) return false
    this.#topics.set(name, true)
    // Metadata may lack the topic yet, so the record goes to all brokers, of which the leader takes it.
    for (let id = 1; id <= this.#replicas; id++) await this.#write(name, serial, id)
    return true
  }
}

const isAccepted = ({ errorCode }: { errorCode: number }): boolean => errorCode === ErrorCode.NONE
