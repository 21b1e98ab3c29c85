// These checks refuse a start before it has written anything.

import { join } from 'node:path'
import { type Disk, unlessFailed } from '../../base/disk.ts'
import { silentLogger } from '../../base/logger.ts'
import type { System } from '../../base/ports.ts'
import { shellWord } from '../../base/shell-word.ts'
import { holdsLogs } from '../../log/dirs/holds-logs.ts'
import { LOCK_FILE, storedIdentity } from '../../log/dirs/log-dir.ts'
import { ensureNoneMissing, LogDirError } from '../../log/dirs/log-dirs.ts'
import { createLogEnvironment } from '../../log/shared/environment.ts'
import { ProgressStore } from '../../quorum/damage/progress-store.ts'
import { ensureNothingLost, examine } from '../../quorum/damage/start-repair.ts'
import { metadataLogDir, recoverCommandOf } from '../../quorum/metadata-log.ts'
import { QuorumStateStore } from '../../quorum/quorum-state-store.ts'
import { METADATA_TOPIC } from '../../raft/partition.ts'
import type { NodeSetup } from '../config/options.ts'
import { PROFILE_KEY } from '../config/profiles.ts'
import { topologyOf } from '../config/topology.ts'
import { allDirsOf, metadataDirOf, storedVoters } from './data-dirs.ts'
import { misplacedMetadata } from './other-metadata-dir.ts'

const MOVE_DATA = 'move its records with "odradek dump" and "odradek start --load"'

export function refuseUnusableDirs(system: System, setup: NodeSetup): void {
  try {
    checkDirs(system, setup)
  } catch (error) {
    // The files of a node that runs may only seem damaged.
    refuseLockedDirs(system.disk, allDirsOf(setup))
    throw error
  }
}

/** Call it before another refusal, because a lock that is held explains more. */
export function refuseLockedDirs(disk: Disk, dirs: readonly string[]): void {
  for (const lock of dirs.map((dir) => join(dir, LOCK_FILE)))
    if (unlessFailed(0, () => disk.stat(lock)?.size)) disk.lock(lock).release()
}

/** A node that has others is not checked: it may get its metadata from them. */
function checkDirs(system: System, setup: NodeSetup): void {
  const { values } = setup.config
  const topology = topologyOf(values)
  if (setup.nodesInProcess !== undefined || topology === 'has-others') return
  if (topology === 'alone' && values['controller.quorum.voters'].length === 0)
    refuseStaticVoters(system.disk, metadataDirOf(setup))
  // Production goes on without a log directory that it cannot create, and checks the others again when it has tried.
  const isStrict = values[PROFILE_KEY] === 'development' || values['odradek.auto.recover.enable']
  const dirs = allDirsOf(setup).filter((dir) => isStrict || dir === metadataDirOf(setup) || system.disk.exists(dir))
  ensureNoneMissing(system.disk, dirs, setup.storageArguments)
  if (!values['odradek.auto.recover.enable']) refuseLostMetadata(system, setup)
}

function refuseLostMetadata(system: System, setup: NodeSetup): void {
  const { disk } = system
  const dir = metadataDirOf(setup)
  if (storedIdentity(disk, dir) === undefined) return
  const holdsPartitions = (logDir: string) =>
    unlessFailed(false, () => holdsLogs(disk, logDir, ({ kind, topic }) => kind === 'log' && topic !== METADATA_TOPIC))
  const options = {
    environment: createLogEnvironment(system, silentLogger),
    isController: true,
    hasOtherControllers: false,
    hasPartitions: setup.dataDirs.some(holdsPartitions),
    whyEmpty: misplacedMetadata(disk, setup.dataDirs, dir),
    recoverCommand: recoverCommandOf(dir, setup.storageArguments),
  }
  const logDir = metadataLogDir(dir)
  unlessFailed(undefined, () => {
    const progress = new ProgressStore(options.environment, logDir)
    ensureNothingLost(logDir, examine(logDir, options, progress, { skipsCovered: true }), progress, options)
  })
}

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
function refuseStaticVoters(disk: Disk, dir: string): void {
  const voters = new QuorumStateStore(disk, metadataLogDir(dir)).staticVoters()
  if (voters.length > 0 && storedVoters(disk, dir).length === 0)
    throw new LogDirError(
      `${dir} belongs to a cluster with the voters ${voters.join(', ')}, so it cannot be a single broker: start that cluster with its --brokers or controller.quorum.voters, and ${MOVE_DATA}.`,
    )
}
