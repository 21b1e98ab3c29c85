import { ANY_REPLICA_ID } from '../../../protocol/api/01-fetch.ts'
import { ErrorCode, ProtocolError } from '../../../protocol/errors.ts'
import type { Offsets } from '../../../protocol/offsets.ts'
import { type BatchView, batches } from '../../../protocol/records/batch.ts'
import { AssertionFailure } from '../../base/assert.ts'
import { unless } from '../../base/disk.ts'
import { OrderedTasks } from '../../base/scheduling/ordered-tasks.ts'
import { TaskQueue } from '../../base/scheduling/task-queue.ts'
import type { Timer, Timers } from '../../base/time.ts'
import type { Digest } from '../../log/operations/scrub/digest.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import { fetchVersion, REPLICA_STATE_SINCE } from '../follow/inter-broker-versions.ts'
import { type Partition, topicIdPartitionKey } from '../partition.ts'
import type { LeaderLink, PartitionAnswer, ReplicationPorts } from '../ports.ts'
import { type Answers, PeerQuestions, type Question } from './peer-questions.ts'

/** What another replica has from an offset on. */
export interface PeerCopy {
  /** Verified batches. There are none if the replica lacks the offset, or has damage there. */
  readonly batches: readonly BatchView[]
  /** The next offset that the replica can read, if it has told. */
  readonly resumesAt: number
  /** True if the offset lies outside the replica's log, and not in damage. */
  readonly isOutside?: boolean
  readonly highWatermark?: number
}

export interface PeerReaderOptions {
  readonly brokerId: number
  readonly ports: ReplicationPorts
  readonly timers: Timers
  image(): MetadataImage
}

const READ_BYTES = 1024 * 1024
const TIMEOUT_MS = 10_000
const OWN_READS_AT_ONCE = 4
const IDLE_MS = 5000

/** Reads from other replicas, whether they lead or follow. These reads do not count as progress of replication. */
export class PeerReader {
  /** Many answers arrive at once. This limits the open files of the reads that compare them with the own logs. */
  readonly ownReads = new TaskQueue(OWN_READS_AT_ONCE)
  readonly #options: PeerReaderOptions
  readonly #links = new Map<number, { link: LeaderLink; idle?: Timer }>()
  /** A link reuses the buffer of a response, so it takes one request at a time. */
  readonly #requests = new OrderedTasks<number>()
  /** A request asks for digests in all of its partitions or in none. */
  readonly #digests: PeerQuestions
  readonly #probes: PeerQuestions
  #isClosed = false

  constructor(options: PeerReaderOptions) {
    this.#options = options
    this.#digests = new PeerQuestions(options.timers, this.#ask.bind(this))
    this.#probes = new PeerQuestions(options.timers, this.#ask.bind(this))
  }

  /** Returns the other live replicas of a partition: the leader, the rest of the ISR, and then the others. */
  of({ leader, isr, replicas }: Partition): number[] {
    const { brokers } = this.#options.image().cluster
    const isLive = (id: number) => id !== this.#options.brokerId && brokers.get(id)?.fenced === false
    return [...new Set([leader, ...isr, ...replicas])].filter(isLive)
  }

  /** Returns undefined if the broker does not say what it has. */
  async read(brokerId: number, partition: Partition, offset: number): Promise<PeerCopy | undefined> {
    const answers = await this.#ask(brokerId, [{ partition, fetchOffset: offset, partitionMaxBytes: READ_BYTES }])
    const answer = answers?.get(partition.key)
    const isOutside = answer?.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE
    if (isOutside || answer?.errorCode === ErrorCode.CORRUPT_MESSAGE)
      return { batches: [], resumesAt: answer.logStartOffset, isOutside }
    if (answer?.errorCode !== ErrorCode.NONE) return undefined
    const { records, highWatermark, compactedTo } = answer
    if (compactedTo >= 0) partition.log.noteOnceCompacted()
    return { batches: records ? validPrefix(records, offset) : [], resumesAt: -1, highWatermark }
  }

