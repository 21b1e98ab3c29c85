import { ErrorCode } from '../../../protocol/errors.ts'
import type { Offset } from '../../base/brand.ts'
import { bytesOf } from '../../base/chunks.ts'
import { giveBack } from '../../base/slabs.ts'
import type { Partition } from '../partition.ts'
import type { ReplicaManager } from '../replica-manager.ts'
import type { FetchPartition, FetchPartitionResult, FetchRequest } from '../types.ts'
import { divergence, isFollower, isThrottled, leaderOnly, type ReadOutcome, readAll, readBound } from './fetch-read.ts'
import type { DelayedOperation } from './purgatory.ts'

/**
 * Reads from partitions on this broker, in the given order. Resolves as soon as `minBytes` of records are available, or
 * a partition has an error or a diverging epoch. At the latest, it resolves after `maxWaitMs`. Results are in the order
 * of `partitions`. In a fetch session, a partition with nothing new has no result. The records share memory with the
 * log: do not write to them.
 */
export function fetch(
  manager: ReplicaManager,
  asked: FetchRequest,
  partitions: readonly FetchPartition[],
): Promise<FetchPartitionResult[]> {
  const maxBytes = Math.min(asked.maxBytes, manager.config['fetch.max.bytes'])
  const request = { ...asked, maxBytes, minBytes: Math.min(asked.minBytes, maxBytes) }
  manager.clientTraffic.fetchRequests += partitions.length
  const outcome = readAll(manager, request, partitions, true)
  const answered =
    outcome instanceof Promise
      ? outcome.then((read) => answerOrPark(manager, request, partitions, read))
      : answerOrPark(manager, request, partitions, outcome)
  return answered.then((results) => counted(manager, request, results))
}

function counted(
  manager: ReplicaManager,
  request: FetchRequest,
  results: FetchPartitionResult[],
): FetchPartitionResult[] {
  const { traffic, clientTraffic } = manager
  for (const result of results) {
    if (result.errorCode !== ErrorCode.NONE) clientTraffic.failedFetchRequests += 1
    const partition = manager.find(result)
    if (typeof partition === 'number') continue
    clientTraffic.answered(partition.topic, result.errorCode)
    if (result.records.length === 0) continue
    const bytes = bytesOf(result.records)
    if (isFollower(request)) traffic.sent(partition, request.replicaId, bytes)
    else clientTraffic.fetched(partition.topic, bytes)
  }
  return results
}

function answerOrPark(
  manager: ReplicaManager,
  request: FetchRequest,
  partitions: readonly FetchPartition[],
  outcome: ReadOutcome,
): Promise<FetchPartitionResult[]> {
  const { results, bytes, isUrgent } = outcome
  if (request.maxWaitMs <= 0 || partitions.length === 0 || bytes >= request.minBytes || isUrgent) {
    return Promise.resolve(results)
  }
  for (const { records } of results) giveBack(records)
  return new Promise((resolve) => {
    const parked = new ParkedFetch(manager, request, partitions, outcome, resolve)
    if (parked.tryCompleteAll()) return
    const end = manager.fetches.park(parked, parked.watched(), request.maxWaitMs)
    request.onParked?.(end)
  })
}

/**
 * A Fetch request that is waiting for more records. This class counts the bytes that arrive, and reads the partitions
 * again once enough bytes are available.
 */
class ParkedFetch implements DelayedOperation<Partition> {
  readonly #manager: ReplicaManager
  readonly #request: FetchRequest
  readonly #asked: readonly FetchPartition[]
  readonly #partitions: readonly Partition[]
  readonly #resolve: (results: FetchPartitionResult[] | Promise<FetchPartitionResult[]>) => void
  /**
   * How many bytes each partition has contributed to min_bytes so far. The entries are in the same order as the
   * partitions in the request.
   */
  readonly #counted: number[]
  /** For each partition of the request, the offset up to which its records have been counted towards min_bytes. */
  readonly #countedTo: Offset[]
  #bytes = 0
  readonly #fromDisk: ReadOutcome['fromDisk']

