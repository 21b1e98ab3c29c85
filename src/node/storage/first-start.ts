// An empty directory may be a volume that is not mounted. Other nodes would refill it, but a sole voter would found a
// new cluster there. So in production only `odradek storage format` says that a cluster is new, as in Apache Kafka.
import { resolve } from 'node:path'
import { type Disk, unlessFailed } from '../../base/disk.ts'
import { fileIn } from '../../base/file-in.ts'
import type { System } from '../../base/ports.ts'
import { randomUuid } from '../../base/random.ts'
import { shellWord } from '../../base/shell-word.ts'
import { holdsLogs } from '../../log/dirs/holds-logs.ts'
import { META_FILE } from '../../log/dirs/log-dir.ts'
import { LogDirError } from '../../log/dirs/log-dirs.ts'
import { brokerConfig } from '../config/config.ts'
import { isController } from '../config/listeners.ts'
import { type NodeSetup, storageArguments } from '../config/options.ts'
import { PROFILE_KEY } from '../config/profiles.ts'
import { namesOtherControllers } from '../config/topology.ts'
import { allDirsOf, metadataDirOf, refuseShared } from './data-dirs.ts'

/** Directories that have data, but no meta.properties, and those that cannot be read are left to the node's checks. */
export function needsFormat(disk: Disk, setup: NodeSetup): boolean {
  const { values } = setup.config
  const isEmpty = (dir: string) =>
    unlessFailed(false, () => !disk.exists(dir) || !(disk.exists(fileIn(dir, META_FILE)) || holdsLogs(disk, dir)))
  const isSoleVoter = isController(values) && !namesOtherControllers(values)
  return values[PROFILE_KEY] === 'production' && isSoleVoter && !setup.temporary && allDirsOf(setup).every(isEmpty)
}

export function refuseUnformatted({ disk, random }: Pick<System, 'disk' | 'random'>, setup: NodeSetup): void {
  setup.dataDirs.forEach(refuseShared)
  if (!needsFormat(disk, setup)) return
  // Brokers without a format derive the same id from the voters.
  const clusterId = setup.clusterId ?? setup.freshClusterId ?? randomUuid(random)
  const format = `odradek storage format --cluster-id=${shellWord(clusterId)} ${storageArguments(setup.dataDirs)}`
  throw new LogDirError(
    `${metadataDirOf(setup)} is not formatted, and this production node is its cluster's only voter. If it had data, mount ` +
      `its volume. To begin a new cluster, run this as the node's user: ${[...variablesOf(setup), format].join(' ')}`,
  )
}

/** Returns the further settings that a format writes. They may come from flags that `odradek storage` lacks. */
function variablesOf({ config: { values } }: NodeSetup): string[] {
  return (['node.id', 'metadata.log.dir', 'odradek.as.version'] as const).flatMap((key) => {
    if (values[key] === brokerConfig[key].default) return []
    const text = key === 'metadata.log.dir' ? resolve(values[key]!) : String(values[key])
    return `KAFKA_${key.toUpperCase().replaceAll('.', '_')}=${shellWord(text)}`
  })
}
