import { boolean, type ConfigOf, configTable, int, short, string } from '../../base/config.ts'

/**
 * The settings of the share coordinator, of `__share_group_state` and of dead-letter topics. Their names, types,
 * defaults and bounds are those of Apache Kafka 4.4.
 */
export const shareConfig = configTable({
  'share.coordinator.append.linger.ms': int({
    default: -1,
    min: -1,
    doc: 'Milliseconds for which writes of share state are collected into one batch; -1: until no request is waiting.',
  }),
  'share.coordinator.snapshot.update.records.per.snapshot': int({
    default: 500,
    min: 0,
    max: 500,
    doc: 'Updates of a share partition after which its whole state is written.',
  }),
  'share.coordinator.state.topic.compression.codec': int({
    default: 0,
    validate: (codec) => (codec < 0 || codec > 4 ? 'expected a number from 0 to 4' : undefined),
    doc: 'Codec of batches in the share state topic: 0 none, 1 gzip, 2 snappy, 3 lz4, 4 zstd.',
  }),
  'share.coordinator.state.topic.min.isr': short({
    default: 2,
    min: 1,
    doc: 'min.insync.replicas of the share state topic. With fewer replicas all of them must be in sync.',
  }),
  'share.coordinator.state.topic.num.partitions': int({
    default: 50,
    min: 1,
    doc: 'Partitions of the share state topic. Must not change once it exists.',
  }),
  'share.coordinator.state.topic.prune.interval.ms': int({
    default: 300000,
    min: 1,
    internal: true,
    doc: 'Milliseconds between deletions of outdated records of the share state topic.',
  }),
  'share.coordinator.state.topic.replication.factor': short({
    default: 3,
    min: 1,
    doc: 'Replicas of the share state topic. Its creation waits for that many brokers, except in development and on a single node that sets no factor.',
  }),
  'share.coordinator.state.topic.segment.bytes': int({
    default: 104857600,
    min: 1,
    doc: 'Segment size of the share state topic, in bytes.',
  }),
  'share.coordinator.write.timeout.ms': int({
    default: 5000,
    min: 1,
    doc: 'Milliseconds that a write of share state may wait for replication before its request fails.',
  }),
  'errors.deadletterqueue.auto.create.topics.enable': boolean({
    default: false,
    update: 'cluster-wide',
    doc: 'Whether the dead-letter topic of a share group is created if it does not exist.',
  }),
  'errors.deadletterqueue.topic.name.prefix': string({
    default: 'dlq.',
    update: 'cluster-wide',
    doc: 'What the names of dead-letter topics must begin with.',
  }),
})

export type ShareConfig = ConfigOf<typeof shareConfig>
