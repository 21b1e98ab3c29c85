import type { LogEnd } from '../../controller/most-complete.ts'
import { NO_LEADER, type PartitionImage } from '../../metadata/image.ts'
import type { Partition } from '../../replica/partition.ts'

/** Keeps a heartbeat far below the size limits. The controller asks for the partitions that are left out. */
const MAX_LOG_ENDS = 50_000
const MAX_EPOCHS = 4

export const awaitsElection = ({ leader, replicas }: Pick<PartitionImage, 'leader' | 'replicas'>): boolean =>
  leader === NO_LEADER && replicas.length > 1

/** Describes the logs of the partitions without a leader, so that the controller can compare the replicas (ADR 25). */
export function logEndsOf(partitions: Iterable<Partition>): LogEnd[] {
  const ends: LogEnd[] = []
  for (const partition of partitions) {
    if (partition.state !== 'follower' || !awaitsElection(partition)) continue
    const { topicId, index, leaderEpoch, log } = partition
    const epochs = log.epochs.entries.filter(({ startOffset }) => startOffset < log.logEndOffset).slice(-MAX_EPOCHS)
    ends.push({
      topicId,
      partition: index,
      leaderEpoch,
      lastEpoch: log.epochOf(log.logEndOffset - 1),
      endOffset: log.logEndOffset,
      highWatermark: log.highWatermark,
      damagedOffsets: log.damage.ranges.reduce((sum, { start, end }) => sum + end - start, 0),
      earlierEpochs: epochs.map(({ startOffset }, at) => ({
        epoch: epochs[at - 1]?.epoch ?? -1,
        endOffset: startOffset,
      })),
    })
    if (ends.length === MAX_LOG_ENDS) break
  }
  return ends
}
