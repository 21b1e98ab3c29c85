import type { DirInfo } from '../log/log-manager.ts'
import { DIRECTORY } from '../metadata/directory-id.ts'
import { NO_LEADER, type PartitionImage } from '../metadata/image.ts'

/** The reasons that are logged when a replica has no log on this broker. */
const ABSENT = {
  OFFLINE: 'their log directory is offline',
  LOST:
    'their log directory is missing and no other replica leads: restore the disk, ' +
    'or accept the loss of its records with odradek elect --unclean',
} as const

/** Returns the log directory assigned to a replica in the metadata, or DIRECTORY.UNASSIGNED. */
export function assignedDirectoryOf({ replicas, directories }: PartitionImage, brokerId: number): string {
  return directories[replicas.indexOf(brokerId)] ?? DIRECTORY.UNASSIGNED
}

/**
 * Decides whether an empty log may be created for a replica that has no log in any online directory (KIP-858). Returns
 * undefined if the log may be created, or else the reason why the replica must stay without a log. The check exists
 * because a replica that once had records must not become leader with an empty log: its followers would truncate their
 * logs.
 *
 * @param isOld whether the replica may have existed on this broker before the broker last started
 */
export function whyAbsent(
  partition: PartitionImage,
  brokerId: number,
  dirs: readonly DirInfo[],
  isOld: boolean,
): string | undefined {
  const assigned = assignedDirectoryOf(partition, brokerId)
  if (dirs.some(({ id, isOnline }) => isOnline && id === assigned)) return undefined
  const isNamed = assigned !== DIRECTORY.UNASSIGNED && assigned !== DIRECTORY.MIGRATING
  if (dirs.some(({ isOnline }) => !isOnline)) return isNamed || isOld ? ABSENT.OFFLINE : undefined
  const hasSource = partition.leader !== NO_LEADER && partition.leader !== brokerId
  return isNamed && !hasSource ? ABSENT.LOST : undefined
}
