import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { assert } from '../../base/assert.ts'
import { bytesOf } from '../../base/chunks.ts'
import { giveBack } from '../../base/slabs.ts'
import type { Partition } from '../partition.ts'
import { takeStart } from '../repair/lost-start.ts'
import type { ReplicaManager } from '../replica-manager.ts'
import type { FetchPartitionResult, FetchRequest } from '../types.ts'
import type { FetchEntry } from './fetch-entry.ts'
import { RATION_WAIT_MS } from './fetch-memory.ts'
import { consumerRack, isFollower, isKnown, type ReadOutcome, readAll } from './fetch-read.ts'
import type { FetchSet } from './fetch-set.ts'
import { park } from './parked-fetch.ts'
import { followersInRack } from './preferred-replica.ts'

/**
 * Reads from partitions on this broker, in the order of the set. Resolves as soon as `minBytes` of records are
 * available, or a partition has an error or a diverging epoch. At the latest, it resolves after `maxWaitMs`. In a fetch
 * session, a partition with nothing new has no result. The records share memory with the log: do not write to them.
 */
export function fetch(manager: ReplicaManager, asked: FetchRequest, set: FetchSet): Promise<FetchPartitionResult[]> {
  const maxBytes = Math.min(asked.maxBytes, manager.config['fetch.max.bytes'])
  const minBytes = Math.min(asked.minBytes, maxBytes)
  const isWithin = maxBytes === asked.maxBytes && minBytes === asked.minBytes
  return new FetchOperation(manager, isWithin ? asked : { ...asked, maxBytes, minBytes }, set).run()
}

class FetchOperation {
  readonly #manager: ReplicaManager
  readonly #request: FetchRequest
  readonly #set: FetchSet
  readonly #rackId: string
  #number = 0

  constructor(manager: ReplicaManager, request: FetchRequest, set: FetchSet) {
    this.#manager = manager
    this.#request = request
    this.#set = set
    this.#rackId = consumerRack(manager, request)
  }

  async run(): Promise<FetchPartitionResult[]> {
    const manager = this.#manager
    const set = this.#set
    manager.clientTraffic.fetchRequests += set.allowed
    // This comes first, since a Fetch with other premises says nothing about the quiet partitions of a follower.
    this.#checkPremises()
    this.#number = set.beginFetch(manager.clock.monotonicMs())
    try {
      const due = set.due()
      const read = readAll(manager, this.#request, due, (place, partition) => this.#accepted(due[place]!, partition))
      const first = read instanceof Promise ? await read : read
      const results = this.#mustWait(first) ? await this.#waitAndRead(due, first) : first.results
      this.#count(results)
      return results
    } finally {
      set.endFetch()
    }
  }

  #checkPremises(): void {
    const { replicaId, replicaEpoch, apiVersion } = this.#request
    const { brokers } = this.#manager.image.cluster
    const hasSteppedBack = this.#manager.hasSteppedBack(replicaId)
    this.#set.assume([replicaId, replicaEpoch, apiVersion, hasSteppedBack, this.#rackId, brokers])
  }

