import type { ShareFetchResponse } from '../../../protocol/api/78-share-fetch.ts'
import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode, isRetriable } from '../../../protocol/errors.ts'
import { type DecodedRecord, readRecords } from '../../../protocol/records/record.ts'
import { ACKNOWLEDGE_TYPE, SESSION_EPOCH } from '../../../protocol/share/state.ts'
import { uuidFromRandom } from '../../../protocol/wire/uuid.ts'
import { type Client, check, errorText } from './client.ts'
import { ClientError } from './client-error.ts'
import { intactBatches } from './fetch.ts'
import { removeShareMember } from './groups.ts'
import { LeaderWatch } from './leader-watch.ts'
import { checkAll, type Outcome } from './outcomes.ts'
import { errorCodeOf, isPassing, Retries, retrying } from './retry.ts'
import { type LedPartition, leaderOf, partitionText, positionText, type TopicPartition } from './topic-partitions.ts'

const MAX_WAIT_MS = 500
const MAX_RECORDS = 500
const RECORD_LIMIT_MODE = 1
/** How long a member without partitions waits before its next heartbeat. */
const IDLE_MS = 200

type Acquired = ShareFetchResponse['responses'][number]['partitions'][number]

/**
 * A callback that processes the fetched records of one partition, and resolves to the number of records that it has
 * processed. The remaining records are released, so that the share group delivers them again.
 */
type Handle = (records: DecodedRecord[], source: { topic: string; partition: number }) => Promise<number>

/** Errors of share sessions pass too, since each fetch opens a new session. */
const passes = (error: unknown): boolean => isPassing(error) || isRetriable(errorCodeOf(error) ?? ErrorCode.NONE)

/**
 * Consumes records as a member of a share group (KIP-932). Each fetch opens a share session and closes it after the
 * records are handled. Closing the session releases its record locks, so no record stays locked between fetches.
 */
export class ShareConsumer {
  readonly #client: Client
  readonly #identity: { readonly groupId: string; readonly memberId: string }
  readonly #topics: string[]
  readonly #retries: Retries
  readonly #watch: LeaderWatch
  #epoch = 0
  #failure: unknown

  constructor(client: Client, groupId: string, topics: string[]) {
    this.#client = client
    this.#identity = { groupId, memberId: uuidFromRandom(client.system.random.bytes(16)) }
    this.#topics = topics
    this.#retries = new Retries(client, { passes })
    this.#watch = new LeaderWatch(client, topics)
  }

