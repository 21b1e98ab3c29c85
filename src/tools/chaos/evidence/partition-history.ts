import type { EpochEntry } from '../../../../protocol/checkpoint/leader-epoch-checkpoint.ts'
import type { Partition } from '../../../replica/partition.ts'
import type { Client } from './clients.ts'
import { Column } from './column.ts'
import { hashOfText } from './hasher.ts'
import { Ranges } from './ranges.ts'

/**
 * The offsets that one client has fetched from one partition. Connections with the same client id count as one client.
 */
export interface Reader {
  readonly client: Client
  /**
   * The offset ranges that this client has fetched. They also span offsets without a data record, such as transaction
   * markers and gaps left by compaction.
   */
  readonly delivered: Ranges
  firstOffset: number
  /**
   * The first offset that `client` was expected to read. The report does not blame `client` for skipping the records
   * below this offset.
   */
  start: number
  lastFetchMs: number
  lastDeliveryMs: number
  /** The last time at which the client received records, even old ones, or its group committed a higher offset. */
  lastWorkMs: number
  /** The number of records that no member of the client's group had received before. */
  newRecords: number
  readsUncommitted: boolean
}

/** The number of recent ListOffsets answers that are remembered for each partition. */
const MAX_LISTED_OFFSETS = 100

/**
 * Holds the appends to one partition and the reads from it, as recorded during a chaos run. If a topic is deleted and
 * created again, its partitions get new instances of this class.
 */
export class PartitionHistory {
  readonly topic: string
  readonly topicId: string
  readonly index: number
  readonly topicHash: number
  /**
   * The batches that leaders of this partition have appended, in the order of the appends. Each batch is given by its
   * index in `History.sends`.
   */
  readonly appends = new Column(Uint32Array)
  /**
   * The batches that were in the log before the chaos run began. Each number is an index into `History.sends`, the
   * run's list of all batches. These earlier batches are loaded from the log gradually, with read_committed isolation.
   */
  readonly earlierSends: number[] = []
  readonly readers = new Map<Client, Reader>()
  readonly producers = new Set<Client>()
  /**
   * The records below this offset were written before the chaos run began to observe the partition. The field is
   * undefined until a leader of the partition has been seen.
   */
  earlierEnd: number | undefined
  /**
   * Records written before the chaos run have to be read from the partition's log. So far, the log has been read up to
   * this offset.
   */
  earlierReadTo = 0
  /**
   * True if the recorder could not load all records that the partition held before the chaos run. Some were already
   * deleted, were malformed, or did not fit in the recorder's memory.
   */
  hasUnknownRecords = false
  /**
   * The log end offset at the time when the cluster had recovered from the final injected failure. The application has
   * to catch up to this offset.
   */
  healedEnd: number | undefined
  /** The value of `deliveredTo` at each kill of the application, by the time of the kill. */
  readonly deliveredAtKill = new Map<number, number>()
  /** The offset after the last record that a group received again before the first failure. */
  calmRedeliveredTo = 0
  produced = 0
  delivered = 0
  lastWriteMs = Number.NEGATIVE_INFINITY
  lastUsedMs = Number.NEGATIVE_INFINITY
  /**
   * The leader epochs in the log of the latest known leader. An epoch stays in this list even after retention has
   * deleted its records.
   */
  #epochs: readonly EpochEntry[] = []
  #leaderEpoch = -1
  readonly #listedOffsets: number[] = []
  /** By client id, the groups of its readers. Null if the journals know none for one of them. */
  readonly #groupIds = new Map<string, Set<string> | null>()

  constructor(topic: string, topicId: string, index: number) {
    this.topic = topic
    this.topicId = topicId
    this.index = index
    this.topicHash = hashOfText(topic)
  }

  get name(): string {
    return `${this.topic}-${this.index}`
  }

  /** Whether the application has produced to the partition, or has asked for its records. */
  get isUsed(): boolean {
    return this.produced > 0 || this.readers.size > 0
  }

