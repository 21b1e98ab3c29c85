// The id of a segment has 8 random bytes, the checksum of its transaction index, and a checksum over those 12 bytes and
// the cluster's id. Apache Kafka's records have no other field that every plugin ignores (ADR 28).
import { crc32c, crc32cOf } from '../../protocol/checksum.ts'
import { type Random, randomUuid } from '../base/random.ts'

const INDEX_AT = 8
const MARK_AT = 12

const markOf = (id: Buffer, clusterId: string): number =>
  crc32cOf([Buffer.from(clusterId), id.subarray(0, MARK_AT)]) | 0

export function newSegmentId(random: Random, clusterId: string, txnIndex: Buffer): string {
  const id = Buffer.from(randomUuid(random), 'base64url')
  id.writeInt32BE(crc32c(txnIndex) | 0, INDEX_AT)
  id.writeInt32BE(markOf(id, clusterId), MARK_AT)
  return id.toString('base64url')
}

/** Returns false for the segments of other clusters, and for those that a broker of Apache Kafka has uploaded. */
export function isOwnId(segmentId: string, clusterIds: readonly string[]): boolean {
  const id = Buffer.from(segmentId, 'base64url')
  return clusterIds.some((clusterId) => id.readInt32BE(MARK_AT) === markOf(id, clusterId))
}

export const fitsTxnIndex = (segmentId: string, txnIndex: Buffer): boolean =>
  Buffer.from(segmentId, 'base64url').readInt32BE(INDEX_AT) === (crc32c(txnIndex) | 0)
