import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { GROUP_METADATA_TOPIC, TRANSACTION_STATE_TOPIC } from '../../../src/api/internal-topics.ts'
import { FEATURE } from '../../../src/metadata/features.ts'
import { isCleaned } from '../cleanup.ts'
import { ClientProcess } from '../client-process.ts'
import { attempt, type ClusterClient } from '../cluster-client.ts'
import { Consumer } from '../consumer.ts'
import type { History } from '../history.ts'
import type { World } from '../world.ts'
import type { TopicPartition } from './batch-sender.ts'
import { CommittedRecords } from './committed-records.ts'
import { CoordinatorChanges } from './coordinator-changes.ts'
import { Ledger } from './ledger.ts'
import { fetchOffset, processRecords, verifyProcessed } from './record-processor.ts'
import { writeTransactions } from './transaction-writer.ts'
import { type ClientVersions, TransactionalClient } from './transactional-client.ts'
import { type ProcessContext, TransactionalId } from './transactional-id.ts'

/** The topic that the read-process-write clients read. They write their output to the other topics. */
const SOURCE_TOPIC = 'orders'
const MAX_PROCESSORS = 2
const TIMEOUTS_MS = [8000, 15_000, 25_000]
/**
 * If the feature transaction.version has at least this level, clients may use the protocol of KIP-890, which bumps the
 * producer epoch with each transaction.
 */
const EPOCH_BUMP_LEVEL = 2
const UPGRADE_TYPE = { UPGRADE: 1, SAFE_DOWNGRADE: 2 } as const

const OLD_CLIENTS: readonly ClientVersions[] = [
  { initProducerId: 3, produce: 8, txnOffsetCommit: 2, endTxn: 2 },
  { initProducerId: 5, produce: 11, txnOffsetCommit: 4, endTxn: 4 },
]
export const NEW_CLIENTS: readonly ClientVersions[] = [
  { initProducerId: 5, produce: 12, txnOffsetCommit: 5, endTxn: 5 },
  { initProducerId: 5, produce: 13, txnOffsetCommit: 5, endTxn: 5 },
]

/**
 * A function that runs the transactions of one client process, after that process has acquired its transactional id.
 */
type Run = (context: ProcessContext, client: TransactionalClient, timeoutMs: number) => Promise<void>

export interface TransactionWorkloadOptions {
  readonly history: History
  readonly partitions: readonly TopicPartition[]
  readonly newClient: (name: string) => ClusterClient
  /**
   * If true, runs a single transactional producer with a short transaction timeout, so that abandoned transactions end
   * soon.
   */
  readonly isBrief?: boolean
}

/**
 * Runs transactional producers that use different protocol versions, and checks the records that read_committed
 * consumers receive from them.
 */
export class TransactionWorkload {
  readonly #world: World
  readonly #options: TransactionWorkloadOptions
  readonly #ledger = new Ledger()
  /** Partitions from which neither retention nor compaction removes records. */
  readonly #complete: readonly TopicPartition[]
  readonly #coordinators: CoordinatorChanges
  readonly #groupCoordinators: CoordinatorChanges
  readonly #records = new Map<string, CommittedRecords>()
  readonly #ids: TransactionalId[] = []
  readonly #processed: TopicPartition[] = []
  /** The cluster's current level of the feature transaction.version. */
  #level = 0