  constructor(
    manager: ReplicaManager,
    request: FetchRequest,
    asked: readonly FetchPartition[],
    outcome: ReadOutcome,
    resolve: (results: FetchPartitionResult[] | Promise<FetchPartitionResult[]>) => void,
  ) {
    this.#manager = manager
    this.#request = request
    this.#asked = asked
    // The cast is safe: a fetch that names an unknown partition is answered at once with an error, and never gets here.
    this.#partitions = outcome.partitions as Partition[]
    this.#resolve = resolve
    this.#fromDisk = outcome.fromDisk
    this.#counted = asked.map(() => 0)
    this.#countedTo = asked.map(({ fetchOffset }) => fetchOffset)
  }

  watched(): Partition[] {
    return [...new Set(this.#partitions)]
  }

  tryCompleteAll(): boolean {
    for (let place = 0; place < this.#asked.length; place++) if (this.#isEnough(place)) return this.#complete()
    return false
  }

  tryComplete(changed: Partition): boolean {
    let place = this.#partitions.indexOf(changed)
    for (; place >= 0; place = this.#partitions.indexOf(changed, place + 1)) {
      if (this.#isEnough(place)) return this.#complete()
    }
    return false
  }

  expire(): void {
    this.#complete()
  }

  #complete(): true {
    const outcome = readAll(this.#manager, this.#request, this.#asked, false)
    this.#resolve(outcome instanceof Promise ? outcome.then(({ results }) => results) : outcome.results)
    return true
  }

  /**
   * Checks whether one partition gives a reason to answer the waiting fetch now, such as an error or enough new data to
   * reach min_bytes. `place` is the partition's index in the request.
   */
  #isEnough(place: number): boolean {
    const partition = this.#partitions[place]!
    const asked = this.#asked[place]!
    const { log } = partition
    if (partition.check(asked.currentLeaderEpoch, leaderOnly(this.#request)) !== ErrorCode.NONE) return true
    if (divergence(partition, asked) !== undefined) return true
    if (asked.fetchOffset > log.logEndOffset || asked.fetchOffset < log.logStartOffset) return true
    if (isThrottled(this.#manager, partition, this.#request)) return false
    const bound = readBound(partition, this.#request)
    if (bound <= this.#countedTo[place]! || asked.partitionMaxBytes <= this.#counted[place]!) return false
    // Respond now if min_bytes is so small that a single record is enough. Also respond if the fetch offset is in an
    // older segment. A read never spans two segments, so in that case waiting would not add records.
    if (this.#request.minBytes <= 1 || log.isInOlderSegment(asked.fetchOffset, bound)) return true
    return this.#count(place, partition, bound)
  }

  #count(place: number, partition: Partition, upTo: Offset): boolean {
    const known = this.#fromDisk?.get(this.#asked[place]!)
    if (known !== undefined && this.#countedTo[place]! < known.upTo)
      return this.#add(place, known.bytes, known.upTo) || this.#isEnough(place)
    const room = this.#asked[place]!.partitionMaxBytes - this.#counted[place]!
    // Measure the new records, to see whether the waiting fetch has reached min_bytes.
    const slice = partition.log.read({
      offset: this.#countedTo[place]!,
      maxBytes: room,
      upTo,
      minOneBatch: false,
    })
    // `log.read` returns a promise when it has to go to disk. Waiting for disk reads just to check min_bytes is too
    // costly, so answer the fetch now.
    if (slice instanceof Promise) {
      slice.catch(() => {})
      return true
    }
    giveBack(slice.records)
    return this.#add(place, slice.bytes, upTo)
  }

  #add(place: number, bytes: number, upTo: Offset): boolean {
    this.#counted[place] = this.#counted[place]! + bytes
    this.#countedTo[place] = upTo
    this.#bytes += bytes
    return this.#bytes >= this.#request.minBytes
  }
}
