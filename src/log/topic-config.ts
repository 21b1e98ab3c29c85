import { boolean, type ConfigOf, configTable, double, enumeration, int, LONG_MAX, list, long } from '../base/config.ts'

export const MINUTE_MS = 60_000
const HOUR_MS = 60 * MINUTE_MS
export const DAY_MS = 24 * HOUR_MS
const MIN_SEGMENT_BYTES = 1024 * 1024
/** Largest array size that every JVM supports. */
const MAX_ARRAY_BYTES = 2 ** 31 - 9

const COMPRESSION_TYPES = ['uncompressed', 'zstd', 'lz4', 'snappy', 'gzip', 'producer'] as const
const TIMESTAMP_TYPES = ['CreateTime', 'LogAppendTime'] as const
const CLEANUP_POLICIES = ['compact', 'delete'] as const

const throttledReplicas = (value: readonly string[]) =>
  (value.length === 1 && value[0] === '*') || value.every((entry) => /^\d+:\d+$/.test(entry))
    ? undefined
    : 'expected * or a comma-separated list of partition:broker'

/**
 * The config keys of a topic. Their defaults come from the corresponding broker settings, such as log.retention.ms for
 * retention.ms. All keys can be changed at runtime, and take effect with the next append, segment roll or retention
 * check.
 */
