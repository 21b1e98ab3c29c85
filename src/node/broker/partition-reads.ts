// Reads a partition of an internal topic as a consumer does, without a fetch session and without waiting for records.
import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { giveBack } from '../../base/slabs.ts'
import type { PartitionReads } from '../../tiered/ports.ts'
import type { BrokerClient } from './broker-client.ts'

const FETCH_BYTES = 256 * 1024
const TIMESTAMP = { latest: -1n, earliest: -2n }
const CONSUMER = {
  replicaId: -1,
  replicaState: { replicaId: -1, replicaEpoch: -1n },
  maxWaitMs: 0,
  minBytes: 0,
  maxBytes: FETCH_BYTES,
  isolationLevel: 0,
  sessionId: 0,
  sessionEpoch: -1,
  forgottenTopicsData: [],
  rackId: '',
}

export const partitionReads = (brokers: Pick<BrokerClient, 'send'>, timeoutMs: number): PartitionReads => ({
  async listOffset({ broker, topic, partition, leaderEpoch }, which) {
    const partitions = [{ partitionIndex: partition, currentLeaderEpoch: leaderEpoch, timestamp: TIMESTAMP[which] }]
    const request = { replicaId: -1, isolationLevel: 0, topics: [{ name: topic, partitions }], timeoutMs }
    return (await brokers.send(broker, API_KEY.LIST_OFFSETS, request, timeoutMs)).topics[0]!.partitions[0]!
  },

  async fetch({ broker, topic, partition, leaderEpoch }, topicId, from) {
    const asked = {
      ...from,
      partition,
      currentLeaderEpoch: leaderEpoch,
      logStartOffset: -1,
      partitionMaxBytes: FETCH_BYTES,
    }
    const request = { ...CONSUMER, topics: [{ topic, topicId, partitions: [asked] }] }
    const response = await brokers.send(broker, API_KEY.FETCH, request, timeoutMs)
    const answer = response.responses[0]?.partitions[0]
    const errorCode = answer?.errorCode ?? (response.errorCode || ErrorCode.THROTTLING_QUOTA_EXCEEDED)
    if (errorCode === ErrorCode.OFFSET_OUT_OF_RANGE || (answer?.divergingEpoch?.epoch ?? -1) >= 0) return undefined
    // A fetch from this broker returns a list of buffers, which the log will reuse.
    const parts = [answer?.records ?? []].flat() as Buffer[]
    const records = Buffer.concat(parts)
    giveBack(parts)
    return { errorCode, records }
  },
})