  /** Returns an error code if the broker refuses, and undefined if it does not answer. */
  async digest(brokerId: number, partition: Partition, { start, end }: Offsets): Promise<Digest | number | undefined> {
    const answer = await this.#digests.ask(brokerId, {
      partition,
      currentLeaderEpoch: partition.leaderEpoch,
      fetchOffset: start,
      digestEnd: end,
      partitionMaxBytes: 0,
    })
    if (answer?.errorCode !== ErrorCode.NONE) return answer?.errorCode
    return answer.digest.end < 0 ? ErrorCode.UNSUPPORTED_VERSION : answer.digest
  }

  /** Returns 0 if the broker does not answer. Apache Kafka and earlier releases never tell, so no one waits for them. */
  async compactedTo(brokerId: number, partition: Partition): Promise<number> {
    const noOffsets = { fetchOffset: partition.highWatermark, digestEnd: 0, partitionMaxBytes: 0 }
    const { compactedTo = 0 } = (await this.#digests.ask(brokerId, { partition, ...noOffsets })) ?? {}
    return compactedTo < 0 ? Number.POSITIVE_INFINITY : compactedTo
  }

  /** Returns what a replica would answer to a fetch from this log's end in this leader epoch, apart from the records. */
  probe(brokerId: number, partition: Partition, lastFetchedEpoch: number): Promise<PartitionAnswer | undefined> {
    const { leaderEpoch: currentLeaderEpoch, log } = partition
    const asked = { currentLeaderEpoch, lastFetchedEpoch, fetchOffset: log.logEndOffset, partitionMaxBytes: 0 }
    return this.#probes.ask(brokerId, { partition, ...asked })
  }

  /** The other replicas of a partition, live or not. */
  othersOf({ replicas }: Partition): number[] {
    return replicas.filter((id) => id !== this.#options.brokerId)
  }

  #ask(brokerId: number, questions: readonly Question[]): Promise<Answers> {
    return this.#requests.run(brokerId, async () => {
      let wasReached = false
      // An open link may lead to a process that has ended since, so its failure says nothing about the broker.
      for (let attempts = this.#links.has(brokerId) ? 2 : 1; attempts > 0 && !this.#isClosed; attempts--) {
        try {
          return await this.#fetch(brokerId, questions)
        } catch (error) {
          if (error instanceof AssertionFailure) throw error
          wasReached = this.#links.has(brokerId)
          this.#disconnect(brokerId)
        }
      }
      return wasReached ? undefined : new Map()
    })
  }

  async #fetch(brokerId: number, questions: readonly Question[]): Promise<Map<string, PartitionAnswer>> {
    const { ports, timers, image } = this.#options
    const open = this.#links.get(brokerId) ?? { link: await ports.links.connect(brokerId, TIMEOUT_MS) }
    this.#links.set(brokerId, open)
    open.idle?.cancel()
    if (this.#isClosed) open.link.close()
    const version = Math.max(fetchVersion(image().features.metadataVersion), REPLICA_STATE_SINCE)
    const request = {
      replicaState: { replicaId: ANY_REPLICA_ID, replicaEpoch: BigInt(Math.max(0, ports.brokerEpoch())) },
      maxWaitMs: 0,
      minBytes: 0,
      maxBytes: READ_BYTES,
      topics: [...Map.groupBy(questions, ({ partition }) => partition.topicId)].map(([topicId, ofTopic]) => ({
        topicId,
        partitions: ofTopic.map((question) => ({ ...question, partition: question.partition.index })),
      })),
    }
    const { responses } = await open.link.fetch(request, version, TIMEOUT_MS)
    open.idle = timers.after(IDLE_MS, () => this.#disconnect(brokerId))
    const answers = new Map<string, PartitionAnswer>()
    for (const { topicId, partitions } of responses) {
      for (const answer of partitions) {
        const records = answer.records && Buffer.from(answer.records)
        answers.set(topicIdPartitionKey({ topicId, index: answer.partitionIndex }), { ...answer, records })
      }
    }
    return answers
  }

  #disconnect(brokerId: number): void {
    const open = this.#links.get(brokerId)
    this.#links.delete(brokerId)
    open?.idle?.cancel()
    open?.link.close()
  }

  close(): void {
    this.#isClosed = true
    for (const brokerId of [...this.#links.keys()]) this.#disconnect(brokerId)
  }
}

/** Returns the batches before the first invalid one. Apache Kafka and earlier releases send damage as it is. */
function validPrefix(records: Buffer, offset: number): BatchView[] {
  const valid: BatchView[] = []
  const isCorrupt = (error: unknown) => error instanceof ProtocolError
  return unless(isCorrupt, valid, () => {
    for (const batch of batches(records)) {
      if (!batch.verifyCrc() || batch.lastOffset < offset) break
      // Either of two batches that overlap may have the wrong base offset.
      if (batch.baseOffset < (valid.at(-1)?.nextOffset ?? 0)) return valid.slice(0, -1)
      valid.push(batch)
    }
    return valid
  })
}
