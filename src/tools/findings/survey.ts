import { ExpectedError } from '../../../protocol/expected-error.ts'
import type {
  BudgetUse,
  ClientEvidence,
  Evidence,
  FetchPosition,
  GroupEvidence,
  LoggedRefusal,
  OldVersionUse,
  PartitionEvidence,
  SavedBatch,
  TransactorEvidence,
  TruncationEvidence,
} from '../../../protocol/observations.ts'
import type { DecodedRecord } from '../../../protocol/records/record.ts'
import type { Client, TopicMetadata } from '../client/client.ts'
import { ClientError, NotOffered } from '../client/client-error.ts'
import { observationsOf, ofOtherRelease } from '../client/observations.ts'
import { ISOLATION, type IsolationLevel, OFFSET_OF, tryOffsetsAt } from '../client/offsets.ts'
import { type LedPartition, ledPartitions, partitionKey } from '../client/topic-partitions.ts'
import { TopicReader } from '../client/topic-reader.ts'
import { type ClusterState, clusterState, type StateOptions } from './cluster-state.ts'
import { ConsumerHistory, type Reading } from './consumer-history.ts'
import { type CoordinatedGroups, type Group, type GroupOffset, groupsOf, offsetsOf, topicsOf } from './groups.ts'
import { Unchecked } from './report.ts'
import { count } from './words.ts'

/**
 * A fetch may return nothing but transaction markers and aborted records. The search for a committed record gives up
 * after this many fetches.
 */
const MAX_FETCHES = 3
/** The nodes have at least this long to answer. */
const NODES_WITHIN_MS = 5000

/** A partition with its log start offset, its last stable offset and its high watermark. */
export interface Span extends LedPartition {
  readonly start: number
  readonly stable: number
  readonly end: number
}

export interface SurveyOptions extends Pick<StateOptions, 'canAsk'> {
  /** Gives the nodes more than the usual time to answer. */
  readonly timeoutMs?: number | undefined
  /** That of an earlier look with the same client, so that only the new events are read. */
  readonly consumers?: ConsumerHistory
  /** Leaves out the applications: their clients, groups and offsets, and the settings of their topics. */
  readonly onlyCluster?: boolean
}

/**
 * A snapshot of a cluster's state, as any Kafka broker reports it through the protocol. If the brokers run Odradek, the
 * snapshot also includes what they have recorded about the recent behavior of clients, groups and partitions.
 */
export class Survey {
  readonly client: Client
  /** The state of the cluster's nodes, and any problems found with them. */
  readonly state: ClusterState
  /** What the brokers' journals tell of groups and their readers. */
  readonly consumers: ConsumerHistory
  /** Whether a broker has odradek.findings.repeats.enable. */
  judgesRepeats = false
  readonly unchecked = new Unchecked()
  topics: ReadonlyMap<string, TopicMetadata> = new Map()
  /**
   * The offsets of each partition. The map's keys come from `partitionKey()`. A partition is left out if it belongs to
   * an internal topic, or if its leader did not answer.
   */
  readonly spans = new Map<string, Span>()
  readonly groups = new Map<string, Group>()
  /** What the brokers have observed of their clients. A client has one entry for each broker that has seen it. */
  readonly clients: ClientEvidence[] = []
  /**
   * What each partition's leader has recently observed, such as fetches of deleted offsets or overdue compaction. The
   * map's keys come from `partitionKey()`.
   */
  readonly partitionHistory = new Map<string, PartitionEvidence & { readonly nodeId: number }>()
  /** A producer has one entry for each broker that has seen it. */
  readonly transactors: TransactorEvidence[] = []
  readonly refusals: LoggedRefusal[] = []
  readonly oldVersions: OldVersionUse[] = []
  readonly savedBatches: SavedBatch[] = []
  readonly budgets: (BudgetUse & { readonly nodeId: number })[] = []
  readonly truncations: (TruncationEvidence & { readonly nodeId: number })[] = []
  /**
   * Maps each partition that receives acks=1 writes to the client id of one producer that sends such writes. The keys
   * come from `partitionKey`.
   */
  readonly acksOneClients = new Map<string, string>()
  readonly groupHistory = new Map<string, GroupEvidence>()
  /** The groups with `isDeserted`. They may be missing from `groups`, since an empty group without offsets expires. */
  readonly deserted = new Map<string, GroupEvidence>()
  /** The topics that a broker has created automatically because a client asked for them. The key is the topic name. */
  readonly autoCreated = new Map<string, Evidence['autoCreated'][number]>()
  /** Maps the id of each Odradek broker to the time that the broker's clock showed when the broker was queried. */
  readonly #clocks = new Map<number, number>()
  readonly #coordinators = new Map<number, CoordinatedGroups>()
  readonly #withJournal: number[] = []
  #subscriptions: Map<string, { readonly group: Group }[]> | undefined
  #offsets: Promise<GroupOffset[]> | undefined

