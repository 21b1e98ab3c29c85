/**
 * WriteTxnMarkers: v0-2
 *
 * Behavior:
 * - Requires CLUSTER_ACTION or ALTER on the cluster. Transaction coordinators have CLUSTER_ACTION. ALTER is accepted so
 *   that administrators can abort a transaction that no coordinator ends (KIP-664).
 * - Writes the marker that ends a transaction to partitions that this broker leads. Each partition has its own result,
 *   and succeeds once its in-sync replicas have the marker. The coordinator retries failed partitions.
 * - Markers for `__consumer_offsets` go through the group coordinator, which applies or drops the offsets of the
 *   transaction before the response.
 *
 * Version notes:
 * - v2 carries the transaction version (KIP-1228): from transaction version 2 on, a marker must increase the producer
 *   epoch.
 */
import { WriteTxnMarkersRequest, WriteTxnMarkersResponse } from '../../protocol/api/27-write-txn-markers.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { buildMarker } from '../../protocol/records/control.ts'
import { ZERO_UUID } from '../../protocol/wire/uuid.ts'
import { demand, mayOnCluster } from './authorize.ts'
import { handlerFor } from './handler.ts'
import { GROUP_METADATA_TOPIC } from './internal-topics.ts'
import type { Services } from './services.ts'
import { groupByTopic } from './topics.ts'

type Marker = WriteTxnMarkersRequest['markers'][number]

interface Result {
  readonly topic: string
  readonly partition: number
  readonly errorCode: ErrorCode
}

const ACKS_ALL = -1
/** How long the broker waits for the in-sync replicas to get the markers. After that the coordinator retries. */
const TIMEOUT_MS = 30_000

export const writeTxnMarkers = (services: Services) =>
  handlerFor(WriteTxnMarkersRequest, WriteTxnMarkersResponse, {
    versions: [0, 2],
    requiredClusterAccess: 'per resource',

    async handle({ markers }, context) {
      if (!mayOnCluster(services, context, 'ALTER')) demand(services, context, 'CLUSTER_ACTION', 'CLUSTER')
      const results = await Promise.all(markers.map((marker) => write(services, marker)))
      // The results are grouped by producer id, because transaction coordinators expect one response entry for each id.
      const byProducer = Map.groupBy(results, (_, index) => markers[index]!.producerId)
      return { markers: [...byProducer].map(([producerId, same]) => ({ producerId, topics: topicsOf(same.flat()) })) }
    },

    refuse: ({ markers }, errorCode) => ({
      markers: markers.map((marker) => ({
        producerId: marker.producerId,
        topics: topicsOf(partitionsOf(marker).map((partition) => ({ ...partition, errorCode }))),
      })),
    }),
  })

const partitionsOf = ({ topics }: Marker) =>
  topics.flatMap(({ name: topic, partitionIndexes }) => partitionIndexes.map((partition) => ({ topic, partition })))

const topicsOf = (results: readonly Result[]) =>
  groupByTopic(results).map(({ topic: name, items }) => ({
    name,
    partitions: items.map(({ partition: partitionIndex, errorCode }) => ({ partitionIndex, errorCode })),
  }))

async function write({ replicas, groups, clock }: Services, marker: Marker): Promise<Result[]> {
  const { producerEpoch, transactionResult: isCommit, coordinatorEpoch, transactionVersion } = marker
  const end = { producerId: Number(marker.producerId), producerEpoch, isCommit, coordinatorEpoch }
  const partitions = partitionsOf(marker)
  const isOfGroups = ({ topic }: { topic: string }) => topic === GROUP_METADATA_TOPIC
  const ended = partitions.filter(isOfGroups).map(async ({ topic, partition }) => {
    const code = await groups.transactions.end(partition, { ...end, transactionVersion })
    return { topic, partition, errorCode: NOT_READY.has(code) ? ErrorCode.NOT_LEADER_OR_FOLLOWER : code }
  })
  const appended = replicas.append({
    acks: ACKS_ALL,
    timeoutMs: TIMEOUT_MS,
    origin: 'coordinator',
    apiVersion: 0,
    transactionVersion,
    // A separate marker batch is built for each partition, because appending a batch writes offsets into its buffer.
    entries: partitions
      .filter((partition) => !isOfGroups(partition))
      .map((entry) => ({ ...entry, topicId: ZERO_UUID, records: buildMarker({ ...end, timestamp: clock.wallMs() }) })),
  })
  return [...(await appended), ...(await Promise.all(ended))]
}

/**
 * Transaction coordinators do not expect these group coordinator errors in a WriteTxnMarkers response, so they are sent
 * as NOT_LEADER_OR_FOLLOWER.
 */
const NOT_READY: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  ErrorCode.COORDINATOR_NOT_AVAILABLE,
  ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
  ErrorCode.NOT_COORDINATOR,
])
