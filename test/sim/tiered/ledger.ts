import { API_KEY, type ApiKey, type ApiOf } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { batches } from '../../../protocol/records/batch.ts'
import { buildBatch } from '../../../protocol/records/build.ts'
import { readRecords } from '../../../protocol/records/record.ts'
import type { Partition } from '../../../src/replica/partition.ts'
import { attempt, type ClusterClient } from '../cluster-client.ts'
import type { SimNode } from '../sim-node.ts'
import { must } from '../violation.ts'
import type { World } from '../world.ts'

const timeoutMs = 1000

/** Writes to one partition, and knows which of its records must be readable. */
export class Ledger {
  readonly topic: string
  readonly partition: number
  /** The acknowledged values by their offsets, without those whose loss was inevitable. */
  readonly records = new Map<number, string>()
  /** Records below it were deleted, and must stay so. */
  start = 0
  readonly #world: World
  readonly #client: ClusterClient
  #written = 0

  constructor(world: World, client: ClusterClient, topic: string, partition: number) {
    this.#world = world
    this.#client = client
    this.topic = topic
    this.partition = partition
  }

  replicaOn({ components }: SimNode): Partition | undefined {
    return components?.broker?.replicas.partition(this.topic, this.partition)
  }

  async leader(): Promise<{ node: SimNode; replica: Partition }> {
    for (; ; await this.#world.sleep(20)) {
      const [node] = this.#world.nodes
        .filter((one) => this.replicaOn(one)?.check(-1, true) === ErrorCode.NONE && this.replicaOn(one)!.knowsLatest)
        .sort((one, other) => this.replicaOn(other)!.leaderEpoch - this.replicaOn(one)!.leaderEpoch)
      if (node !== undefined) return { node, replica: this.replicaOn(node)! }
    }
  }

  async #ask<Key extends ApiKey>(key: Key, body: ApiOf<Key>['request']['Input'], version: number) {
    const { host } = (await this.leader()).node
    return attempt(() => this.#client.request({ host, port: 9092 }, key, body, { version }))
  }

  async write(count: number): Promise<void> {
    for (let i = 0; i < count; i++) {
      const value = `${this.topic}-${this.partition}-${this.#written++}`.padEnd(90, '.')
      const timestamp = Math.floor(this.#world.time.wallMs())
      const records = buildBatch({ records: [{ timestamp, key: null, value: Buffer.from(value) }] })
      const topicData = [{ name: this.topic, partitionData: [{ index: this.partition, records }] }]
      const response = await this.#ask(API_KEY.PRODUCE, { acks: -1, timeoutMs, topicData }, 12)
      const answer = response?.responses[0]?.partitionResponses[0]
      if (answer?.errorCode !== ErrorCode.NONE) continue
      const isNew = answer.baseOffset >= this.start && !this.records.has(answer.baseOffset)
      must(isNew, 'an offset is given out twice', () => `${value} at ${answer.baseOffset}`)
      this.records.set(answer.baseOffset, value)
    }
  }

  async deleteBelow(offset: number): Promise<void> {
    const topics = [{ name: this.topic, partitions: [{ partitionIndex: this.partition, offset }] }]
    const ask = () => this.#ask(API_KEY.DELETE_RECORDS, { topics, timeoutMs }, 2)
    while ((await ask())?.topics[0]?.partitions[0]?.errorCode !== ErrorCode.NONE) await this.#world.sleep(50)
    this.start = Math.max(this.start, offset)
    this.excuse(0, offset)
  }

  excuse(start: number, end = Number.POSITIVE_INFINITY): void {
    for (const offset of this.records.keys()) if (start <= offset && offset < end) this.records.delete(offset)
  }

  async verify(): Promise<void> {
    const { logStartOffset, highWatermark } = (await this.leader()).replica.log
    const name = `${this.topic}-${this.partition}`
    must(logStartOffset === this.start, 'a log begins elsewhere', () => `${name}: ${logStartOffset}, not ${this.start}`)
    const read = new Map<number, string>()
    const end = Math.min(highWatermark, Math.max(-1, ...this.records.keys()) + 1)
    for (let fetchOffset = this.start; fetchOffset < end; await this.#world.sleep(5)) {
      const topics = [
        { topic: this.topic, partitions: [{ partition: this.partition, fetchOffset, partitionMaxBytes: 9000 }] },
      ]
      const response = await this.#ask(
        API_KEY.FETCH,
        { maxWaitMs: 100, minBytes: 1, topics, forgottenTopicsData: [] },
        12,
      )
      for (const batch of batches(response?.responses[0]?.partitions[0]?.records ?? Buffer.alloc(0))) {
        for (const { offset, value } of readRecords(batch)) read.set(offset, String(value))
        fetchOffset = batch.nextOffset
      }
    }
    for (const [offset, value] of this.records)
      must(
        read.get(offset) === value,
        'a record is lost',
        () => `${name} has ${read.get(offset)} at ${offset}, not ${value}`,
      )
  }
}
