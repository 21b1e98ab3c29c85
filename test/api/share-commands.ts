import { setTimeout } from 'node:timers/promises'
import { API_KEY } from '../../protocol/api/index.ts'
import { errorName } from '../../protocol/errors.ts'
import { batches } from '../../protocol/records/batch.ts'
import { readRecords } from '../../protocol/records/record.ts'
import { decodeShareRecord } from '../../protocol/share/index.ts'
import { ZERO_UUID } from '../../protocol/wire/uuid.ts'
import type { Commands } from './consumer-group-player.ts'
import { batchOf, configEntries, type Wire } from './harness.ts'

type Command = Parameters<Commands[string]>[1]

const UNKNOWN_TOPIC_ID = 'AAAAAAAAAAAAAAAAAAAACQ'

/**
 * Waits 300 ms if the test is recording a transcript from Apache Kafka. The wait is needed because Apache Kafka appends
 * some records to its topics only after sending the response.
 */
const pause = async () => process.env.APACHE_KAFKA && setTimeout(300)

/** Parses acknowledgements such as `0-4:1;5-6:2,3`: each offset range has one acknowledge type, or one per offset. */
export const acknowledgements = (text = '') =>
  (text.match(/[^;]+/g) ?? []).map((entry) => {
    const [firstOffset, lastOffset] = entry.split(':')[0]!.split('-').map(Number) as [number, number]
    return { firstOffset, lastOffset, acknowledgeTypes: (entry.split(':')[1]!.match(/[^,]+/g) ?? []).map(Number) }
  })

/** Formats acquired offset ranges with their delivery counts, such as `0-4x1 5-5x2`. */
export const rangesOf = (
  ranges: readonly { firstOffset: number; lastOffset: number; deliveryCount: number }[],
): string =>
  ranges.map(({ firstOffset, lastOffset, deliveryCount }) => `${firstOffset}-${lastOffset}x${deliveryCount}`).join(' ')

const numbers = (text = '0'): number[] => text.split(',').map(Number)

/**
 * Returns the commands that the recorded test scripts for share groups may use. The command `use topic=NAME` sets the
 * topic for the commands after it.
 */
