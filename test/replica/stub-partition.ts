import { defaultsOf } from '../../src/base/config.ts'
import type { Log } from '../../src/log/log.ts'
import { topicConfig } from '../../src/log/topic-config.ts'
import type { PartitionImage } from '../../src/metadata/image.ts'
import type { FollowerProgress } from '../../src/replica/isr/remote-replica.ts'
import { Partition } from '../../src/replica/partition.ts'

/** A stub of a log, with only the members that a partition needs for leadership changes and the high watermark. */
export class StubLog {
  topic = 't'
  topicId = 'BBBBBBBBBBBBBBBBBBBBBA'
  partition = 0
  logStartOffset = 0
  logEndOffset = 0
  highWatermark = 0
  epochs: [number, number][] = []
  compaction = {}
  damage = { losses: { noteLeading() {} } }
  repair = { keepLostEnd() {} }

  assignEpoch(epoch: number, startOffset: number): void {
    this.epochs.push([epoch, startOffset])
  }

  lastStableOffset(highWatermark: number): number {
    return highWatermark
  }
}

export const ME = 1
export const MAX_LAG_MS = 30_000

export function setUp(minIsr = 1) {
  const log = new StubLog()
  const world = { nowMs: 100_000, active: new Set([1, 2, 3]), brokerEpoch: 1, steppedBack: 0, changes: 0 }
  const config = { ...defaultsOf(topicConfig), 'min.insync.replicas': minIsr }
  const partition = new Partition(log as unknown as Log, config, {
    brokerId: ME,
    maxLagMs: MAX_LAG_MS,
    monotonicMs: () => world.nowMs,
    isAlive: (id) => world.active.has(id),
    isActive: (id) => world.active.has(id),
    hasSteppedBack: (id) => id === world.steppedBack,
    changed: () => world.changes++,
    brokerEpochOf: () => world.brokerEpoch,
  })
  const append = (count: number) => {
    log.logEndOffset += count
    return partition.written(log.logEndOffset)
  }
  const follower = (id: number, fetchOffset: number, more: Partial<FollowerProgress> = {}) =>
    partition.leaderState!.updateFollower(id, {
      fetchOffset,
      logStartOffset: 0,
      brokerEpoch: 1,
      nowMs: world.nowMs,
      leaderEndOffset: log.logEndOffset,
      ...more,
    }) && partition.leaderState!.advanceHighWatermark()
  return { log, world, partition, append, follower }
}

export function registration(more: Partial<PartitionImage> = {}): PartitionImage {
  return {
    index: 0,
    replicas: [1, 2, 3],
    directories: [],
    isr: [1, 2, 3],
    elr: [],
    lastKnownElr: [],
    adding: [],
    removing: [],
    leader: ME,
    leaderEpoch: 0,
    partitionEpoch: 0,
    leaderRecoveryState: 0,
    ...more,
  }
}
