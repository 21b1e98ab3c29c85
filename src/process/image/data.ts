// Chooses and checks the data directory of a node that runs in a Docker container.
import { posix } from 'node:path'
import { decodeMetaProperties } from '../../../protocol/checkpoint/meta-properties.ts'
import { ConfigError } from '../../node/config/config-sources.ts'
import type { ContainerFiles } from './files.ts'

/**
 * The data locations of other Kafka Docker images. Each entry has the path at which Compose files usually mount the
 * volume, and the data directory inside that volume.
 */
const OTHER_VOLUMES: readonly (readonly [mountPoint: string, dataDir: string])[] = [
  ['/var/lib/kafka/data', '/var/lib/kafka/data'],
  ['/var/lib/kafka', '/var/lib/kafka/data'],
  ['/bitnami/kafka/data', '/bitnami/kafka/data'],
  ['/bitnami/kafka', '/bitnami/kafka/data'],
  ['/bitnami', '/bitnami/kafka/data'],
  ['/kafka', '/kafka/kafka-logs'],
  ['/tmp/kraft-combined-logs', '/tmp/kraft-combined-logs'],
  ['/tmp/kafka-logs', '/tmp/kafka-logs'],
]

const ZOOKEEPER_DATA = 'holds the data of a cluster with ZooKeeper, which Odradek cannot open and has not changed.'

const metaFile = (dir: string): string => posix.join(dir, 'meta.properties')

export const hasData = (dir: string, files: ContainerFiles): boolean => files.exists(metaFile(dir))

/**
 * Chooses the container's default data directory. A user coming from another Kafka image may still mount a volume at
 * that image's data path. That volume is used, unless Odradek's own directory (`own`) already has data.
 */
export function defaultDataDir(own: string, files: ContainerFiles): { dataDir: string; warnings: string[] } {
  const mounted = OTHER_VOLUMES.find(([mountPoint]) => files.isMountPoint(mountPoint))
  if (mounted === undefined || hasData(own, files) || files.exists(posix.join(own, 'node-1')))
    return { dataDir: own, warnings: [] }
  const [mountPoint, dataDir] = mounted
  // Warn about ZooKeeper-era data that the image wurstmeister/kafka has left behind. That image names its data
  // directory kafka-logs-HOST.
  const unusedData = files
    .list(mountPoint)
    .filter((name) => name.startsWith('kafka-logs-') && isOfZooKeeper(posix.join(mountPoint, name), files))
    .map(
      (name) =>
        `${posix.join(mountPoint, name)} ${ZOOKEEPER_DATA} The broker starts without its topics; remove it if you no longer need them`,
    )
  if (files.isWritable(files.exists(dataDir) ? dataDir : mountPoint)) return { dataDir, warnings: unusedData }
  const warning =
    `the data is kept in ${own}, since this container's user may not write to the volume at ${mountPoint}: ` +
    'give that volume to the user with chown -R 1000:1000, or use a new named volume'
  return { dataDir: own, warnings: [warning, ...unusedData] }
}

/**
 * Throws a ConfigError if a directory holds data from a ZooKeeper-mode broker. The topic definitions for that data are
 * in ZooKeeper, so a KRaft node would see only stray partitions.
 */
export function refuseZooKeeperData(dirs: readonly string[], files: ContainerFiles): void {
  const dir = dirs.find((candidate) => isOfZooKeeper(candidate, files))
  if (dir !== undefined)
    throw new ConfigError(
      `${dir} ${ZOOKEEPER_DATA} ` +
        'Mount a new volume there, or remove the old volume with `docker compose down --volumes`.',
    )
}

function isOfZooKeeper(dir: string, files: ContainerFiles): boolean {
  try {
    return decodeMetaProperties(files.read(metaFile(dir))).version === 0
  } catch {
    // A missing or damaged meta.properties is not an error here. A new directory has no such file yet, and damage is
    // reported later, when the node opens the directory.
    return false
  }
}