export function shareCommands(): Commands {
  let topic = { name: '', topicId: ZERO_UUID }
  const sessionEpochs = new Map<string, number>()
  const nextOffsets = new Map<string, number>()

  /**
   * Returns the request fields that ShareFetch and ShareAcknowledge have in common. If the command in the test script
   * gives no epoch, the request gets the next epoch of the member's share session.
   */
  function inSession({ groupId, memberId, epoch, options }: Command) {
    const key = `${groupId}/${memberId}`
    const shareSessionEpoch = Number.isNaN(epoch) ? (sessionEpochs.get(key) ?? 0) : epoch
    if (Number.isNaN(epoch) || epoch <= 0) sessionEpochs.set(key, shareSessionEpoch + 1)
    const acknowledgementBatches = acknowledgements(options.ack)
    const partitions = numbers(options.p).map((partitionIndex) => ({ partitionIndex, acknowledgementBatches }))
    const topics =
      options.p === 'none' ? [] : [{ topicId: options.unknown ? UNKNOWN_TOPIC_ID : topic.topicId, partitions }]
    return { groupId, memberId, shareSessionEpoch, isRenewAck: options.renew !== undefined, topics }
  }

  /**
   * Returns the records that were added to a topic since the last call. Waits until there are at least `count` of them.
   */
  async function newRecords(wire: Wire, name: string, count = 0) {
    await pause()
    const found = []
    do {
      const partitions = [{ partition: 0, fetchOffset: nextOffsets.get(name) ?? 0, partitionMaxBytes: 1 << 20 }]
      const request = { maxWaitMs: count > 0 ? 1000 : 0, minBytes: 1, topics: [{ topic: name, partitions }] }
      const { responses } = await wire.send(API_KEY.FETCH, 11, { ...request, forgottenTopicsData: [] })
      for (const batch of batches(responses[0]!.partitions[0]!.records!)) {
        found.push(...readRecords(batch))
        nextOffsets.set(name, batch.nextOffset)
      }
    } while (found.length < count)
    return found
  }

  const offsetsOf = (wire: Wire, groupId: string, topics: { topicName: string; partitions: number[] }[] | null) =>
    wire.send(API_KEY.DESCRIBE_SHARE_GROUP_OFFSETS, 1, { groups: [{ groupId, topics }] })

  function stateRequest({ groupId, options }: Command) {
    const stateBatches = acknowledgements(options.batches).map(({ acknowledgeTypes: [state, count], ...range }) => ({
      ...range,
      deliveryState: state!,
      deliveryCount: count!,
    }))
    const { p = 0, state = 0, leader = 0, start = -1, complete = -1 } = options
    const epochs = { stateEpoch: Number(state), leaderEpoch: Number(leader) }
    const progress = { startOffset: Number(start), deliveryCompleteCount: Number(complete), stateBatches }
    return {
      groupId,
      topics: [{ topicId: topic.topicId, partitions: [{ partition: Number(p), ...epochs, ...progress }] }],
    }
  }

  return {
    async use(wire, { options }) {
      const request = { topics: [{ name: options.topic! }], allowAutoTopicCreation: false }
      const { topicId } = (await wire.send(API_KEY.METADATA, 12, request)).topics[0]!
      topic = { name: options.topic!, topicId }
    },

    /** Produces records. The option `records=3,2` writes a batch of three records and a batch of two records. */
    async produce(wire, { options }) {
      for (const count of numbers(options.records)) {
        const records = batchOf(Array.from({ length: count }, (_, place) => `v${place}`))
        const topicData = [{ name: topic.name, partitionData: [{ index: Number(options.p ?? 0), records }] }]
        await wire.send(API_KEY.PRODUCE, 9, { acks: -1, timeoutMs: 10_000, topicData })
      }
    },

    async truncate(wire, { options }) {
      const topics = [{ name: topic.name, partitions: [{ partitionIndex: 0, offset: Number(options.before) }] }]
      await wire.send(API_KEY.DELETE_RECORDS, 2, { topics, timeoutMs: 10_000 })
    },

    /** Sends ShareGroupHeartbeat. The option `ready=4` waits until the group has state for four partitions. */
    async 'share-beat'(wire, { groupId, memberId, epoch: memberEpoch, options }) {
      const subscribedTopicNames = options.topics?.split(',').filter(Boolean) ?? null
      const request = { groupId, memberId, memberEpoch, rackId: options.rack ?? null, subscribedTopicNames }
      const response = await wire.send(API_KEY.SHARE_GROUP_HEARTBEAT, 1, request)
      for (let count = 0; count < Number(options.ready ?? 0);) {
        count = (await offsetsOf(wire, groupId, null)).groups[0]!.topics.flatMap(({ partitions }) => partitions).length
        await pause()
      }
      return response
    },

    'share-describe': (wire, { groupId }) =>
      wire.send(API_KEY.SHARE_GROUP_DESCRIBE, 1, { groupIds: [groupId], includeAuthorizedOperations: true }),

    async 'share-fetch'(wire, command) {
      const { max = 500, size = 500, wait = 3000, bytes = 1 << 20, min = 1, strict, forget, v = 2 } = command.options
      const response = await wire.send(API_KEY.SHARE_FETCH, Number(v), {
        ...inSession(command),
        ...{ maxWaitMs: Number(wait), minBytes: Number(min), maxBytes: Number(bytes) },
        ...{ maxRecords: Number(max), batchSize: Number(size), shareAcquireMode: strict ? 1 : 0 },
        forgottenTopicsData: forget ? [{ topicId: topic.topicId, partitions: numbers(forget) }] : [],
      })
      await pause()
      // A broker is free to omit partitions that have no records and no error, so filter them out to keep the test's
      // output stable. If the request had acknowledgements, keep all partitions to show their results.
      const hasNews = (one: { errorCode: number; records: Buffer }) =>
        one.errorCode || one.records.length > 0 || command.options.ack
      const partitions = response.responses
        .flatMap((one) => one.partitions)
        .filter(hasNews)
        .map((partition) => ({
          partitionIndex: partition.partitionIndex,
          errorCode: partition.errorCode,
          errorMessage: partition.errorMessage,
          acknowledged: errorName(partition.acknowledgeErrorCode),
          acknowledgeErrorMessage: partition.acknowledgeErrorMessage,
          batches: [...batches(partition.records)].map(({ baseOffset, lastOffset }) => `${baseOffset}-${lastOffset}`),
          acquired: [rangesOf(partition.acquiredRecords)],
        }))
      return { ...response, responses: partitions, nodeEndpoints: null }
    },

    async 'share-ack'(wire, command) {
      const response = await wire.send(API_KEY.SHARE_ACKNOWLEDGE, Number(command.options.v ?? 2), inSession(command))
      await pause()
      const partitions = response.responses.flatMap((one) => one.partitions)
      return { ...response, responses: partitions.map((one) => ({ ...one, currentLeader: null })), nodeEndpoints: null }
    },

    offsets: (wire, { groupId, options }) =>
      offsetsOf(
        wire,
        groupId,
        options.p ? [{ topicName: options.of ?? topic.name, partitions: numbers(options.p) }] : null,
      ),

    'alter-offsets'(wire, { groupId, options }) {
      const partitions = numbers(options.p).map((partitionIndex) => ({
        partitionIndex,
        startOffset: Number(options.to),
      }))
      const topics = [{ topicName: options.of ?? topic.name, partitions }]
      return wire.send(API_KEY.ALTER_SHARE_GROUP_OFFSETS, 0, { groupId, topics })
    },

    'drop-offsets': (wire, { groupId, options }) =>
      wire.send(API_KEY.DELETE_SHARE_GROUP_OFFSETS, 0, { groupId, topics: [{ topicName: options.of ?? topic.name }] }),

    /**
     * Returns the group's records in `__share_group_state` that are new since the last call. They are numbered per
     * share partition: the label `0.2` means the second new record about partition 0.
     */
    async state(wire, { groupId, options }) {
      const counts = new Map<number, number>()
      return (await newRecords(wire, '__share_group_state', Number(options.count ?? 0))).flatMap((record) => {
        const { type, key, value } = decodeShareRecord(record.key!, record.value)!
        if (key.groupId !== groupId) return []
        counts.set(key.partition, (counts.get(key.partition) ?? 0) + 1)
        return { [`${key.partition}.${counts.get(key.partition)}`]: type, value }
      })
    },

    'state-initialize': (wire, command) => wire.send(API_KEY.INITIALIZE_SHARE_GROUP_STATE, 0, stateRequest(command)),
    'state-read': (wire, command) => wire.send(API_KEY.READ_SHARE_GROUP_STATE, 0, stateRequest(command)),
    'state-write': (wire, command) =>
      wire.send(API_KEY.WRITE_SHARE_GROUP_STATE, Number(command.options.v ?? 1), stateRequest(command)),
    'state-delete': (wire, command) => wire.send(API_KEY.DELETE_SHARE_GROUP_STATE, 0, stateRequest(command)),
    'state-summary': (wire, command) =>
      wire.send(API_KEY.READ_SHARE_GROUP_STATE_SUMMARY, Number(command.options.v ?? 1), stateRequest(command)),

    async 'letter-topic'(wire, { options }) {
      const configs = configEntries({ 'errors.deadletterqueue.group.enable': 'true' })
      const topics = [{ name: options.name!, numPartitions: 1, replicationFactor: 1, assignments: [], configs }]
      await wire.send(API_KEY.CREATE_TOPICS, 7, { topics, timeoutMs: 10_000 })
    },

    async letters(wire, { options }) {
      return (await newRecords(wire, options.name!, Number(options.count))).map(({ key, value, headers }) => ({
        headers: headers.map((header) => `${header.key}=${header.value}`),
        key: key?.toString() ?? null,
        value: value?.toString() ?? null,
      }))
    },
  }
}
