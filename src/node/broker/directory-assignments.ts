import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode, ProtocolError } from '../../../protocol/errors.ts'
import type { Timers } from '../../base/time.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import type { LocalChanges } from '../../metadata/topics-delta.ts'
import type { ControllerChannel } from '../controller-channel.ts'

/** The maximum number of assignments in one AssignReplicasToDirs request, as in Apache Kafka. */
const MAX_ASSIGNMENTS = 2250
const FIRST_RETRY_MS = 100
const LAST_RETRY_MS = 10_000
const ANSWER_WITHIN_MS = 30_000

export interface DirectoryAssignmentsOptions {
  readonly nodeId: number
  readonly timers: Timers
  readonly channel: ControllerChannel
  /**
   * Returns the id of the log directory to report to the controller for a replica. Returns undefined if this broker
   * does not host the replica.
   */
  directoryOf(topic: string, index: number): string | undefined
  image(): MetadataImage
  brokerEpoch(): bigint
}

interface Assignment {
  readonly topicId: string
  readonly index: number
  readonly directory: string
}

/**
 * Reports a replica's log directory to the controller if the metadata names a different directory (KIP-858). When a
 * directory fails, the controller uses these assignments to find the partitions that need a new leader.
 */
export class DirectoryAssignments {
  readonly #options: DirectoryAssignmentsOptions
  /**
   * The directory assignments to send, by topic id and partition index. Only a partition's newest assignment is kept.
   */
  readonly #queued = new Map<string, Assignment>()
  #sending = false
  #retryMs = FIRST_RETRY_MS

  constructor(options: DirectoryAssignmentsOptions) {
    this.#options = options
  }

  /** The number of directory assignments that do not appear in the metadata image yet. */
  get queued(): number {
    return this.#queued.size
  }

  /**
   * Notifies the controller if a replica's actual log directory differs from the one listed in the metadata. Only the
   * replicas in this metadata update are checked. The replica manager must apply the update first.
   */
  apply({ deletes, leaders, followers }: LocalChanges): void {
    const { nodeId, directoryOf } = this.#options
    for (const { topicId, index } of deletes) this.#queued.delete(`${topicId} ${index}`)
    for (const { topic, topicId, partition } of [...leaders, ...followers]) {
      const { index, replicas, directories } = partition
      const directory = directoryOf(topic, index)
      const key = `${topicId} ${index}`
      if (directory === undefined || directories[replicas.indexOf(nodeId)] === directory) this.#queued.delete(key)
      else this.#queued.set(key, { topicId, index, directory })
    }
    this.#options.timers.soon(() => void this.#send())
  }

  /**
   * Tells the controller that a replica is about to move to `directory`. To cancel a move, pass the replica's original
   * directory.
   */
  assign({ topicId, index, directory }: Assignment): void {
    this.#queued.set(`${topicId} ${index}`, { topicId, index, directory })
    this.#options.timers.soon(() => void this.#send())
  }

  async #send(): Promise<void> {
    if (this.#sending || this.#queued.size === 0) return
    this.#sending = true
    const sent = [...this.#queued].slice(0, MAX_ASSIGNMENTS)
    const accepted = await this.#exchange(sent.map(([, assignment]) => assignment))
    this.#sending = false
    if (accepted) this.#dropIfInImage(sent)
    if (accepted) this.#retryMs = FIRST_RETRY_MS
    else this.#retryMs = Math.min(2 * this.#retryMs, LAST_RETRY_MS)
    // Assignments that the controller has accepted stay queued until they appear in the metadata image.
    if (this.#queued.size > 0 && !this.#options.channel.isClosed)
      this.#options.timers.after(this.#retryMs, () => void this.#send())
  }

  /**
   * Dequeues the directory assignments that the metadata image already contains. Normally an assignment is dequeued
   * when a metadata update confirms it, but no update will come for an assignment that changes nothing.
   */
  #dropIfInImage(sent: readonly [string, Assignment][]): void {
    const { nodeId, image } = this.#options
    for (const [key, assignment] of sent) {
      const partition = image().topics.byId.get(assignment.topicId)?.partitions.get(assignment.index)
      const directory = partition?.directories[partition.replicas.indexOf(nodeId)]
      if (directory === assignment.directory && this.#queued.get(key) === assignment) this.#queued.delete(key)
    }
  }

  async #exchange(assignments: readonly Assignment[]): Promise<boolean> {
    const { nodeId, channel, brokerEpoch } = this.#options
    const request = { brokerId: nodeId, brokerEpoch: brokerEpoch(), directories: byDirectory(assignments) }
    try {
      const answer = await channel.send(API_KEY.ASSIGN_REPLICAS_TO_DIRS, request, { timeoutMs: ANSWER_WITHIN_MS })
      return answer.errorCode === ErrorCode.NONE
    } catch (error) {
      if (error instanceof ProtocolError) return false
      throw error
    }
  }
}

function byDirectory(assignments: readonly Assignment[]) {
  const directories = new Map<string, Map<string, number[]>>()
  for (const { directory, topicId, index } of assignments) {
    const topics = directories.getOrInsertComputed(directory, () => new Map<string, number[]>())
    topics.getOrInsert(topicId, []).push(index)
  }
  return [...directories].map(([id, topics]) => ({
    id,
    topics: [...topics].map(([topicId, indexes]) => ({
      topicId,
      partitions: indexes.map((partitionIndex) => ({ partitionIndex })),
    })),
  }))
}
