import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode, errorName } from '../../protocol/errors.ts'
import { GROUP_METADATA_TOPIC, SHARE_STATE_TOPIC, TRANSACTION_STATE_TOPIC } from '../../src/api/internal-topics.ts'
import type { HostPort } from '../../src/base/network.ts'
import { Admin } from './admin.ts'
import { checkExpired, checkNewest, isCleaned, isCompacted } from './cleanup.ts'
import { type ApiVersions, KAFKAJS_VERSIONS } from './client-versions.ts'
import type { ClusterPlan } from './cluster.ts'
import { attempt, ClusterClient } from './cluster-client.ts'
import { Consumer } from './consumer.ts'
import { classicGroup } from './groups/classic-member.ts'
import type { SimulatedGroup } from './groups/group.ts'
import { GroupWorkload } from './groups/group-workload.ts'
import { GROUP_TOPICS } from './groups/plan.ts'
import { History, type PartitionHistory } from './history.ts'
import { Producer, type ProducerOptions } from './producer.ts'
import { QUIET, readInSessions } from './quiet-partitions.ts'
import { ownLimit } from './settings.ts'
import { throttledReplicas } from './throttles.ts'
import { TransactionWorkload } from './transactions/transaction-workload.ts'
import { must } from './violation.ts'
import { Voters } from './voters.ts'
import type { World } from './world.ts'

export interface TopicPlan {
  readonly name: string
  readonly partitions: number
  readonly replicationFactor: number
  readonly configs: Readonly<Record<string, string>>
}

interface WorkloadPlan
  extends Pick<ClusterPlan, 'isDynamic' | 'losesDisk' | 'racks' | 'hasTransactions' | 'hasGroups' | 'hasDiskCrashes'> {
  /**
   * If true, the run has a reduced set of clients. Producers write only to the topic that the simulated share group
   * reads, and there are no consumers outside of groups.
   */
  readonly isLight: boolean
}

/** All clients of a simulation run: the producers, the consumers and an administrator. */
export class Workload {
  readonly history = new History()
  readonly producers: Producer[] = []
  readonly consumers: Consumer[] = []
  readonly transactions: TransactionWorkload | undefined
  readonly groups: GroupWorkload | undefined
  readonly classicGroup: SimulatedGroup | undefined
  readonly #world: World
  readonly #bootstrap: readonly HostPort[]
  readonly #topics: readonly TopicPlan[]
  readonly #plan: Omit<WorkloadPlan, 'hasTransactions' | 'hasGroups'>
  readonly #clients: ClusterClient[] = []
  #operator: Admin | undefined

  constructor(
    world: World,
    topics: readonly TopicPlan[],
    {
      isDynamic = false,
      losesDisk = false,
      racks = [],
      isLight = false,
      hasDiskCrashes = false,
      hasTransactions,
      hasGroups,
    }: Partial<WorkloadPlan> = {},
  ) {
    this.#world = world
    this.#plan = { isDynamic, losesDisk, racks, isLight, hasDiskCrashes }
    this.#topics = topics
    this.#bootstrap = world.nodes.map(({ host }) => ({ host, port: 9092 }))
    if (topics.length > 0 && (world.traits.clients.hasClassicGroup || isLight))
      this.classicGroup = classicGroup(world, topics.slice(0, 2), (name) => this.drawnClient(name))
    if (hasGroups) {
      this.groups = new GroupWorkload(world, {
        history: this.history,
        partitionsOf: (topic) => topics.find(({ name }) => name === topic)!.partitions,
        newClient: (name) => this.client(name),
      })
    }
    if (!hasTransactions) return
    this.transactions = new TransactionWorkload(world, {
      history: this.history,
      isBrief: hasDiskCrashes,
      partitions: topics
        .filter(({ name }) => name !== QUIET.name)
        .flatMap(({ name: topic, partitions }) =>
          Array.from({ length: partitions }, (_, partition) => ({ topic, partition })),
        ),
      newClient: (name) => this.client(name),
    })
  }

  /** Returns a client that has the versions of kafkajs if the seed says so. */
  drawnClient(name: string): ClusterClient {
    const { traits, random } = this.#world
    return this.client(name, traits.clients.hasKafkajsVersions && random.below(4) > 0 ? KAFKAJS_VERSIONS : {})
  }