  /** Whether a later Fetch of the session has arrived. This one is then answered with an error. */
  get #isOutdated(): boolean {
    return this.#number !== this.#set.begun
  }

  /** Called in the first pass, for each partition whose fetch offset is valid. */
  #accepted(entry: FetchEntry, partition: Partition): void {
    const { replicaId } = this.#request
    const hasAdvanced = isFollower(this.#request) && this.#updateFollower(entry, partition)
    if (this.#isOutdated || entry.state !== 'due') return
    entry.watch(partition)
    if (hasAdvanced || !this.#isQuiet(entry, partition)) return
    entry.makeQuiet(isFollower(this.#request) ? partition.leaderState?.remote(replicaId) : undefined)
  }

  /**
   * Returns whether only a change of the partition can give the entry something new. Records that are held back, as by
   * a size limit, a throttle or an open transaction, keep it due. So does a follower that has yet to join the ISR, or
   * that a consumer may be sent to.
   */
  #isQuiet(entry: FetchEntry, partition: Partition): boolean {
    const request = this.#request
    if (request.isRepair || (this.#set.isIncremental && !isKnown(entry, partition))) return false
    if (isFollower(request)) {
      if (entry.fetchOffset !== partition.log.logEndOffset) return false
      return partition.isr.includes(request.replicaId) || partition.leaderState!.keepsOut(request.replicaId)
    }
    if (entry.fetchOffset < (partition.stableOffsets ?? partition).highWatermark) return false
    return this.#rackId === '' || followersInRack(partition, this.#rackId, this.#manager.image).length === 0
  }

  /** Notes the follower's progress. Returns whether that has moved the high watermark or the log start. */
  #updateFollower({ fetchOffset, logStartOffset }: FetchEntry, partition: Partition): boolean {
    const manager = this.#manager
    const { replicaId, replicaEpoch = -1 } = this.#request
    const { leaderState } = partition
    assert(leaderState !== undefined, 'a follower can only fetch from the leader')
    const moved = leaderState.updateFollower(replicaId, {
      fetchOffset,
      logStartOffset,
      brokerEpoch: replicaEpoch,
      nowMs: manager.clock.monotonicMs(),
      leaderEndOffset: partition.log.logEndOffset,
    })
    const hasLostStart = logStartOffset > partition.log.logStartOffset && takeStart(partition, logStartOffset)
    // The ISR expansion is proposed before the high watermark is advanced, because the high watermark must wait for a
    // follower that is being added to the ISR.
    manager.isr?.maybeExpand(partition, replicaId)
    const hasAdvanced = (moved && leaderState.advanceHighWatermark()) || hasLostStart
    if (hasAdvanced) manager.changed(partition)
    else manager.deletions.check(partition)
    return hasAdvanced
  }

  #mustWait({ bytes, isUrgent, unknown }: ReadOutcome): boolean {
    const { maxWaitMs, minBytes } = this.#request
    const hasPartitions = this.#set.allowed > (unknown?.size ?? 0)
    return maxWaitMs > 0 && hasPartitions && bytes < minBytes && !isUrgent && !this.#isOutdated
  }

  #waitAndRead(entries: readonly FetchEntry[], first: ReadOutcome): Promise<FetchPartitionResult[]> {
    for (const { records } of first.results) giveBack(records)
    const { consumer, maxWaitMs } = this.#request
    return new Promise((resolve) => {
      const read = () => resolve(this.#readAgain(entries, first))
      const complete = () => (consumer?.resume ? consumer.resume(API_KEY.FETCH, read) : read())
      if (first.isRationed) this.#manager.fetches.hold(complete, Math.min(maxWaitMs, RATION_WAIT_MS))
      else park(this.#manager, this.#request, this.#set, first, complete)
    })
  }

  #readAgain(
    entries: readonly FetchEntry[],
    first: ReadOutcome,
  ): FetchPartitionResult[] | Promise<FetchPartitionResult[]> {
    if (this.#isOutdated) return []
    this.#checkPremises()
    const due = this.#set.due()
    const answer = ({ results }: ReadOutcome): FetchPartitionResult[] => {
      if (this.#set.isIncremental) return results
      // A full response has all partitions. For the quiet ones, the first result still holds.
      let next = 0
      return first.results.map((result, place) => (entries[place] === due[next] ? results[next++]! : result))
    }
    const read = readAll(this.#manager, this.#request, due)
    return read instanceof Promise ? read.then(answer) : answer(read)
  }

  #count(results: readonly FetchPartitionResult[]): void {
    const { traffic, clientTraffic } = this.#manager
    for (const result of results) {
      const { errorCode, topic, records } = result
      if (errorCode !== ErrorCode.NONE) clientTraffic.failedFetchRequests += 1
      const isCounted = errorCode === ErrorCode.NONE && records.length === 0 && clientTraffic.answeredEmpty(topic)
      if (isCounted) continue
      const partition = this.#manager.find(result)
      if (typeof partition === 'number') continue
      clientTraffic.answered(partition.topic, errorCode)
      if (records.length === 0) continue
      const bytes = bytesOf(records)
      if (isFollower(this.#request)) traffic.sent(partition, this.#request.replicaId, bytes)
      else clientTraffic.fetched(partition.topic, bytes)
    }
  }
}
