import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { createRequire } from 'node:module'
import { connect, Socket } from 'node:net'
import { createInterface } from 'node:readline'
import { type Consumer, Kafka, logLevel } from 'kafkajs'

export const TOPIC = 'orders'
export const HAS_KCAT = spawnSync('kcat', ['-V']).status === 0
const VALUE = /<record \d+>/g
/** The first round may have begun before a change. The last one begins when what the second got is committed. */
const ROUNDS = 3

/** kafkajs checks the queue of each connection every millisecond, also if it is empty. Returns a function that restores that. */
export function calmKafkajs(): () => void {
  const { prototype } = createRequire(import.meta.url)('kafkajs/src/network/requestQueue')
  const schedule = prototype.scheduleCheckPendingRequests
  prototype.scheduleCheckPendingRequests = function () {
    if (this.pending.length > 0) schedule.call(this)
  }
  return () => {
    prototype.scheduleCheckPendingRequests = schedule
  }
}

/** A group, with what its consumers have noted. Records are known by their values. */
export interface Service {
  readonly groupId: string
  /** Undefined for the default of its library. */
  readonly clientId: string | undefined
  readonly library: 'kafkajs' | 'kcat'
  readonly fromBeginning: boolean
  readonly readUncommitted: boolean
  readonly members: (Kafkajs | Kcat)[]
  readonly handled: Set<string>
  /** What has arrived at its sockets. */
  readonly arrived: Set<string>
}

export class Kafkajs {
  readonly consumer: Consumer
  /** What the handler does with its next record. */
  mishap: 'throws' | 'hangs' | undefined
  isHanging = false
  hasEnded = false
  readonly #sockets: Socket[] = []
  /** The fetches that it has begun at each broker since `mark`. */
  readonly #rounds = new Map<number, number>()
  #isKilled = false
  #release = () => {}

  constructor(bootstrapServers: string, service: Service) {
    const { groupId, clientId = 'kafkajs', fromBeginning, readUncommitted, handled, arrived } = service
    const retry = { retries: 2, initialRetryTime: 20, restartOnFailure: async () => false }
    const kafka = new Kafka({
      clientId,
      retry,
      brokers: bootstrapServers.split(','),
      logLevel: logLevel.NOTHING,
      connectionTimeout: 30_000,
      socketFactory: ({ host, port, onConnect }) => {
        if (this.#isKilled) return new Socket().destroy(new Error('killed'))
        const socket = connect({ host, port }, onConnect)
        this.#sockets.push(socket)
        return socket.on('data', (bytes) => {
          for (const [value] of bytes.toString('latin1').matchAll(VALUE)) arrived.add(value)
        })
      },
    })
    const consumer = kafka.consumer({
      groupId,
      retry,
      readUncommitted,
      allowAutoTopicCreation: false,
      heartbeatInterval: 400,
      maxWaitTimeInMs: 200,
    })
    this.consumer = consumer
    const end = () => {
      this.hasEnded = true
    }
    consumer.on(consumer.events.CRASH, end)
    consumer.on(consumer.events.GROUP_JOIN, () => this.mark())
    consumer.on(consumer.events.FETCH_START, ({ payload }) => {
      const nodeId = Number((payload as unknown as { nodeId: string }).nodeId)
      this.#rounds.set(nodeId, (this.#rounds.get(nodeId) ?? 0) + 1)
    })
    const eachMessage = async ({ message }: { message: { value: Buffer | null } }) => {
      if (this.#isKilled) throw new TypeError('killed')
      handled.add(String(message.value))
      this.isHanging = this.mishap === 'hangs'
      if (this.isHanging)
        await new Promise<void>((resolve) => {
          this.#release = resolve
        })
      if (this.mishap) throw new TypeError('the handler fails')
    }
    consumer
      .subscribe({ topic: TOPIC, fromBeginning })
      .then(() => consumer.run({ eachMessage }))
      .catch(end)
  }

  mark(): void {
    this.#rounds.clear()
  }

  /** Whether it has handled and committed what there was at `mark`. */
  hasCaughtUp(brokers: number): boolean {
    return [...this.#rounds.values()].filter((rounds) => rounds >= ROUNDS).length === brokers
  }

  async stop(): Promise<void> {
    this.#release()
    await this.consumer.disconnect()
  }

  /** The sockets are read to their end, so that `arrived` has all that the broker has sent. */
  kill(): void {
    this.#isKilled = true
    for (const socket of this.#sockets) socket.end()
    this.stop().catch(() => {})
  }
}

/** librdkafka fetches ahead in a session, and commits by a timer. */
export class Kcat {
  hasEnded = false
  readonly #child
  readonly #closed: Promise<unknown>

  constructor(
    bootstrapServers: string,
    { groupId, clientId = 'rdkafka', fromBeginning, readUncommitted, handled }: Service,
  ) {
    const settings = {
      'client.id': clientId,
      'auto.offset.reset': fromBeginning ? 'earliest' : 'latest',
      'isolation.level': readUncommitted ? 'read_uncommitted' : 'read_committed',
      'auto.commit.interval.ms': 100,
      'heartbeat.interval.ms': 300,
    }
    const options = Object.entries(settings).flatMap(([key, value]) => ['-X', `${key}=${value}`])
    this.#child = spawn('kcat', ['-b', bootstrapServers, '-quE', ...options, '-G', groupId, TOPIC], {
      stdio: ['ignore', 'pipe', 'ignore'],
    })
    createInterface(this.#child.stdout).on('line', (value) => handled.add(value))
    this.#closed = once(this.#child, 'close').then(() => {
      this.hasEnded = true
    })
  }

  async stop(): Promise<void> {
    this.#child.kill('SIGTERM')
    await this.#closed
  }

  kill(): void {
    this.#child.kill('SIGKILL')
  }
}
