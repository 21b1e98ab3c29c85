import { ErrorCode } from '../../../protocol/errors.ts'
import { TimestampType } from '../../../protocol/records/batch.ts'
import { type DecodedRecord, readRecords } from '../../../protocol/records/record.ts'
import { type Client, check } from './client.ts'
import { type FetchedPartition, fetchPartitions } from './fetch.ts'
import { LeaderWatch } from './leader-watch.ts'
import { type IsolationLevel, OFFSET_OF, offsetsAt } from './offsets.ts'
import { isPassing, isPassingForTopic, Retries } from './retry.ts'
import { leaderOf, NO_LEADER, partitionKey, partitionText, positionText } from './topic-partitions.ts'

const LIMITS = { maxWaitMs: 500, maxBytes: 8 * 1024 * 1024, partitionMaxBytes: 1024 * 1024 }
const BEYOND_THE_END =
  'The partition ends before this offset. Probably the broker was reset, the topic was created again, or records were lost in an unclean election. Start reading anew.'

export interface Position {
  readonly topic: string
  readonly partition: number
  leaderId: number
  /** The next offset to read, or OFFSET_OF.EARLIEST or LATEST until a leader has told that offset. */
  offset: number
  /**
   * The offset at which to stop reading, if the `stopsAtEnd` option is set. For example, it may be the partition's end
   * offset at the time reading began.
   */
  readonly end: number
}

export type FetchedRecord = DecodedRecord & {
  readonly isAborted?: true
  /** True if the record's timestamp was set by the broker (LogAppendTime) rather than by the producer. */
  readonly hasAppendTime?: true
}

export interface Fetched {
  readonly position: Position
  /** They can be taken once, and are decoded one by one, so that each object is garbage at once. */
  readonly records: Iterable<FetchedRecord>
  /** The offset at which reading continues after these records. */
  readonly next: number
}

interface ReaderOptions {
  readonly isolationLevel: IsolationLevel
  /**
   * If true, records of aborted transactions are returned too, and are marked as aborted. This needs READ_COMMITTED,
   * since brokers list aborted transactions only at that isolation level.
   */
  readonly keepsAborted?: boolean
  /**
   * If false, record headers are not decoded. This can save much work, since a single record can have millions of
   * headers.
   */
  readonly headers?: boolean
  /** Where reading goes on if a partition ends before its position: OFFSET_OF.EARLIEST or LATEST. By default it fails. */
  readonly resetsTo?: number | undefined
  /** Called with a message for the user if the reader has to move a position. */
  onNote?(text: string): void
}

/**
 * Reads partitions from their leaders, and follows leader changes. While a partition fails, the others are still read.
 * Reading ends with an error once it has failed for the client's time limit.
 */
export class TopicReader {
  positions: readonly Position[]
  readonly #client: Client
  readonly #options: ReaderOptions
  readonly #retries: Retries
  readonly #watch: LeaderWatch
  /** The partition counts of the topics that `followNewPartitions` follows. */
  readonly #counts = new Map<string, number>()
  /** The partitions that the last `read` could not fetch. */
  #failures = new Map<Position, Error>()
  /** The number of the last `read` that has got records of a partition. */
  readonly #servedAt = new WeakMap<Position, number>()
  #reads = 0

