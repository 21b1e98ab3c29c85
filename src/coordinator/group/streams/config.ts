import { int, list, long } from '../../../base/config.ts'

const INT_MAX = 2147483647

/** The configuration keys of the group coordinator for streams groups (KIP-1071). */
export const streamsConfig = {
  'group.streams.session.timeout.ms': int({
    default: 45000,
    min: 1,
    doc: 'Session timeout of members of streams groups.',
  }),
  'group.streams.min.session.timeout.ms': int({
    default: 45000,
    min: 1,
    doc: 'Shortest session timeout that may be set for a streams group.',
  }),
  'group.streams.max.session.timeout.ms': int({
    default: 60000,
    min: 1,
    doc: 'Longest session timeout that may be set for a streams group.',
  }),
  'group.streams.heartbeat.interval.ms': int({
    default: 5000,
    min: 1,
    doc: 'Milliseconds between two heartbeats of a member of a streams group.',
  }),
  'group.streams.min.heartbeat.interval.ms': int({
    default: 5000,
    min: 1,
    doc: 'Shortest heartbeat interval that may be set for a streams group.',
  }),
  'group.streams.max.heartbeat.interval.ms': int({
    default: 15000,
    min: 1,
    doc: 'Longest heartbeat interval that may be set for a streams group.',
  }),
  'group.streams.max.size': int({
    default: INT_MAX,
    min: 1,
    doc: 'Largest number of members of a streams group.',
  }),
  'group.streams.num.standby.replicas': int({
    default: 0,
    min: 0,
    doc: 'Standby replicas of each task of a streams group.',
  }),
  'group.streams.max.standby.replicas': int({
    default: 2,
    min: 0,
    doc: 'Largest number of standby replicas that may be set for a streams group.',
  }),
  'group.streams.initial.rebalance.delay.ms': int({
    default: 3000,
    min: 0,
    doc: 'Milliseconds that the first members of an empty streams group wait for others.',
  }),
  'group.streams.assignment.interval.ms': int({
    default: 1000,
    min: 0,
    update: 'cluster-wide',
    doc: 'Shortest time between two target assignments of a streams group.',
  }),
  'group.streams.min.assignment.interval.ms': int({
    default: 0,
    min: 0,
    doc: 'Shortest assignment interval that may be set for a streams group.',
  }),
  'group.streams.max.assignment.interval.ms': int({
    default: 15000,
    min: 0,
    doc: 'Longest assignment interval that may be set for a streams group.',
  }),
  'group.streams.rack.aware.assignment.tags': list({
    default: [],
    doc: 'Client tags that each member of a streams group should have. The assignor does not use them.',
  }),
  'group.streams.acceptable.recovery.lag': long({
    default: 10000,
    min: 0,
    internal: true,
    doc: 'Lag in records up to which a member of a streams group counts a task as caught up.',
  }),
  'group.streams.task.offset.interval.ms': int({
    default: 60000,
    min: 1,
    internal: true,
    doc: 'How often a member of a streams group reports the offsets of its tasks, in milliseconds.',
  }),
  'group.streams.min.task.offset.interval.ms': int({
    default: 15000,
    min: 1,
    internal: true,
    doc: 'Shortest interval between reports of offsets that may be set for a streams group.',
  }),
}
