import type { QuietFetch, RemoteReplica } from '../isr/remote-replica.ts'
import type { Partition, PartitionWatcher } from '../partition.ts'
import type { FetchPartition } from '../types.ts'
import type { FetchSet } from './fetch-set.ts'

/**
 * One partition of a `FetchSet`. It is either due, and each pass reads it, or quiet: the last read found nothing new,
 * and the partition has not changed since.
 */
export class FetchEntry implements FetchPartition, PartitionWatcher, QuietFetch {
  topic: string
  readonly topicId: string
  readonly partition: number
  fetchOffset: number
  currentLeaderEpoch: number
  lastFetchedEpoch: number
  logStartOffset: number
  partitionMaxBytes: number
  sentHighWatermark = -1
  sentLogStartOffset = -1
  /** Lower turns are read first. */
  turn: number
  /** A refused entry is one that the client may not read. It is authorized again for each request. */
  state: 'due' | 'quiet' | 'refused' | 'removed' = 'due'
  /** Whether the set's list of due entries has this one. It drops the others only at its next pass. */
  isListed = true
  /** Defined while the entry is quiet, and from its read to the end of that Fetch. */
  watched: Partition | undefined
  previousWatcher: PartitionWatcher | undefined
  nextWatcher: PartitionWatcher | undefined
  #follower: RemoteReplica | undefined
  readonly #set: FetchSet

  constructor(set: FetchSet, asked: FetchPartition, turn: number) {
    this.#set = set
    this.turn = turn
    this.topic = asked.topic
    this.topicId = asked.topicId
    this.partition = asked.partition
    this.fetchOffset = asked.fetchOffset
    this.currentLeaderEpoch = asked.currentLeaderEpoch
    this.lastFetchedEpoch = asked.lastFetchedEpoch
    this.logStartOffset = asked.logStartOffset
    this.partitionMaxBytes = asked.partitionMaxBytes
  }

  /** Takes the parameters of an incremental Fetch that names the partition. */
  update(asked: FetchPartition): void {
    this.makeDue()
    this.fetchOffset = asked.fetchOffset
    this.currentLeaderEpoch = asked.currentLeaderEpoch
    this.lastFetchedEpoch = asked.lastFetchedEpoch
    this.logStartOffset = asked.logStartOffset
    this.partitionMaxBytes = asked.partitionMaxBytes
  }

  watch(partition: Partition | undefined): void {
    if (partition === this.watched) return
    this.watched?.removeWatcher(this)
    this.watched = partition
    partition?.addWatcher(this)
  }

  /** From now on, each Fetch of the set shows that `follower` is caught up. */
  makeQuiet(follower: RemoteReplica | undefined): void {
    this.state = 'quiet'
    this.watched!.hasQuietWatcher = true
    this.#follower = follower
    follower?.beginQuiet(this)
  }

  makeDue(): void {
    if (this.state !== 'quiet') return
    this.#leaveQuiet('due')
    this.#set.list(this)
  }

  remove(): void {
    this.#leaveQuiet('removed')
    this.watch(undefined)
  }

  #leaveQuiet(state: 'due' | 'removed'): void {
    this.state = state
    this.#follower?.endQuiet()
    this.#follower = undefined
  }

  get lastFetchMs(): number {
    return this.#set.lastFetchMs
  }

  tryComplete(): void {
    if (this.state === 'due') this.#set.parked?.check(this)
  }
}
