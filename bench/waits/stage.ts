import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import kafkajs from 'kafkajs'
import { Program } from '../../test/node/broker-process.ts'
import { type Client, OLD_VERSIONS, READERS } from './readers.ts'

/** Most clients begin at the end of a partition, so records must keep coming until one is read. */
const FEED_MS = 50
const LIMIT_MS = 120_000

/** A new topic, and the readers of the group that has its name. */
export class Stage {
  readonly name = `waits-${randomUUID()}`
  readonly bootstrap: string
  readonly kafka: kafkajs.Kafka
  readonly admin: kafkajs.Admin
  readonly #producer: kafkajs.Producer
  readonly #readers: Program[] = []
  #partitions: readonly number[] = []

  constructor(bootstrap: string) {
    this.bootstrap = bootstrap
    this.kafka = new kafkajs.Kafka({ brokers: [bootstrap], logLevel: kafkajs.logLevel.NOTHING })
    this.admin = this.kafka.admin()
    this.#producer = this.kafka.producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner })
  }

  async open(numPartitions: number): Promise<void> {
    await this.admin.createTopics({ topics: [{ topic: this.name, numPartitions }] })
    await this.#producer.connect()
    this.#partitions = Array.from({ length: numPartitions }, (_, partition) => partition)
  }

  /** Adds a partition. Only that one gets records from now on. */
  async addPartition(): Promise<void> {
    const count = this.#partitions.length + 1
    await this.admin.createPartitions({ topicPartitions: [{ topic: this.name, count }] })
    this.#partitions = [count - 1]
    await this.#producer.disconnect()
    await this.#producer.connect()
  }

  start(client: Client): Program {
    this.#readers.push(new Program({ command: { ...READERS, ...OLD_VERSIONS }[client](this.bootstrap, this.name) }))
    return this.#readers.at(-1)!
  }

  async write(value: string): Promise<void> {
    await this.#producer.send({
      topic: this.name,
      messages: this.#partitions.map((partition) => ({ partition, value })),
    })
  }

  /** Writes records until `reader` prints one of them, and returns the seconds. Throws after two minutes. */
  async untilRead(reader: Program): Promise<number> {
    const seconds = await this.secondsUntilRead(reader, LIMIT_MS)
    if (seconds === Infinity) throw new Error(`${reader.child.spawnargs.join(' ')} reads nothing:\n${reader.stderr}`)
    return seconds
  }

  /** Like `untilRead`, but returns Infinity after `limitMs`. `value` is written, and awaited in the reader's output. */
  async secondsUntilRead(reader: Program, limitMs: number, value: string = randomUUID()): Promise<number> {
    const startMs = performance.now()
    const read = reader.waitFor('a record', ({ stdout }) => stdout.includes(value) && performance.now())
    while (performance.now() - startMs < limitMs) {
      const readMs = await Promise.race([read, this.write(value).then(() => sleep(FEED_MS))])
      if (readMs !== undefined) return (readMs - startMs) / 1000
    }
    return Infinity
  }

  async close(): Promise<void> {
    await Promise.all(this.#readers.map((reader) => reader.kill()))
    await Promise.all([this.admin.disconnect(), this.#producer.disconnect()])
  }
}

export async function withStage<T>(
  bootstrap: string,
  partitions: number,
  work: (stage: Stage) => Promise<T>,
): Promise<T> {
  const stage = new Stage(bootstrap)
  try {
    await stage.open(partitions)
    return await work(stage)
  } finally {
    await stage.close()
  }
}
