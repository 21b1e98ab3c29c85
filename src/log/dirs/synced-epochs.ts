// Neither the leader epoch of a batch nor the list of epochs has a checksum. The checkpoint of the recovery points has
// one, so it also names the epoch of the record before each point, which decides between the two (ADR 26).
import type { OffsetCheckpointEntry } from '../../../protocol/checkpoint/offset-checkpoint.ts'

/** Other programs take this entry for an empty partition that they do not have. */
export const syncedEpochEntry = (topic: string, partition: number, epoch: number): OffsetCheckpointEntry => ({
  topic: `${epoch}:${topic}`,
  partition,
  offset: 0,
})

/** Returns the epochs by `topic-partition`. */
export function syncedEpochsIn(recoveryPoints: ReadonlyMap<string, number>): Map<string, number> {
  const entries = Array.from(recoveryPoints.keys(), (key) => /^(\d+):(.+)$/.exec(key)).filter((entry) => entry !== null)
  return new Map(entries.map(([, epoch, name]) => [name!, Number(epoch)]))
}
