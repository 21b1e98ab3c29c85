import { ErrorCode, errorName } from '../../../protocol/errors.ts'
import { LOGIN } from '../../../protocol/observations.ts'
import { isInternalTopic } from '../../api/internal-topics.ts'
import { lookAlike } from '../../base/nearest-name.ts'
import type { TransactionDescription } from '../../coordinator/transaction/ports.ts'
import type { MetadataImage, TopicImage } from '../../metadata/image.ts'
import { REMOTE_METADATA_TOPIC } from '../../metadata/topic-names.ts'
import type { BrokerPart } from '../../node/broker/broker-part.ts'
import type { NodeComponents } from '../../node/node-components.ts'
import type { Partition } from '../../replica/partition.ts'
import { NO_FORMATS, type StatedFormats } from '../records/stated-formats.ts'
import { DEFAULT_TIMEOUT_MS, unlessInterrupted, type Waits } from './waits.ts'

/** The leader of a partition. */
export interface Leader {
  readonly broker: BrokerPart
  readonly partition: Partition
}

/** The nodes of a cluster in this process that a test has taken down or cut off. */
export interface FaultyNodes {
  isIsolated(nodeId: number): boolean
  /** Returns whether a majority of the controllers runs and is connected. */
  hasQuorum(): boolean
  /** Returns undefined if there are none. */
  describe(): string | undefined
  /** Heals and starts all of them, and waits until the cluster is ready for a reset. */
  repair(): Promise<void>
}

type BrokerNode = NodeComponents & { readonly broker: BrokerPart }

const isBrokerNode = (node: NodeComponents): node is BrokerNode => node.broker !== undefined

/** Finds topics, leaders and transactions in the running nodes of this process. */
export class ClusterView {
  readonly waits: Waits
  /** Returns the running nodes. */
  readonly nodes: () => readonly NodeComponents[]
  /** Undefined for a single node. */
  readonly faultyNodes: FaultyNodes | undefined
  readonly formats: StatedFormats
  /** Logs a warning, which also becomes part of the current test's report. */
  warn: (message: string) => void = () => {}

  constructor(nodes: () => readonly NodeComponents[], waits: Waits, faultyNodes?: FaultyNodes, formats = NO_FORMATS) {
    this.formats = formats
    this.faultyNodes = faultyNodes
    this.nodes = nodes
    this.waits = waits
  }

  /** The running brokers. @throws Error if there is none */
  get brokers(): readonly BrokerPart[] {
    const brokers = this.nodes().flatMap(({ broker }) => broker ?? [])
    if (brokers.length === 0) throw new Error('no broker is running')
    return brokers
  }

  /** The running brokers that are not isolated. */
  get connectedBrokers(): BrokerPart[] {
    return this.nodes().flatMap(({ broker }) => (broker && !this.faultyNodes?.isIsolated(broker.nodeId) ? broker : []))
  }

  /** The running brokers, without those that cannot learn that others have taken over their groups and transactions. */
  get coordinators(): BrokerPart[] {
    return this.brokers.filter(
      ({ nodeId }) => !(this.faultyNodes?.isIsolated(nodeId) && this.image.cluster.brokers.get(nodeId)?.fenced),
    )
  }

  get hasBroker(): boolean {
    return this.nodes().some(isBrokerNode)
  }

  /** The running brokers that the controller has not fenced. */
  get liveBrokerNodes(): BrokerNode[] {
    return this.nodes()
      .filter(isBrokerNode)
      .filter(({ broker }) => this.image.cluster.brokers.get(broker.nodeId)?.fenced === false)
  }

  get stalledBrokers(): BrokerPart[] {
    return this.nodes().flatMap(({ broker }) => (broker?.replicas.fetchers?.isStalled ? broker : []))
  }

  /** The newest metadata image that any node has. The image of an isolated or starting node may be outdated. */
  get image(): MetadataImage {
    const images = this.nodes().map(({ loader }) => loader.image)
    if (images.length === 0) throw new Error('no broker is running')
    return images.reduce((newest, image) => (image.offset > newest.offset ? image : newest))
  }

  /** All topics but the internal ones. */
  get topics(): TopicImage[] {
    return [...this.image.topics.byName.values()].filter(
      ({ name }) => !isInternalTopic(name) && name !== REMOTE_METADATA_TOPIC,
    )
  }

  findTopic(name: string): TopicImage | undefined {
    return this.image.topics.byName.get(name)
  }

  /** Returns the topic with this name. If there is none, throws a RangeError that names the existing topics. */
  topic(name: string): TopicImage {
    const topic = this.findTopic(name)
    if (topic !== undefined) return topic
    throw new RangeError(this.describeMissing(name))
  }

  /** Returns the error message for an unknown topic, with a "did you mean" hint or a list of the existing topics. */
  describeMissing(name: string): string {
    const names = this.#topicNames
    const nearest = lookAlike(names, String(name))
    const hint = nearest === undefined ? `the topics are ${names.join(', ')}` : `did you mean ${nearest}?`
    return `there is no topic ${name}${names.length === 0 ? '' : `; ${hint}`}`
  }

  /** Returns a description of the most recent failed login or ACL denial, or undefined if there was none. */
  describeRefusal(): string | undefined {
    const last = this.nodes()
      .flatMap(({ broker }) => broker?.observer.refusals() ?? [])
      .filter(({ api, error }) => api === LOGIN || error.endsWith('_AUTHORIZATION_FAILED'))
      .sort((one, other) => one.lastMs - other.lastMs)
      .at(-1)
    if (last === undefined) return undefined
    const { clientId, host, api, error, topic, message } = last
    const who = clientId === '' ? `a client on ${host}` : `client ${clientId}`
    if (api === LOGIN) return `the login of ${who} was refused (${message})`
    return `the ${api} request of ${who}${topic === undefined ? '' : ` for topic ${topic}`} failed with ${error}`
  }

