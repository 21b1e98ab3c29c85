import type { Move } from '../../../controller/balance/view.ts'
import { type FilePartition, readPartitionFile } from '../partition-file.ts'

/**
 * Returns a reassignment plan in the JSON format of kafka-reassign-partitions. `side` selects whether the plan lists
 * the replicas as they are before (`from`) or after (`to`) the reassignments.
 */
export function planJson(moves: readonly Move[], side: 'from' | 'to'): string {
  const partitions = moves.map((move) => ({
    topic: move.topic,
    partition: move.index,
    replicas: move[side],
    log_dirs: move[side].map(() => 'any'),
  }))
  return JSON.stringify({ version: 1, partitions })
}

/**
 * Reads a reassignment plan in the JSON format of kafka-reassign-partitions. Throws a CommandError if the file is
 * invalid.
 */
export const readPlanFile = (path: string): (FilePartition & { replicas: number[] })[] =>
  readPartitionFile<{ replicas: number[] }>(path, 'is not a plan', {
    replicas: {
      expected: 'a list of different broker ids, such as [1, 2]',
      accepts: (ids) =>
        Array.isArray(ids) && ids.length > 0 && ids.every(Number.isSafeInteger) && new Set(ids).size === ids.length,
    },
  })