  /** The offset after the last record that any client has received. */
  get deliveredTo(): number {
    return Math.max(0, ...[...this.readers.values()].map(({ delivered }) => delivered.end))
  }

  /** Whether the chaos run knows all records ever written to this partition, including those from before the run. */
  get isComplete(): boolean {
    return !this.hasUnknownRecords && this.earlierReadTo >= (this.earlierEnd ?? Number.POSITIVE_INFINITY)
  }

  /** Copies the leader epochs from a leader's log into this object. Does nothing if a newer leader is already known. */
  follow({ leaderEpoch, log }: Partition): void {
    this.earlierEnd ??= log.logEndOffset
    const [first, ...later] = log.epochs.entries
    if (leaderEpoch < this.#leaderEpoch || first === undefined) return
    this.#leaderEpoch = leaderEpoch
    const deleted = this.#epochs.filter(
      ({ epoch, startOffset }) => epoch <= first.epoch && startOffset < first.startOffset,
    )
    this.#epochs = deleted.at(-1)?.epoch === first.epoch ? [...deleted, ...later] : [...deleted, first, ...later]
  }

  appended(send: number, offset: number, leader: Partition): void {
    this.earlierEnd = Math.min(this.earlierEnd ?? offset, offset)
    if (leader.leaderEpoch > this.#leaderEpoch) this.follow(leader)
    this.appends.push(send)
  }

  /**
   * Returns whether the batch appended at `offset` in `leaderEpoch` has survived all leader changes. If the latest
   * leader has a different epoch at that offset, the batch was lost to truncation (KIP-101). Removal by compaction or
   * retention is not a loss.
   */
  hasKept(offset: number, leaderEpoch: number): boolean {
    const inForce = this.#epochs.findLast(({ startOffset }) => startOffset <= offset)
    return inForce === undefined || inForce.epoch === leaderEpoch
  }

  listed(offset: number): void {
    if (this.#listedOffsets.includes(offset)) return
    if (this.#listedOffsets.push(offset) > MAX_LISTED_OFFSETS) this.#listedOffsets.shift()
  }

  /**
   * Returns the offset at which a new consumer should have started, given that it actually started at `position`. The
   * result is normally 0. But if ListOffsets recently returned `position`, the result is `position`, because the
   * consumer started there on purpose, as with auto.offset.reset=latest.
   */
  startFor(position: number): number {
    // If `position` came from a recent ListOffsets response, the consumer started there on purpose, as with
    // auto.offset.reset=latest. Otherwise the consumer is expected to read from offset 0.
    return this.#listedOffsets.includes(position) ? position : 0
  }

  readBy(clientId: string, groupIds: readonly string[]): void {
    const known = this.#groupIds.get(clientId)
    if (known !== null)
      this.#groupIds.set(clientId, groupIds.length > 0 ? new Set([...(known ?? []), ...groupIds]) : null)
  }

  /** Returns the groups for which a client may have read here: those that the journals name, or else all of its own. */
  groupIdsOf({ clientId, groupIds }: Client): string[] {
    const named = [...groupIds].filter((id) => this.#groupIds.get(clientId)?.has(id))
    return named.length > 0 ? named : [...groupIds]
  }

  /**
   * Returns the readers of this partition that may belong to the given group. These are the group's known members, plus
   * any client whose group is unknown.
   */
  readersFor(groupId: string): Reader[] {
    return [...this.readers.values()].filter(
      ({ client }) => client.groupIds.size === 0 || this.groupIdsOf(client).includes(groupId),
    )
  }
}

export const newReader = (client: Client, firstOffset: number, start: number): Reader => ({
  client,
  firstOffset,
  delivered: new Ranges(),
  start,
  lastFetchMs: 0,
  lastDeliveryMs: 0,
  lastWorkMs: Number.NEGATIVE_INFINITY,
  newRecords: 0,
  readsUncommitted: false,
})
