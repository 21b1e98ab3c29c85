import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import t from 'tap'
import { ApacheKafka } from './apache-kafka.ts'
import { Harness } from './harness.ts'
import { TranscriptPlayer, type TranscriptTarget } from './transcript-player.ts'

/**
 * These tests compare the coordinator's responses with transcripts. A transcript is a script of requests, with the
 * responses that Apache Kafka 4.4.0 gave. See `TranscriptPlayer` for the format. To record the transcripts again, start
 * Apache Kafka on 127.0.0.1 with transaction.abort.timed.out.transaction.cleanup.interval.ms=100, and set the
 * environment variable APACHE_KAFKA to that broker's port.
 */
const folder = new URL('transcripts/', import.meta.url)
const port = process.env.APACHE_KAFKA
const CONFIG = { 'transaction.abort.timed.out.transaction.cleanup.interval.ms': 100 }

/** The coordinator under test. */
class TestedCoordinator implements TranscriptTarget {
  readonly requests: TranscriptTarget['requests'] = {
    initProducerId: (request) => this.#settled(this.#harness.coordinator.initProducerId(request)),
    addPartitions: (request) => this.#settled(this.#harness.coordinator.addPartitions(request)),
    verifyPartitions: (request) => this.#harness.coordinator.verifyPartitions(request),
    endTransaction: (request) => this.#settled(this.#harness.coordinator.endTransaction(request)),
    describe: (transactionalId) => this.#harness.coordinator.describe(transactionalId),
  }
  #harness: Harness

  private constructor(harness: Harness) {
    this.#harness = harness
  }

  static async start(): Promise<TestedCoordinator> {
    return new TestedCoordinator(await Harness.start({ config: CONFIG }))
  }

  async exhaust(transactionalId: string): Promise<void> {
    const { transaction } = this.#harness.allRecords().findLast((record) => record.transactionalId === transactionalId)!
    this.#harness.append({ transactionalId, transaction: { ...transaction!, producerEpoch: 32766 } })
    this.#harness = await this.#harness.restart({ config: CONFIG })
  }

  wait(ms: number): Promise<void> {
    return this.#harness.time.run(ms)
  }

  async #settled<T>(response: Promise<T>): Promise<T> {
    await this.#harness.time.settle()
    return response
  }
}

const kafka = port === undefined ? undefined : await ApacheKafka.connect(Number(port))

for (const file of readdirSync(folder)) {
  const title = file.replace('.txt', '').replaceAll('-', ' ')
  t.test(title, async (t) => {
    const expected = readFileSync(new URL(file, folder), 'utf8')
    const commands = expected.split('\n').flatMap((line) => (line.startsWith('> ') ? [line.slice(2)] : []))
    const found = await new TranscriptPlayer(kafka ?? (await TestedCoordinator.start()), title).play(commands)
    if (kafka === undefined) t.equal(found, expected)
    else writeFileSync(new URL(file, folder), found)
  })
}

if (kafka !== undefined) t.setTimeout(0)
t.teardown(() => kafka?.close())
