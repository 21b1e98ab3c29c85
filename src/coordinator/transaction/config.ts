import { boolean, type ConfigOf, configTable, int, short } from '../../base/config.ts'

/**
 * The settings of the transaction coordinator and of `__transaction_state`. Their names, types, defaults and bounds are
 * those of Apache Kafka 4.4.
 */
export const transactionConfig = configTable({
  'transaction.max.timeout.ms': int({
    default: 900000,
    min: 1,
    doc: 'Longest transaction timeout that a producer may ask for.',
  }),
  'transaction.abort.timed.out.transaction.cleanup.interval.ms': int({
    default: 10000,
    min: 1,
    doc: 'Milliseconds between checks for transactions that have timed out.',
  }),
  'transactional.id.expiration.ms': int({
    default: 604800000,
    min: 1,
    doc: 'Milliseconds without a transaction after which a transactional id is removed.',
  }),
  'transaction.remove.expired.transaction.cleanup.interval.ms': int({
    default: 3600000,
    min: 1,
    doc: 'Milliseconds between checks for expired transactional ids.',
  }),
  'transaction.two.phase.commit.enable': boolean({
    default: false,
    inert: true,
    doc: 'Two-phase commit (KIP-939) is not served.',
  }),
  'transaction.state.log.replication.factor': short({
    default: 3,
    min: 1,
    doc: 'Replicas of the transaction topic. Its creation waits for that many brokers, except in development and on a single node that sets no factor.',
  }),
  'transaction.state.log.min.isr': int({
    default: 2,
    min: 1,
    doc: 'min.insync.replicas of the transaction topic. If the topic has fewer replicas than this, all of them must be in sync.',
  }),
  'transaction.state.log.num.partitions': int({
    default: 50,
    min: 1,
    doc: 'Partitions of the transaction topic. Must not change once it exists.',
  }),
  'transaction.state.log.segment.bytes': int({
    default: 104857600,
    min: 1,
    doc: 'Segment size of the transaction topic, in bytes.',
  }),
  'transaction.state.log.load.buffer.size': int({
    default: 5242880,
    min: 1,
    inert: true,
    doc: 'Bytes per read while transactions are loaded.',
  }),
})

export type TransactionConfig = ConfigOf<typeof transactionConfig>