  /** Throws if the last `poll` could not fetch a partition, so that its silence is not taken for its end. */
  ensureAllRead(): void {
    if (this.#failure !== undefined) throw this.#failure
  }

  /**
   * Fetches once from each partition leader. Returns true if there is nothing left to read: all assigned partitions
   * answered, with no records. Returns false while the member has no assignment.
   * @param wanted returns how many records may be fetched now
   */
  async poll(wanted: () => number, handle: Handle): Promise<boolean> {
    if (this.#failure === undefined) this.#retries.progressed()
    else await this.#retries.after(this.#failure)
    this.#failure = undefined
    this.#watch.maybeCheck()
    const byLeader = Map.groupBy(await retrying(this.#client, () => this.#heartbeat()), ({ leaderId }) => leaderId)
    let isDrained = byLeader.size > 0
    if (byLeader.size === 0) await this.#client.pause(IDLE_MS)
    for (const assigned of byLeader.values()) {
      const limits = { maxWaitMs: Math.ceil(MAX_WAIT_MS / byLeader.size), maxRecords: Math.min(wanted(), MAX_RECORDS) }
      try {
        if (!(await this.#fetch(assigned, limits, handle))) isDrained = false
      } catch (error) {
        if (!passes(error)) throw error
        this.#failure = error
      }
    }
    return isDrained && this.#failure === undefined
  }

  async leave(): Promise<void> {
    if (this.#epoch === 0) return
    const { groupId, memberId } = this.#identity
    try {
      await removeShareMember(await this.#client.coordinator(groupId), groupId, memberId)
    } catch (error) {
      // The coordinator removes the member after the session timeout.
      if (!isPassing(error)) throw error
    }
  }

  /** Sends a heartbeat, and returns the partitions that are assigned to this member. */
  async #heartbeat() {
    const { groupId } = this.#identity
    const request = { ...this.#identity, memberEpoch: this.#epoch, subscribedTopicNames: this.#topics }
    const answer = await (await this.#client.coordinator(groupId)).send(API_KEY.SHARE_GROUP_HEARTBEAT, request)
    const { errorCode, errorMessage, assignment } = answer
    const mustRejoin = errorCode === ErrorCode.UNKNOWN_MEMBER_ID || errorCode === ErrorCode.FENCED_MEMBER_EPOCH
    if (!mustRejoin) check(errorCode, `Group ${groupId}`, errorMessage)
    this.#epoch = answer.memberEpoch
    return (await this.#watch.refresh()).flatMap(({ name: topic, topicId, partitions }) => {
      const own = new Set(assignment?.topicPartitions.find((one) => one.topicId === topicId)?.partitions)
      return partitions
        .filter(({ partitionIndex }) => own.has(partitionIndex))
        .map((one) => ({ topic, topicId, partition: one.partitionIndex, leaderId: one.leaderId }))
    })
  }

  /** Fetches from one leader. Returns true if the response had no records. */
  async #fetch(
    assigned: readonly (LedPartition & { topicId: string })[],
    limits: { maxWaitMs: number; maxRecords: number },
    handle: Handle,
  ): Promise<boolean> {
    const about = `Group ${this.#identity.groupId}`
    const leader = await leaderOf(this.#client, assigned[0]!)
    const byTopic = Map.groupBy(assigned, ({ topicId }) => topicId)
    const { errorCode, responses } = await leader.send(API_KEY.SHARE_FETCH, {
      ...{ ...this.#identity, ...limits, shareSessionEpoch: SESSION_EPOCH.OPEN, forgottenTopicsData: [] },
      ...{ minBytes: 1, batchSize: MAX_RECORDS, shareAcquireMode: RECORD_LIMIT_MODE },
      topics: [...byTopic].map(([topicId, partitions]) => ({
        topicId,
        partitions: partitions.map(({ partition }) => ({ partitionIndex: partition, acknowledgementBatches: [] })),
      })),
    })
    check(errorCode, about)
    const topics = []
    const outcomes: Outcome[] = []
    let damaged: string | undefined
    for (const { topicId, partitions } of responses) {
      const { topic } = byTopic.get(topicId)![0]!
      const handled = []
      for (const answer of partitions) {
        const source = { topic, partition: answer.partitionIndex }
        const { acknowledgementBatches, damagedOffset } = await handleAcquired(source, answer, handle)
        handled.push({ ...answer, acknowledgementBatches })
        outcomes.push({ ...answer, about: partitionText(source) })
        if (damagedOffset !== undefined) damaged ??= positionText({ ...source, offset: damagedOffset })
      }
      topics.push({ topicId, partitions: handled })
    }
    await leader.send(API_KEY.SHARE_ACKNOWLEDGE, { ...this.#identity, shareSessionEpoch: SESSION_EPOCH.CLOSE, topics })
    // This error has no code, so that it is not retried: each attempt would count as a delivery, and after a few of them
    // the group would drop the records.
    if (damaged !== undefined) throw new ClientError(errorText(damaged, ErrorCode.CORRUPT_MESSAGE))
    checkAll(outcomes)
    return responses.every(({ partitions }) => partitions.every((one) => one.acquiredRecords.length === 0))
  }
}

/** Hands over the acquired records before any damage. Returns the acknowledgements for those that were processed. */
async function handleAcquired(source: TopicPartition, answer: Acquired, handle: Handle) {
  const ranges = answer.acquiredRecords
  const { intact, isDamaged } = intactBatches(answer.records)
  const damagedOffset = isDamaged ? (intact.at(-1)?.nextOffset ?? ranges[0]?.firstOffset) : undefined
  const records = intact
    .flatMap((batch) => (batch.isControl ? [] : [...readRecords(batch)]))
    .filter(({ offset }) => ranges.some(({ firstOffset, lastOffset }) => firstOffset <= offset && offset <= lastOffset))
  const done = await handle(records, source)
  const end = records[done]?.offset ?? damagedOffset ?? Number.POSITIVE_INFINITY
  const acknowledgementBatches = ranges
    .filter(({ firstOffset }) => firstOffset < end)
    .map(({ firstOffset, lastOffset }) => ({
      firstOffset,
      lastOffset: Math.min(lastOffset, end - 1),
      acknowledgeTypes: [ACKNOWLEDGE_TYPE.ACCEPT],
    }))
  return { acknowledgementBatches, damagedOffset }
}
