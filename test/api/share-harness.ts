import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode, errorName } from '../../protocol/errors.ts'
import { configEntries, type Wire } from './harness.ts'
import { acknowledgements, rangesOf } from './share-commands.ts'

export const GROUP = 'workers'
export const TOPIC = 'jobs'

/** Gives these internal topics one partition each, so that a test need not wait for fifty logs to be created. */
export const SMALL_STATE = { 'offsets.topic.num.partitions': 1, 'share.coordinator.state.topic.num.partitions': 1 }

export async function setGroupConfigs(wire: Wire, configs: Readonly<Record<string, string>>): Promise<void> {
  const resources = [{ resourceType: 32, resourceName: GROUP, configs: configEntries(configs) }]
  const { responses } = await wire.send(API_KEY.ALTER_CONFIGS, 2, { resources, validateOnly: false })
  if (responses[0]!.errorCode !== ErrorCode.NONE) throw new Error(responses[0]!.errorMessage!)
}

/** A share consumer for partition 0 of TOPIC. It sends a request only when the test calls one of its methods. */
export class ShareConsumer {
  readonly wire: Wire
  readonly #identity: { groupId: string; memberId: string }
  #topicId = ''
  #memberEpoch = 0
  #sessionEpoch = 0

  constructor(wire: Wire, memberId: string) {
    this.wire = wire
    this.#identity = { groupId: GROUP, memberId }
  }

  async heartbeat(memberEpoch = this.#memberEpoch) {
    const request = { ...this.#identity, memberEpoch, subscribedTopicNames: [TOPIC] }
    const response = await this.wire.send(API_KEY.SHARE_GROUP_HEARTBEAT, 1, request)
    this.#memberEpoch = response.memberEpoch
    this.#topicId = response.assignment?.topicPartitions[0]?.topicId ?? ''
    return response
  }

  /** Joins the group, and resolves when the partition is assigned to this member. */
  async join(): Promise<this> {
    await this.wire.send(API_KEY.FIND_COORDINATOR, 3, { key: GROUP })
    do await this.heartbeat()
    while (this.#topicId === '')
    return this
  }

  /**
   * Returns a new consumer with the same member id. The new consumer is connected to another broker, and has no share
   * session.
   */
  at(wire: Wire): ShareConsumer {
    const other = new ShareConsumer(wire, this.#identity.memberId)
    other.#topicId = this.#topicId
    return other
  }

  async leave(): Promise<void> {
    await this.wire.send(API_KEY.SHARE_ACKNOWLEDGE, 2, { ...this.#request(''), shareSessionEpoch: -1 })
    await this.heartbeat(-1)
  }

  send(fields: object = {}) {
    const limits = { maxWaitMs: 30_000, minBytes: 1, maxRecords: 500, batchSize: 500 }
    return this.wire.send(API_KEY.SHARE_FETCH, 2, {
      ...this.#request(''),
      ...limits,
      forgottenTopicsData: [],
      ...fields,
    })
  }

  /**
   * Sends a ShareFetch. Returns the acquired offset ranges with their delivery counts, such as `0-4x1 5-5x2`, or the
   * name of the error.
   */
  async fetch(fields: object = {}): Promise<string> {
    const { errorCode, responses } = await this.send(fields)
    const [partition] = responses.flatMap(({ partitions }) => partitions)
    const code = errorCode || partition?.errorCode
    return code ? errorName(code) : rangesOf(partition?.acquiredRecords ?? [])
  }

  /**
   * Sends a ShareAcknowledge. `text` lists offset ranges, each with one acknowledge type or with one type per offset.
   * The types are 0 (gap), 1 (accept), 2 (release), 3 (reject) and 4 (renew). For example, `0-4:1;5-6:2,3` accepts
   * offsets 0 to 4, releases offset 5 and rejects offset 6.
   */
  sendAcknowledge(text: string) {
    return this.wire.send(API_KEY.SHARE_ACKNOWLEDGE, 2, { ...this.#request(text), isRenewAck: text.includes(':4') })
  }

  /** Sends a ShareAcknowledge, and returns the name of the response's error code. */
  async acknowledge(text: string): Promise<string> {
    const { errorCode, responses } = await this.sendAcknowledge(text)
    return errorName(errorCode || responses[0]!.partitions[0]!.errorCode)
  }

  #request(text: string) {
    const partitions = [{ partitionIndex: 0, acknowledgementBatches: acknowledgements(text) }]
    return {
      ...this.#identity,
      shareSessionEpoch: this.#sessionEpoch++,
      topics: [{ topicId: this.#topicId, partitions }],
    }
  }
}
