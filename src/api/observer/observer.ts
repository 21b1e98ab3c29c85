import type { ProduceRequest } from '../../../protocol/api/00-produce.ts'
import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode, errorName } from '../../../protocol/errors.ts'
import {
  type BudgetUse,
  EVIDENCE_VERSION,
  type Evidence,
  LOGIN,
  type LoginRefusal,
  type NodeEvidence,
  type ObservedClient,
  type ObservedGroupEvent,
  type ObservedRequests,
  type Refusal,
  type Trends,
} from '../../../protocol/observations.ts'
import type { LedTieredPartition, StoreEvidence, StoreTask } from '../../../protocol/store-observations.ts'
import { BoundedMap } from '../../base/bounded.ts'
import type { Logger } from '../../base/logger.ts'
import type { ClientConnection } from '../../base/request.ts'
import { Scheduler } from '../../base/scheduling/scheduler.ts'
import { ageMs, type Clock, type Timer, type Timers } from '../../base/time.ts'
import type { Presence } from '../../clients/presence.ts'
import type { GroupEvent } from '../../coordinator/group/group-event.ts'
import type { MetadataImage, TopicImage } from '../../metadata/image.ts'
import type { Partition } from '../../replica/partition.ts'
import type { ReplicaManager } from '../../replica/replica-manager.ts'
import type { SavedBatches } from '../../replica/serve/saved-batches.ts'
import type { Authorizer } from '../../security/authorizer.ts'
import { rechecked } from '../witness/denials.ts'
import type { Exchange, Facts, Link } from '../witness/facts.ts'
import { apiName, type Failure, hasTopic, type Rights, visibleOf } from '../witness/failure.ts'
import { ClientHistories, type ClientHistory, isLookOfTool } from './clients.ts'
import { Consumers } from './consumers.ts'
import { EarlyAcks } from './early-acks.ts'
import { GroupHistories } from './groups.ts'
import { OldVersions } from './old-versions.ts'
import { PartitionHistories } from './partitions.ts'
import { RefusalLog } from './refusal-log.ts'
import { Transactors } from './transactors.ts'
import { OffsetTrends, type TrendOptions } from './trends.ts'
import { Truncations } from './truncations.ts'
import { Uses } from './uses.ts'

const SAMPLE_MS = 60_000
const MAX_AUTO_CREATED = 1000

export interface ObserverOptions {
  /** The broker's clock, which also supplies record timestamps. A test may advance this clock. */
  readonly clock: Clock
  readonly timers: Timers
  readonly logger: Logger
  /** Returns less than 1 in a small heap. */
  scale(): number
  image(): MetadataImage
  authorizer?(): Authorizer | undefined
  quorum(): NodeEvidence['quorum']
  replicas(): Pick<ReplicaManager, 'partition' | 'partitions'>
  savedBatches(): SavedBatches
  connections(): Iterable<ClientConnection>
  readonly transactionalIds: Presence<ClientConnection>
  isListeningOn(port: number): boolean
  isCleanerOn(): boolean
  judgesRepeats(): boolean
  /** Whether odradek.as.version is set. */
  readonly isReleaseNamed?: boolean
  budgets(): readonly BudgetUse[]
  tiering(): readonly LedTieredPartition[]
  store?(task: StoreTask | undefined): Promise<StoreEvidence> | undefined
  /** Returns the directories with records that were set aside. */
  setAsideDirs(): readonly string[]
  readonly trends: TrendOptions
  /**
   * Tracks the writes that were acknowledged with acks=1. A test cluster passes the same tracker to all its nodes, so
   * that the data survives a node's restart. By default the broker creates its own tracker.
   */
  readonly earlyAcks?: EarlyAcks | undefined
}

/**
 * Collects diagnostic data about a broker's clients, groups and partitions, in bounded memory. It draws no conclusions:
 * `src/tools/findings` diagnoses problems from the data of all brokers together.
 */
