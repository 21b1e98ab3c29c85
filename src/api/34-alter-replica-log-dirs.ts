/**
 * AlterReplicaLogDirs: v0-2
 *
 * Behavior:
 * - Moves replicas between the log directories of this broker (KIP-113). Responds when the moves have begun;
 *   DescribeLogDirs shows a future replica until a move is complete. Each replica succeeds or fails separately.
 * - Returns NONE if the replica is in the directory already. Naming another directory cancels a running move.
 * - Directories are given as absolute paths. An unknown directory gets LOG_DIR_NOT_FOUND, and an offline directory gets
 *   KAFKA_STORAGE_ERROR.
 * - Returns REPLICA_NOT_AVAILABLE if the broker does not have the replica, or UNKNOWN_TOPIC_OR_PARTITION if the
 *   partition does not exist. In both cases the broker remembers the requested directory. If the replica is assigned to
 *   this broker later, the broker creates the replica in that directory.
 *
 * Version notes:
 * - v2 uses the flexible encoding. Apache Kafka 4 serves v1 and later.
 */
import {
  AlterReplicaLogDirsRequest,
  AlterReplicaLogDirsResponse,
} from '../../protocol/api/34-alter-replica-log-dirs.ts'
import type { ErrorCode } from '../../protocol/errors.ts'
import type { WantedDirectory } from '../replica/types.ts'
import { handlerFor } from './handler.ts'
import type { Services } from './services.ts'
import { groupByTopic } from './topics.ts'

export const alterReplicaLogDirs = (services: Services) =>
  handlerFor(AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse, {
    versions: [0, 2],
    requiredClusterAccess: 'ALTER',

    handle(request) {
      const wanted = wantedBy(request)
      const codes = services.replicas.alterLogDirs(wanted)
      return answer(wanted, (place) => codes[place]!)
    },

    refuse: (request, errorCode) => answer(wantedBy(request), () => errorCode),
  })

/** Returns the requested moves. If the request lists a replica under several directories, the final entry wins. */
function wantedBy({ dirs }: AlterReplicaLogDirsRequest): WantedDirectory[] {
  const wanted = new Map<string, WantedDirectory>()
  for (const { path: dir, topics } of dirs) {
    for (const { name: topic, partitions } of topics) {
      for (const partition of partitions) wanted.set(`${topic}-${partition}`, { topic, partition, dir })
    }
  }
  return [...wanted.values()]
}

function answer(wanted: readonly WantedDirectory[], codeOf: (place: number) => ErrorCode) {
  const decided = wanted.map(({ topic, partition }, place) => ({ topic, partition, errorCode: codeOf(place) }))
  return {
    throttleTimeMs: 0,
    results: groupByTopic(decided).map(({ topic, items }) => ({
      topicName: topic,
      partitions: items.map(({ partition, errorCode }) => ({ partitionIndex: partition, errorCode })),
    })),
  }
}
