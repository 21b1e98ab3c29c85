import { GROUP_METADATA_TOPIC, TRANSACTION_STATE_TOPIC } from '../../../src/api/internal-topics.ts'
import { isCompacted } from '../cleanup.ts'
import { ClientProcess } from '../client-process.ts'
import { History } from '../history.ts'
import { Producer } from '../producer.ts'
import { CommittedRecords } from '../transactions/committed-records.ts'
import { CoordinatorChanges } from '../transactions/coordinator-changes.ts'
import { Ledger } from '../transactions/ledger.ts'
import { NEW_CLIENTS } from '../transactions/transaction-workload.ts'
import { writeTransactions } from '../transactions/transaction-writer.ts'
import { FencedError, TransactionalClient } from '../transactions/transactional-client.ts'
import { must } from '../violation.ts'
import { Workload } from '../workload.ts'
import type { World } from '../world.ts'
import type { CommitChecker } from './commit-checker.ts'
import { GroupOffsets } from './group-offsets.ts'
import { type DamagePlan, PLAIN_TOPIC } from './plan.ts'
import { Reader } from './reader.ts'

const PAUSE_MS = 200
const TRANSACTION_TIMEOUT_MS = 30_000

/** A light load: a producer and a reader for each topic, offset commits, and in some runs transactions. */
export class Clients {
  readonly history: History
  readonly #world: World
  readonly #plan: DamagePlan
  readonly #commits: CommitChecker
  readonly #workload: Workload
  readonly #offsets: GroupOffsets
  readonly #ledger = new Ledger()
  readonly #producers: Producer[] = []
  readonly #running: Promise<void>[] = []
  readonly #finalReaders: Reader[] = []
  #isStopped = false

  constructor(world: World, plan: DamagePlan, commits: CommitChecker) {
    this.#world = world
    this.#plan = plan
    this.#commits = commits
    this.#workload = new Workload(world, [])
    this.history = this.#workload.history
    const coordinators = new CoordinatorChanges(world, GROUP_METADATA_TOPIC)
    world.checkers.push(coordinators)
    this.#offsets = new GroupOffsets(this.#process('groups'), coordinators, PLAIN_TOPIC)
  }