export class Observer implements Facts {
  /** All that listens to the witness for this observer. */
  readonly listeners: readonly Facts[]
  readonly #options: ObserverOptions
  readonly #trends: OffsetTrends
  #clients: ClientHistories
  #groups = new GroupHistories(() => this.#options.scale())
  #partitions: PartitionHistories
  readonly #consumers: Consumers
  readonly #transactors: Transactors
  /** The topics that were created automatically, by topic id. */
  readonly #autoCreated = new BoundedMap<string, Evidence['autoCreated'][number]>(MAX_AUTO_CREATED)
  #truncations = new Truncations()
  readonly #earlyAcks: EarlyAcks
  readonly #refusalLog: RefusalLog
  readonly #oldVersions: OldVersions
  /**
   * The timer that periodically samples the offsets of the partitions. The timer starts when the first client request
   * arrives.
   */
  #sampler: Timer | undefined
  #clearedDirs: ReadonlySet<string> = new Set()
  readonly #scheduler: Scheduler

  constructor(options: ObserverOptions) {
    this.#options = options
    this.#scheduler = new Scheduler(options.timers)
    this.#clients = new ClientHistories(options.clock)
    this.#refusalLog = new RefusalLog(options.logger)
    this.#oldVersions = new OldVersions(options.logger, options.isReleaseNamed === true)
    this.#trends = new OffsetTrends(options.trends)
    this.#earlyAcks = options.earlyAcks ?? new EarlyAcks()
    const histories = {
      clientOf: (link: Link) => this.#clientOf(link),
      groups: () => this.#groups,
      partitions: () => this.#partitions,
    }
    this.#consumers = new Consumers(histories, options.clock)
    this.#partitions = new PartitionHistories(this.#consumers.isOpen)
    this.#transactors = new Transactors(options.clock, options.judgesRepeats, options.transactionalIds)
    this.listeners = [this, new Uses(histories.clientOf, options.isListeningOn), this.#consumers, this.#transactors]
  }

  answered(link: Link, { incoming, request, response, error, failure }: Exchange): void {
    const { apiKey, apiVersion } = incoming.header
    const client = this.#clientOf(link)
    const nowMs = this.#options.clock.wallMs()
    client.count(incoming, failure, nowMs)
    this.#oldVersions.served(client, apiKey, apiVersion, nowMs)
    if (failure !== undefined && error === ErrorCode.NONE) return
    if (failure !== undefined) this.#logRefusal(client, apiName(apiKey), error, failure, nowMs)
    // A wait for the coordinator is no error of the client, but it must end.
    if (
      failure === undefined &&
      (error === ErrorCode.COORDINATOR_NOT_AVAILABLE || error === ErrorCode.COORDINATOR_LOAD_IN_PROGRESS)
    )
      client.refusals.add(apiName(apiKey), { error: errorName(error) }, nowMs)
    if (error === ErrorCode.NONE && !client.refusals.isEmpty) this.#succeeded(client, apiKey, request, response)
    if (this.#sampler === undefined) this.#startSampling()
    if (apiKey !== API_KEY.PRODUCE) return
    client.topics.produced(link.connection, nowMs)
    if ((request as ProduceRequest).acks === 1)
      this.#earlyAcks.answered(request as ProduceRequest, response as never, client.clientId, this.#options)
  }

  #logRefusal(client: ClientHistory, api: string, code: number, failure: Failure, nowMs: number): void {
    if (isLookOfTool(client.clientId, api, failure)) this.#refusalLog.addLook(client, api, failure, nowMs)
    else if (!client.isInspector || failure.denial) this.#refusalLog.add(client, api, code, failure, nowMs)
  }

  #rechecked<One extends Pick<Refusal, 'api' | 'denial'>>(refusals: readonly One[]): One[] {
    const authorizer = this.#options.authorizer?.()
    return refusals.map((one) => (one.denial ? { ...one, denial: rechecked(authorizer, one.api, one.denial) } : one))
  }

