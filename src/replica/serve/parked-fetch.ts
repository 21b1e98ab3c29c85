import { ErrorCode } from '../../../protocol/errors.ts'
import type { Offset } from '../../base/brand.ts'
import { giveBack } from '../../base/slabs.ts'
import type { Partition } from '../partition.ts'
import type { ReplicaManager } from '../replica-manager.ts'
import type { FetchPartition, FetchRequest } from '../types.ts'
import type { FetchEntry } from './fetch-entry.ts'
import { divergence, isThrottled, leaderOnly, type ReadOutcome, readBound } from './fetch-read.ts'
import type { FetchSet } from './fetch-set.ts'

/**
 * Lets a Fetch wait for more records. Calls `complete` once, when min_bytes are available, a partition has an error or
 * the time is over.
 */
export function park(
  manager: ReplicaManager,
  request: FetchRequest,
  set: FetchSet,
  { fromDisk, unknown }: ReadOutcome,
  complete: () => void,
): void {
  const arrivals = new Arrivals(manager, request, fromDisk)
  if (set.unsettled().some((entry) => entry.state === 'due' && !unknown?.has(entry) && arrivals.isEnough(entry))) {
    complete()
    return
  }
  // The session has moved on, so an earlier Fetch that still waits can only get an error.
  set.parked?.end()
  set.parked = { check: (entry) => arrivals.isEnough(entry) && end(), end: () => end() }
  const expire = (): void => {
    set.parked = undefined
    complete()
  }
  const end = manager.fetches.hold(expire, request.maxWaitMs)
  request.onParked?.(end)
}

/** Counts the bytes that become available to a waiting Fetch. */
class Arrivals {
  readonly #manager: ReplicaManager
  readonly #request: FetchRequest
  readonly #fromDisk: ReadOutcome['fromDisk']
  /** How many bytes each partition has contributed to min_bytes, and up to which offset they have been counted. */
  #counted: Map<FetchPartition, Counted> | undefined
  #bytes = 0

  constructor(manager: ReplicaManager, request: FetchRequest, fromDisk: ReadOutcome['fromDisk']) {
    this.#manager = manager
    this.#request = request
    this.#fromDisk = fromDisk
  }

  /**
   * Checks whether one partition gives a reason to answer the waiting fetch now, such as an error or enough new data to
   * reach min_bytes.
   */
  isEnough(asked: FetchEntry): boolean {
    const partition = asked.watched
    // A later Fetch of the session has added the partition.
    if (partition === undefined) return true
    const { log } = partition
    if (partition.check(asked.currentLeaderEpoch, leaderOnly(this.#request)) !== ErrorCode.NONE) return true
    if (divergence(partition, asked) !== undefined) return true
    if (asked.fetchOffset > log.logEndOffset || asked.fetchOffset < log.logStartOffset) return true
    if (isThrottled(this.#manager, partition, this.#request)) return false
    const bound = readBound(partition, this.#request)
    const counted = this.#counted?.get(asked) ?? { bytes: 0, upTo: asked.fetchOffset }
    if (bound <= counted.upTo || asked.partitionMaxBytes <= counted.bytes) return false
    // Respond now if min_bytes is so small that a single record is enough. Also respond if the fetch offset is in an
    // older segment. A read never spans two segments, so in that case waiting would not add records.
    if (this.#request.minBytes <= 1 || log.isInOlderSegment(asked.fetchOffset, bound)) return true
    this.#counted ??= new Map()
    this.#counted.set(asked, counted)
    return this.#count(asked, partition, counted, bound)
  }

  #count(asked: FetchEntry, { log }: Partition, counted: Counted, upTo: Offset): boolean {
    const known = this.#fromDisk?.get(asked)
    if (known !== undefined && counted.upTo < known.upTo)
      return this.#add(counted, known.bytes, known.upTo) || this.isEnough(asked)
    const maxBytes = asked.partitionMaxBytes - counted.bytes
    // Measure the new records, to see whether the waiting fetch has reached min_bytes.
    const slice = log.read({ offset: counted.upTo, maxBytes, upTo, minOneBatch: false })
    // `log.read` returns a promise when it has to go to disk. Waiting for disk reads just to check min_bytes is too
    // costly, so answer the fetch now.
    if (slice instanceof Promise) {
      slice.then(({ records }) => giveBack(records)).catch(() => {})
      return true
    }
    giveBack(slice.records)
    return this.#add(counted, slice.bytes, upTo)
  }

  #add(counted: Counted, bytes: number, upTo: Offset): boolean {
    counted.bytes += bytes
    counted.upTo = upTo
    this.#bytes += bytes
    return this.#bytes >= this.#request.minBytes
  }
}

interface Counted {
  bytes: number
  upTo: Offset
}