  constructor(world: World, options: TransactionWorkloadOptions) {
    this.#world = world
    this.#options = options
    this.#coordinators = new CoordinatorChanges(world, TRANSACTION_STATE_TOPIC)
    this.#groupCoordinators = new CoordinatorChanges(world, GROUP_METADATA_TOPIC)
    world.checkers.push(this.#coordinators, this.#groupCoordinators)
    this.#complete = options.partitions.filter(({ topic }) => !isCleaned(topic))
    for (const partition of this.#complete) {
      const name = nameOf(partition)
      this.#records.set(name, new CommittedRecords(name, this.#ledger))
    }
  }

  /**
   * Returns a function that checks the records that one read_committed consumer receives. The consumer must start at
   * offset 0.
   */
  newConsumer(partition: TopicPartition): (offset: number, value: string) => void {
    if (isCleaned(partition.topic)) return (_, value) => this.#ledger.checkRead(nameOf(partition), value)
    return this.#recordsOf(partition).newConsumer()
  }

  async start(admin: ClusterClient): Promise<void> {
    const { random, time } = this.#world
    await this.#setLevel(admin, random.below(3) === 0 ? 0 : EPOCH_BUMP_LEVEL)
    if (this.#level === 0 && random.below(2) === 0)
      time.after(random.below(60_000), () => this.#guard(this.#setLevel(admin, EPOCH_BUMP_LEVEL)))
    const writers = this.#options.isBrief ? 1 : 1 + random.below(3)
    for (let number = writers; number > 0; number--) this.#add(`writer-${number}`, this.#newWriter())
    for (const source of this.#options.partitions
      .filter(({ topic }) => topic === SOURCE_TOPIC)
      .slice(0, MAX_PROCESSORS)) {
      this.#processed.push(source)
      this.#add(`processor-${source.partition}`, this.#newProcessor(source))
    }
  }

  /** Tells the client processes not to begin any further transactions. */
  stop(): void {
    for (const id of this.#ids) id.stop()
  }

  get isDone(): boolean {
    return this.#ids.every(({ isDone }) => isDone)
  }

  /**
   * Reads all partitions with read_committed, and checks the outcome of each transaction. Also checks that the offsets
   * committed by the read-process-write clients match their output.
   */
  async verify(): Promise<void> {
    const { newClient, history } = this.#options
    for (const { topic, partition } of this.#complete) {
      const onCommitted = this.newConsumer({ topic, partition })
      await new Consumer(newClient(`committed-${topic}-${partition}`), history, topic, partition, {
        onCommitted,
      }).readAll()
    }
    const records = [...this.#records.values()]
    this.#ledger.verify(records)
    const process = new ClientProcess(newClient('verify-offsets'), this.#world.trace)
    for (const source of this.#processed) {
      const { position } = await fetchOffset(process, this.#groupCoordinators, groupOf(source), source)
      verifyProcessed(this.#recordsOf(source), position, records)
    }
  }

  /**
   * Sets the level of the feature transaction.version, which decides whether clients may use the transaction protocol
   * of KIP-890.
   */
  async #setLevel(admin: ClusterClient, level: number): Promise<void> {
    for (let tries = 0; ; tries++) {
      const upgradeType = tries % 2 === 0 ? UPGRADE_TYPE.UPGRADE : UPGRADE_TYPE.SAFE_DOWNGRADE
      const featureUpdates = [{ feature: FEATURE.TRANSACTION_VERSION, maxVersionLevel: level, upgradeType }]
      const answer = await attempt(() =>
        admin.request(admin.anyBroker(), API_KEY.UPDATE_FEATURES, { featureUpdates, timeoutMs: 3000 }),
      )
      if (answer?.errorCode === ErrorCode.NONE) break
      await admin.sleep(100)
    }
    this.#level = level
    this.#world.trace.note('admin', `sets ${FEATURE.TRANSACTION_VERSION} to ${level}`)
  }

  #add(transactionalId: string, run: Run): void {
    const newProcess = (generation: number) =>
      new ClientProcess(this.#options.newClient(`${transactionalId}.${generation}`), this.#world.trace)
    const timeoutMs = this.#options.isBrief ? TIMEOUTS_MS[0]! : this.#pick(TIMEOUTS_MS)
    const id = new TransactionalId(this.#world, {
      newProcess,
      run: async (context) => {
        const client = new TransactionalClient(context.process, this.#options.history, {
          transactionalId,
          timeoutMs,
          versions: this.#pick(
            this.#level === EPOCH_BUMP_LEVEL ? [...OLD_CLIENTS, ...NEW_CLIENTS, ...NEW_CLIENTS] : OLD_CLIENTS,
          ),
          nowMs: () => this.#world.recordTimeMs(),
          mayBeFenced: () => context.isReplaced() || !this.#coordinators.isSettled,
        })
        await client.init()
        context.onInit()
        await run(context, client, timeoutMs)
      },
    })
    this.#ids.push(id)
    this.#guard(id.run())
  }

  #newWriter(): Run {
    const { partitions } = this.#options
    const pauseMs = this.#newPause()
    return (context, client, timeoutMs) =>
      writeTransactions(this.#world, context, { client, ledger: this.#ledger, partitions, timeoutMs, pauseMs })
  }

  #newProcessor(source: TopicPartition): Run {
    const { history } = this.#options
    const outputs = this.#complete.filter(({ topic }) => topic !== SOURCE_TOPIC)
    const coordinators = this.#groupCoordinators
    const groupId = groupOf(source)
    const pauseMs = this.#newPause()
    return (context, client) =>
      processRecords(this.#world, context, {
        client,
        ledger: this.#ledger,
        history,
        coordinators,
        groupId,
        source,
        outputs,
        pauseMs,
      })
  }

  #newPause(): number {
    return 200 + this.#world.random.below(1500)
  }

  #recordsOf(partition: TopicPartition): CommittedRecords {
    return this.#records.get(nameOf(partition))!
  }

  #pick<T>(values: readonly T[]): T {
    return values[this.#world.random.below(values.length)]!
  }

  #guard(run: Promise<void>): void {
    run.catch((error) => this.#world.fail(error))
  }
}

const nameOf = ({ topic, partition }: TopicPartition): string => `${topic}-${partition}`
const groupOf = (source: TopicPartition): string => `processors-${source.partition}`
