import path from 'node:path'
import { ErrorCode } from '../../../protocol/errors.ts'
import type { LogManager } from '../../log/dirs/log-manager.ts'
import { canMove } from '../../log/file-names.ts'
import { errorCodeOf } from '../error-code.ts'
import type { Partition } from '../partition.ts'
import type { WantedDirectory } from '../types.ts'
import type { ReplicaMoves } from './replica-moves.ts'

/**
 * Starts moving a replica to another log directory. A replica that is not on this broker yet will later be created in
 * that directory. The `find` callback looks up the replica, and returns either the replica or an error code.
 */
export function alterReplicaLogDir(
  { topic, partition: index, dir }: WantedDirectory,
  {
    logs,
    moves,
    find,
  }: { logs: LogManager; moves: ReplicaMoves; find(topic: string, index: number): Partition | ErrorCode },
): ErrorCode {
  if (!canMove({ topic, partition: index })) return ErrorCode.INVALID_TOPIC_EXCEPTION
  const target = logs.dirs.find(({ path: known }) => known === dir)
  if (target === undefined) return ErrorCode.LOG_DIR_NOT_FOUND
  if (!target.isOnline) return ErrorCode.KAFKA_STORAGE_ERROR
  const partition = find(topic, index)
  // Naming the present directory cancels a move, which a cordon does not forbid.
  const isThere = typeof partition !== 'number' && partition.log.parentDir === dir
  if (!isThere && logs.cordonedDirs.includes(target.id!)) return ErrorCode.INVALID_REPLICA_ASSIGNMENT
  if (typeof partition === 'number') {
    if (partition === ErrorCode.KAFKA_STORAGE_ERROR) return partition
    logs.moves.requestDir(topic, index, dir)
    return partition === ErrorCode.NOT_LEADER_OR_FOLLOWER ? ErrorCode.REPLICA_NOT_AVAILABLE : partition
  }
  if (partition.state === 'offline') return ErrorCode.KAFKA_STORAGE_ERROR
  try {
    return moveTo(dir, partition, { logs, moves })
  } catch (error) {
    return errorCodeOf(error)
  }
}

function moveTo(
  dir: string,
  partition: Partition,
  { logs, moves }: { logs: LogManager; moves: ReplicaMoves },
): ErrorCode {
  const { topic, index, log } = partition
  const future = logs.future(topic, index)
  const isThere = future !== undefined && path.dirname(future.dir) === dir
  if (future !== undefined && !isThere) moves.cancel(partition)
  if (log.parentDir === dir) return ErrorCode.NONE
  // No new copy is created while a log directory is offline, because the offline directory may already hold a copy of
  // this replica. If that directory came back online, the broker would have two copies.
  if (!isThere && logs.dirs.some(({ isOnline }) => !isOnline)) return ErrorCode.KAFKA_STORAGE_ERROR
  moves.begin(partition, isThere ? future : logs.moves.createFuture(log, dir))
  return ErrorCode.NONE
}
