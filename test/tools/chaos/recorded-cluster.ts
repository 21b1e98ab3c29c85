import type { Kafka } from 'kafkajs'
import type { Test } from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { type BatchHeader, buildBatch } from '../../../protocol/records/build.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { createSystem } from '../../../src/base/system/create-system.ts'
import { makeTemporaryDirectory, removeTemporaryDirectory } from '../../../src/base/system/temporary-directory.ts'
import { LOAD_CLIENT_ID } from '../../../src/clients/identity.ts'
import { Cluster } from '../../../src/entry/library/cluster.ts'
import type { ChaosOptions } from '../../../src/tools/chaos/controls.ts'
import { Recorder, type RecorderOptions } from '../../../src/tools/chaos/evidence/recorder.ts'
import { type ChaosSettings, chaosSettings } from '../../../src/tools/chaos/options.ts'
import type { Judgement } from '../../../src/tools/chaos/verdicts/verdict.ts'
import { Client, type Connection } from '../../../src/tools/client/client.ts'
import { commitOffsets } from '../../../src/tools/client/group-offsets.ts'
import { produceBatch } from '../../../src/tools/client/produce.ts'
import type { TestControls } from '../../../src/tools/controls/controls.ts'
import { eventually } from '../../until.ts'
import { clientOf } from '../controls/setup.ts'

const system = createSystem()
const CONFIG = {
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
  'group.initial.rebalance.delay.ms': '0',
}

/**
 * Starts a cluster that lets the test observe requests and inject faults. The cluster is stopped at the end of the
 * test.
 */
async function startObserved(t: Test, brokers: number, config: Record<string, string>): Promise<Cluster> {
  const dataDir = makeTemporaryDirectory()
  const options = { flags: { ...CONFIG, ...config } }
  const setup = {
    brokers,
    controllers: 0,
    port: 0,
    dataDir,
    logLevel: 'error',
    options,
    controlsLogger: silentLogger,
  } as const
  const cluster = new Cluster(system, setup, silentLogger, (error) => t.threw(error))
  await cluster.start([])
  t.teardown(() => cluster.stop().then(() => removeTemporaryDirectory(dataDir)))
  return cluster
}

/**
 * Returns one string for each problem that a chaos run has found, such as `skipped b@1`. Each string has the kind of
 * problem, followed by the key and offset of each affected record.
 */
const summaryOf = ({ verdicts }: Judgement): string[] =>
  verdicts.map(({ kind, records }) => [kind, ...records.map(({ key, offset }) => `${key}@${offset}`)].join(' '))

interface SendOptions extends BatchHeader {
  readonly topic?: string
  readonly acks?: number
  readonly timestamp?: number
  readonly value?: string
  readonly transactionalId?: string
}

interface SceneOptions extends Omit<RecorderOptions, 'expect'> {
  /**
   * If true, the chaos report checks that each key written to the input topic (`Scene.topic`) also appears in the
   * output topic (`Scene.output`).
   */
  readonly expect?: true
  readonly brokers?: number
  readonly config?: Record<string, string>
}

let nextTimestamp = Date.now()
/**
 * Pass this when sending records to give them all the same timestamp, which is earlier than any automatically assigned
 * timestamp.
 */
export const SAME_TIME = { timestamp: nextTimestamp - 1000 }

/**
 * The fixture for testing chaos reports. A test stands in for the user's application, and sends individual requests to
 * a cluster. A recorder analyzes those requests and produces the report.
 */
export class Scene {
  readonly topic = 'orders'
  readonly output = 'invoices'
  readonly groupId = 'billing'
  readonly controls: TestControls
  recorder!: Recorder
  readonly #t: Test
  readonly cluster: Cluster
  readonly #clients = new Map<string, Promise<Client>>()

  private constructor(t: Test, cluster: Cluster) {
    this.#t = t
    this.cluster = cluster
    this.controls = cluster.controls!
  }

  /** Starts a cluster, creates the input and output topics, and begins to record the requests of clients. */
  static async open(t: Test, { brokers = 1, config = {}, ...options }: SceneOptions = {}): Promise<Scene> {
    const cluster = await startObserved(t, brokers, config)
    const scene = new Scene(t, cluster)
    const creating = [scene.topic, scene.output].map((name) => ({ name, numPartitions: 1, replicationFactor: -1 }))
    const admin = await scene.connection(LOAD_CLIENT_ID)
    await admin.send(API_KEY.CREATE_TOPICS, {
      topics: creating.map((one) => ({ ...one, assignments: [], configs: [] })),
      timeoutMs: 30_000,
    })
    await Promise.all(creating.map(({ name }) => cluster.observed!.view.leaderOf(name, 0)))
    scene.record({ ...options, expect: options.expect ? [{ input: scene.topic, outputs: [scene.output] }] : [] })
    return scene
  }

  record(options: RecorderOptions = {}): void {
    this.recorder = new Recorder(this.cluster.observed!, options)
  }

  /** Begins a new recording with the rules that these options of a chaos run give. */
  recordWith(options: ChaosOptions): ChaosSettings {
    const settings = chaosSettings({ expect: [`${this.topic}:${this.output}`], ...options }, system.random)
    this.record(settings.rules)
    return settings
  }

  /** Fetches all records from the beginning, and commits an offset. */
  async consumeTo(offset: number): Promise<void> {
    await this.fetch(0, { maxBytes: 1_000_000 })
    await this.commit(offset)
  }

  /** Asks for the end of the input topic, and fetches there, as with auto.offset.reset=latest. */
  async fetchAtEnd(): Promise<void> {
    const topics = [{ name: this.topic, partitions: [{ partitionIndex: 0, timestamp: -1n }] }]
    const listed = await (await this.connection('reader')).send(API_KEY.LIST_OFFSETS, { replicaId: -1, topics })
    await this.fetch(listed.topics[0]!.partitions[0]!.offset)
  }

