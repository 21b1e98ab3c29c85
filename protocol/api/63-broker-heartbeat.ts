import { message } from '../schema/message.ts'
import { array, boolean, int16, int32, int53, int64, uuid } from '../schema/types.ts'

/**
 * BrokerHeartbeat keeps a broker's session alive. The broker reports the metadata offset that it has reached, and may
 * ask to be fenced or to shut down (KIP-631). v1 adds offline log directories (KIP-858). v2 adds cordoned log
 * directories (KIP-1066).
 */

export const BrokerHeartbeatRequest = message(
  'BrokerHeartbeatRequest',
  { key: 63, versions: [0, 2], flexible: 0 },
  {
    brokerId: int32,
    brokerEpoch: int64.default(-1n),
    currentMetadataOffset: int53,
    wantFence: boolean,
    wantShutDown: boolean,
    offlineLogDirs: array(uuid).tag(0, 1),
    cordonedLogDirs: array(uuid).nullable().default(null).tag(1, 2),
    // Odradek's own field, which Apache Kafka skips: the broker's logs of the partitions without a leader.
    logEnds: array({
      topicId: uuid,
      partition: int32,
      // The epoch in which the partition has no leader.
      leaderEpoch: int32,
      // The epoch of the last record, or -1.
      lastEpoch: int32,
      endOffset: int53,
      damagedOffsets: int53,
    }).tag(10_000, 0),
  },
)
export type BrokerHeartbeatRequest = typeof BrokerHeartbeatRequest.T

export const BrokerHeartbeatResponse = message(
  'BrokerHeartbeatResponse',
  { key: 63, versions: [0, 2], flexible: 0 },
  {
    throttleTimeMs: int32,
    errorCode: int16,
    isCaughtUp: boolean.default(false),
    isFenced: boolean.default(true),
    shouldShutDown: boolean,
  },
)
export type BrokerHeartbeatResponse = typeof BrokerHeartbeatResponse.T
