import { readRecords } from '../../../protocol/records/record.ts'
import type { System } from '../../base/ports.ts'
import { KeptSchemas } from '../controls/kept-schemas.ts'
import { committedBatches } from '../controls/messages.ts'
import type { ObservedCluster } from '../controls/observed-cluster.ts'
import { applied } from '../local-cluster/cluster-admin.ts'
import type { ClusterView } from '../local-cluster/cluster-view.ts'
import { prepareWrite, type Write } from '../local-cluster/produce.ts'
import { inSteps, recordsToWrite } from '../records/given-records.ts'
import type { PlacedRecord } from '../records/record-file.ts'
import { partitionOf, statedOf } from '../records/stated-formats.ts'
import { type FeedSource, NUMBER_HEADER, numbered, PLACEHOLDER } from './feed-source.ts'

const MIN_STEP_MS = 50
const NEW_TOPIC = { partitions: 3, replicationFactor: -1, configs: {} }
/** While a partition accepts no writes, this many records wait for it. The feed leaves out later ones. */
const MAX_WAITING = 1000
/** Feeds without a file begin this far apart, so that the output for one cannot pass for the output of another. */
const NUMBERS_PER_FEED = 100_000_000
/** How many records at the end of a partition are searched for the numbers of an earlier run. */
const SEARCHED_RECORDS = 1000

/** Leaves room for the numbers of a run below those of the next feed. All numbers fit a 32-bit integer. */
const FIRST_NUMBERS = 90_000_000

/**
 * An application may remember the ids of an earlier run in its database, and rightly ignore them. So the numbers begin at
 * a count that follows the clock faster than the feed does.
 */
export const firstNumber = (wallMs: number, rate: number): number =>
  1 + ((Math.floor(wallMs) * Math.ceil(rate / 1000)) % FIRST_NUMBERS)

/** The records that wait for one partition. Each partition is written separately, so its outage delays no other. */
interface Lane {
  readonly waiting: PlacedRecord[]
  writing?: Promise<void> | undefined
}

/** Writes steady input to one topic. It uses no client connection, so its records are not the application's traffic. */
export class Feed {
  readonly topic: string
  readonly #source: FeedSource
  readonly #system: System
  readonly #view: ClusterView
  readonly #schemas: KeptSchemas
  readonly #lanes = new Map<number, Lane>()
  #records: readonly PlacedRecord[] = []
  #lastNumber: number
  #hasWritten = false
  #refusal: Error | undefined
  #isStopped = false

  /** @param index the position of this feed among those of the run */
  constructor({ view, system }: Pick<ObservedCluster, 'view' | 'system'>, source: FeedSource, index = 0, first = 1) {
    this.#lastNumber = first - 1 + (source.records === undefined ? index * NUMBERS_PER_FEED : 0)
    this.topic = source.topic
    this.#source = source
    this.#system = system
    this.#view = view
    this.#schemas = new KeptSchemas(this.#view)
  }

  /** Creates the topic if it is missing. @throws RangeError that names a record which the topic or its schema refuses */
  async prepare(): Promise<void> {
    const { topic } = this
    if (this.#view.findTopic(topic) === undefined) {
      const { broker } = await this.#view.brokerAtController()
      await broker.createTopics([{ name: topic, ...NEW_TOPIC }])
      await applied(this.#view, ({ topics }) => topics.byName.has(topic))
    }
    this.#records = await this.#schemas.withSubjects(topic, this.#source.records ?? (await this.#madeUp()))
    const encodedWith = (number: number) =>
      this.#schemas.encode(
        topic,
        this.#records.map((record) => numbered(record, number)),
      )
    await this.#prepareWrite(await encodedWith(1))
    // The first number follows the clock, and whether a feed is accepted must not.
    await encodedWith(NUMBERS_PER_FEED - 1).catch((cause) => {
      const advice = `${PLACEHOLDER} has up to eight digits, so give this place a fixed number or a wider type`
      throw new RangeError(`${cause.message}; ${advice}`, { cause })
    })
  }

  /**
   * Writes `rate` records per second until `stop`, and resolves when the last write has ended. The rate counts pauses
   * and not the clock, so a slow machine gets less input.
   */
  async run(rate: number, pause: (ms: number) => Promise<void>): Promise<void> {
    await this.#skipUsedNumbers()
    const perStep = Math.ceil((rate * MIN_STEP_MS) / 1000)
    for (let count = 0; !this.#isStopped; count += perStep) {
      const next = Array.from({ length: perStep }, (_, at) =>
        numbered(this.#records[(count + at) % this.#records.length]!, ++this.#lastNumber),
      )
      for (const [at, record] of (await this.#schemas.encode(this.topic, next)).entries())
        this.#enqueue(record, count + at)
      for (const lane of this.#lanes.values()) if (lane.waiting.length > 0) lane.writing ??= this.#write(lane)
      await pause((1000 * perStep) / rate)
    }
    await Promise.all([...this.#lanes.values()].map(({ writing }) => writing))
    if (!this.#hasWritten && this.#refusal)
      throw new RangeError(`the feed of ${this.topic} could not write: ${this.#refusal.message}`)
  }

  stop(): void {
    this.#isStopped = true
  }

  async #skipUsedNumbers(): Promise<void> {
    for (const { partition } of await this.#view.leadersOf(this.#view.topic(this.topic))) {
      for await (const batch of committedBatches(partition, { from: partition.highWatermark - SEARCHED_RECORDS })) {
        for (const { headers } of readRecords(batch)) {
          const number = Number(headers.find(({ key }) => key === NUMBER_HEADER)?.value?.toString())
          if (Number.isSafeInteger(number)) this.#lastNumber = Math.max(this.#lastNumber, number)
        }
      }
    }
  }

  async #madeUp(): Promise<PlacedRecord[]> {
    const value = (await this.#schemas.sample(this.topic)) ?? `{"id":${PLACEHOLDER}}`
    return recordsToWrite([{ key: PLACEHOLDER, value }], `the feed of ${this.topic} without a file`)
  }

  #enqueue(record: PlacedRecord, turn: number): void {
    const stated = statedOf(this.#view.formats, this.topic)
    const { size } = this.#view.topic(this.topic).partitions
    const partition = record.partition ?? (record.key === null ? turn % size : partitionOf(stated, record.key, size))
    if (!this.#lanes.has(partition)) this.#lanes.set(partition, { waiting: [] })
    const { waiting } = this.#lanes.get(partition)!
    if (waiting.length < MAX_WAITING) waiting.push({ ...record, partition })
  }

  /** A failed write is not repeated, since it may have been stored. Only the records in the log need a result. */
  async #write(lane: Lane): Promise<void> {
    try {
      await (await this.#prepareWrite(lane.waiting.splice(0)))()
      this.#hasWritten = true
    } catch (error) {
      this.#refusal = error as Error
    }
    lane.writing = undefined
  }

  async #prepareWrite(records: readonly PlacedRecord[]): Promise<Write> {
    return prepareWrite(this.#view, this.#view.topic(this.topic), inSteps(records), this.#system.clock.wallMs())
  }
}
