import type { ShareFetchResponse } from '../../../protocol/api/78-share-fetch.ts'
import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode, isRetriable } from '../../../protocol/errors.ts'
import { batches } from '../../../protocol/records/batch.ts'
import { type DecodedRecord, readRecords } from '../../../protocol/records/record.ts'
import { ACKNOWLEDGE_TYPE, SESSION_EPOCH } from '../../../protocol/share/state.ts'
import { uuidFromRandom } from '../../../protocol/wire/uuid.ts'
import { groupBy } from '../../base/group-by.ts'
import { PeerError } from '../../net/peer.ts'
import { type Client, check } from './client.ts'
import { removeShareMember } from './groups.ts'
import { NO_LEADER } from './topic-partitions.ts'

const MAX_WAIT_MS = 500
const MAX_RECORDS = 500
const RECORD_LIMIT_MODE = 1
const RETRY_MS = 200

type Acquired = ShareFetchResponse['responses'][number]['partitions'][number]

/**
 * A callback that processes the fetched records of one partition, and resolves to the number of records that it has
 * processed. The remaining records are released, so that the share group delivers them again.
 */
type Handle = (records: DecodedRecord[], source: { topic: string; partition: number }) => Promise<number>

/**
 * Consumes records as a member of a share group (KIP-932). Each fetch opens a share session and closes it after the
 * records are handled. Closing the session releases its record locks, so no record stays locked between fetches.
 */
export class ShareConsumer {
  readonly #client: Client
  readonly #identity: { readonly groupId: string; readonly memberId: string }
  readonly #topics: string[]
  #epoch = 0

  constructor(client: Client, groupId: string, topics: string[]) {
    this.#client = client
    this.#identity = { groupId, memberId: uuidFromRandom(client.system.random.bytes(16)) }
    this.#topics = topics
  }

  /**
   * Fetches once from each partition leader. Returns true if there is nothing left to read: all assigned partitions
   * answered, with no records. Returns false while the member has no assignment.
   * @param wanted returns how many records may be fetched now
   */
  async poll(wanted: () => number, handle: Handle): Promise<boolean> {
    try {
      const byLeader = groupBy(await this.#heartbeat(), ({ leaderId }) => leaderId)
      let isDrained = byLeader.size > 0 && !byLeader.delete(NO_LEADER)
      if (byLeader.size === 0) await this.#client.pause(RETRY_MS)
      for (const [leaderId, assigned] of byLeader) {
        const limits = {
          maxWaitMs: Math.ceil(MAX_WAIT_MS / byLeader.size),
          maxRecords: Math.min(wanted(), MAX_RECORDS),
        }
        if (!(await this.#fetch(leaderId, assigned, limits, handle))) isDrained = false
      }
      return isDrained
    } catch (error) {
      if (!(error instanceof PeerError)) throw error
      await this.#client.pause(RETRY_MS)
      return false
    }
  }

  async leave(): Promise<void> {
    if (this.#epoch === 0) return
    const { groupId, memberId } = this.#identity
    await removeShareMember(await this.#client.coordinator(groupId), groupId, memberId)
  }

  /** Sends a heartbeat, and returns the partitions that are assigned to this member. */
  async #heartbeat() {
    const { groupId } = this.#identity
    const request = { ...this.#identity, memberEpoch: this.#epoch, subscribedTopicNames: this.#topics }
    const answer = await (await this.#client.coordinator(groupId)).send(API_KEY.SHARE_GROUP_HEARTBEAT, request)
    const { errorCode, errorMessage, assignment } = answer
    const mustRejoin = errorCode === ErrorCode.UNKNOWN_MEMBER_ID || errorCode === ErrorCode.FENCED_MEMBER_EPOCH
    if (!mustRejoin && !isRetriable(errorCode)) check(errorCode, `Group ${groupId}`, errorMessage)
    this.#epoch = answer.memberEpoch
    return (await this.#client.topics(this.#topics)).flatMap(({ name: topic, topicId, partitions }) => {
      const own = new Set(assignment?.topicPartitions.find((one) => one.topicId === topicId)?.partitions)
      return partitions
        .filter(({ partitionIndex }) => own.has(partitionIndex))
        .map((one) => ({ topic, topicId, ...one }))
    })
  }

  /** Fetches from one leader. Returns true if the response had neither records nor errors. */
  async #fetch(
    leaderId: number,
    assigned: readonly { topic: string; topicId: string; partitionIndex: number }[],
    limits: { maxWaitMs: number; maxRecords: number },
    handle: Handle,
  ): Promise<boolean> {
    const about = `Group ${this.#identity.groupId}`
    const leader = await this.#client.broker(leaderId)
    const byTopic = groupBy(assigned, ({ topicId }) => topicId)
    const { errorCode, responses } = await leader.send(API_KEY.SHARE_FETCH, {
      ...{ ...this.#identity, ...limits, shareSessionEpoch: SESSION_EPOCH.OPEN, forgottenTopicsData: [] },
      ...{ minBytes: 1, batchSize: MAX_RECORDS, shareAcquireMode: RECORD_LIMIT_MODE },
      topics: [...byTopic].map(([topicId, partitions]) => ({
        topicId,
        partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, acknowledgementBatches: [] })),
      })),
    })
    check(errorCode, about)
    const topics = []
    for (const { topicId, partitions } of responses) {
      const { topic } = byTopic.get(topicId)![0]!
      const handled = []
      for (const answer of partitions) {
        if (!isRetriable(answer.errorCode)) check(answer.errorCode, `${about}, topic ${topic}`)
        handled.push({ ...answer, acknowledgementBatches: await acknowledgementsOf(topic, answer, handle) })
      }
      topics.push({ topicId, partitions: handled })
    }
    await leader.send(API_KEY.SHARE_ACKNOWLEDGE, { ...this.#identity, shareSessionEpoch: SESSION_EPOCH.CLOSE, topics })
    return responses.every(({ partitions }) =>
      partitions.every((one) => !one.errorCode && one.acquiredRecords.length === 0),
    )
  }
}

async function acknowledgementsOf(topic: string, answer: Acquired, handle: Handle) {
  const ranges = answer.acquiredRecords
  const records = [...batches(answer.records)]
    .flatMap((batch) => (batch.isControl ? [] : [...readRecords(batch)]))
    .filter(({ offset }) => ranges.some(({ firstOffset, lastOffset }) => firstOffset <= offset && offset <= lastOffset))
  const done = await handle(records, { topic, partition: answer.partitionIndex })
  const end = records[done]?.offset ?? Number.POSITIVE_INFINITY
  return ranges
    .filter(({ firstOffset }) => firstOffset < end)
    .map(({ firstOffset, lastOffset }) => ({
      firstOffset,
      lastOffset: Math.min(lastOffset, end - 1),
      acknowledgeTypes: [ACKNOWLEDGE_TYPE.ACCEPT],
    }))
}
