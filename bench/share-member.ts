import { API_KEY } from '../protocol/api/index.ts'
import { errorName } from '../protocol/errors.ts'
import { buildBatch } from '../protocol/records/build.ts'
import { Connection } from './connection.ts'

export const SHARE_TOPIC = 'jobs'
const IDENTITY = { groupId: 'workers', memberId: 'member' }
const GROUP_RESOURCE = 32

/** A share group member that has locked all records in partition 0 of SHARE_TOPIC. */
export class ShareMember {
  readonly connection: Connection
  #topicId = ''
  #sessionEpoch = 0

  private constructor(connection: Connection) {
    this.connection = connection
  }

  /**
   * Writes one batch of `count` empty records. Returns a share group member that has fetched this batch and therefore
   * holds the locks on the records.
   */
  static async holding(address: string, count: number): Promise<ShareMember> {
    const member = new ShareMember(await Connection.open(address))
    await member.#write(count)
    await member.#join()
    await member.#fetch(count)
    return member
  }

  /**
   * Acknowledges consecutive offsets from `firstOffset` on, one for each entry of `acknowledgeTypes`. Returns the name
   * and the message of the response's error.
   */
  async acknowledge(firstOffset: number, acknowledgeTypes: number[]): Promise<string> {
    const batch = { firstOffset, lastOffset: firstOffset + acknowledgeTypes.length - 1, acknowledgeTypes }
    const response = await this.connection.call(API_KEY.SHARE_ACKNOWLEDGE, 2, this.#request([batch]))
    const { errorCode, errorMessage } = response.responses[0]?.partitions[0] ?? response
    return errorMessage ? `${errorName(errorCode)}: ${errorMessage}` : errorName(errorCode)
  }

  async #write(count: number): Promise<void> {
    const records = buildBatch({ records: Array(count).fill({ timestamp: Date.now(), key: null, value: null }) })
    const topicData = [{ name: SHARE_TOPIC, partitionData: [{ index: 0, records }] }]
    await this.connection.call(API_KEY.PRODUCE, 9, { acks: -1, timeoutMs: 60_000, topicData })
  }

  async #join(): Promise<void> {
    const configs = [{ name: 'share.auto.offset.reset', value: 'earliest' }]
    const resources = [{ resourceType: GROUP_RESOURCE, resourceName: IDENTITY.groupId, configs }]
    await this.connection.call(API_KEY.ALTER_CONFIGS, 2, { resources, validateOnly: false })
    await this.connection.call(API_KEY.FIND_COORDINATOR, 3, { key: IDENTITY.groupId })
    for (let memberEpoch = 0; this.#topicId === '';) {
      const request = { ...IDENTITY, memberEpoch, subscribedTopicNames: [SHARE_TOPIC] }
      const response = await this.connection.call(API_KEY.SHARE_GROUP_HEARTBEAT, 1, request)
      memberEpoch = response.memberEpoch
      this.#topicId = response.assignment?.topicPartitions[0]?.topicId ?? ''
    }
  }

  async #fetch(count: number): Promise<void> {
    const limits = { maxWaitMs: 30_000, minBytes: 1, maxRecords: count, batchSize: count, forgottenTopicsData: [] }
    const { responses } = await this.connection.call(API_KEY.SHARE_FETCH, 2, { ...this.#request([]), ...limits })
    const lastOffset = responses[0]?.partitions[0]?.acquiredRecords.at(-1)?.lastOffset
    if (lastOffset !== count - 1) throw new Error(`the member has not acquired all ${count} records`)
  }

  #request(acknowledgementBatches: { firstOffset: number; lastOffset: number; acknowledgeTypes: number[] }[]) {
    const topics = [{ topicId: this.#topicId, partitions: [{ partitionIndex: 0, acknowledgementBatches }] }]
    return { ...IDENTITY, shareSessionEpoch: this.#sessionEpoch++, topics }
  }
}