  private constructor(client: Client, state: ClusterState, consumers: ConsumerHistory) {
    this.consumers = consumers
    this.client = client
    this.state = state
  }

  /** Takes a snapshot of a cluster's state by querying all its brokers. Throws only if the bootstrap server fails. */
  static async take(client: Client, options: SurveyOptions = {}): Promise<Survey> {
    const { canAsk, onlyCluster = false, timeoutMs = 0, consumers = new ConsumerHistory(client) } = options
    const state = await clusterState(client, { withinMs: Math.max(NODES_WITHIN_MS, timeoutMs), canAsk })
    const survey = new Survey(client, state, consumers)
    survey.unchecked.include(state)
    const topics = await client.topics(null)
    survey.topics = new Map(topics.map((topic) => [topic.name, topic]))
    const partitions = ledPartitions(topics.filter(({ isInternal }) => !isInternal))
    const ids = [...client.brokers.keys()]
    for (const nodeId of ids.filter((id) => state.down.includes(id)))
      survey.unchecked.add(
        `The partitions, groups and clients of broker ${nodeId}`,
        new ClientError('The broker is down.'),
      )
    await Promise.all(
      ids.filter((id) => state.answering.includes(id)).map((id) => survey.#ask(id, partitions, onlyCluster)),
    )
    if (onlyCluster) return survey
    for (const event of await consumers.update(survey.#withJournal))
      if (event.kind === 'gap' && event.cause === 'unreachable')
        survey.unchecked.add(`The journal of broker ${event.nodeId}`, new ClientError(event.message!))
    return survey
  }

  /**
   * The current time according to the brokers. Their clocks are preferred to the client's clock, because a test may
   * have advanced the brokers' clocks. If no broker has reported its time, the client's clock is used.
   */
  get nowMs(): number {
    return this.#clocks.size > 0 ? Math.min(...this.#clocks.values()) : this.client.system.clock.wallMs()
  }

  /** The ids of the brokers that have reported their history. */
  get reporting(): number[] {
    return [...this.#clocks.keys()]
  }

  get hasAllHistory(): boolean {
    return this.#clocks.size === this.client.brokers.size
  }

  /** Whether the journals know of every reader since the brokers started. */
  get hasAllReaders(): boolean {
    return this.#withJournal.length === this.client.brokers.size && !this.consumers.hasForgotten
  }

  /**
   * Returns whether a group has been stable for at least `forMs`. A group with no recorded history normally gives
   * false. But if some broker supplied no history at all, such a group only has to be stable now.
   */
  isSettled({ groupId, isStable }: Group, forMs: number): boolean {
    const history = this.groupHistory.get(groupId)
    return isStable && (history === undefined ? !this.hasAllHistory : this.nowMs - history.changedMs >= forMs)
  }

  /** Returns the ids of the groups that subscribe to a topic. */
  groupsOf(topic: string): string[] {
    this.#subscriptions ??= Map.groupBy(
      [...this.groups.values()].flatMap((group) => Array.from(topicsOf(group), (topic) => ({ topic, group }))),
      ({ topic }) => topic,
    )
    return this.#subscriptions.get(topic)?.map(({ group }) => group.groupId) ?? []
  }

  /** Returns where the connection of a reading has last fetched, if it is still known to the partition's leader. */
  positionOf({ began }: Reading): FetchPosition | undefined {
    const { nodeId, positions } = this.partitionHistory.get(partitionKey(began)) ?? {}
    return nodeId === began.nodeId ? positions?.find(({ connection }) => connection === began.connection) : undefined
  }

  /** Returns the committed offsets of all groups. */
  offsets(): Promise<GroupOffset[]> {
    this.#offsets ??= offsetsOf(this.client, [...this.#coordinators.values()])
    return this.#offsets
  }

  /**
   * Returns the first committed records in a range of offsets. The result is empty if the range has only transaction
   * markers and aborted records.
   */
  async firstRecords(span: Span, from: number, to: number): Promise<DecodedRecord[]> {
    const position = { ...span, offset: Math.max(from, span.start), end: Math.min(to, span.stable) }
    const reader = new TopicReader(this.client, [position], {
      isolationLevel: ISOLATION.READ_COMMITTED,
      headers: false,
    })
    for (let fetches = 0; fetches < MAX_FETCHES && !reader.isAtEnd; fetches++) {
      const [fetched] = await reader.read(true)
      reader.ensureAllRead()
      const records = [...(fetched?.records ?? [])]
      if (fetched === undefined || records.length > 0) return records
      position.offset = fetched.next
    }
    return []
  }

  /**
   * Runs one query against the cluster. If the cluster refuses the query or does not answer, this method notes for the
   * user that the check could not run, and returns undefined.
   */
  async attempt<Result>(about: string, step: () => Promise<Result> | Result): Promise<Result | undefined> {
    try {
      return await step()
    } catch (error) {
      if (!(error instanceof ExpectedError)) throw error
      this.unchecked.add(about, error)
      return undefined
    }
  }

  /**
   * Returns the first `limit` items of a list. If there are more items, this method adds a note that tells the user how
   * many were not checked.
   */
  firstOf<Item>(items: readonly Item[], limit: number, noun: string): readonly Item[] {
    if (items.length > limit)
      this.unchecked.add(count(items.length - limit, noun), new NotOffered(`The limit is ${limit} at a time.`))
    return items.slice(0, limit)
  }

  async #ask(nodeId: number, partitions: readonly LedPartition[], onlyCluster: boolean): Promise<void> {
    const connection = await this.attempt(`Broker ${nodeId}`, () => this.client.broker(nodeId))
    if (connection === undefined) return
    const askHistory = (groupIds: readonly string[]) =>
      this.attempt('The history of clients and groups', async () =>
        this.#addHistory(nodeId, await observationsOf(this.client, nodeId, 'evidence'), new Set(groupIds)),
      )
    if (onlyCluster) return askHistory([])
    const groups = (await this.attempt(`The groups of broker ${nodeId}`, () => groupsOf(this.client, connection))) ?? []
    for (const group of groups) this.groups.set(group.groupId, group)
    const groupIds = groups.map(({ groupId }) => groupId)
    this.#coordinators.set(nodeId, { connection, groupIds })
    const led = partitions.filter(({ leaderId }) => leaderId === nodeId)
    await this.attempt(`The offsets of broker ${nodeId}`, () => this.#addSpans(led))
    // An Odradek broker keeps a history of what its clients and groups have done, such as rebalances. Request the
    // history last, so that it is at least as recent as the groups and offsets fetched above.
    await askHistory(groupIds)
  }

  async #addSpans(led: readonly LedPartition[]): Promise<void> {
    const failures: string[] = []
    const at = async (timestamp: number, isolation?: IsolationLevel) => {
      const { found, failed } = await tryOffsetsAt(this.client, led, timestamp, isolation)
      failures.push(...failed.slice(0, 1))
      return found
    }
    const starts = await at(OFFSET_OF.EARLIEST)
    // Ask for the end offset before the last stable offset. In the opposite order, records that arrive between the two
    // requests would put the end offset above the last stable offset, which would look like an open transaction.
    const ends = await at(OFFSET_OF.LATEST)
    const stables = await at(OFFSET_OF.LATEST, ISOLATION.READ_COMMITTED)
    for (const partition of led) {
      const key = partitionKey(partition)
      const [start, end, stable] = [starts, ends, stables].map((found) => found.get(key)?.offset)
      if (start !== undefined && end !== undefined && stable !== undefined)
        this.spans.set(key, { ...partition, start, stable: Math.min(stable, end), end })
    }
    if (failures.length > 0) throw new ClientError(failures[0]!)
  }

  #addHistory(nodeId: number, evidence: Evidence, coordinated: Set<string>): void {
    const { nowMs, clients, groups, partitions, autoCreated, truncations, acksOne } = evidence
    const error = ofOtherRelease(nodeId, evidence)
    if (error) throw error
    this.#withJournal.push(nodeId)
    this.judgesRepeats ||= evidence.judgesRepeats
    this.transactors.push(...evidence.transactors)
    for (const created of autoCreated) this.autoCreated.set(created.topic, created)
    for (const truncation of truncations) this.truncations.push({ ...truncation, nodeId })
    for (const use of evidence.budgets) this.budgets.push({ ...use, nodeId })
    this.refusals.push(...evidence.refusals)
    this.oldVersions.push(...evidence.oldVersions)
    this.savedBatches.push(...evidence.savedBatches)
    for (const one of acksOne) this.acksOneClients.set(partitionKey(one), one.clientId)
    this.#clocks.set(nodeId, nowMs)
    for (const client of clients) this.clients.push(client)
    for (const partition of partitions) this.partitionHistory.set(partitionKey(partition), { ...partition, nodeId })
    for (const group of groups) if (group.isDeserted) this.deserted.set(group.groupId, group)
    // Keep only the groups that this broker coordinates now, because the broker's history may still list groups that
    // were deleted or have moved to another coordinator.
    for (const group of groups) if (coordinated.has(group.groupId)) this.groupHistory.set(group.groupId, group)
  }
}
