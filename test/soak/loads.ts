import { type ChildProcess, spawn } from 'node:child_process'
import { type Consumer, Kafka, logLevel, type Producer } from 'kafkajs'
import type { SeededRandom } from '../../src/testing/seeded-random.ts'
import { Violation } from './content.ts'
import type { Ledger } from './ledger.ts'
import type { Access } from './secured.ts'
import { sleep, within } from './waiting.ts'

const FLUSH_WITHIN_MS = 120_000

/**
 * A producer that writes continuously until its method `stop` is called. That method waits for the responses to all
 * pending requests.
 */
export interface Load {
  readonly ledger: Ledger
  /** Errors that the client reported to the application. */
  readonly errors: readonly string[]
  start(): Promise<void>
  stop(): Promise<void>
}

/**
 * Settings that make kafkajs retry forever. The idempotent producers use these settings because they must keep retrying
 * until a failure is over. By default kafkajs gives up after five retries, or about nine seconds.
 */
const PATIENT = { retries: Number.MAX_SAFE_INTEGER, maxRetryTime: 3000 }

interface ClientOptions {
  readonly patient?: boolean
  readonly access?: Access | undefined
}

/** A kafkajs producer that writes continuously. It uses the default retries, or retries forever if `patient` is set. */
export class KafkaJsLoad implements Load {
  readonly ledger: Ledger
  readonly errors: string[] = []
  /** The longest time that a write has taken, with its retries. */
  slowestMs = 0
  readonly #producer: Producer
  readonly #random: SeededRandom
  readonly #pauseMs: number
  #running: Promise<unknown> | undefined
  #ending = false

  constructor(
    brokers: string[],
    ledger: Ledger,
    random: SeededRandom,
    { pauseMs = 30, patient, access }: ClientOptions & { pauseMs?: number | undefined } = {},
  ) {
    // Configure retries on the `Kafka` object, not on the producer. In kafkajs, the producer's retry option does not
    // apply to reconnecting, so a failed reconnect would still make `send` fail.
    const retry = patient ? { retry: PATIENT } : {}
    const kafka = new Kafka({
      clientId: ledger.topic,
      brokers,
      logLevel: logLevel.NOTHING,
      ...retry,
      ...access?.kafkajs,
    })
    this.#producer = kafka.producer({ idempotent: ledger.exact })
    this.ledger = ledger
    this.#random = random
    this.#pauseMs = pauseMs
  }

  async start(): Promise<void> {
    await this.#producer.connect()
    const { partitions } = this.ledger
    this.#running = Promise.all(Array.from({ length: partitions }, (_, partition) => this.#loop(partition)))
  }

  async stop(): Promise<void> {
    this.#ending = true
    await within(FLUSH_WITHIN_MS, `${this.ledger.topic}: kafkajs did not get all responses`, this.#running!)
    await this.#producer.disconnect()
  }

  async #loop(partition: number): Promise<void> {
    const { topic } = this.ledger
    while (!this.#ending) {
      const { first, values } = this.ledger.take(partition, 1 + this.#random.below(20))
      try {
        const messages = values.map((value) => ({ value, partition }))
        const sentMs = performance.now()
        const [answer] = await this.#producer.send({ topic, acks: -1, messages })
        this.slowestMs = Math.max(this.slowestMs, performance.now() - sentMs)
        this.ledger.acknowledge(partition, first, values.length, Number(answer!.baseOffset))
      } catch (error) {
        this.errors.push(`${topic}-${partition}: ${(error as Error).message}`)
      }
      await sleep(this.#random.below(2 * this.#pauseMs))
    }
  }
}

const NEXT_FETCH_MS = 15_000

/** Runs a consumer group with the kafkajs client and its default settings, and records what the group reads. */
export class KafkaJsGroup {
  readonly errors: string[] = []
  /** The records that the group has read, each as a string of the form `topic/partition/offset`. */
  readonly seen: Set<string> = new Set()
  readonly #consumer: Consumer
  readonly #topics: string[]
  #mayRunAgain = false

  constructor(brokers: string[], groupId: string, topics: string[], { patient, access }: ClientOptions = {}) {
    const retry = patient ? { retry: PATIENT } : {}
    const kafka = new Kafka({ clientId: groupId, brokers, logLevel: logLevel.NOTHING, ...retry, ...access?.kafkajs })
    this.#consumer = kafka.consumer({ groupId })
    this.#topics = topics
  }

  async start(): Promise<void> {
    const { CRASH } = this.#consumer.events
    this.#consumer.on(CRASH, ({ payload: { error, restart } }) => {
      this.errors.push(`crashed: ${error.message}${restart ? '' : ' (for good)'}`)
      if (error.name !== 'KafkaJSGroupCoordinatorNotFound' || restart || !this.#mayRunAgain) return
      this.#mayRunAgain = false
      void this.#run()
    })
    await this.#consumer.connect()
    await this.#consumer.subscribe({ topics: this.#topics, fromBeginning: true })
    await this.#run()
  }

  /**
   * kafkajs gives up if its last broker goes while it looks for the coordinator, also on Apache Kafka. It reports a wrong
   * answer to FindCoordinator alike, so the group runs again only after this call, and once.
   */
  expectFullStop(): void {
    this.#mayRunAgain = true
  }

  async stop(): Promise<void> {
    this.#mayRunAgain = false
    // kafkajs loops for ever if it is stopped while it replaces its fetchers. It starts no Fetch during that time.
    // A consumer that has crashed starts none either.
    await new Promise((resolve) => {
      const timer = setTimeout(resolve, NEXT_FETCH_MS)
      this.#consumer.on(this.#consumer.events.FETCH_START, () => resolve(clearTimeout(timer)))
    })
    await this.#consumer.disconnect()
  }

  #run(): Promise<void> {
    return this.#consumer.run({
      eachMessage: async ({ topic, partition, message }) => {
        this.seen.add(`${topic}/${partition}/${message.offset}`)
      },
    })
  }
}