export const topicConfig = configTable({
  'cleanup.policy': list({
    default: ['delete'],
    values: CLEANUP_POLICIES,
    synonyms: ['log.cleanup.policy'],
    update: 'cluster-wide',
    doc: 'How old records are removed: delete removes segments by age and size, compact keeps the newest record of each key.',
  }),
  'compression.gzip.level': int({
    default: -1,
    min: 1,
    max: 9,
    also: [-1],
    synonyms: ['compression.gzip.level'],
    update: 'cluster-wide',
    doc: 'Compression level of the broker if compression.type is gzip; -1 is the default of the library.',
  }),
  'compression.lz4.level': int({
    default: 9,
    min: 1,
    max: 17,
    synonyms: ['compression.lz4.level'],
    update: 'cluster-wide',
    inert: true,
    doc: 'Accepted without effect: the broker has one level of lz4.',
  }),
  'compression.type': enumeration({
    default: 'producer',
    values: COMPRESSION_TYPES,
    synonyms: ['compression.type'],
    update: 'cluster-wide',
    doc: 'Codec in which batches are stored; producer keeps the codec of each batch.',
  }),
  'compression.zstd.level': int({
    default: 3,
    min: -131072,
    max: 22,
    synonyms: ['compression.zstd.level'],
    update: 'cluster-wide',
    doc: 'Compression level of the broker if compression.type is zstd.',
  }),
  'delete.retention.ms': long({
    default: DAY_MS,
    min: 0,
    synonyms: ['log.cleaner.delete.retention.ms'],
    update: 'cluster-wide',
    doc: 'Milliseconds for which a tombstone is kept in a compacted topic.',
  }),
  'errors.deadletterqueue.group.enable': boolean({
    default: false,
    update: 'cluster-wide',
    doc: 'Whether share groups may use the topic as their dead letter queue.',
  }),
  'file.delete.delay.ms': long({
    default: MINUTE_MS,
    min: 0,
    synonyms: ['log.segment.delete.delay.ms'],
    update: 'cluster-wide',
    doc: 'Milliseconds between marking a file as deleted and removing it.',
  }),
  'flush.messages': long({
    default: LONG_MAX,
    min: 1,
    synonyms: ['log.flush.interval.messages'],
    update: 'cluster-wide',
    doc: 'Number of unflushed records from which an append waits for a flush; 1 flushes every append.',
  }),
  'flush.ms': long({
    default: LONG_MAX,
    min: 0,
    synonyms: ['log.flush.interval.ms', 'log.flush.scheduler.interval.ms'],
    update: 'cluster-wide',
    doc: 'Milliseconds after which unflushed records are flushed.',
  }),
  'follower.replication.throttled.replicas': list({
    default: [],
    validate: throttledReplicas,
    update: 'cluster-wide',
    doc: 'Replicas, as partition:broker, that the quota throttles on the follower side; * for all.',
  }),
  'index.interval.bytes': int({
    default: 4096,
    min: 0,
    synonyms: ['log.index.interval.bytes'],
    update: 'cluster-wide',
    doc: 'Bytes of log between two entries of the offset and time indexes. Indexes that a start rebuilds get the default of the broker.',
  }),
  'internal.segment.bytes': int({
    default: null,
    update: 'cluster-wide',
    internal: true,
    doc: 'For tests: segment.bytes without its minimum.',
  }),
  'leader.replication.throttled.replicas': list({
    default: [],
    validate: throttledReplicas,
    update: 'cluster-wide',
    doc: 'Replicas, as partition:broker, that the quota throttles on the leader side; * for all.',
  }),
  'local.retention.bytes': long({
    default: -2,
    min: -2,
    synonyms: ['log.local.retention.bytes'],
    update: 'cluster-wide',
    doc: 'Bytes of a tiered partition kept on local disk; -2 means retention.bytes.',
  }),
  'local.retention.ms': long({
    default: -2,
    min: -2,
    synonyms: ['log.local.retention.ms'],
    update: 'cluster-wide',
    doc: 'Milliseconds for which a tiered segment is kept on local disk; -2 means retention.ms.',
  }),
  'max.compaction.lag.ms': long({
    default: LONG_MAX,
    min: 1,
    synonyms: ['log.cleaner.max.compaction.lag.ms'],
    update: 'cluster-wide',
    doc: 'Longest time in milliseconds for which a record of a compacted topic is not eligible for compaction.',
  }),
  'max.message.bytes': int({
    default: 1048588,
    min: 0,
    synonyms: ['message.max.bytes'],
    update: 'cluster-wide',
    doc: 'Size of the largest accepted batch in bytes, with its header and as compressed.',
  }),
  'message.timestamp.after.max.ms': long({
    default: HOUR_MS,
    min: 0,
    synonyms: ['log.message.timestamp.after.max.ms'],
    update: 'cluster-wide',
    doc: 'Milliseconds by which the timestamp of a record may be ahead of the clock of the broker, with CreateTime.',
  }),
  'message.timestamp.before.max.ms': long({
    default: LONG_MAX,
    min: 0,
    synonyms: ['log.message.timestamp.before.max.ms'],
    update: 'cluster-wide',
    doc: 'Milliseconds by which the timestamp of a record may be behind the clock of the broker, with CreateTime.',
  }),
  'message.timestamp.type': enumeration({
    default: 'CreateTime',
    values: TIMESTAMP_TYPES,
    synonyms: ['log.message.timestamp.type'],
    update: 'cluster-wide',
    doc: 'Source of record timestamps: the producer (CreateTime) or the broker (LogAppendTime).',
  }),
  'max.decompressed.message.bytes': int({
    default: MAX_ARRAY_BYTES,
    min: 1,
    max: MAX_ARRAY_BYTES,
    synonyms: ['max.decompressed.message.bytes'],
    update: 'cluster-wide',
    doc: 'Maximum size of each record in a compressed batch, in bytes after decompression.',
  }),
  'min.cleanable.dirty.ratio': double({
    default: 0.5,
    min: 0,
    max: 1,
    synonyms: ['log.cleaner.min.cleanable.ratio'],
    update: 'cluster-wide',
    doc: 'Share of a log that must be new since its last compaction before it is compacted again.',
  }),
  'min.compaction.lag.ms': long({
    default: 0,
    min: 0,
    synonyms: ['log.cleaner.min.compaction.lag.ms'],
    update: 'cluster-wide',
    doc: 'Milliseconds for which a record is not compacted.',
  }),
  'min.insync.replicas': int({
    default: 1,
    min: 1,
    synonyms: ['min.insync.replicas'],
    update: 'cluster-wide',
    doc: 'Number of in-sync replicas required for a produce request with acks=all.',
  }),
  preallocate: boolean({
    default: false,
    synonyms: ['log.preallocate'],
    update: 'cluster-wide',
    doc: 'Whether a new segment file is created with its full size.',
  }),
  'remote.copy.lag.bytes': long({
    default: -1,
    min: -1,
    synonyms: ['log.remote.copy.lag.bytes'],
    update: 'cluster-wide',
    doc: 'Bytes of a tiered partition above which segments are copied to remote storage; -1 means local.retention.bytes.',
  }),
  'remote.copy.lag.ms': long({
    default: 0,
    min: -1,
    synonyms: ['log.remote.copy.lag.ms'],
    update: 'cluster-wide',
    doc: 'Age in milliseconds at which a segment is copied to remote storage; -1 means local.retention.ms.',
  }),
  'remote.log.copy.disable': boolean({
    default: false,
    update: 'cluster-wide',
    doc: 'Whether a tiered topic stops copying segments to remote storage.',
  }),
  'remote.log.delete.on.disable': boolean({
    default: false,
    update: 'cluster-wide',
    doc: 'Whether remote data is deleted when tiering is switched off.',
  }),
  'remote.storage.enable': boolean({
    default: false,
    update: 'cluster-wide',
    doc: 'Whether segments are copied to remote storage.',
  }),
  'retention.bytes': long({
    default: -1,
    synonyms: ['log.retention.bytes'],
    update: 'cluster-wide',
    doc: 'Size of a partition in bytes above which its oldest segments are deleted; -1 for no limit.',
  }),
  'retention.ms': long({
    default: 7 * DAY_MS,
    min: -1,
    synonyms: [
      'log.retention.ms',
      { key: 'log.retention.minutes', multiply: MINUTE_MS },
      { key: 'log.retention.hours', multiply: HOUR_MS },
    ],
    update: 'cluster-wide',
    doc: 'Milliseconds after which a segment is deleted; -1 for no limit.',
  }),
  'segment.bytes': int({
    default: 1073741824,
    min: MIN_SEGMENT_BYTES,
    synonyms: ['log.segment.bytes'],
    update: 'cluster-wide',
    doc: 'Size in bytes at which a new segment begins.',
  }),
  'segment.index.bytes': int({
    default: 10485760,
    min: 4,
    synonyms: ['log.index.size.max.bytes'],
    update: 'cluster-wide',
    doc: 'Size limit of an index file in bytes; a full index begins a new segment.',
  }),
  'segment.jitter.ms': long({
    default: 0,
    min: 0,
    synonyms: ['log.roll.jitter.ms', { key: 'log.roll.jitter.hours', multiply: HOUR_MS }],
    update: 'cluster-wide',
    doc: 'Largest random reduction of segment.ms in milliseconds, so that segments do not all roll at once.',
  }),
  'segment.ms': long({
    default: 7 * DAY_MS,
    min: 1,
    synonyms: ['log.roll.ms', { key: 'log.roll.hours', multiply: HOUR_MS }],
    update: 'cluster-wide',
    doc: 'Milliseconds after the first record from which the next append begins a new segment.',
  }),
  'unclean.leader.election.enable': boolean({
    default: false,
    synonyms: ['unclean.leader.election.enable'],
    update: 'cluster-wide',
    doc: 'Whether a replica outside the ISR can become leader if no other is available, which can lose records.',
  }),
})

/** Effective configuration of one topic. */
export type TopicConfig = ConfigOf<typeof topicConfig>

/** Returns the size at which a segment is rolled. */
export function segmentBytes(config: TopicConfig): number {
  return config['internal.segment.bytes'] ?? config['segment.bytes']
}

/** Returns the size of the largest batch that a log of the topic accepts. */
export const maxBatchBytes = (config: TopicConfig): number =>
  Math.min(config['max.message.bytes'], segmentBytes(config))

/** Returns whether the topic's cleanup.policy includes `delete`, so that segments are removed by age and size. */
export function isDeleted(config: TopicConfig): boolean {
  return config['cleanup.policy'].includes('delete')
}

export function isCompacted(config: Pick<TopicConfig, 'cleanup.policy'>): boolean {
  return config['cleanup.policy'].includes('compact')
}

/** Returns the limit for the local segments of a tiered topic, which is negative if there is none. */
export function localRetention(config: TopicConfig, unit: 'bytes' | 'ms'): number {
  const limit = unit === 'ms' ? config['local.retention.ms'] : config['local.retention.bytes']
  return limit === -2 || config['remote.log.copy.disable'] ? config[`retention.${unit}`] : limit
}
