// The `.rsm-manifest` of Aiven's plugin: its class SegmentManifestV1 as JSON.
import { crc32c } from '../../../protocol/checksum.ts'
import { ObjectStoreError } from '../../base/object-store.ts'
import {
  type DescribedSegment,
  INDEX_KINDS,
  type IndexKind,
  MAX_INDEX_BYTES,
  type SegmentIndexes,
  type SegmentName,
  type SegmentToUpload,
} from './segment-store.ts'

/** Where each index lies in the `.indexes` object. Only the transaction index may be absent. */
export type IndexRanges = Partial<Record<IndexKind, { readonly position: number; readonly size: number } | null>>

export const MAX_MANIFEST_BYTES = 4 * 1024 * 1024

const isCount = (value: number, most: number) => Number.isInteger(value) && value >= 0 && value <= most

const notAManifest = (where: string, cause?: unknown) =>
  new ObjectStoreError('damaged', `${where} is not a segment manifest`, cause)

export function encodeManifest(segment: SegmentToUpload, indexes: SegmentIndexes, chunkBytes: number): Buffer {
  const { sizeBytes } = segment
  const segmentIndexes: IndexRanges = {}
  let position = 0
  for (const kind of INDEX_KINDS) {
    const size = indexes[kind].length
    segmentIndexes[kind] = kind === 'transaction' && size === 0 ? null : { position, size }
    position += size
  }
  const manifest = {
    version: '1',
    chunkIndex: {
      type: 'fixed',
      originalChunkSize: chunkBytes,
      originalFileSize: sizeBytes,
      transformedChunkSize: chunkBytes,
      finalTransformedChunkSize: ((sizeBytes - 1) % chunkBytes) + 1,
    },
    segmentIndexes,
    compression: false,
    remoteLogSegmentMetadata: metadataOf({ ...segment, txnIndexEmpty: indexes.transaction.length === 0 }),
  }
  return Buffer.from(JSON.stringify(manifest))
}

/** Returns a manifest for a layout whose indexes are objects of their own. */
export const encodeShortManifest = (segment: DescribedSegment): Buffer =>
  Buffer.from(
    JSON.stringify({
      chunkIndex: { originalFileSize: segment.sizeBytes },
      segmentIndexes: segment.txnIndexEmpty ? { transaction: null } : {},
      remoteLogSegmentMetadata: metadataOf(segment),
    }),
  )

/** The plugin never reads this part of a manifest, so the added checksum does not disturb it. */
function metadataOf(segment: DescribedSegment) {
  const { topic, partition, topicId, segmentId, leaderEpochs } = segment
  return {
    remoteLogSegmentId: { topicIdPartition: { topicId, topicPartition: { topic, partition } }, id: segmentId },
    startOffset: segment.startOffset,
    endOffset: segment.endOffset,
    maxTimestampMs: segment.maxTimestampMs,
    brokerId: segment.brokerId,
    eventTimestampMs: segment.eventTimestampMs,
    segmentLeaderEpochs: Object.fromEntries(leaderEpochs.map(({ epoch, startOffset }) => [epoch, startOffset])),
    crc32c: checksumOf(segment),
  }
}

function checksumOf({ segmentId, endOffset, maxTimestampMs, leaderEpochs, txnIndexEmpty }: DescribedSegment): number {
  const epochs = leaderEpochs.map(({ epoch, startOffset }) => `${epoch}:${startOffset}`)
  return crc32c(Buffer.from([segmentId, endOffset, maxTimestampMs, txnIndexEmpty, ...epochs].join()))
}

/** @param where names the object in messages */
export function decodeDescription(bytes: Buffer, name: SegmentName, where: string): DescribedSegment {
  const { topic, topicId, partition, startOffset, segmentId } = name
  try {
    const { chunkIndex, segmentIndexes, remoteLogSegmentMetadata: stated } = JSON.parse(bytes.toString())
    const { endOffset, maxTimestampMs, brokerId, eventTimestampMs } = stated
    const segment = {
      ...{ topic, topicId, partition, startOffset, segmentId, endOffset, maxTimestampMs, brokerId, eventTimestampMs },
      sizeBytes: chunkIndex.originalFileSize,
      txnIndexEmpty: segmentIndexes.transaction === null,
      leaderEpochs: Object.entries<number>(stated.segmentLeaderEpochs).map(([epoch, offset]) => ({
        epoch: Number(epoch),
        startOffset: offset,
      })),
    }
    const isOwn = stated.remoteLogSegmentId.id === segmentId && stated.startOffset === startOffset
    if (isOwn && isPlausible(segment) && (stated.crc32c ?? checksumOf(segment)) === checksumOf(segment)) return segment
  } catch (cause) {
    throw notAManifest(where, cause)
  }
  throw notAManifest(where)
}

function isPlausible(segment: DescribedSegment): boolean {
  const { startOffset, endOffset, leaderEpochs, sizeBytes, brokerId, maxTimestampMs, eventTimestampMs } = segment
  const isInt = (value: number) => isCount(value, 2 ** 31 - 1)
  const fits = ({ epoch, startOffset: offset }: (typeof leaderEpochs)[number], i: number) =>
    isInt(epoch) && isCount(offset, endOffset + 1) && offset >= (leaderEpochs[i - 1]?.startOffset ?? startOffset)
  return (
    [endOffset, maxTimestampMs, eventTimestampMs].every(Number.isSafeInteger) &&
    [endOffset - startOffset, sizeBytes, brokerId].every(isInt) &&
    leaderEpochs.length > 0 &&
    leaderEpochs.every(fits)
  )
}

/** @param where names the object in messages */
export function decodeManifest(bytes: Buffer, where: string): IndexRanges {
  let manifest: { version?: unknown; compression?: unknown; encryption?: unknown; segmentIndexes?: IndexRanges } | null
  try {
    manifest = JSON.parse(bytes.toString())
  } catch (cause) {
    throw notAManifest(where, cause)
  }
  if (manifest?.version !== '1') throw notAManifest(where)
  if (manifest.compression || manifest.encryption) {
    throw new ObjectStoreError(
      'unsupported',
      `${where}: Aiven's plugin has ${manifest.encryption ? 'encrypted' : 'compressed'} this segment, and Odradek ` +
        'reads only plain segments. Let a broker of Apache Kafka lead the partition until the segment expires',
    )
  }
  const ranges: IndexRanges = {}
  for (const kind of INDEX_KINDS) {
    const range = manifest.segmentIndexes?.[kind]
    if (range === null && kind === 'transaction') continue
    if (!range || !isCount(range.position, 2 ** 31) || !isCount(range.size, MAX_INDEX_BYTES)) throw notAManifest(where)
    ranges[kind] = { position: range.position, size: range.size }
  }
  return ranges
}
