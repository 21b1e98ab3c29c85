import type { WriteTxnMarkersResponse } from '../../../protocol/api/27-write-txn-markers.ts'
import { API_KEY } from '../../../protocol/api/index.ts'
import type { ErrorCode } from '../../../protocol/errors.ts'
import { groupByTopic } from '../../api/topics.ts'
import type { MarkerPorts, TransactionMarkers } from '../../coordinator/transaction/ports.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import type { BrokerClient } from './broker-client.ts'

/**
 * The timeout of a WriteTxnMarkers request. It equals the default request.timeout.ms of Apache Kafka's coordinator. The
 * timeout must allow for replication, because a leader responds only when its in-sync replicas have the markers.
 */
const TIMEOUT_MS = 30_000

/** Returns the functions with which this broker's transaction coordinator writes markers to partition leaders. */
export const markerPorts = (client: BrokerClient, image: () => MetadataImage): MarkerPorts => ({
  leaderOf: ({ topic, partition }) => image().topics.byName.get(topic)?.partitions.get(partition)?.leader,
  async write(brokerId, markers) {
    const body = { markers: markers.map(encoded) }
    const response = await client.sendAlone(brokerId, API_KEY.WRITE_TXN_MARKERS, body, TIMEOUT_MS)
    const codes = codesIn(response)
    return markers.map(({ producerId, partitions }) =>
      partitions.map(({ topic, partition }) => {
        const code = codes.get(keyOf(BigInt(producerId), topic, partition))
        if (code === undefined) throw new Error(`broker ${brokerId} did not answer for ${topic}-${partition}`)
        return code
      }),
    )
  },
})

const encoded = (marker: TransactionMarkers) => ({
  producerId: BigInt(marker.producerId),
  producerEpoch: marker.producerEpoch,
  transactionResult: marker.isCommit,
  coordinatorEpoch: marker.coordinatorEpoch,
  transactionVersion: marker.transactionVersion,
  topics: groupByTopic(marker.partitions).map(({ topic: name, items }) => ({
    name,
    partitionIndexes: items.map(({ partition }) => partition),
  })),
})

/**
 * Returns the error codes in a WriteTxnMarkers response, keyed by producer id and partition. The elements of the
 * response cannot be matched to the markers of the request by position, because Apache Kafka merges all results of a
 * producer into one element.
 */
function codesIn({ markers }: WriteTxnMarkersResponse): Map<string, ErrorCode> {
  const codes = new Map<string, ErrorCode>()
  for (const { producerId, topics } of markers)
    for (const { name, partitions } of topics)
      for (const { partitionIndex, errorCode } of partitions)
        codes.set(keyOf(producerId, name, partitionIndex), errorCode as ErrorCode)
  return codes
}

const keyOf = (producerId: bigint, topic: string, partition: number): string => `${producerId}/${topic}-${partition}`
