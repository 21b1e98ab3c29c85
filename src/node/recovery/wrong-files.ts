import { join } from 'node:path'
import { isSameClusterId } from '../../../protocol/wire/uuid.ts'
import { type Disk, unlessFailed } from '../../base/disk.ts'
import type { Logger } from '../../base/logger.ts'
import type { System } from '../../base/ports.ts'
import { LOCK_FILE, META_FILE, storedIdentity } from '../../log/dirs/log-dir.ts'
import { bootstrapFile, readBootstrap } from '../../quorum/format.ts'
import { DamagedFileError } from '../../quorum/quorum-error.ts'
import type { NodeSetup } from '../config/options.ts'
import { allDirsOf } from '../storage/data-dirs.ts'

/** Renames the files for which a data directory would be refused before its logs load. The node writes them anew. */
export function renameWrongFiles(system: System, setup: NodeSetup, logger: Logger): void {
  const { config, nodesInProcess, freshClusterId, clusterId } = setup
  // Ids that the user has chosen may be a mistake, so a directory with other ids is still refused.
  const isChosen = nodesInProcess === undefined || clusterId !== undefined
  const expected = isChosen ? undefined : { nodeId: config.values['node.id'], clusterId: freshClusterId! }
  for (const dir of allDirsOf(setup)) renameIn(system, dir, expected, logger)
}

function renameIn(
  { disk, clock }: System,
  dir: string,
  expected: { nodeId: number; clusterId: string } | undefined,
  logger: Logger,
): void {
  const meta = storedIdentity(disk, dir)
  const isForeign =
    meta && expected && (meta.nodeId !== expected.nodeId || !isSameClusterId(meta.clusterId!, expected.clusterId))
  const wrong = [
    ...(isForeign || isDamagedMeta(disk, dir) ? [join(dir, META_FILE)] : []),
    ...(isDamagedBootstrap(disk, dir) ? [bootstrapFile(dir)] : []),
  ]
  if (wrong.length === 0) return
  const lock = disk.lock(join(dir, LOCK_FILE))
  try {
    for (const file of wrong) {
      const savedAs = `${file}.${Math.floor(clock.wallMs())}.damaged`
      disk.rename(file, savedAs)
      logger.warn('a file that is damaged or belongs to another node is set aside', { savedAs }, 'damage')
    }
  } finally {
    lock.release()
  }
}

/** The node reports a file that it may not read when it opens the directory. */
function isDamagedMeta(disk: Disk, dir: string): boolean {
  return unlessFailed(false, () => {
    const file = disk.open(join(dir, META_FILE), { readOnly: true })
    try {
      return file.read(0, Buffer.alloc(1)) > 0 && !storedIdentity(disk, dir)
    } finally {
      file.close()
    }
  })
}

function isDamagedBootstrap(disk: Disk, dir: string): boolean {
  return unlessFailed(false, () => {
    try {
      readBootstrap(disk, dir)
      return false
    } catch (error) {
      if (!(error instanceof DamagedFileError)) throw error
      return error.file === bootstrapFile(dir)
    }
  })
}
