import {
  boolean,
  type ConfigKey,
  type ConfigOf,
  configTable,
  double,
  int,
  LONG_MAX,
  list,
  long,
} from '../base/config.ts'
import { DAY_MS, MINUTE_MS, topicConfig } from './topic-config.ts'

const notZero = (value: number) => (value === 0 ? 'expected at least 1, or -1 for no limit' : undefined)
const atLeast = (least: number) => (value: number) => (value < least ? `expected at least ${least}` : undefined)

/**
 * Returns the definition of a broker config that supplies the default for a topic config. The two configs have the same
 * type, default value and bounds.
 */
function defaultOf<Name extends keyof typeof topicConfig>(
  name: Name,
  changes: Partial<Pick<ConfigKey, 'inert' | 'doc'>> = {},
): (typeof topicConfig)[Name] {
  return { ...topicConfig[name], synonyms: [], doc: `Default for the topic config ${name}.`, ...changes }
}

/** The broker config keys for logs: the log directories, the periodic tasks, and the defaults of topic configs. */
export const logConfig = configTable({
  'compression.gzip.level': defaultOf('compression.gzip.level'),
  'compression.lz4.level': defaultOf('compression.lz4.level'),
  'compression.type': defaultOf('compression.type'),
  'compression.zstd.level': defaultOf('compression.zstd.level'),
  'cordoned.log.dirs': list({
    default: [],
    update: 'per-broker',
    doc: 'Log directories that get no new partitions; * for all of them.',
  }),
  'log.cleaner.backoff.ms': long({
    default: 15000,
    min: 0,
    update: 'cluster-wide',
    doc: 'Milliseconds between two checks for logs to compact.',
  }),
  'log.cleaner.dedupe.buffer.size': long({
    default: 134217728,
    update: 'cluster-wide',
    doc: 'Maximum size in bytes of the table of keys during a compaction. With less than 2 GiB of memory it shrinks in proportion.',
  }),
  'log.cleaner.delete.retention.ms': defaultOf('delete.retention.ms'),
  'log.cleaner.enable': boolean({
    default: true,
    doc: 'Whether compacted topics are compacted. Deprecated since 4.1.',
  }),
  'log.cleaner.io.buffer.load.factor': double({
    default: 0.9,
    update: 'cluster-wide',
    doc: 'Share of the table of keys that may be used: a higher one saves memory but makes it slower.',
  }),
  'log.cleaner.io.buffer.size': int({
    default: 524288,
    min: 0,
    update: 'cluster-wide',
    inert: true,
    doc: 'Accepted without effect: compactions read and write small parts.',
  }),
  'log.cleaner.io.max.bytes.per.second': double({
    default: Number.MAX_VALUE,
    update: 'cluster-wide',
    doc: 'Limit of bytes per second that compactions read and write.',
  }),
  'log.cleaner.max.compaction.lag.ms': defaultOf('max.compaction.lag.ms'),
  'log.cleaner.min.cleanable.ratio': defaultOf('min.cleanable.dirty.ratio'),
  'log.cleaner.min.compaction.lag.ms': defaultOf('min.compaction.lag.ms'),
  'log.cleaner.threads': int({
    default: 1,
    min: 0,
    update: 'cluster-wide',
    inert: true,
    doc: 'Accepted without effect: logs are compacted one after the other.',
  }),
  'log.cleanup.policy': defaultOf('cleanup.policy'),
  'log.dir': list({
    default: ['/tmp/kafka-logs'],
    notEmpty: true,
    doc: 'Log directory, used if log.dirs is not set.',
  }),
  'log.dir.failure.timeout.ms': long({
    default: 30000,
    min: 1,
    inert: true,
    doc: 'Milliseconds after which the broker stops if it could not report a failed log directory to the controller.',
  }),
  'log.dirs': list({
    default: null,
    notEmpty: true,
    doc: 'Log directories, usually one per disk; default: log.dir.',
  }),
  'log.flush.interval.messages': defaultOf('flush.messages'),
  'log.flush.interval.ms': long({
    default: null,
    update: 'cluster-wide',
    doc: 'Default for the topic config flush.ms; if unset, log.flush.scheduler.interval.ms is used.',
  }),
  'log.flush.offset.checkpoint.interval.ms': int({
    default: MINUTE_MS,
    min: 0,
    doc: 'Milliseconds between two checkpoints of the recovery points.',
  }),
  'log.flush.scheduler.interval.ms': long({
    default: LONG_MAX,
    doc: 'Milliseconds between two checks for logs that are due for a flush by flush.ms.',
  }),
  'log.flush.start.offset.checkpoint.interval.ms': int({
    default: MINUTE_MS,
    min: 0,
    doc: 'Milliseconds between two checkpoints of the log start offsets.',
  }),
  'log.index.interval.bytes': defaultOf('index.interval.bytes'),
  'log.index.size.max.bytes': defaultOf('segment.index.bytes'),
  'log.initial.task.delay.ms': long({
    default: 30000,
    min: 0,
    internal: true,
    doc: 'Milliseconds from the start to the first check for segments to delete.',
  }),
  'log.local.retention.bytes': defaultOf('local.retention.bytes'),
  'log.local.retention.ms': defaultOf('local.retention.ms'),
  'log.message.timestamp.after.max.ms': defaultOf('message.timestamp.after.max.ms'),
  'log.message.timestamp.before.max.ms': defaultOf('message.timestamp.before.max.ms'),
  'log.message.timestamp.type': defaultOf('message.timestamp.type'),
  'log.preallocate': defaultOf('preallocate'),
  'log.retention.bytes': defaultOf('retention.bytes'),
  'log.retention.check.interval.ms': long({
    default: 5 * MINUTE_MS,
    min: 1,
    doc: 'Milliseconds between two checks for segments to delete. The first one follows log.initial.task.delay.ms.',
  }),
  'log.retention.hours': int({
    default: 168,
    validate: notZero,
    doc: 'Default for the topic config retention.ms, in hours; log.retention.minutes and log.retention.ms take precedence.',
  }),
  'log.retention.minutes': int({
    default: null,
    validate: notZero,
    doc: 'Default for the topic config retention.ms, in minutes; log.retention.ms takes precedence.',
  }),
  'log.retention.ms': long({
    default: null,
    validate: notZero,
    update: 'cluster-wide',
    doc: 'Default for the topic config retention.ms; -1 for no limit.',
  }),
  'log.roll.hours': int({
    default: 168,
    min: 1,
    doc: 'Default for the topic config segment.ms, in hours; log.roll.ms takes precedence.',
  }),
  'log.roll.jitter.hours': int({
    default: 0,
    min: 0,
    doc: 'Default for the topic config segment.jitter.ms, in hours; log.roll.jitter.ms takes precedence.',
  }),
  'log.roll.jitter.ms': long({
    default: null,
    validate: atLeast(0),
    update: 'cluster-wide',
    doc: 'Default for the topic config segment.jitter.ms.',
  }),
  'log.roll.ms': long({
    default: null,
    validate: atLeast(1),
    update: 'cluster-wide',
    doc: 'Default for the topic config segment.ms.',
  }),
  'log.segment.bytes': defaultOf('segment.bytes'),
  'log.segment.delete.delay.ms': defaultOf('file.delete.delay.ms', {
    doc: 'Default for the topic config file.delete.delay.ms, and delay before the directory of a deleted partition is removed.',
  }),
  'log.remote.copy.lag.bytes': defaultOf('remote.copy.lag.bytes'),
  'log.remote.copy.lag.ms': defaultOf('remote.copy.lag.ms'),
  'remote.log.storage.system.enable': boolean({
    default: false,
    doc: 'Whether topics may use tiered storage. Set it on all brokers and controllers.',
  }),
  'max.decompressed.message.bytes': defaultOf('max.decompressed.message.bytes'),
  'message.max.bytes': defaultOf('max.message.bytes'),
  'num.recovery.threads.per.data.dir': int({
    default: 2,
    min: 1,
    update: 'cluster-wide',
    doc: 'Number of logs in each log directory that are loaded side by side at a start.',
  }),
  'odradek.disk.pacing.enable': boolean({
    default: true,
    doc: 'Whether the node writes records to the disk as it goes, and throttles the largest writers while a volume is behind.',
  }),
  'odradek.disk.reserve.bytes': long({
    default: null,
    min: 0,
    doc: 'Free bytes of a volume below which producers are refused; 0 for no reserve. Unset: 5% of the volume, from 3 to 256 MiB; without a reserve file, 3 MiB.',
  }),
  'odradek.disk.reserve.file.enable': boolean({
    default: true,
    doc: 'Whether each data directory has the file .disk-reserve, on which the node lives if another program fills the volume.',
  }),
  'odradek.auto.recover.enable': boolean({
    default: false,
    doc: 'Whether a start rebuilds lost metadata by itself, as odradek storage recover would. Only a single broker or a cluster in one process can do that. Lost records always wait for odradek storage accept-loss.',
  }),
  'odradek.log.dir.retention.bytes': long({
    default: -1,
    validate: (value) =>
      value === -1 || value >= 1024 ** 2 ? undefined : 'expected at least 1048576, or -1 for no limit',
    doc: 'Bytes of partitions in each log directory above which the oldest segments of topics with cleanup.policy=delete are removed; -1 for no limit.',
  }),
  'odradek.scrub.interval.ms': long({
    default: 7 * DAY_MS,
    min: 0,
    update: 'cluster-wide',
    doc: 'Milliseconds in which a node reads all its logs once, to find and repair damage; 0 for never. A temporary data directory is read only if this is set.',
  }),
  'odradek.set.aside.retention.bytes': long({
    default: 10 * 1024 ** 3,
    min: 0,
    doc: 'Bytes of set-aside records that each log directory keeps; at most half of its free space.',
  }),
  'odradek.set.aside.retention.ms': long({
    default: 7 * DAY_MS,
    min: 0,
    doc: 'Milliseconds for which set-aside records are kept.',
  }),
  'producer.id.expiration.check.interval.ms': int({
    default: 600000,
    min: 1,
    internal: true,
    doc: 'Milliseconds between two checks for expired producers.',
  }),
  'producer.id.expiration.ms': int({
    default: DAY_MS,
    min: 1,
    update: 'cluster-wide',
    doc: 'Milliseconds without a write after which the state of a producer is removed.',
  }),
})

export type LogConfig = ConfigOf<typeof logConfig>
