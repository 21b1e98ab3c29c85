import type { BrokerImage } from './image.ts'

/** Reserved directory ids (KIP-858). The first hundred UUIDs never name a real directory. */
export const DIRECTORY = {
  /** The placeholder id that a replica has until the broker reports the ids of its log directories. */
  MIGRATING: 'AAAAAAAAAAAAAAAAAAAAAA',
  /** A replica has this directory id if its broker has not chosen a log directory for it yet. */
  UNASSIGNED: 'AAAAAAAAAAAAAAAAAAAAAQ',
  /** A replica has this directory id if its log directory has failed. */
  LOST: 'AAAAAAAAAAAAAAAAAAAAAg',
} as const

/**
 * Returns whether `id` is one of the 100 lowest directory ids, which are reserved for special values such as
 * `DIRECTORY.LOST`.
 */
export function isReservedDirectory(id: string): boolean {
  const bytes = Buffer.from(id, 'base64url')
  return bytes.length === 16 && bytes.subarray(0, 15).every((byte) => byte === 0) && bytes[15]! < 100
}

/**
 * Returns the id of the log directory for a new replica. If the broker has several usable directories, the result is
 * `DIRECTORY.UNASSIGNED`. The broker then chooses a directory itself and reports it to the controller later.
 */
export function directoryForNewReplica(broker: BrokerImage | undefined): string {
  if (broker === undefined) return DIRECTORY.UNASSIGNED
  if (broker.logDirs.length === 0) return DIRECTORY.MIGRATING
  const open = broker.logDirs.filter((id) => !broker.cordonedLogDirs.includes(id))
  return open.length === 1 ? open[0]! : DIRECTORY.UNASSIGNED
}

/**
 * Returns whether a log directory is online on this broker. The placeholder ids UNASSIGNED and MIGRATING always count
 * as online.
 */
export function isOnlineDirectory(broker: BrokerImage, directory: string): boolean {
  if (directory === DIRECTORY.LOST) return false
  if (directory === DIRECTORY.UNASSIGNED || directory === DIRECTORY.MIGRATING) return true
  return broker.logDirs.includes(directory)
}

/** Returns whether a broker may get no new replica, because all its log directories are cordoned (KIP-1066). */
export const isCordoned = ({ logDirs, cordonedLogDirs }: Pick<BrokerImage, 'logDirs' | 'cordonedLogDirs'>): boolean =>
  logDirs.length > 0 && logDirs.every((dir) => cordonedLogDirs.includes(dir))
