import { clusterCommands } from '../base/advice.ts'
import type { LogManager } from '../log/dirs/log-manager.ts'
import { DIRECTORY } from '../metadata/directory-id.ts'
import { NO_LEADER, type PartitionImage } from '../metadata/image.ts'

/** The reasons that are logged when a replica has no log on this broker. */
const ABSENT = {
  OFFLINE: 'their log directory is offline',
  LOST:
    'their log directory is missing and no other replica leads: restore the disk, ' +
    `or accept the loss of its records with ${clusterCommands().electUnclean()}`,
} as const

/** Returns the log directory assigned to a replica in the metadata, or DIRECTORY.UNASSIGNED. */
export function assignedDirectoryOf({ replicas, directories }: PartitionImage, brokerId: number): string {
  return directories[replicas.indexOf(brokerId)] ?? DIRECTORY.UNASSIGNED
}

/**
 * Decides whether to create an empty log for a replica that is not in any online directory (KIP-858). Returns undefined
 * if creating the log is safe, and otherwise the reason why it is not. The danger is that a replica that once had
 * records becomes leader with an empty log. The followers would then truncate their logs.
 * @param isOld whether the replica may date from before this broker's last start
 */
export function whyAbsent(
  partition: PartitionImage,
  brokerId: number,
  { dirs, config }: Pick<LogManager, 'dirs' | 'config'>,
  isOld: boolean,
): string | undefined {
  const assigned = assignedDirectoryOf(partition, brokerId)
  if (dirs.some(({ id, isOnline }) => isOnline && id === assigned)) return undefined
  const isNamed = assigned !== DIRECTORY.UNASSIGNED && assigned !== DIRECTORY.MIGRATING
  if (dirs.some(({ isOnline }) => !isOnline)) return isNamed || isOld ? ABSENT.OFFLINE : undefined
  const hasSource = partition.leader !== NO_LEADER && partition.leader !== brokerId
  return isNamed && !hasSource && !config['odradek.auto.recover.enable'] ? ABSENT.LOST : undefined
}
