/**
 * DescribeLogDirs: v0-5
 *
 * Behavior:
 * - Returns every log directory of this broker with the requested replicas in it; null requests all replicas. An
 *   offline directory returns KAFKA_STORAGE_ERROR and no replicas (KIP-113).
 * - The lag of a replica is the high watermark minus its log end offset, or 0 if that difference is negative.
 * - A replica that is being moved appears in both directories. The lag of the future replica says how far it is behind
 *   the current replica, and is -1 if the current replica's directory is offline.
 *
 * Version notes:
 * - v3 adds a top-level error. v4 adds the size of the volume (KIP-827). v5 reports cordoned directories (KIP-1066).
 * - Apache Kafka 4 serves v1 and later.
 */

import { DescribeLogDirsRequest, DescribeLogDirsResponse } from '../../protocol/api/35-describe-log-dirs.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { METADATA_VERSION } from '../metadata/features.ts'
import { handlerFor } from './handler.ts'
import type { LogDirUsage, Services } from './services.ts'

/** The lag to report for a future replica if the current replica's log directory is offline. */
const UNKNOWN_LAG = -1

export const describeLogDirs = (services: Services) =>
  handlerFor(DescribeLogDirsRequest, DescribeLogDirsResponse, {
    versions: [0, 5],
    requiredClusterAccess: 'DESCRIBE',

    handle({ topics }) {
      const dirs = services.logDirs()
      const endOf = currentEnds(dirs)
      const wanted = topics && new Map(topics.map(({ topic, partitions }) => [topic, new Set(partitions)]))
      return {
        throttleTimeMs: 0,
        errorCode: ErrorCode.NONE,
        results: dirs.map((dir) => ({
          errorCode: dir.isOnline ? ErrorCode.NONE : ErrorCode.KAFKA_STORAGE_ERROR,
          logDir: dir.path,
          topics: topicsOf(
            dir,
            endOf,
            (topic, partition) => wanted === null || wanted.get(topic)?.has(partition) === true,
          ),
          totalBytes: dir.totalBytes,
          usableBytes: dir.usableBytes,
          isCordoned: dir.isCordoned && services.image().features.metadataVersion >= METADATA_VERSION.CORDONED_DIRS,
        })),
      }
    },

    refuse: (_request, errorCode) => ({ throttleTimeMs: 0, errorCode, results: [] }),
  })

type Partition = { partitionIndex: number; partitionSize: number; offsetLag: number; isFutureKey: boolean }

type Log = LogDirUsage['logs'][number]

const keyOf = ({ topic, partition }: Log): string => `${topic}-${partition}`

/** Returns the log end offset of each replica, keyed by topic and partition. Future replicas are left out. */
function currentEnds(dirs: readonly LogDirUsage[]): ReadonlyMap<string, number> {
  const current = dirs.flatMap(({ logs }) => logs.filter(({ isFuture }) => !isFuture))
  return new Map(current.map((log) => [keyOf(log), log.logEndOffset]))
}

function lagOf(log: Log, endOf: ReadonlyMap<string, number>): number {
  if (!log.isFuture) return Math.max(0, log.highWatermark - log.logEndOffset)
  const end = endOf.get(keyOf(log))
  return end === undefined ? UNKNOWN_LAG : end - log.logEndOffset
}

function topicsOf(
  { logs }: LogDirUsage,
  endOf: ReadonlyMap<string, number>,
  isWanted: (topic: string, partition: number) => boolean,
) {
  const byTopic = new Map<string, Partition[]>()
  for (const log of logs) {
    const { topic, partition, sizeBytes, isFuture } = log
    if (!isWanted(topic, partition)) continue
    const offsetLag = lagOf(log, endOf)
    const shown = { partitionIndex: partition, partitionSize: sizeBytes, offsetLag, isFutureKey: isFuture }
    const siblings = byTopic.get(topic)
    if (siblings === undefined) byTopic.set(topic, [shown])
    else siblings.push(shown)
  }
  return [...byTopic].map(([name, partitions]) => ({ name, partitions }))
}