  async start(onError: (error: unknown) => void): Promise<void> {
    const admin = this.#workload.client('admin')
    for (const topic of this.#plan.topics) await this.#workload.createTopic(admin, topic)
    const runs = this.#plan.topics.flatMap(({ name }) => [this.#produce(name), this.#browse(name)])
    runs.push(this.#repeat(() => this.#offsets.commitNext()))
    if (this.#plan.hasTransactions) runs.push(this.#repeat(() => this.#transact()))
    this.#running.push(...runs.map((run) => run.catch(onError)))
  }

  /** Replaces the clients by one producer without a past, since the cluster has forgotten what it has told them. */
  startAnew(): void {
    void this.stop()
    const options = { topic: PLAIN_TOPIC, partition: 0, acks: -1, idempotent: false, window: 3, pauseMs: 50 } as const
    const producer = new Producer(this.#world, this.#workload.client('p-anew'), new History(), options)
    this.#producers.push(producer)
    producer.run().catch((error: unknown) => this.#world.fail(error))
  }

  /** Resolves when all writes have been answered. */
  async stop(): Promise<void> {
    this.#isStopped = true
    for (const producer of this.#producers) producer.stop()
    await Promise.all(this.#running)
  }

  /** Says where the readers of `verify` are that have not finished. */
  unread(): string[] {
    return this.#finalReaders
      .filter(({ position, log }) => position < log.end)
      .map(({ position, log }) => `${log.name} is read up to ${position} of ${log.end}`)
  }

  /** Reads every committed record of every topic, and the offset of every group. */
  async verify(): Promise<void> {
    const internal = [GROUP_METADATA_TOPIC, ...(this.#plan.hasTransactions ? [TRANSACTION_STATE_TOPIC] : [])]
    await Promise.all([
      ...this.#producers.map((producer) => this.#verifyTopic(producer)),
      ...internal.map((topic) => this.#readAll(topic)),
      this.#offsets.verify(),
    ])
  }

  async #verifyTopic(producer: Producer): Promise<void> {
    const { topic } = producer.options
    const { log, delivered } = await this.#readAll(topic)
    const history = [...this.history.partitions.values()].find(({ name }) => name.startsWith(log.name))
    for (const [offset, value] of history?.acknowledged ?? [])
      must(
        (log.at(offset)?.value ?? '') === value,
        'an acknowledged record is lost',
        () => `${log.name}: ${value} at ${offset}`,
      )
    if (isCompacted(topic)) {
      for (const [key, value] of new Map(delivered.map((record) => [record.key, record.value])))
        must(log.isFinal(key, value), 'a key has an outdated value', () => `${log.name}: ${key} is ${value}`)
      return
    }
    if (log.start > 0) return
    producer.verify(
      delivered.map(({ value }) => value!),
      log.givenUpValues,
    )
    const committed = new CommittedRecords(log.name, this.#ledger)
    const consume = committed.newConsumer()
    for (const { offset, value } of delivered) consume(offset, value!)
    this.#ledger.verify([committed])
  }

  async #readAll(topic: string): Promise<Reader> {
    const reader = this.#reader(topic)
    this.#finalReaders.push(reader)
    while (reader.position < reader.log.end) if (!(await reader.poll())) await this.#world.sleep(PAUSE_MS)
    return reader
  }

  #produce(topic: string): Promise<void> {
    const options = {
      topic,
      partition: 0,
      acks: -1,
      idempotent: true,
      window: 3,
      pauseMs: PAUSE_MS,
      hasKeys: isCompacted(topic),
    } as const
    const producer = new Producer(this.#world, this.#workload.drawnClient(`p-${topic}`), this.history, options)
    this.#producers.push(producer)
    return producer.run()
  }

  /** Reads from random offsets, since damage shows only when old records are read. */
  #browse(topic: string): Promise<void> {
    const reader = this.#reader(topic)
    const { random } = this.#world
    return this.#repeat(async () => {
      if (reader.position >= reader.log.end || random.below(4) === 0) reader.seek(random.below(reader.position + 1))
      if (await reader.poll()) await (random.below(3) === 0 ? reader.search() : reader.poll())
    })
  }

  /** Runs one transactional producer until it is stopped or fenced. */
  async #transact(): Promise<void> {
    const world = this.#world
    const generation = this.#ledger.transactions.length
    const process = this.#process(`writer.${generation}`)
    const client = new TransactionalClient(process, this.history, {
      transactionalId: 'writer',
      timeoutMs: TRANSACTION_TIMEOUT_MS,
      versions: world.random.pick(NEW_CLIENTS),
      nowMs: () => world.time.wallMs(),
      // Coordinators move all the time in these runs.
      mayBeFenced: () => true,
    })
    const partitions = this.#plan.topics.map(({ name }) => ({ topic: name, partition: 0 }))
    const options = { client, ledger: this.#ledger, partitions, timeoutMs: PAUSE_MS, pauseMs: 2 * PAUSE_MS }
    try {
      await client.init()
      await writeTransactions(world, { process, isStopped: () => this.#isStopped }, options)
    } catch (error) {
      if (!(error instanceof FencedError)) throw error
    }
  }

  async #repeat(step: () => Promise<void>): Promise<void> {
    while (!this.#isStopped) {
      await step()
      await this.#world.sleep(this.#world.random.below(3 * PAUSE_MS))
    }
  }

  #reader(topic: string): Reader {
    return new Reader(this.#world, this.#workload.drawnClient(`r-${topic}`), topic, this.#commits.logOf(`${topic}-0`))
  }

  #process(name: string): ClientProcess {
    return new ClientProcess(this.#workload.client(name), this.#world.trace)
  }
}
