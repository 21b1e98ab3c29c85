import path from 'node:path'
import { DecodeError, ProtocolError } from '../../protocol/errors.ts'
import type { BatchView } from '../../protocol/records/batch.ts'
import { type Disk, DiskError } from '../base/disk.ts'
import { eachBatch, runSync } from '../log/files/disk-reader.ts'
import { bootstrapFile } from './format.ts'
import { metadataLogDir } from './metadata-log.ts'
import { QuorumError } from './quorum-error.ts'
import { snapshotIdOf } from './snapshot.ts'
import { type ConfigListener, ensureBatchSupported, ensureSupported } from './supported-levels.ts'

const SEGMENT = /^\d{20}\.log$/

/**
 * Checks that this release supports the feature levels that a metadata directory uses. The check changes nothing on
 * disk. Damaged files are ignored here, because they are reported when the quorum is opened.
 * @param dir the metadata directory (metadata.log.dir)
 * @param onConfig gets the config records of the newest snapshot and of the log after it, committed or not
 * @throws QuorumError if a feature level is not supported
 */
export function ensureDirSupported(disk: Disk, dir: string, onConfig?: ConfigListener): void {
  const logDir = metadataLogDir(dir)
  const names = disk.exists(logDir) ? disk.list(logDir).map(({ name }) => name) : []
  const snapshot = names
    .filter((name) => snapshotIdOf(name) !== undefined)
    .sort()
    .at(-1)
  const start = snapshot ? snapshotIdOf(snapshot)!.offset : 0
  const segments = names.filter((name) => SEGMENT.test(name)).sort()
  const first = segments.findLastIndex((name) => Number.parseInt(name, 10) <= start)
  try {
    // Check bootstrap.checkpoint only if there is no metadata log yet, because the file is not used once a log exists.
    // In an upgraded cluster, the file may still name an unsupported metadata.version from before Kafka 3.3, and that
    // stale value must not stop the node from starting.
    const hasLog = start > 0 || segments.some((name) => (disk.stat(path.join(logDir, name))?.size ?? 0) > 0)
    if (!hasLog && disk.exists(bootstrapFile(dir))) ensureSupported(disk.readFile(bootstrapFile(dir)))
    if (snapshot) ensureSupported(disk.readFile(path.join(logDir, snapshot)), onConfig)
    for (const name of segments.slice(Math.max(0, first)))
      visitBatches(disk, path.join(logDir, name), (batch) =>
        ensureBatchSupported(batch, batch.baseOffset >= start ? onConfig : undefined),
      )
  } catch (error) {
    if (error instanceof QuorumError) {
      throw new QuorumError(`${error.message} The directory is ${dir}; nothing in it was changed.`)
    }
    if (!(error instanceof ProtocolError || error instanceof DecodeError || error instanceof DiskError)) throw error
  }
}

function visitBatches(disk: Disk, name: string, check: (batch: BatchView) => void): void {
  const file = disk.open(name)
  try {
    const visit = (batch: BatchView) => {
      check(batch)
      return true
    }
    runSync(file, eachBatch(0, file.size(), visit))
  } finally {
    file.close()
  }
}
