import type {
  AllocateProducerIdsRequest,
  AllocateProducerIdsResponse,
} from '../../protocol/api/67-allocate-producer-ids.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import type { MetadataImage } from '../metadata/image.ts'
import { record } from '../metadata/record.ts'
import type { Decision } from './ports.ts'

/** Number of producer ids in a block (KIP-730). */
const PRODUCER_ID_BLOCK = 1000

/** A later clock, after the year 2223, is ignored: ids must stay below 2^53 for this broker and JavaScript clients. */
const MAX_CLOCK_MS = 8e12

/**
 * Allocates a block of producer ids to a broker. Each millisecond of the clock has its own block, whereas Apache Kafka
 * counts from 0. So no id is repeated even if the metadata was temporary, lost or rolled back. Two producers with one id
 * would have their batches dropped as duplicates.
 */
export function allocateProducerIds(
  image: MetadataImage,
  { brokerId, brokerEpoch }: AllocateProducerIdsRequest,
  nowMs: number,
): Decision<typeof AllocateProducerIdsResponse.Input> {
  const epoch = image.cluster.brokers.get(brokerId)?.epoch
  if (epoch === undefined || BigInt(epoch) !== brokerEpoch) return refused(ErrorCode.STALE_BROKER_EPOCH)
  const first = Math.max(image.producerIds.next, nowMs < MAX_CLOCK_MS ? Math.floor(nowMs) * PRODUCER_ID_BLOCK : 0)
  const next = first + PRODUCER_ID_BLOCK
  if (!Number.isSafeInteger(next)) return refused(ErrorCode.UNKNOWN_SERVER_ERROR)
  return {
    records: [record('ProducerIdsRecord', 0, { brokerId, brokerEpoch, nextProducerId: BigInt(next) })],
    response: {
      throttleTimeMs: 0,
      errorCode: ErrorCode.NONE,
      producerIdStart: BigInt(first),
      producerIdLen: PRODUCER_ID_BLOCK,
    },
  }
}

const refused = (errorCode: ErrorCode): Decision<typeof AllocateProducerIdsResponse.Input> => ({
  records: [],
  response: { throttleTimeMs: 0, errorCode, producerIdStart: 0n, producerIdLen: 0 },
})
