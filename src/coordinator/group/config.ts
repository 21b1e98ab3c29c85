import { boolean, type ConfigOf, configTable, int, list, long, short, string } from '../../base/config.ts'
import { streamsConfig } from './streams/config.ts'

const INT_MAX = 2147483647
const MIGRATION_POLICIES = ['bidirectional', 'upgrade', 'downgrade', 'disabled']

/**
 * Configuration of the group coordinator and `__consumer_offsets`, with names, types, defaults and bounds of Apache
 * Kafka 4.2 and 4.3.
 */
export const groupConfig = configTable({
  'group.min.session.timeout.ms': int({
    default: 6000,
    doc: 'Shortest session timeout that a member of a classic group may ask for.',
  }),
  'group.max.session.timeout.ms': int({
    default: 1800000,
    doc: 'Longest session timeout that a member of a classic group may ask for.',
  }),
  // The default is 0, because Apache Kafka's default of 3000 ms would delay the first poll of every new group.
  'group.initial.rebalance.delay.ms': int({
    default: 0,
    doc: 'Milliseconds that the first members of an empty classic group wait for others before partitions are assigned.',
  }),
  'odradek.group.disconnect.grace.ms': int({
    default: -1,
    min: -1,
    doc: 'Milliseconds after which a member whose client has ended its connection is removed if it is in the way of other members, a reset or a deletion. -1: it stays until its session timeout.',
  }),
  'odradek.group.new.partitions.rebalance.enable': boolean({
    default: false,
    doc: 'Whether a classic group rebalances as soon as a topic that it reads gets more partitions.',
  }),
  'group.max.size': int({ default: INT_MAX, min: 1, doc: 'Largest number of members of a classic group.' }),
  'group.coordinator.rebalance.protocols': list({
    default: ['classic', 'consumer', 'streams'],
    values: ['consumer', 'classic', 'share', 'streams', 'unknown'],
    notEmpty: true,
    doc: 'Protocols that clients may use: consumer is KIP-848, streams is KIP-1071. share has no effect: share.version decides.',
    validate: (protocols) => (protocols.includes('classic') ? undefined : 'must contain classic'),
  }),
  'group.coordinator.threads': int({
    default: 4,
    min: 1,
    inert: true,
    doc: 'Accepted without effect: one event loop serves all partitions of the coordinator.',
  }),
  'group.coordinator.background.threads': int({
    default: 2,
    min: 1,
    inert: true,
    doc: 'Accepted without effect: there are no background threads.',
  }),
  'group.coordinator.append.linger.ms': int({
    default: -1,
    min: -1,
    doc: 'Milliseconds for which writes are collected into one batch; -1: until no request is waiting.',
  }),
  'group.coordinator.cached.buffer.max.bytes': int({
    default: 1048588,
    min: 524288,
    update: 'cluster-wide',
    inert: true,
    doc: 'Accepted without effect: append buffers are not kept.',
  }),

  'offset.metadata.max.bytes': int({
    default: 4096,
    doc: 'Longest metadata string that may be committed with an offset.',
  }),
  'offsets.load.buffer.size': int({
    default: 5242880,
    min: 1,
    inert: true,
    doc: 'Bytes per read while offsets and groups are loaded.',
  }),
  'offsets.topic.replication.factor': short({
    default: 3,
    min: 1,
    doc: 'Replicas of the offsets topic. Its creation waits for that many brokers, except in development and on a single node that sets no factor.',
  }),
  'offsets.topic.num.partitions': int({
    default: 50,
    min: 1,
    doc: 'Partitions of the offsets topic. Must not change once it exists.',
  }),
  'offsets.topic.segment.bytes': int({
    default: 104857600,
    min: 1,
    doc: 'Segment size of the offsets topic, in bytes.',
  }),
  'offsets.topic.compression.codec': int({
    default: 0,
    validate: (codec) => (codec < 0 || codec > 4 ? 'expected a number from 0 to 4' : undefined),
    doc: 'Codec of batches in the offsets topic: 0 none, 1 gzip, 2 snappy, 3 lz4, 4 zstd.',
  }),
  'offsets.retention.minutes': int({
    default: 10080,
    min: 1,
    doc: 'Minutes for which offsets are kept after their group became empty, or after the commit if there is no group.',
  }),
  'offsets.retention.check.interval.ms': long({
    default: 600000,
    min: 1,
    doc: 'Milliseconds between checks for expired offsets.',
  }),
  'offsets.commit.timeout.ms': int({
    default: 5000,
    min: 1,
    doc: 'Milliseconds that a write of the coordinator may wait for replication before its request fails.',
  }),

  'group.consumer.session.timeout.ms': int({
    default: 45000,
    min: 1,
    doc: 'Session timeout of members of consumer groups (KIP-848).',
  }),
  'group.consumer.min.session.timeout.ms': int({
    default: 45000,
    min: 1,
    doc: 'Shortest session timeout that may be set for a consumer group.',
  }),
  'group.consumer.max.session.timeout.ms': int({
    default: 60000,
    min: 1,
    doc: 'Longest session timeout that may be set for a consumer group.',
  }),
  'group.consumer.heartbeat.interval.ms': int({
    default: 5000,
    min: 1,
    doc: 'Milliseconds between two heartbeats of a member of a consumer group.',
  }),
  'group.consumer.min.heartbeat.interval.ms': int({
    default: 5000,
    min: 1,
    doc: 'Shortest heartbeat interval that may be set for a consumer group.',
  }),
  'group.consumer.max.heartbeat.interval.ms': int({
    default: 15000,
    min: 1,
    doc: 'Longest heartbeat interval that may be set for a consumer group.',
  }),
  'group.consumer.max.size': int({
    default: INT_MAX,
    min: 1,
    doc: 'Largest number of members of a consumer group.',
  }),
  'group.consumer.assignors': list({
    default: ['uniform', 'range'],
    notEmpty: true,
    doc: 'Assignors that consumer groups may choose, of uniform and range; the first is the default.',
  }),
  'group.consumer.migration.policy': string({
    default: 'bidirectional',
    validate: (policy) =>
      MIGRATION_POLICIES.includes(policy.toLowerCase())
        ? undefined
        : `expected one of ${MIGRATION_POLICIES.join(', ')}`,
    doc: 'Whether classic groups are converted to consumer groups and back when members of the other protocol join.',
  }),
  'group.consumer.regex.refresh.interval.ms': int({
    default: 600000,
    min: 10000,
    internal: true,
    doc: 'Milliseconds between searches for topics that match subscribed regular expressions.',
  }),
  'group.consumer.assignment.interval.ms': int({
    default: 1000,
    min: 0,
    update: 'cluster-wide',
    doc: 'Shortest time between two target assignments of a consumer group.',
  }),
  'group.consumer.min.assignment.interval.ms': int({
    default: 0,
    min: 0,
    doc: 'Shortest assignment interval that may be set for a consumer group.',
  }),
  'group.consumer.max.assignment.interval.ms': int({
    default: 15000,
    min: 0,
    doc: 'Longest assignment interval that may be set for a consumer group.',
  }),

  'group.share.session.timeout.ms': int({
    default: 45000,
    min: 1,
    doc: 'Session timeout of members of share groups.',
  }),
  'group.share.min.session.timeout.ms': int({
    default: 45000,
    min: 1,
    doc: 'Shortest session timeout that may be set for a share group.',
  }),
  'group.share.max.session.timeout.ms': int({
    default: 60000,
    min: 1,
    doc: 'Longest session timeout that may be set for a share group.',
  }),
  'group.share.heartbeat.interval.ms': int({
    default: 5000,
    min: 1,
    doc: 'Milliseconds between two heartbeats of a member of a share group.',
  }),
  'group.share.min.heartbeat.interval.ms': int({
    default: 5000,
    min: 1,
    doc: 'Shortest heartbeat interval that may be set for a share group.',
  }),
  'group.share.max.heartbeat.interval.ms': int({
    default: 15000,
    min: 1,
    doc: 'Longest heartbeat interval that may be set for a share group.',
  }),
  'group.share.max.size': int({
    default: 200,
    min: 1,
    max: 1000,
    doc: 'Largest number of members of a share group.',
  }),
  'group.share.assignors': list({
    default: ['simple'],
    notEmpty: true,
    inert: true,
    doc: 'Accepted without effect: the only assignor of share groups is simple.',
  }),
  'group.share.max.share.sessions': int({
    default: 2000,
    min: 1,
    doc: 'Largest number of share sessions of this broker.',
  }),
  'group.share.delivery.count.limit': int({
    default: 5,
    min: 2,
    max: 10,
    doc: 'How often a record may be delivered to a share group.',
  }),
  'group.share.min.delivery.count.limit': int({
    default: 2,
    min: 2,
    max: 5,
    doc: 'Lowest delivery count limit that may be set for a share group.',
  }),
  'group.share.max.delivery.count.limit': int({
    default: 10,
    min: 5,
    max: 25,
    doc: 'Highest delivery count limit that may be set for a share group.',
  }),
  'group.share.record.lock.duration.ms': int({
    default: 30000,
    min: 1000,
    max: 3600000,
    doc: 'Milliseconds for which a record is acquired for one member of a share group.',
  }),
  'group.share.min.record.lock.duration.ms': int({
    default: 15000,
    min: 1000,
    max: 30000,
    doc: 'Shortest record lock that may be set for a share group.',
  }),
  'group.share.max.record.lock.duration.ms': int({
    default: 60000,
    min: 30000,
    max: 3600000,
    doc: 'Longest record lock that may be set for a share group.',
  }),
  'group.share.partition.max.record.locks': int({
    default: 2000,
    min: 100,
    max: 10000,
    doc: 'Largest number of acquired records of one partition in a share group.',
  }),
  'group.share.min.partition.max.record.locks': int({
    default: 100,
    min: 100,
    max: 2000,
    doc: 'Lowest limit of record locks that may be set for a share group.',
  }),
  'group.share.max.partition.max.record.locks': int({
    default: 4000,
    min: 2000,
    max: 10000,
    doc: 'Highest limit of record locks that may be set for a share group.',
  }),
  'group.share.persister.class.name': string({
    default: 'org.apache.kafka.server.share.persister.DefaultStatePersister',
    internal: true,
    inert: true,
    doc: 'Accepted without effect: only the default persister exists.',
  }),
  'group.share.initialize.retry.interval.ms': int({
    default: 30000,
    min: 1,
    internal: true,
    inert: true,
    doc: 'Accepted without effect: the next heartbeat repeats a failed initialization of share partitions.',
  }),
  'group.share.enable': boolean({
    default: false,
    internal: true,
    inert: true,
    doc: 'Accepted without effect: share.version decides.',
  }),
  'group.share.assignment.interval.ms': int({
    default: 1000,
    min: 0,
    update: 'cluster-wide',
    doc: 'Shortest time between two target assignments of a share group.',
  }),
  'group.share.min.assignment.interval.ms': int({
    default: 0,
    min: 0,
    doc: 'Shortest assignment interval that may be set for a share group.',
  }),
  'group.share.max.assignment.interval.ms': int({
    default: 15000,
    min: 0,
    doc: 'Longest assignment interval that may be set for a share group.',
  }),

  ...streamsConfig,
})

export type GroupConfig = ConfigOf<typeof groupConfig>
