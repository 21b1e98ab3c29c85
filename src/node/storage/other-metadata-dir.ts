import { resolve } from 'node:path'
import { type Disk, unlessFailed } from '../../base/disk.ts'
import { metadataLogDir } from '../../quorum/metadata-log.ts'

const hasLog = (disk: Disk, dir: string): boolean => unlessFailed(false, () => disk.exists(metadataLogDir(dir)))

/** Returns a log directory that has a metadata log, although `metadataDir` is the one for it. */
export const otherMetadataDir = (disk: Disk, logDirs: readonly string[], metadataDir: string): string | undefined =>
  logDirs.find((dir) => resolve(dir) !== resolve(metadataDir) && hasLog(disk, dir))

/** Says where the metadata log lies if the node would not find it, as after a new first entry in log.dirs. */
export function misplacedMetadata(disk: Disk, logDirs: readonly string[], metadataDir: string): string | undefined {
  const other = otherMetadataDir(disk, logDirs, metadataDir)
  if (other === undefined || hasLog(disk, metadataDir)) return undefined
  return `the metadata log lies in ${other}, but the node looks for it in ${metadataDir}; metadata.log.dir=${other} keeps it in use`
}