  #lastingRefusals({ refusals }: ClientHistory, nowMs: number): Refusal[] {
    return this.#rechecked(refusals.recent(nowMs)).filter(({ denial }) => !denial?.isLifted)
  }

  #clientOf(link: Link): ClientHistory {
    const client = this.#clients.of(link)
    client.isInspector = link.isTool
    return client
  }

  #succeeded({ refusals }: ClientHistory, apiKey: number, request: unknown, response: unknown): void {
    const isAbout = (topic: string) => hasTopic(response, topic, this.#nameOf)
    const nowMs = this.#options.clock.wallMs()
    if (apiKey === API_KEY.METADATA) refusals.loggedIn(nowMs)
    refusals.succeeded(apiName(apiKey), isAbout, (request as { groupId?: unknown } | undefined)?.groupId, nowMs)
  }

  readonly #nameOf = (topicId: string): string | undefined => this.#options.image().topics.byId.get(topicId)?.name

  throttled(link: Link, apiKey: number, forMs: number): void {
    this.#clientOf(link).throttled(apiKey, forMs, this.#options.clock.wallMs())
  }

  turnedAway(link: Link, refusal: LoginRefusal): void {
    this.#clientOf(link).loginFailed(refusal, this.#options.clock.wallMs())
  }

  autoCreated({ clientId }: Link, { name: topic, id }: TopicImage): void {
    if (!this.#autoCreated.has(id)) this.#autoCreated.set(id, { topic, clientId, atMs: this.#options.clock.wallMs() })
  }

  /** Records that a follower is about to truncate its log to `offset`, because the leader lacks the later records. */
  diverged(follower: Partition, offset: number): void {
    const { clock, earlyAcks } = this.#options
    this.#truncations.add(follower, offset, this.#earlyAcks, earlyAcks !== undefined, clock.wallMs())
  }

  groupEvent(event: GroupEvent): void {
    this.#groups.addEvent(event, this.#options.clock.wallMs())
  }

  async askStore(task: StoreTask | undefined): Promise<StoreEvidence | null> {
    return (await this.#options.store?.(task)) ?? null
  }

  clients(may: Rights): ObservedClient[] {
    const clients = [...this.#clients.all(this.#options.connections())]
    return clients.map(([client, connections]) => client.summary(connections, may))
  }

  requests(clientId: string, may: Rights): ObservedRequests[] {
    const clients = [...this.#clients.all(this.#options.connections()).keys()]
    return clients.filter((client) => client.clientId === clientId).map((client) => client.requests(may))
  }

  events(groupId: string, may: Rights): readonly ObservedGroupEvent[] {
    return may.group(groupId) ? this.#groups.events(groupId) : []
  }

  /** @param wanted a topic, or '' for all topics */
  trends(wanted: string, may: Rights): Trends {
    return this.#trends.answer(
      ({ topic, groupId }) =>
        topic === (wanted || topic) && may.topic(topic) && (groupId === undefined || may.group(groupId)),
      wanted !== '',
    )
  }

  tiering(may: Rights): LedTieredPartition[] {
    return this.#options.tiering().filter(({ topic }) => may.topic(topic))
  }

  /**
   * Returns the recent refusals of logins and requests, each with the id and host of its client. A refusal that has
   * occurred repeatedly is a single entry.
   */
  refusals(): (Refusal & { readonly clientId: string; readonly host: string })[] {
    const nowMs = this.#options.clock.wallMs()
    const clients = [...this.#clients.all([]).keys()].filter(({ isInspector }) => !isInspector)
    return clients.flatMap((client) =>
      this.#lastingRefusals(client, nowMs)
        .filter(({ api, lastMs }) => api !== LOGIN || lastMs > (client.metadataMs ?? 0))
        .map((one) => ({ ...one, clientId: client.clientId, host: client.host })),
    )
  }

  /** Returns whether records were set aside in `dir` before the last `clear`, so that they belong to an earlier test. */
  wasCleared(dir: string): boolean {
    return this.#clearedDirs.has(dir)
  }

  clear(): void {
    this.#clearedDirs = new Set(this.#options.setAsideDirs())
    this.#trends.clear()
    this.#autoCreated.clear()
    this.#refusalLog.clear()
    this.#oldVersions.clear()
    this.#options.savedBatches().clear()
    this.#clients = new ClientHistories(this.#options.clock)
    this.#groups = new GroupHistories(this.#options.scale)
    this.#partitions = new PartitionHistories(this.#consumers.isOpen)
    this.#transactors.clear()
    this.#truncations = new Truncations()
    this.#sampler?.cancel()
    this.#sampler = undefined
  }

  close(): void {
    this.#scheduler.stop()
    this.#trends.close()
    this.#transactors.close()
    this.clear()
  }

  evidence(may: Rights): Evidence {
    const { clock, connections, isCleanerOn, judgesRepeats } = this.#options
    const nowMs = clock.wallMs()
    const connected = this.#clients.all(connections())
    const clients = [...connected.keys()].filter(({ isInspector }) => !isInspector)
    return {
      version: EVIDENCE_VERSION,
      nowMs,
      judgesRepeats: judgesRepeats(),
      transactors: this.#transactors.evidence(may),
      clients: clients.map((client) => client.evidence(may, this.#lastingRefusals(client, nowMs), nowMs)),
      refusals: visibleOf(this.#rechecked(this.#refusalLog.recent(nowMs)), may),
      oldVersions: this.#oldVersions.recent(nowMs),
      savedBatches: this.#options
        .savedBatches()
        .recent(nowMs)
        .filter(({ topic }) => may.topic(topic)),
      autoCreated: [...this.#autoCreated].flatMap(([id, one]) => (this.#nameOf(id) && may.topic(one.topic) ? one : [])),
      groups: this.#groups.evidence(may, connected, nowMs),
      partitions: this.#led()
        .flatMap((partition) => this.#partitions.evidence(partition, isCleanerOn(), judgesRepeats(), nowMs) ?? [])
        .filter(({ topic }) => may.topic(topic)),
      truncations: this.#truncations.evidence(nowMs).filter(({ topic }) => may.topic(topic)),
      budgets: this.#options.budgets().map(({ holder, ...use }) => {
        const maySee = { groups: may.group, 'transactional ids': may.transactionalId, 'producer ids': may.topic }
        return holder && maySee[use.budget](holder.example) ? { ...use, holder } : use
      }),
      acksOne: this.#led().flatMap((partition) => {
        const { topic, index } = partition
        const clientId = this.#earlyAcks.lastClientOf(partition)
        return clientId !== undefined && may.topic(topic) ? { topic, partition: index, clientId } : []
      }),
    }
  }

  node(may: Rights): NodeEvidence {
    const { clock, image, quorum } = this.#options
    const nowMs = clock.wallMs()
    const outOfSync: NodeEvidence['outOfSync'][number][] = []
    for (const partition of this.#led()) {
      const { topic, index } = partition
      for (const [replica, sinceMs] of this.#partitions.outOfSync(partition, nowMs) ?? [])
        if (may.topic(topic)) outOfSync.push({ topic, partition: index, replica, forMs: nowMs - sinceMs })
    }
    return { metadataOffset: image().offset, quorum: quorum(), outOfSync }
  }

  #led(): Partition[] {
    return [...this.#options.replicas().partitions()].filter(({ isLeader }) => isLeader)
  }

  #startSampling(): void {
    const { clock } = this.#options
    let dueMs = clock.wallMs() + SAMPLE_MS
    this.#sampler = this.#scheduler.every(SAMPLE_MS, () => {
      // If a test has just moved the clock forward, the offsets sampled here date from before the jump. So stamp them
      // with the time at which the timer was due, not the current time.
      const atMs = Math.min(dueMs, clock.wallMs())
      const age = (timestampMs: number) => ageMs(clock, timestampMs)
      for (const partition of this.#led()) this.#partitions.sample(partition, atMs, age)
      this.#groups.sample(atMs)
      dueMs = clock.wallMs() + SAMPLE_MS
    })
  }
}
