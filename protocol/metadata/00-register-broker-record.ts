import { message } from '../schema/message.ts'
import { array, boolean, int16, int32, int64, string, uint16, uuid } from '../schema/types.ts'

/**
 * Registers a broker incarnation, whose broker epoch is the offset of this record (KIP-631). v1 adds whether the broker
 * is shutting down (KIP-841). v2 adds whether it is migrating from ZooKeeper (KIP-866). v3 adds its log directories
 * (KIP-858), and v4 adds its cordoned directories (KIP-1066).
 */

export const RegisterBrokerRecord = message(
  'RegisterBrokerRecord',
  { key: 0, versions: [0, 4], flexible: 0 },
  {
    brokerId: int32,
    isMigratingZkBroker: boolean.since(2).default(false),
    incarnationId: uuid,
    brokerEpoch: int64,
    endPoints: array({ name: string, host: string, port: uint16, securityProtocol: int16 }),
    features: array({ name: string, minSupportedVersion: int16, maxSupportedVersion: int16 }),
    rack: string.nullable(),
    fenced: boolean.default(true),
    inControlledShutdown: boolean.since(1).default(false),
    logDirs: array(uuid).tag(0, 3),
    cordonedLogDirs: array(uuid).nullable().default(null).tag(1, 4),
    // Odradek's own field, which Apache Kafka skips: the replicas that the broker has memory for, or -1.
    maxReplicas: int32.default(-1).tag(10_000, 0),
  },
)
export type RegisterBrokerRecord = typeof RegisterBrokerRecord.T
