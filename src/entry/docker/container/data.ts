// Chooses and checks the data directory of a node that runs in a Docker container.
import { posix } from 'node:path'
import { decodeMetaProperties } from '../../../../protocol/checkpoint/meta-properties.ts'
import { ConfigError } from '../../../node/config/config-sources.ts'
import type { ContainerFiles } from './files.ts'

type Volume = readonly [mountPoint: string, dataDir: string]

/**
 * The data locations of other Kafka Docker images. Each entry has the path at which Compose files usually mount the
 * volume, and the data directory inside that volume.
 */
const OTHER_VOLUMES: readonly Volume[] = [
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

/** Returns whether a directory has the data of one node, or of a cluster that was started with --brokers. */
const isInUse = (dir: string, files: ContainerFiles): boolean =>
  hasData(dir, files) || files.exists(posix.join(dir, 'node-1'))

interface Choice {
  readonly dataDir: string
  readonly warnings: string[]
}

/**
 * Chooses the container's default data directory. A user coming from another Kafka image may still mount a volume at
 * that image's data path. That volume is used in place of Odradek's own directory (`own`).
 *
 * @throws ConfigError if this container's user may not write to that volume, or if data elsewhere would not be served
 */
export function defaultDataDir(own: string, files: ContainerFiles): Choice {
  const mounted = OTHER_VOLUMES.filter(([mountPoint]) => files.isMountPoint(mountPoint))
  const filled = mounted.filter(([, dir]) => isInUse(dir, files))
  const volume = filled[0] ?? mounted[0]
  if (volume === undefined) return { dataDir: own, warnings: [] }
  const other = [own, ...filled.map(([, dir]) => dir)].find((dir) => dir !== volume[1] && isInUse(dir, files))
  if (other === undefined) return inVolume(volume, own, files)
  const state = filled.length > 0 ? 'has other data' : 'has none'
  throw new ConfigError(
    `${other} has data, and the volume at ${volume[0]} ${state}. Set KAFKA_LOG_DIRS=${volume[1]} to use that volume, ` +
      `or KAFKA_LOG_DIRS=${other} to go on there. An unnamed volume does not outlast docker compose down, ` +
      `so save its data with docker compose cp SERVICE:${other} backup.`,
  )
}

function inVolume([mountPoint, dataDir]: Volume, own: string, files: ContainerFiles): Choice {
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
  refuseZooKeeperData([dataDir], files)
  const problem = `this container's user may not write to the volume at ${mountPoint}`
  const remedy = `give that volume to the user with chown -R ${files.user}`
  if (isInUse(dataDir, files) || files.isHidden(metaFile(dataDir)))
    throw new ConfigError(
      `${dataDir} ${isInUse(dataDir, files) ? 'has' : 'may have'} data, but ${problem}. Mount it writable, and ${remedy} ` +
        "or run the container as the volume's owner (for Bitnami, user: 1001:root).",
    )
  throw new ConfigError(
    `The data would not outlast this container, since ${problem}: ${remedy}, or use a new named volume. ` +
      `If that volume is not meant for the data, set KAFKA_LOG_DIRS=${own}.`,
  )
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
