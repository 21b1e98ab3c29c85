// Development is the default profile, so a server that is started without its flags must not recover by itself (ADR 30).
import { join } from 'node:path'
import { type Disk, unlessFailed } from '../../base/disk.ts'
import { silentLogger } from '../../base/logger.ts'
import { StoredDir } from '../../log/dirs/stored-dir.ts'
import { RESERVE_FILE } from '../../log/shared/space/reserve-file.ts'
import { type ResolvedConfig, resolveConfig } from '../config/config.ts'
import type { NodeSetup, StartOptions } from '../config/options.ts'
import { PROFILE_KEY } from '../config/profiles.ts'
import { allDirsOf } from '../storage/data-dirs.ts'

const MARK_FILE = 'ran-in-production'
const MARK_TEXT = 'While this file exists, a start recovers this directory by itself only with --profile development.\n'

/** Returns true if only a default would let a start recover these directories, and one of them has run in production. */
function withholdsRecovery(disk: Disk, config: ResolvedConfig, dirs: readonly string[]): boolean {
  const { values, given, isProfileImplied } = config
  if (
    !values['odradek.auto.recover.enable'] ||
    given.has('odradek.auto.recover.enable') ||
    (given.has(PROFILE_KEY) && !isProfileImplied)
  )
    return false
  return dirs.some((dir) => ranInProduction(disk, dir, values['odradek.disk.reserve.file.enable']))
}

/** For the nodes of a cluster in one process, so that an empty one is as careful as its siblings. */
export function withRecoveryDefault<T extends StartOptions>(disk: Disk, options: T, dirs: readonly string[]): T {
  const isWithheld = withholdsRecovery(disk, resolveConfig(options), dirs)
  return isWithheld ? { ...options, file: { ...options.file, 'odradek.auto.recover.enable': 'false' } } : options
}

export function maybeWithoutRecovery(disk: Disk, setup: NodeSetup): NodeSetup {
  if (!withholdsRecovery(disk, setup.config, allDirsOf(setup))) return setup
  const { values, given } = setup.config
  const changed = {
    values: { ...values, 'odradek.auto.recover.enable': false },
    given: new Map(given).set('odradek.auto.recover.enable', 'false'),
  }
  return { ...setup, config: { ...setup.config, ...changed } }
}

/**
 * Apache Kafka and earlier releases leave no mark. Their checkpoints have no checksum, or else they have kept a reserve
 * file, which development does not unless it is asked to.
 */
function ranInProduction(disk: Disk, dir: string, keepsReserve: boolean): boolean {
  if (disk.exists(join(dir, MARK_FILE)) || (!keepsReserve && disk.exists(join(dir, RESERVE_FILE)))) return true
  const stored = new StoredDir(disk, dir, silentLogger)
  unlessFailed(undefined, () => stored.readCheckpoint('recoveryPoint'))
  return stored.wasFromOthers('recoveryPoint')
}

/** Call it before the checkpoints and the reserve file change. A full disk must not keep the node from starting. */
export function markProduction(disk: Disk, dir: string): void {
  const file = join(dir, MARK_FILE)
  if (!disk.exists(file)) unlessFailed(undefined, () => disk.replaceFile(file, MARK_TEXT))
}
