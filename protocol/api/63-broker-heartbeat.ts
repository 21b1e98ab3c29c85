import { message } from '../schema/message.ts'
import { array, boolean, int16, int32, int53, int64, string, struct, uuid } from '../schema/types.ts'

/**
 * BrokerHeartbeat keeps a broker's session alive. The broker reports the metadata offset that it has reached, and may
 * ask to be fenced or to shut down (KIP-631). v1 adds offline log directories (KIP-858). v2 adds cordoned log
 * directories (KIP-1066).
 */

/** The broker that has given up its work (ADR 27). */
const steppedBack = struct({
  brokerId: int32,
  brokerEpoch: int53,
  reason: string,
  // The slow or full directory.
  dir: string,
  // The last record that has taken a leadership from the broker, or -1.
  metadataOffset: int53,
})
  .nullable()
  .default(null)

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
      // Where the few epochs before `lastEpoch` end. The epoch -1 stands for all that are not listed.
      earlierEpochs: array({ epoch: int32, endOffset: int53 }).tag(10_000, 0),
      // After a crash this is the saved value, which lags. Earlier releases do not report it.
      highWatermark: int53.default(-1).tag(10_001, 0),
    }).tag(10_000, 0),
    // Odradek's own field, from which the controller decides whether a broker steps back.
    health: struct({
      // The lower and upper quartile of the time for a small write and its sync, on the slowest disk.
      lowDiskMs: int32,
      highDiskMs: int32,
      // Empty if no directory is slow, or full.
      slowDir: string,
      fullDir: string,
      isNearlyFull: boolean,
      // The brokers that have answered this broker's last request as a follower, and those that have not.
      reached: array(int32),
      unreached: array(int32),
      // As in the last response.
      steppedBack,
    })
      .nullable()
      .default(null)
      .tag(10_001, 0),
    // Odradek's own field: the replicas that the broker has memory for now.
    maxReplicas: int32.default(-1).tag(10_002, 0),
  },
)
export type BrokerHeartbeatRequest = typeof BrokerHeartbeatRequest.T
export type BrokerHealth = NonNullable<BrokerHeartbeatRequest['health']>
export type SteppedBack = NonNullable<BrokerHealth['steppedBack']>

export const BrokerHeartbeatResponse = message(
  'BrokerHeartbeatResponse',
  { key: 63, versions: [0, 2], flexible: 0 },
  {
    throttleTimeMs: int32,
    errorCode: int16,
    isCaughtUp: boolean.default(false),
    isFenced: boolean.default(true),
    shouldShutDown: boolean,
    // Odradek's own field.
    steppedBack: steppedBack.tag(10_000, 0),
  },
)
export type BrokerHeartbeatResponse = typeof BrokerHeartbeatResponse.T
