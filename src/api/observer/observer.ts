import { ErrorCode } from '../../../protocol/errors.ts'
import type { Evidence, NodeEvidence, Observations } from '../../../protocol/observations.ts'
import { type ClientConnection, type IncomingRequest, isFromNode } from '../../base/request.ts'
import { ageMs, type Clock, type Timer, type Timers } from '../../base/time.ts'
import type { GroupEvent } from '../../coordinator/group/ports.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import type { Partition } from '../../replica/partition.ts'
import type { ReplicaManager } from '../../replica/replica-manager.ts'
import type { Right } from '../authorize.ts'
import { ClientHistories } from './clients.ts'
import { firstError } from './first-error.ts'
import { GroupHistories } from './groups.ts'
import { PartitionHistories } from './partitions.ts'
import { READERS } from './readers.ts'
import { OffsetTrends, type TrendOptions } from './trends.ts'

const SAMPLE_MS = 60_000

export interface ObserverOptions {
  /** The broker's clock, which also supplies record timestamps. A test may set it forward. */
  readonly clock: Clock
  readonly timers: Timers
  image(): MetadataImage
  quorum(): NodeEvidence['quorum']
  replicas(): Pick<ReplicaManager, 'partition' | 'partitions'>
  connections(): Iterable<ClientConnection>
  isListeningOn(port: number): boolean
  isCleanerOn(): boolean
  readonly trends: TrendOptions
}

/** Says which groups and topics the client that requests the observations may describe. */
export interface Rights {
  readonly group: Right
  readonly topic: Right
}

/**
 * Collects diagnostic data about a broker's clients, groups and partitions, in bounded memory. It draws no conclusions:
 * `src/findings` diagnoses problems from the data of all brokers together.
 */
export class Observer {
  readonly #options: ObserverOptions
  readonly #trends: OffsetTrends
  #clients = new ClientHistories()
  #groups = new GroupHistories()
  #partitions = new PartitionHistories()
  /**
   * The timer that periodically samples the offsets of the partitions. It starts with the first request of a client.
   */
  #sampler: Timer | undefined
  #isClosed = false

  constructor(options: ObserverOptions) {
    this.#options = options
    this.#trends = new OffsetTrends(options.trends)
  }

  /**
   * Notes a request and its response, which is null if the request has none. This runs for every request, so it must be
   * cheap.
   */
  answered(incoming: IncomingRequest, request: unknown, response: unknown): void {
    if (isFromNode(incoming.connection)) return
    const { apiKey } = incoming.header
    const nowMs = this.#options.clock.wallMs()
    const error = response === null ? ErrorCode.NONE : firstError(apiKey, response)
    const client = this.#clients.of(incoming, nowMs)
    client.count(incoming, error, nowMs)
    if (this.#sampler === undefined) this.#scheduleSample()
    const read = READERS.get(apiKey)
    if (read === undefined || response === null || client.isInspector) return
    const { connection } = incoming
    const histories = { client, groups: this.#groups, partitions: this.#partitions }
    read(request as never, response as never, { histories, broker: this.#options, connection, error, nowMs })
  }

  /** Notes a request for which the broker closes the connection. */
  closed(incoming: IncomingRequest, reason: string): void {
    if (isFromNode(incoming.connection)) return
    const nowMs = this.#options.clock.wallMs()
    this.#clients.of(incoming, nowMs).count(incoming, `connection closed: ${reason}`, nowMs)
  }

  groupEvent(event: GroupEvent): void {
    this.#groups.addEvent(event, this.#options.clock.wallMs())
  }

  answer(question: keyof Observations, about: string, may: Rights): Observations[keyof Observations] {
    if (question === 'events') return may.group(about) ? this.#groups.events(about) : []
    if (question === 'trends')
      return this.#trends.answer(
        ({ topic, groupId }) =>
          topic === (about || topic) && may.topic(topic) && (groupId === undefined || may.group(groupId)),
      )
    if (question === 'evidence') return this.#evidence(may)
    if (question === 'node') return this.#node(may)
    const clients = [...this.#clients.all(this.#options.connections())]
    if (question === 'clients') return clients.map(([client, connections]) => client.summary(connections))
    return clients.filter(([{ clientId }]) => clientId === about).map(([client]) => client.requests())
  }

  clear(): void {
    this.#trends.clear()
    this.#clients = new ClientHistories()
    this.#groups = new GroupHistories()
    this.#partitions = new PartitionHistories()
    this.#sampler?.cancel()
    this.#sampler = undefined
  }

  close(): void {
    this.#isClosed = true
    this.#trends.close()
    this.clear()
  }

  #evidence(may: Rights): Evidence {
    const { clock, connections, isCleanerOn } = this.#options
    const nowMs = clock.wallMs()
    const clients = [...this.#clients.all(connections()).keys()].filter(({ isInspector }) => !isInspector)
    return {
      nowMs,
      clients: clients.map((client) => client.evidence(may.topic, nowMs)),
      groups: this.#groups.evidence(may, nowMs),
      partitions: this.#led()
        .flatMap((partition) => this.#partitions.evidence(partition, isCleanerOn(), nowMs) ?? [])
        .filter(({ topic }) => may.topic(topic)),
    }
  }

  #node(may: Rights): NodeEvidence {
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

  #scheduleSample(): void {
    if (this.#isClosed) return
    const { clock, timers } = this.#options
    const dueMs = clock.wallMs() + SAMPLE_MS
    this.#sampler = timers.after(SAMPLE_MS, () => {
      // If a test has set the clock forward, the sample is dated to when it was due: nothing has changed in the skipped
      // time.
      const atMs = Math.min(dueMs, clock.wallMs())
      const age = (timestampMs: number) => ageMs(clock, timestampMs)
      for (const partition of this.#led()) this.#partitions.sample(partition, atMs, age)
      this.#scheduleSample()
    })
  }
}
