import type { Move } from '../../../controller/balance/view.ts'
import { type FilePartition, readPartitionFile } from '../partition-file.ts'

export const ANY_DIR = 'any'

interface Placement {
  replicas: number[]
  log_dirs?: string[] | null
}

/**
 * Returns a reassignment plan in the JSON format of kafka-reassign-partitions. `side` selects whether the plan lists
 * the replicas as they are before (`from`) or after (`to`) the reassignments.
 */
export function planJson(moves: readonly Move[], side: 'from' | 'to'): string {
  const partitions = moves.map((move) => ({
    topic: move.topic,
    partition: move.index,
    replicas: move[side],
    log_dirs: move[side].map(() => ANY_DIR),
  }))
  return JSON.stringify({ version: 1, partitions })
}

/**
 * Reads a reassignment plan in the JSON format of kafka-reassign-partitions. Throws a CommandError if the file is
 * invalid.
 */
export const readPlanFile = (path: string): (FilePartition & Placement)[] =>
  readPartitionFile<Placement>(path, 'is not a plan', {
    replicas: {
      expected: 'a list of different broker ids, such as [1, 2]',
      accepts: (ids) =>
        Array.isArray(ids) && ids.length > 0 && ids.every(Number.isSafeInteger) && new Set(ids).size === ids.length,
    },
    log_dirs: {
      isOptional: true,
      expected: `a list with a path or "${ANY_DIR}" for each replica`,
      // A list without a path may have any length, as when the replicas of a printed plan were edited.
      accepts: (dirs, { replicas }) =>
        Array.isArray(dirs) &&
        dirs.every(
          (dir) => dir === ANY_DIR || (typeof dir === 'string' && dirs.length === (replicas as number[]).length),
        ),
    },
  })
