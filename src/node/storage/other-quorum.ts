// A directory stays with its kind of quorum. These checks change nothing, so they come before a start writes anything.

import type { Disk } from '../../base/disk.ts'
import { shellWord } from '../../base/shell-word.ts'
import { LogDirError } from '../../log/dirs/log-dirs.ts'
import { metadataLogDir } from '../../quorum/metadata-log.ts'
import { QuorumStateStore } from '../../quorum/quorum-state-store.ts'
import { storedVoters } from './data-dirs.ts'

const MOVE_DATA = 'move its records with "odradek dump" and "odradek start --load"'

/** Refuses the directory of a single broker among the nodes of a cluster in one process. */
export function refuseOwnVoters(disk: Disk, dirs: readonly string[]): void {
  for (const dir of dirs) {
    const voters = storedVoters(disk, dir)
    if (voters.length > 0 && voters.length < dirs.length)
      throw new LogDirError(
        `${dir} has a quorum of its own, so it cannot be a node of --brokers: start it with -d ${shellWord(dir)}, and ${MOVE_DATA}.`,
      )
  }
}

/** Refuses a directory whose voters were configured, for a node that has no quorum configuration. */
export function refuseStaticVoters(disk: Disk, dir: string): void {
  const voters = new QuorumStateStore(disk, metadataLogDir(dir)).staticVoters()
  if (voters.length > 0 && storedVoters(disk, dir).length === 0)
    throw new LogDirError(
      `${dir} belongs to a cluster with the voters ${voters.join(', ')}, so it cannot be a single broker: start that cluster with its --brokers or controller.quorum.voters, and ${MOVE_DATA}.`,
    )
}
