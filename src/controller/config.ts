import { boolean, type ConfigOf, configTable, int, long, password } from '../base/config.ts'

/** Configuration of the controller. */
export const controllerConfig = configTable({
  'num.partitions': int({
    default: 1,
    min: 1,
    doc: 'Partitions of a topic created without a partition count.',
  }),
  'default.replication.factor': int({
    default: 1,
    doc: 'Replicas of a topic created without a replication factor.',
  }),
  'delete.topic.enable': boolean({
    default: true,
    doc: 'Whether topics can be deleted.',
  }),
  'unclean.leader.election.enable': boolean({
    default: false,
    update: 'cluster-wide',
    doc: 'Default for the topic config of the same name.',
  }),
  'broker.session.timeout.ms': int({
    default: 9000,
    doc: 'Milliseconds without a heartbeat after which the controller fences a broker.',
  }),
  'broker.heartbeat.interval.ms': int({
    default: 2000,
    doc: 'Milliseconds between heartbeats of a broker.',
  }),
  'metadata.max.idle.interval.ms': int({
    default: 1000,
    min: 0,
    doc: 'Milliseconds between no-op records that the active controller writes to the metadata log; 0 for none.',
  }),
  'auto.leader.rebalance.enable': boolean({
    default: true,
    doc: 'Whether the controller periodically gives leadership back to the preferred replica of each partition.',
  }),
  'leader.imbalance.check.interval.seconds': long({
    default: 300,
    min: 1,
    doc: 'Seconds between checks for partitions that their preferred replica does not lead.',
  }),
  'unclean.leader.election.interval.ms': long({
    default: 300000,
    min: 1,
    internal: true,
    doc: 'Milliseconds between unclean elections for partitions without a leader, where the topic allows them.',
  }),
  'delegation.token.secret.key': password({
    default: null,
    doc: 'Secret from which the passwords of delegation tokens are derived; the same on all nodes. Unset: no tokens.',
  }),
  'delegation.token.expiry.time.ms': long({
    default: 86400000,
    min: 1,
    doc: 'Milliseconds after which a delegation token expires unless it is renewed.',
  }),
  'delegation.token.expiry.check.interval.ms': long({
    default: 3600000,
    min: 1,
    doc: 'Milliseconds between removals of expired delegation tokens.',
  }),
  'delegation.token.max.lifetime.ms': long({
    default: 604800000,
    min: 1,
    doc: 'Milliseconds after which a delegation token cannot be renewed any more.',
  }),
  'odradek.fast.failover.enable': boolean({
    default: true,
    doc: 'Whether the controller fences a broker as soon as its port refuses connections, before its session expires. Not behind a proxy.',
  }),
  'odradek.step.back.enable': boolean({
    default: true,
    doc: 'Whether a broker gives up its partitions while its disk is slow or full, or its followers cannot reach it. Off with test controls.',
  }),
  'odradek.step.back.delay.ms': int({
    default: 3000,
    min: 100,
    doc: 'Milliseconds for which a symptom must last before a broker steps back. Disks are judged over three times as long, and recovery takes five times as long.',
  }),
  'odradek.unclean.recovery.wait.ms': long({
    default: 30_000,
    min: 0,
    doc: 'Milliseconds that a partition without a clean replica waits for absent ones, if a live one once had all committed records.',
  }),
  'odradek.unclean.recovery.timeout.ms': long({
    default: 300_000,
    min: 0,
    doc: 'Milliseconds after which a partition without a clean replica elects the most complete live one in any case.',
  }),
  'odradek.unclean.recovery.max.wait.ms': long({
    default: -1,
    min: -1,
    doc: 'Milliseconds after which a partition elects its most complete live replica even if an absent one has all committed records, which may lose records; -1 for never.',
  }),
  'odradek.rebalance.enable': boolean({
    default: false,
    doc: 'Whether replicas and leaders are rebalanced after a broker has joined or has been gone for the delay.',
  }),
  'odradek.rebalance.delay.ms': long({
    default: 600_000,
    min: 0,
    doc: 'Milliseconds that a broker must be gone before its replicas are moved to other brokers.',
  }),
  'odradek.rebalance.max.moves': int({
    default: 5,
    min: 1,
    doc: 'Partitions reassigned at the same time, including reassignments started by clients.',
  }),
  'odradek.rebalance.throttle.bytes.per.second': long({
    default: 0,
    min: 0,
    doc: 'Bytes per second that each broker may send, and receive, for rebalancing; 0 for no limit.',
  }),
})

export type ControllerConfig = ConfigOf<typeof controllerConfig>
