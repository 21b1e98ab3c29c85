import { setTimeout as sleep } from 'node:timers/promises'
import { API_KEY } from '../../../protocol/api/index.ts'
import { errorName } from '../../../protocol/errors.ts'
import { Connection } from '../../connection.ts'
import { createTopic, deleteTopic, PRODUCE_VERSION } from '../../workload.ts'
import { type Contender, type Figures, settle } from '../contender.ts'
import { DELETION_MS, FOLLOWER_START_MS, untilServed } from '../workload.ts'

export const PARTITIONS = 4
let names = 0

export interface Sink {
  write(batch: Buffer): Promise<unknown>
}

/** The two ways to run a round of a row. */
export interface Rounds {
  broker(contender: Contender, isWarmUp: boolean): Promise<Figures>
  floor(): Promise<Figures>
}

/** A connection to the leader of one partition, with one request in flight. */
export class Writer {
  readonly #connection: Connection
  readonly #topic: string
  readonly #index: number

  constructor(connection: Connection, topic: string, index: number) {
    this.#connection = connection
    this.#topic = topic
    this.#index = index
  }

  async write(records: Buffer): Promise<void> {
    const topicData = [{ name: this.#topic, partitionData: [{ index: this.#index, records }] }]
    const request = { acks: -1, timeoutMs: 30_000, topicData }
    const { responses } = await this.#connection.call(API_KEY.PRODUCE, PRODUCE_VERSION, request)
    const { errorCode } = responses[0]!.partitionResponses[0]!
    if (errorCode !== 0) throw new Error(`a write to ${this.#topic}: ${errorName(errorCode)}`)
  }

  close(): void {
    this.#connection.close()
  }
}

/** Creates a topic with a replica on each node, and returns a writer for each partition. */
export async function newTopic(
  contender: Contender,
  partitions: number,
  configs: Readonly<Record<string, string>> = {},
) {
  const { bootstrap, all } = contender
  const name = `large-${names++}`
  await createTopic(bootstrap[0]!, name, partitions, all.length, configs)
  await untilServed(contender, name, partitions)
  if (all.length > 1) await sleep(FOLLOWER_START_MS)
  const connection = await Connection.open(bootstrap[0]!)
  const request = { topics: [{ name }], allowAutoTopicCreation: false }
  const { topics } = await connection.call(API_KEY.METADATA, 4, request).finally(() => connection.close())
  const writers = topics[0]!.partitions.map(
    async ({ leaderId, partitionIndex }) =>
      new Writer(await Connection.open(bootstrap[leaderId - 1]!), name, partitionIndex),
  )
  return { name, writers: await Promise.all(writers) }
}

/** Runs `work` on a new topic, and deletes that before the kernel writes it to the disk. */
export async function withTopic<T>(
  contender: Contender,
  configs: Readonly<Record<string, string>>,
  work: (writers: readonly Writer[], topic: string) => Promise<T>,
): Promise<T> {
  const { name, writers } = await newTopic(contender, PARTITIONS, configs)
  try {
    return await work(writers, name)
  } finally {
    for (const writer of writers) writer.close()
    await deleteTopic(contender.bootstrap[0]!, name)
    await sleep(DELETION_MS)
    await settle(contender)
  }
}
