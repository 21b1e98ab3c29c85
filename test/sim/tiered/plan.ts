import { planCluster } from '../cluster.ts'
import { type DamagePlan, PLAIN_TOPIC, QUICK_FLAGS } from '../disk-damage/plan.ts'
import type { World } from '../world.ts'

const NODES = 3
const RETENTION_BYTES = 3000
/** No record takes 120 bytes with the header of its batch, so `retention.bytes` keeps at least this many. */
export const RETAINED_RECORDS = RETENTION_BYTES / 120

export const TIERED = { 'remote.storage.enable': 'true', 'internal.segment.bytes': '600' }

export interface TieredPlan extends DamagePlan {
  /** Whether `retention.bytes` and DeleteRecords move the log start offset. */
  readonly isTrimmed: boolean
}

export function planTiered(world: World): TieredPlan {
  const { random } = world
  const cluster = planCluster(world, NODES, { hasTransactions: random.below(2) === 0, hasDiskCrashes: true })
  const isTrimmed = random.below(2) === 0
  const flags = {
    ...QUICK_FLAGS,
    'metadata.log.segment.ms': '600000',
    'log.cleaner.enable': 'false',
    'log.roll.ms': '600000',
    'metadata.log.max.record.bytes.between.snapshots': '20971520',
    'log.dirs': world.traits.configs['log.dirs'],
    'log.retention.check.interval.ms': '300',
    'odradek.tiered.storage': '/store',
    'remote.log.manager.task.interval.ms': '300',
    'rlmm.config.remote.log.metadata.topic.num.partitions': '1',
    'follower.fetch.last.tiered.offset.enable': random.pick(['true', 'false']),
  }
  const configs = {
    ...TIERED,
    'local.retention.bytes': random.pick(['0', '1', '1', '1000']),
    ...(isTrimmed && { 'retention.bytes': String(RETENTION_BYTES) }),
  }
  return {
    ...cluster,
    isTrimmed,
    flags: cluster.flags.map((own) => ({ ...own, ...flags })),
    topics: [{ name: PLAIN_TOPIC, partitions: 1, replicationFactor: NODES, configs }],
  }
}