  client(name: string, versions: ApiVersions = {}): ClusterClient {
    const { time, network, random, firstCorrelationId } = this.#world
    const system = { timers: time, clock: time, network: network.host(name), firstCorrelationId }
    const client = new ClusterClient({ name, system, bootstrap: this.#bootstrap, random: random.fork(), versions })
    this.#clients.push(client)
    return client
  }

  /** Creates the topics, with retries, and starts all clients. */
  async start(): Promise<void> {
    const admin = this.client('admin')
    for (const topic of this.#topics)
      await this.createTopic(admin, { ...topic, configs: { ...topic.configs, ...throttledReplicas(this.#world) } })
    for (const { name, partitions } of this.#topics) {
      if (name === QUIET.name) this.#startQuietClients()
      else for (let index = 0; index < partitions; index++) this.#startClients(name, index)
    }
    await this.transactions?.start(admin)
    await this.groups?.start(admin)
    this.classicGroup?.start()
    const operator = this.client('operator')
    const { isDynamic, losesDisk } = this.#plan
    this.#operator = new Admin(this.#world, operator, {
      topics: [
        ...this.#topics.map(({ name }) => name),
        ...(this.transactions || this.groups || this.classicGroup ? [GROUP_METADATA_TOPIC] : []),
        ...(this.transactions ? [TRANSACTION_STATE_TOPIC] : []),
        ...(this.groups ? [SHARE_STATE_TOPIC] : []),
      ],
      brokers: this.#world.nodes.length,
      replicationFactor: this.#topics[0]!.replicationFactor,
      pauseMs: 1000 + this.#world.random.below(8000),
      voters: isDynamic ? new Voters(this.#world, operator, { awaitsLoss: losesDisk }) : undefined,
    })
    this.#guard(this.#operator.run())
  }

  /**
   * Makes the simulated administrator stop changing the cluster, and makes the members of groups stop joining and
   * leaving.
   */
  stopOperating(): void {
    this.groups?.calm()
    this.classicGroup?.calm()
    this.#operator?.stop()
  }

  async createTopic(
    admin: ClusterClient,
    { name, partitions, replicationFactor, configs: values }: TopicPlan,
  ): Promise<void> {
    const configs = Object.entries({ ...ownLimit(this.#world), ...values }).map(([key, value]) => ({
      name: key,
      value,
    }))
    const wanted = { name, numPartitions: partitions, replicationFactor, assignments: [], configs }
    for (;;) {
      const code = await attempt(async () => {
        const body = { topics: [wanted], timeoutMs: 3000, validateOnly: false }
        return (await admin.request(admin.anyBroker(), API_KEY.CREATE_TOPICS, body)).topics[0]!.errorCode
      })
      if (code === ErrorCode.NONE || code === ErrorCode.TOPIC_ALREADY_EXISTS) return
      this.#world.trace.note('admin', `creating ${name}`, {
        error: code === undefined ? 'no response' : errorName(code),
      })
      await admin.sleep(200)
      await admin.refresh()
    }
  }

  /** Makes the producers stop creating batches. They keep retrying the batches that are still pending. */
  stopProducing(): void {
    for (const producer of this.producers) producer.stop()
    this.transactions?.stop()
  }

  /**
   * Reads all partitions. Checks that each acknowledged record is at its offset, and that the records of idempotent
   * producers are in order and without duplicates.
   */
  async verify(): Promise<void> {
    for (const consumer of this.consumers) consumer.stop()
    await this.#operator!.verify()
    for (const { name, partitions } of this.#topics) {
      for (let index = 0; index < partitions; index++) await this.#verify(name, index)
    }
    await this.transactions?.verify()
    await this.groups?.verify()
  }

  close(): void {
    for (const client of this.#clients) client.close()
  }

  async #verify(topic: string, partition: number): Promise<void> {
    const client = this.client(`verify-${topic}-${partition}`)
    const leader = await client.findLeader(topic, partition, () => true)
    const history = this.history.of(leader!.topicId, topic, partition)
    if (isCleaned(topic)) {
      await this.#verifyCleaned(client, history, topic, partition)
      return
    }
    const reader = new Consumer(client, this.history, topic, partition)
    await reader.readAll()
    for (const [offset, value] of history.acknowledged) {
      must(
        history.read.get(offset) === value,
        'an acknowledged record is lost',
        () => `${history.name}: ${value} was acknowledged at offset ${offset}; the log ends at ${reader.position}`,
      )
    }
    const values = [...history.read].sort(([a], [b]) => a - b).map(([, value]) => value)
    for (const producer of this.producers) {
      if (producer.options.topic === topic && producer.options.partition === partition) producer.verify(values)
    }
  }

  /** Reads and verifies a partition from which retention or compaction removes old records. */
  async #verifyCleaned(
    client: ClusterClient,
    history: PartitionHistory,
    topic: string,
    partition: number,
  ): Promise<void> {
    const found = new History()
    const reader = new Consumer(client, found, topic, partition, {
      onReset: (_, from, to) => this.#checkRemoval(topic, history, from, to),
    })
    await reader.readAll()
    const [records] = found.partitions.values()
    if (isCompacted(topic)) checkNewest(history, records?.read ?? new Map())
  }

  #checkRemoval(topic: string, history: PartitionHistory, from: number, to: number): void {
    const { recordAgeMs } = this.#world.traits.backfill
    if (!isCompacted(topic)) checkExpired(history, from, to, this.#world.time.wallMs() + recordAgeMs)
  }

  #startClients(topic: string, partition: number): void {
    const { random } = this.#world
    const { isLight, racks, hasDiskCrashes } = this.#plan
    if (isLight && topic !== GROUP_TOPICS[0]) return
    const kinds: Pick<ProducerOptions, 'acks' | 'idempotent' | 'window'>[] = [
      { acks: -1, idempotent: true, window: 1 + random.below(5) },
      { acks: -1, idempotent: false, window: 1 },
      { acks: 1, idempotent: false, window: 1 },
    ]
    // Pick a kind for the partition's second producer. An index past the end of `kinds` means that there is no second
    // producer. Simulations with transactions never have a second producer, because duplicates from a non-idempotent
    // producer would fail the transaction checks.
    const second = this.transactions || isLight ? kinds.length : random.below(4)
    // The first producer of a partition is always idempotent.
    const chosen = [kinds[0]!, ...(second < 3 && !isCleaned(topic) ? [kinds[second]!] : [])]
    // Some producers write slowly, because some bugs show only under light load. When a log rarely changes, a stale
    // node can pass for an up-to-date one.
    const isSlow = hasDiskCrashes ? !isCompacted(topic) : random.below(3) === 0 || isLight
    const pauseMs = isSlow ? 1000 + random.below(4000) : 150 + random.below(hasDiskCrashes ? 200 : 600)
    for (const [index, kind] of chosen.entries()) {
      const client = this.client(`p${index}-${topic}-${partition}`)
      const producer = new Producer(this.#world, client, this.history, {
        topic,
        partition,
        pauseMs,
        hasKeys: isCompacted(topic),
        ...kind,
      })
      this.producers.push(producer)
      this.#guard(producer.run())
    }
    if (isLight || hasDiskCrashes) return
    for (const rack of racks.length > 0 ? racks : ['']) {
      const consumer = new Consumer(this.client(`c${rack}-${topic}-${partition}`), this.history, topic, partition, {
        rackId: rack,
        ...(isCleaned(topic) && {
          onReset: (history, from, to) => this.#checkRemoval(topic, history, from, to),
        }),
        ...(this.transactions && { onCommitted: this.transactions.newConsumer({ topic, partition }) }),
      })
      this.consumers.push(consumer)
      this.#guard(consumer.run())
    }
  }

  #startQuietClients(): void {
    this.#world.count('runs with many quiet partitions')
    const { name: topic, written, pauseMs } = QUIET
    for (let partition = 0; partition < written; partition++) {
      const options = { topic, partition, pauseMs, acks: -1, idempotent: true, window: 1 } as const
      const producer = new Producer(this.#world, this.client(`p-${topic}-${partition}`), this.history, options)
      this.producers.push(producer)
      this.#guard(producer.run())
    }
    for (const broker of this.#bootstrap)
      this.#guard(readInSessions(this.client(`sessions-${broker.host}`), broker, this.#plan.racks))
  }

  #guard(run: Promise<void>): void {
    run.catch((error) => this.#world.fail(error))
  }
}