  /** Lets the client `reader` appear as a member of the group, without a commit. */
  async join(): Promise<void> {
    await (await this.connection('reader')).send(API_KEY.HEARTBEAT, {
      groupId: this.groupId,
      memberId: 'm',
      generationId: 1,
    })
  }

  /**
   * Tells the recorder that a failure has begun, but does nothing to the cluster. The recorder treats the failure as
   * ongoing until `recorder.healed()` is called.
   */
  fail(text = 'a failure'): void {
    this.recorder.failure({ kind: 'test', text })
  }

  kafkajs(clientId?: string): Kafka {
    return clientOf(this.cluster.nodes[0]!.forTests(), clientId)
  }

  async summary(): Promise<string[]> {
    return summaryOf(await this.recorder.judge())
  }

  async notes(): Promise<string> {
    return (await this.recorder.judge()).notes.join('\n')
  }

  #client(clientId: string): Promise<Client> {
    if (!this.#clients.has(clientId)) {
      const name = clientId === 'rdkafka' ? 'confluent-kafka-python' : 'apache-kafka-java'
      const servers = [{ host: '127.0.0.1', port: this.cluster.nodes[0]!.port }]
      const client = Client.connect(system, servers, { clientId, software: { name, version: '1' }, security: {} })
      this.#clients.set(clientId, client)
      this.#t.teardown(async () => (await client).close())
    }
    return this.#clients.get(clientId)!
  }

  async connection(clientId = 'shop'): Promise<Connection> {
    const client = await this.#client(clientId)
    await client.topics([])
    return client.broker(1)
  }

  /** Sends one batch with a record for each key. Returns the error code, or `closed` if there is no response. */
  async send(keys: readonly string[], options: SendOptions = {}, clientId = 'shop'): Promise<number | 'closed'> {
    const {
      topic = this.topic,
      acks = -1,
      timestamp = ++nextTimestamp,
      value = 'v',
      transactionalId,
      ...header
    } = options
    const inputs = keys.map((key) => ({ timestamp, key: Buffer.from(key), value: Buffer.from(value) }))
    const records = buildBatch({ ...header, isTransactional: transactionalId !== undefined, records: inputs })
    const leader = await this.connection(clientId)
    try {
      if (transactionalId === undefined)
        return (await produceBatch(leader, { topic, partition: 0, records }, { acks })).errorCode
      const request = {
        transactionalId,
        acks,
        timeoutMs: 30_000,
        topicData: [{ name: topic, partitionData: [{ index: 0, records }] }],
      }
      return (await leader.send(API_KEY.PRODUCE, request, { version: 12 })).responses[0]!.partitionResponses[0]!
        .errorCode
    } catch {
      this.#clients.delete(clientId)
      return 'closed'
    }
  }

  /** Sends a batch that the broker stores, but whose response is lost. */
  sendUnanswered(...args: Parameters<Scene['send']>): Promise<unknown> {
    this.controls.faults.disconnect('Produce', { times: 1, handled: true })
    return this.send(...args)
  }

  sendRefused(...args: Parameters<Scene['send']>): Promise<unknown> {
    this.controls.faults.error('Produce', 'NOT_ENOUGH_REPLICAS', { times: 1 })
    return this.send(...args)
  }

  async initProducer(transactionalId: string | null = null) {
    const client = await this.#client('shop')
    if (transactionalId !== null) await client.findCoordinator('transaction', transactionalId)
    const request = { transactionalId, transactionTimeoutMs: 60_000 }
    const init = () => client.send(API_KEY.INIT_PRODUCER_ID, request)
    const { producerId, producerEpoch } = await eventually(init, ({ errorCode }) => errorCode === 0)
    return { producerId: Number(producerId), producerEpoch, baseSequence: 0 }
  }

  /**
   * Writes one batch in a transaction, commits or aborts the transaction, and waits until the transaction marker is
   * written.
   */
  async transact(keys: readonly string[], committed: boolean, topic = this.topic): Promise<void> {
    const transactionalId = `${this.topic}-writer`
    const producer = await this.initProducer(transactionalId)
    await this.send(keys, { ...producer, transactionalId, topic })
    const request = {
      transactionalId,
      producerId: BigInt(producer.producerId),
      producerEpoch: producer.producerEpoch,
      committed,
    }
    await (await this.connection()).send(API_KEY.END_TXN, request)
    await this.cluster.observed!.view.transactionsEnded()
  }

  /**
   * Fetches records from an offset. By default only one batch is fetched. If `maxBytes` is given, as many batches are
   * fetched as fit in that size.
   */
  async fetch(
    fetchOffset: number,
    { maxBytes = 1, clientId = 'reader', topic = this.topic as string } = {},
  ): Promise<void> {
    const topics = [{ topic, partitions: [{ partition: 0, fetchOffset, partitionMaxBytes: maxBytes }] }]
    const request = { maxWaitMs: 0, minBytes: 0, maxBytes, topics, forgottenTopicsData: [] }
    await (await this.connection(clientId)).send(API_KEY.FETCH, request, { version: 11 })
  }

  async commit(
    offset: number,
    { clientId = 'reader', groupId = this.groupId as string, topic = this.topic as string } = {},
  ): Promise<void> {
    const coordinator = await (await this.#client(clientId)).coordinator(groupId)
    const commit = () => commitOffsets(coordinator, groupId, [{ topic, partition: 0, offset }])
    await eventually(commit, ([outcome]) => outcome!.errorCode === 0)
  }
}
