import { boolean, type ConfigOf, configTable, LONG_MAX, long, string } from '../base/config.ts'

export const tieringConfig = configTable({
  'follower.fetch.last.tiered.offset.enable': boolean({
    default: false,
    update: 'cluster-wide',
    doc: "Whether an empty follower of a tiered partition begins after the last uploaded segment, not at the leader's local start.",
  }),
  'remote.list.offsets.request.timeout.ms': long({
    default: 30000,
    min: 1,
    update: 'cluster-wide',
    doc: 'Milliseconds for a search by timestamp in tiered storage, unless the request has a timeout.',
  }),
  'remote.log.manager.copy.max.bytes.per.second': long({
    default: LONG_MAX,
    min: 1,
    update: 'cluster-wide',
    doc: 'Bytes per second that a broker uploads to tiered storage.',
  }),
  'remote.log.manager.fetch.max.bytes.per.second': long({
    default: LONG_MAX,
    min: 1,
    update: 'cluster-wide',
    doc: 'Bytes per second that a broker serves from tiered storage.',
  }),
  'remote.log.manager.task.interval.ms': long({
    default: 30000,
    min: 1,
    doc: 'Milliseconds between the checks for segments to upload to tiered storage, or to delete there.',
  }),
  'remote.log.metadata.manager.impl.prefix': string({
    default: 'rlmm.config.',
    notEmpty: true,
    doc: 'Prefix of remote.log.metadata.topic.num.partitions, .replication.factor, .min.isr and .retention.ms.',
  }),
})

export type TieringConfig = ConfigOf<typeof tieringConfig>