  constructor(client: Client, positions: readonly Position[], options: ReaderOptions) {
    this.#client = client
    this.#options = options
    this.positions = positions
    this.#retries = new Retries(client, { passes: isPassingForTopic })
    this.#watch = new LeaderWatch(
      client,
      positions.map(({ topic }) => topic),
    )
  }

  /** Throws if the last `read` could not fetch a partition, so that its silence is not taken for its end. */
  ensureAllRead(): void {
    for (const failure of this.#failures.values()) throw failure
  }

  get isAtEnd(): boolean {
    return this.positions.every(({ offset, end }) => offset >= end)
  }

  /**
   * Fetches from the leaders of the partitions, and waits up to half a second for records. The caller must advance the
   * offsets in `positions` past the returned records. This method changes an offset only if it is not in the log.
   *
   * @param stopsAtEnd if true, nothing from a partition's `end` on is returned. Partitions that have reached it are not
   *   fetched, so that their newer records do not take up room in the response
   */
  async read(stopsAtEnd: boolean): Promise<Fetched[]> {
    const failed = this.#failures
    const [failure] = failed.values()
    if (failure !== undefined) await this.#findLeaders(failure)
    this.#failures = new Map()
    this.#watch.maybeCheck()
    for (const position of this.positions)
      position.leaderId = this.#watch.leaders.leaderIdOf(position) ?? position.leaderId
    const unfinished = this.positions.filter(({ offset, end }) => !stopsAtEnd || offset < end)
    // A response has room for only some partitions, so those that have waited longest come first.
    const servedAt = (position: Position) => this.#servedAt.get(position) ?? -1
    unfinished.sort((one, other) => servedAt(one) - servedAt(other))
    const byLeader = [...Map.groupBy(unfinished, ({ leaderId }) => leaderId).values()]
    // An idle leader must not hold up the backlog of another.
    const isBusy = byLeader.length > 1 && unfinished.some((position) => servedAt(position) === this.#reads)
    const limits = isBusy ? { ...LIMITS, maxWaitMs: 0 } : LIMITS
    this.#reads++
    const fetched = await Promise.all(
      byLeader.map((led) => this.#fetch(led, stopsAtEnd, limits).catch((error) => this.#fail(led, error))),
    )
    if (![...failed.keys()].some((position) => this.#failures.has(position))) this.#retries.progressed()
    return fetched.flat()
  }

  /** Yields the records up to the `end` of each partition, and advances the positions. */
  async *toEnd(): AsyncGenerator<Fetched, void, void> {
    while (!this.isAtEnd)
      for (const fetched of await this.read(true)) {
        yield fetched
        fetched.position.offset = fetched.next
      }
  }

  /** Also reads, from their beginning, the partitions that these topics have got since the reader was created. */
  followNewPartitions(topics: readonly string[]): void {
    for (const topic of topics) {
      const { leaders } = this.#watch
      let partition = this.#counts.get(topic) ?? this.positions.filter((one) => one.topic === topic).length
      for (; leaders.leaderIdOf({ topic, partition }) !== undefined; partition++)
        this.positions = [...this.positions, { topic, partition, leaderId: NO_LEADER, offset: 0, end: 0 }]
      this.#counts.set(topic, partition)
    }
  }

  #fail(positions: readonly Position[], error: Error): Fetched[] {
    if (!isPassingForTopic(error)) throw error
    for (const position of positions) this.#failures.set(position, error)
    return []
  }

  async #findLeaders(failure: Error): Promise<void> {
    await this.#retries.after(failure)
    try {
      await this.#watch.refresh()
    } catch (error) {
      if (!isPassing(error)) throw error
      // The old leader's address may belong to another cluster by now, so nothing is fetched without new metadata.
      return this.#findLeaders(error as Error)
    }
  }

  async #fetch(positions: readonly Position[], stopsAtEnd: boolean, limits: typeof LIMITS): Promise<Fetched[]> {
    const leader = await leaderOf(this.#client, positions[0]!)
    for (const one of positions) if (one.offset < 0) one.offset = await this.#offsetAt(one, one.offset)
    const { isolationLevel } = this.#options
    const { partitions } = await fetchPartitions(leader, positions, { ...limits, isolationLevel })
    const byKey = new Map(positions.map((position) => [partitionKey(position), position]))
    const fetched = partitions.map((answer) => {
      const position = byKey.get(partitionKey(answer))!
      const end = stopsAtEnd ? position.end : Number.POSITIVE_INFINITY
      return this.#fetched(position, answer, end).catch((error) => this.#fail([position], error))
    })
    return (await Promise.all(fetched)).flat()
  }

  async #offsetAt(position: Position, timestamp: number): Promise<number> {
    const found = await offsetsAt(this.#client, [position], timestamp, this.#options.isolationLevel)
    return found.get(partitionKey(position))!.offset
  }

  async #moveIntoLog(position: Position): Promise<void> {
    const { resetsTo, onNote } = this.#options
    const { offset } = position
    const first = await this.#offsetAt(position, OFFSET_OF.EARLIEST)
    if (first > offset) position.offset = first
    else if (resetsTo !== undefined) position.offset = await this.#offsetAt(position, resetsTo)
    else check(ErrorCode.OFFSET_OUT_OF_RANGE, positionText(position), BEYOND_THE_END)
    onNote?.(movedText(position, offset))
  }

  async #fetched(position: Position, answer: FetchedPartition, end: number): Promise<Fetched[]> {
    const { errorCode } = answer
    if (errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) {
      await this.#moveIntoLog(position)
      return []
    }
    if (answer.batches.length > 0) this.#servedAt.set(position, this.#reads)
    check(errorCode, positionText(position))
    const next = answer.batches.reduce((most, { batch }) => Math.max(most, batch.nextOffset), position.offset)
    return [{ position, next: Math.min(next, end), records: decode(answer, position.offset, end, this.#options) }]
  }
}

/** Says why reading goes on at a position, and not at the offset `wanted`. */
export const movedText = (position: Position, wanted: number): string =>
  position.offset > wanted
    ? `${partitionText(position)}: records before offset ${position.offset} were deleted; continuing from there.`
    : `${partitionText(position)} ends before offset ${wanted}; continuing from offset ${position.offset}.`

/** Decodes the fetched records of one partition. Its batches may begin before `from`, and reach past `end`. */
function* decode(
  answer: FetchedPartition,
  from: number,
  end: number,
  { keepsAborted, headers = true }: ReaderOptions,
): Generator<FetchedRecord, void, void> {
  for (const { batch, isAborted } of answer.batches) {
    if (batch.isControl || (isAborted && !keepsAborted)) continue
    const hasAppendTime = batch.timestampType === TimestampType.LOG_APPEND_TIME
    const marks = (isAborted || hasAppendTime) && {
      ...(isAborted && { isAborted }),
      ...(hasAppendTime && { hasAppendTime }),
    }
    for (const record of readRecords(batch, { headers }))
      if (record.offset >= from && record.offset < end) yield marks ? Object.assign(record, marks) : record
  }
}
