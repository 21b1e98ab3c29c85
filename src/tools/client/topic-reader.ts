import { API_KEY, type ApiOf } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { AbortedTransactions } from '../../../protocol/records/aborted-transactions.ts'
import { batches, TimestampType } from '../../../protocol/records/batch.ts'
import { type DecodedRecord, readRecords } from '../../../protocol/records/record.ts'
import { groupBy } from '../../base/group-by.ts'
import { PeerError } from '../../net/peer.ts'
import { type Client, check, errorText } from './client.ts'
import { ClientError } from './client-error.ts'
import { type IsolationLevel, OFFSET_OF, offsetsAt } from './offsets.ts'
import { ledPartitions, NO_LEADER, nestedInTopics, partitionKey, partitionText } from './topic-partitions.ts'

const MAX_WAIT_MS = 500
const MAX_BYTES = 32 * 1024 * 1024
const PARTITION_MAX_BYTES = 1024 * 1024
const RETRY_MS = 200
/** The version of Fetch to send. This version identifies topics by name, so no topic ids are needed. */
const FETCH_VERSION = 11

/** The error codes which mean that the partition's leader has changed, or is about to change. */
export const LEADER_CHANGED: ReadonlySet<number> = new Set([
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.LEADER_NOT_AVAILABLE,
  ErrorCode.FENCED_LEADER_EPOCH,
  ErrorCode.UNKNOWN_LEADER_EPOCH,
  ErrorCode.KAFKA_STORAGE_ERROR,
])

export interface Position {
  readonly topic: string
  readonly partition: number
  leaderId: number
  /** The next offset to read. */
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
  readonly records: readonly FetchedRecord[]
  /** The offset after the last fetched batch. Reading continues at this offset. */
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
  /** Called with a message for the user if records were deleted before the reader could fetch them. */
  onNote?(text: string): void
}

type Answer = ApiOf<typeof API_KEY.FETCH>['response']['T']['responses'][number]['partitions'][number]

/** Reads partitions from their leaders, and follows leader changes. */
export class TopicReader {
  readonly positions: readonly Position[]
  readonly #client: Client
  readonly #options: ReaderOptions
  /**
   * This field is set while a partition has no known leader. It holds the error that caused this state, and the
   * deadline after which reading fails.
   */
  #lost: { readonly error: Error; readonly deadline: number } | undefined

  constructor(client: Client, positions: readonly Position[], options: ReaderOptions) {
    this.#client = client
    this.#options = options
    this.positions = positions
  }

  get isAtEnd(): boolean {
    return this.positions.every(({ offset, end }) => offset >= end)
  }

  /**
   * Fetches from the leaders of the partitions, and waits up to half a second for records. The caller must advance the
   * offsets in `positions` past the returned records. This method changes an offset only to skip deleted records.
   *
   * @param stopsAtEnd if true, partitions that have reached their `end` are not fetched, so that their newer records
   *   do not take up room in the response
   */
  async read(stopsAtEnd: boolean): Promise<Fetched[]> {
    if (this.#lost !== undefined) await this.#findLeaders(this.#lost)
    const unfinished = this.positions.filter(({ offset, end }) => !stopsAtEnd || offset < end)
    const byLeader = groupBy(unfinished, ({ leaderId }) => leaderId)
    const [leaderless] = byLeader.get(NO_LEADER) ?? []
    if (leaderless) this.#lose(new ClientError(errorText(partitionText(leaderless), ErrorCode.LEADER_NOT_AVAILABLE)))
    byLeader.delete(NO_LEADER)
    const fetched = await Promise.all([...byLeader].map(([leaderId, positions]) => this.#fetch(leaderId, positions)))
    return fetched.flat()
  }

  #lose(error: Error): void {
    this.#lost ??= { error, deadline: this.#client.system.clock.monotonicMs() + this.#client.timeoutMs }
  }

  async #findLeaders({ error, deadline }: { error: Error; deadline: number }): Promise<void> {
    await this.#client.pause(RETRY_MS)
    const names = [...new Set(this.positions.map(({ topic }) => topic))]
    const topics = await this.#client.topics(names).catch(() => Promise.reject(error))
    const leaders = new Map(ledPartitions(topics).map((one) => [partitionKey(one), one.leaderId]))
    for (const position of this.positions) position.leaderId = leaders.get(partitionKey(position)) ?? NO_LEADER
    if (this.positions.every(({ leaderId }) => leaderId !== NO_LEADER)) this.#lost = undefined
    else if (this.#client.system.clock.monotonicMs() >= deadline) throw error
  }

  async #fetch(leaderId: number, positions: readonly Position[]): Promise<Fetched[]> {
    const topics = nestedInTopics(positions, ({ partition, offset }) => ({
      partition,
      fetchOffset: offset,
      partitionMaxBytes: PARTITION_MAX_BYTES,
    }))
    const request = {
      maxWaitMs: MAX_WAIT_MS,
      minBytes: 1,
      maxBytes: MAX_BYTES,
      isolationLevel: this.#options.isolationLevel,
      topics: topics.map(({ name, partitions }) => ({ topic: name, partitions })),
      forgottenTopicsData: [],
    }
    try {
      const leader = await this.#client.broker(leaderId)
      const { responses } = await leader.send(API_KEY.FETCH, request, { version: FETCH_VERSION })
      const byKey = new Map(positions.map((position) => [partitionKey(position), position]))
      const fetched = responses.flatMap(({ topic, partitions }) =>
        partitions.map((answer) =>
          this.#fetched(byKey.get(partitionKey({ topic, partition: answer.partitionIndex }))!, answer),
        ),
      )
      return (await Promise.all(fetched)).flat()
    } catch (error) {
      if (!(error instanceof PeerError)) throw error
      this.#lose(error)
      return []
    }
  }

  async #fetched(position: Position, answer: Answer): Promise<Fetched[]> {
    const { errorCode } = answer
    const where = partitionText(position)
    if (LEADER_CHANGED.has(errorCode)) {
      this.#lose(new ClientError(errorText(where, errorCode)))
      return []
    }
    if (errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) {
      const first = await offsetsAt(this.#client, [position], OFFSET_OF.EARLIEST)
      const [start] = [...first.values()]
      if (start !== undefined && start.offset > position.offset) {
        this.#options.onNote?.(`${where}: records before offset ${start.offset} were deleted; continuing from there.`)
        position.offset = start.offset
        return []
      }
    }
    check(errorCode, where)
    return [{ position, ...decode(answer, position.offset, this.#options) }]
  }
}

/**
 * Decodes the fetched records of one partition. Records below `offset`, which the first batch may contain, are left
 * out.
 */
function decode(
  answer: Answer,
  offset: number,
  { keepsAborted, headers = true }: ReaderOptions,
): { records: FetchedRecord[]; next: number } {
  const records: FetchedRecord[] = []
  let next = offset
  const aborted = new AbortedTransactions(answer.abortedTransactions ?? [])
  for (const batch of batches(answer.records ?? Buffer.alloc(0))) {
    next = Math.max(next, batch.nextOffset)
    const isAborted = aborted.has(batch)
    if (batch.isControl || (isAborted && !keepsAborted)) continue
    const hasAppendTime = batch.timestampType === TimestampType.LOG_APPEND_TIME
    const marks = { ...(isAborted && { isAborted }), ...(hasAppendTime && { hasAppendTime }) }
    for (const record of readRecords(batch, { headers }))
      if (record.offset >= offset) records.push(Object.assign(record, marks))
  }
  return { records, next }
}
