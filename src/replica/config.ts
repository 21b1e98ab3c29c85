import { boolean, type ConfigOf, configTable, int, LONG_MAX, long, string } from '../base/config.ts'
import { REPLICA_SELECTOR } from './serve/preferred-replica.ts'

/**
 * The broker's configuration keys for replicas. The keys control how the broker maintains the ISR, serves fetches,
 * replicates from leaders, and moves replicas between log directories.
 */
export const replicaConfig = configTable({
  'remote.fetch.max.wait.ms': int({
    default: 500,
    min: 1,
    update: 'cluster-wide',
    doc: 'Milliseconds that a Fetch waits for tiered storage. A slower read goes on, and serves the next Fetch.',
  }),
  'min.insync.replicas': int({
    default: 1,
    min: 1,
    update: 'cluster-wide',
    doc: 'Minimum size of the ISR for acks=all to be accepted. Default for the topic config of the same name.',
  }),
  'odradek.codec.threads': int({
    default: null,
    min: 0,
    doc: 'The most threads that check and recompress large produced batches. With 0 the event loop does that. Unset: one for each core, up to 4, but none with one core, below 512 MiB, under `ulimit -v`, in a broker that a test library starts, or with `--brokers` or `--processes`.',
  }),
  'odradek.first.batch.guard.enable': boolean({
    default: true,
    doc: 'Whether a leader makes an idempotent producer retry a batch that may overtake its first one for the partition, which would then be lost. It applies to the Java client and librdkafka.',
  }),
  'fetch.max.bytes': int({
    default: 57671680,
    min: 1024,
    doc: 'Maximum bytes of records in one Fetch response. The first batch is sent whole even if it is larger.',
  }),
  'max.incremental.fetch.session.cache.slots': int({
    default: 1000,
    min: 0,
    doc: 'Maximum number of incremental fetch sessions (KIP-227).',
  }),
  'replica.selector.class': string({
    default: null,
    validate: (name) =>
      Object.values<string>(REPLICA_SELECTOR).includes(name)
        ? undefined
        : `expected ${Object.values(REPLICA_SELECTOR).join(' or ')}; custom classes are not supported`,
    doc: 'Selects the replica that a consumer reads from (KIP-392); unset: the leader.',
  }),
  'replica.high.watermark.checkpoint.interval.ms': long({
    default: 5000,
    doc: 'Milliseconds between two writes of the high watermarks to replication-offset-checkpoint.',
  }),
  'replica.lag.time.max.ms': long({
    default: 30000,
    doc: 'Milliseconds after which a follower that has not caught up leaves the ISR.',
  }),
  'num.replica.fetchers': int({
    default: 1,
    min: 1,
    update: 'cluster-wide',
    doc: 'Number of fetchers for each broker that this one replicates from.',
  }),
  'replica.fetch.max.bytes': int({
    default: 1048576,
    min: 0,
    doc: 'Maximum bytes that a follower fetches per partition. The first batch comes whole even if it is larger.',
  }),
  'replica.fetch.response.max.bytes': int({
    default: 10485760,
    min: 0,
    doc: 'Maximum bytes that a follower fetches in one response.',
  }),
  'replica.fetch.min.bytes': int({
    default: 1,
    doc: 'Minimum bytes in a response to a follower; the leader waits for them up to replica.fetch.wait.max.ms.',
  }),
  'replica.fetch.wait.max.ms': int({
    default: 500,
    doc: 'Maximum milliseconds that a leader waits for replica.fetch.min.bytes.',
  }),
  'replica.fetch.backoff.ms': int({
    default: 1000,
    min: 0,
    doc: 'Milliseconds before a follower retries a partition after an error.',
  }),
  'replica.socket.timeout.ms': int({
    default: 30000,
    doc: "Milliseconds after which a follower's request without a response fails.",
  }),
  'replica.socket.receive.buffer.bytes': int({
    default: 65536,
    inert: true,
    doc: 'Receive buffer of the sockets to leaders.',
  }),
  'leader.replication.throttled.rate': long({
    default: LONG_MAX,
    unlisted: true,
    min: 0,
    update: 'cluster-wide',
    doc: 'Bytes per second that this broker sends as leader of throttled replicas outside the ISR (KIP-73).',
  }),
  'follower.replication.throttled.rate': long({
    default: LONG_MAX,
    unlisted: true,
    min: 0,
    update: 'cluster-wide',
    doc: 'Bytes per second that this broker fetches for throttled replicas that lag (KIP-73).',
  }),
  'num.replica.alter.log.dirs.threads': int({
    default: null,
    min: 1,
    doc: 'Number of replicas that move between log directories at the same time; unset: number of directories.',
  }),
  'replica.alter.log.dirs.io.max.bytes.per.second': long({
    default: LONG_MAX,
    unlisted: true,
    min: 0,
    update: 'cluster-wide',
    doc: 'Bytes per second that all moves between log directories may copy together.',
  }),
  'alter.log.dirs.replication.quota.window.num': int({
    default: 11,
    min: 1,
    doc: 'Number of windows for measuring replica.alter.log.dirs.io.max.bytes.per.second.',
  }),
  'alter.log.dirs.replication.quota.window.size.seconds': int({
    default: 1,
    min: 1,
    doc: 'Length in seconds of a window in which the rate is measured. alter.log.dirs.replication.quota.window.num sets the number of windows.',
  }),
  'replication.quota.window.num': int({
    default: 11,
    min: 1,
    doc: 'Number of windows for measuring replication quotas.',
  }),
  'replication.quota.window.size.seconds': int({
    default: 1,
    min: 1,
    doc: 'Length in seconds of a window in which the rate is measured. replication.quota.window.num sets the number of windows.',
  }),
  'transaction.partition.verification.enable': boolean({
    default: true,
    update: 'cluster-wide',
    doc: 'Whether a leader checks with the transaction coordinator that a partition belongs to the transaction.',
  }),
  'add.partitions.to.txn.retry.backoff.ms': int({
    default: 20,
    min: 1,
    doc: 'Maximum milliseconds between attempts of a leader to add a partition while the previous transaction is ending.',
  }),
  'add.partitions.to.txn.retry.backoff.max.ms': int({
    default: 100,
    min: 0,
    doc: 'Milliseconds for which a leader tries to add a partition while the previous transaction is ending.',
  }),
  'fetch.purgatory.purge.interval.requests': int({
    default: 1000,
    inert: true,
    doc: 'Accepted without effect: completed fetches leave the purgatory at once.',
  }),
  'producer.purgatory.purge.interval.requests': int({
    default: 1000,
    inert: true,
    doc: 'Accepted without effect: completed produce requests leave the purgatory at once.',
  }),
  'delete.records.purgatory.purge.interval.requests': int({
    default: 1,
    inert: true,
    doc: 'Accepted without effect: completed DeleteRecords requests leave the purgatory at once.',
  }),
})

export type ReplicaConfig = ConfigOf<typeof replicaConfig>