/** Writes continuously with kcat (librdkafka) as an idempotent producer, using one process per partition. */
export class KcatLoad implements Load {
  readonly ledger: Ledger
  readonly errors: string[] = []
  readonly #brokers: string[]
  readonly #random: SeededRandom
  readonly #children: ChildProcess[] = []
  #running: Promise<unknown> | undefined
  #ending = false

  constructor(brokers: string[], ledger: Ledger, random: SeededRandom) {
    this.#brokers = brokers
    this.ledger = ledger
    this.#random = random
  }

  static async isInstalled(): Promise<boolean> {
    return new Promise((resolve) => {
      const child = spawn('kcat', ['-V'], { stdio: 'ignore' })
      child.once('error', () => resolve(false)).once('exit', (code) => resolve(code === 0))
    })
  }

  async start(): Promise<void> {
    this.#running = Promise.all(Array.from({ length: this.ledger.partitions }, (_, index) => this.#run(index)))
    process.on('exit', () => this.end())
  }

  async stop(): Promise<void> {
    this.#ending = true
    await within(FLUSH_WITHIN_MS, `${this.ledger.topic}: kcat did not get all responses`, this.#running!)
  }

  end(): void {
    for (const child of this.#children) child.kill('SIGKILL')
  }

  /** Runs kcat for one partition. kcat exits once its input has ended and all its messages are acknowledged. */
  async #run(partition: number): Promise<void> {
    const { topic } = this.ledger
    const settings = ['enable.idempotence=true', 'acks=all', 'linger.ms=5'].flatMap((setting) => ['-X', setting])
    const args = ['-P', '-E', '-vvv', '-b', this.#brokers.join(','), '-t', topic, '-p', String(partition), ...settings]
    const child = spawn('kcat', args, { stdio: ['pipe', 'ignore', 'pipe'] })
    this.#children.push(child)
    const exited = new Promise<number | null>((resolve) => child.once('exit', resolve))
    let rest = ''
    child.stderr!.setEncoding('utf8').on('data', (text: string) => {
      const lines = (rest + text).split('\n')
      rest = lines.pop()!
      for (const line of lines) this.#onLogLine(partition, line)
    })
    child.stdin!.on('error', () => {})
    while (!this.#ending && child.exitCode === null) {
      const { values } = this.ledger.take(partition, 1 + this.#random.below(20))
      child.stdin!.write(values.map((value) => `${value}\n`).join(''))
      await sleep(this.#random.below(60))
    }
    child.stdin!.end()
    const code = await exited
    if (code !== 0) throw new Violation(`kcat for ${topic}-${partition} exited with ${code}: ${this.errors.slice(-3)}`)
  }

  /**
   * Records the acknowledgement that a line of kcat's log reports. The line gives only an offset, not which message was
   * acknowledged. But kcat is the partition's only producer, so offset n must be message n.
   */
  #onLogLine(partition: number, line: string): void {
    const [, offset] = /Message delivered to partition \d+ \(offset (\d+)\)/.exec(line) ?? []
    if (offset !== undefined) this.ledger.acknowledge(partition, Number(offset), 1, Number(offset))
    else if (/delivery failed|FATAL/i.test(line)) this.errors.push(line)
  }
}