  get #topicNames(): string[] {
    return this.topics.map(({ name }) => name)
  }

  /**
   * Returns a partition's leader, or undefined if none is ready. A new leader is ready once its high watermark has
   * reached the first offset of its leader epoch.
   */
  findLeader(topic: string, index: number): Leader | undefined {
    const known = this.findTopic(topic)
    for (const broker of this.brokers) {
      const partition = broker.replicas.partition(topic, index)
      if (partition?.check(-1, true) !== ErrorCode.NONE || partition.log.topicId !== known?.id) continue
      // A former leader may not know yet that it has been replaced, so compare its leader epoch with the epoch in the
      // cluster metadata.
      const isCurrent = partition.leaderEpoch === known.partitions.get(index)?.leaderEpoch
      // Normally, wait until a new leader's high watermark has caught up. Do not wait if there are too few in-sync
      // replicas, because the high watermark cannot advance then.
      if (isCurrent && (partition.knowsLatest || !partition.hasEnoughInSync)) return { broker, partition }
    }
    return undefined
  }

  /** Resolves when a partition has a leader. */
  leaderOf(topic: string, index: number): Promise<Leader> {
    return this.waits.until(
      () => this.findLeader(topic, index),
      () => [`${topic}-${index} has no leader`, this.faultyNodes?.describe()],
    )
  }

  /** Resolves with the leaders of all partitions of a topic, in the order of the partitions. */
  leadersOf({ name, partitions }: TopicImage): Promise<Leader[]> {
    return Promise.all(Array.from({ length: partitions.size }, (_, index) => this.leaderOf(name, index)))
  }

  /**
   * Returns the node of the active controller. A former controller that has not yet noticed that it was replaced is
   * ignored.
   */
  findController(): NodeComponents | undefined {
    const epoch = Math.max(...this.nodes().map(({ quorum }) => quorum.epoch))
    return this.nodes().find(({ controller, quorum }) => controller?.role.isActive && quorum.epoch === epoch)
  }

  /** Resolves with the node of the active controller. */
  controller(): Promise<NodeComponents> {
    return this.waits.until(
      () => this.findController(),
      () => 'there is no active controller',
    )
  }

  /** Resolves with the node of the active controller if that is a broker, and else with a broker that reaches it. */
  brokerAtController(): Promise<BrokerNode> {
    const look = () => {
      const active = this.findController()
      if (active && this.faultyNodes?.isIsolated(active.quorum.leader.id) && this.faultyNodes.hasQuorum())
        return undefined
      if (active === undefined || isBrokerNode(active)) return active
      return this.liveBrokerNodes.find(({ quorum }) => quorum.answeringLeaderId === active.quorum.leader.id)
    }
    return this.waits.until(look, () =>
      this.findController() ? 'no broker reaches the active controller' : 'there is no active controller',
    )
  }

  /** Rejects with Interrupted if one of the partitions that `work` reads loses its node, or is deleted. */
  reading<T>(partitions: readonly Partition[], work: Promise<T>): Promise<T> {
    const isServed = (one: Partition): boolean =>
      !one.log.isClosed && this.nodes().some(({ broker }) => broker?.replicas.partition(one.topic, one.index) === one)
    return this.waits.unless(() => !partitions.every(isServed), work)
  }

  /** Calls `read` again if a node ends meanwhile. */
  async despiteKills<T>(read: () => Promise<T>): Promise<T> {
    for (;;) {
      const found = await this.#unlessNodeEnds(read())
      if (found !== undefined) return found[0]
    }
  }

  /** Gives a change, which cannot be repeated, a time limit from the moment at which a node ends. */
  async changing<T>(control: string, work: Promise<T>): Promise<T> {
    const progress = () => [`${control} has not finished`, 'a node has ended meanwhile, so call it again'] as const
    const done = await this.#unlessNodeEnds(work)
    return done ? done[0] : this.waits.for(work, progress, {}, DEFAULT_TIMEOUT_MS)
  }

  #unlessNodeEnds<T>(work: Promise<T>): Promise<[T] | undefined> {
    const before = this.nodes()
    const isLost = (): boolean => before.some((node) => !this.nodes().includes(node))
    return this.waits.unless(isLost, work).then((result): [T] => [result], unlessInterrupted)
  }

  /** Whether any transaction has been committed or aborted, but still lacks its marker in some partitions. */
  get hasEndingTransaction(): boolean {
    return this.coordinators.some((broker) => transactionsOf(broker, ['PrepareCommit', 'PrepareAbort']).length > 0)
  }

  async transactionsEnded(): Promise<void> {
    await this.waits.until(
      () => (this.hasEndingTransaction ? undefined : true),
      () => 'a transaction has not ended',
    )
  }
}

/**
 * Appends the latest failed login or ACL denial to `cause`, the text that explains why a test timed out while waiting.
 * Such a refusal may be the reason for the timeout.
 */
export function withRefusal(view: ClusterView, cause: string | undefined): string | undefined {
  const refusal = cause?.includes('_AUTHORIZATION_FAILED') ? undefined : view.describeRefusal()
  return cause && refusal ? `${cause}; ${refusal}` : (cause ?? refusal)
}

/**
 * Returns the transactions that a broker coordinates and that are in one of `states`. An empty list selects all states.
 */
export function transactionsOf(broker: BrokerPart, states: readonly string[] = []): readonly TransactionDescription[] {
  const listed = broker.transactions.list({ states, producerIds: [], openForMs: -1 })
  return typeof listed === 'number' ? [] : listed
}

export function expectNone(code: number, what: string): void {
  if (code !== ErrorCode.NONE) throw new Error(`${what}: ${errorName(code)}`)
}
