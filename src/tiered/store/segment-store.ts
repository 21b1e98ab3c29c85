import { type ObjectContent, type ObjectStore, ObjectStoreError, type StoredObject } from '../../base/object-store.ts'
import { problemOfTopicName } from '../../metadata/topic-names.ts'

/** Ids are in Kafka's text form. */
export interface StoredPartition {
  readonly topic: string
  readonly topicId: string
  readonly partition: number
}

/** What the keys of a segment's objects are made of. */
export interface SegmentName extends StoredPartition {
  readonly startOffset: number
  readonly segmentId: string
}

export interface SegmentToUpload extends SegmentName {
  readonly endOffset: number
  readonly sizeBytes: number
  readonly maxTimestampMs: number
  readonly brokerId: number
  readonly eventTimestampMs: number
  readonly leaderEpochs: readonly { readonly epoch: number; readonly startOffset: number }[]
}

/** All that a manifest says about its segment. */
export interface DescribedSegment extends SegmentToUpload {
  /** False also if the writer did not tell, as Apache Kafka before 4.0. */
  readonly txnIndexEmpty: boolean
}

export interface ListedSegment extends SegmentName {
  /** The sizes of its objects, by their suffixes. */
  readonly sizes: Map<string, number>
}

export const LOG = '.log'
/** It is written last, and deleted first. */
export const MANIFEST = '.rsm-manifest'
/** Marks a damaged segment that a restore has replaced, so that no leader lists it again. */
export const SET_ASIDE = '.set-aside'

export const INDEX_KINDS = ['offset', 'timestamp', 'producerSnapshot', 'leaderEpoch', 'transaction'] as const
export type IndexKind = (typeof INDEX_KINDS)[number]

/** The files beside a segment, in their formats on disk. An empty transaction index is not stored. */
export type SegmentIndexes = Readonly<Record<IndexKind, Uint8Array>>

/** Far above `segment.index.bytes` and the snapshot of a million producers. */
export const MAX_INDEX_BYTES = 128 * 1024 * 1024

/**
 * The segments in an object store: Apache Kafka's RemoteStorageManager. Failures are `ObjectStoreError`s. The caller
 * verifies the checksums of what it reads.
 */
export interface SegmentStore {
  readonly name: string
  /** For what the cluster keeps beside the segments. */
  readonly objects: ObjectStore
  /** The suffixes of all objects that an upload stores. */
  readonly suffixes: readonly string[]
  /** The suffixes of the objects that every segment needs. */
  readonly needed: readonly string[]
  /**
   * `log` must yield `sizeBytes` bytes. An error that it throws cancels the upload, and is thrown as it is. After any
   * failure, `delete` removes what was stored.
   */
  upload(segment: SegmentToUpload, log: ObjectContent, indexes: SegmentIndexes): Promise<void>
  /** Fills all of `into` from the segment's log. A log that ends earlier is damaged. */
  read(segment: SegmentName, position: number, into: Uint8Array): Promise<void>
  /** Returns undefined only for a transaction index that the store does not have. */
  index(segment: SegmentName, kind: IndexKind): Promise<Buffer | undefined>
  /** Returns the segments of which the store has at least one object. Objects with other names are left out. */
  list(partition: StoredPartition): Promise<ListedSegment[]>
  /** Returns the partition whose segments are in this folder, if the layout has such a folder. */
  partitionIn(folder: string): StoredPartition | undefined
  /** Reads the manifest. */
  describe(segment: SegmentName): Promise<DescribedSegment>
  /** Exists if other writers of this layout store no manifest. */
  addManifest?(segment: DescribedSegment): Promise<void>
  /** Marks the segment, and keeps its objects. */
  setAside(segment: SegmentName, reason: string): Promise<void>
  /** Removes those objects of the segment that exist. */
  delete(segment: SegmentName): Promise<void>
  /** Like `delete`, and removes the mark last. */
  deleteSetAside(segment: SegmentName): Promise<void>
  close(): void
}

export const baseName = ({ startOffset, segmentId }: SegmentName): string =>
  `${String(startOffset).padStart(20, '0')}-${segmentId}`

/** Gathers the objects in the folder of one partition into segments. */
export class SegmentListing {
  readonly partition: StoredPartition
  readonly #suffixes: readonly string[]
  readonly #found = new Map<string, ListedSegment>()

  constructor({ topic, topicId, partition }: StoredPartition, suffixes: readonly string[]) {
    this.partition = { topic, topicId, partition }
    this.#suffixes = [...suffixes, SET_ASIDE]
  }

  /** Returns false if the object is not of a segment. */
  add(folder: string, { key, bytes }: StoredObject): boolean {
    const [, offset, segmentId = '', suffix = ''] = /^(\d{20})-([\w-]{22})(\..+)$/.exec(key.slice(folder.length)) ?? []
    if (!this.#suffixes.includes(suffix) || !Number.isSafeInteger(Number(offset))) return false
    if (!this.#found.has(segmentId))
      this.#found.set(segmentId, { ...this.partition, startOffset: Number(offset), segmentId, sizes: new Map() })
    this.#found.get(segmentId)!.sizes.set(suffix, bytes)
    return true
  }

  get segments(): ListedSegment[] {
    return [...this.#found.values()].sort((a, b) => a.startOffset - b.startOffset)
  }
}

export async function listSegments(store: SegmentStore, folder: string, of: StoredPartition): Promise<ListedSegment[]> {
  const listing = new SegmentListing(of, store.suffixes)
  for await (const object of store.objects.list(folder)) listing.add(folder, object)
  return listing.segments
}

/** @param pattern has the groups `topic`, `topicId` and `partition` */
export function partitionNamed(pattern: RegExp, folder: string): StoredPartition | undefined {
  const { topic, topicId, partition } = pattern.exec(folder)?.groups ?? {}
  if (topic === undefined || problemOfTopicName(topic) !== undefined) return undefined
  return { topic, topicId: topicId!, partition: Number(partition) }
}

/** Compares a segment with what the store lists of it. */
export function problemOfListed(
  { needed }: SegmentStore,
  { sizeBytes }: SegmentToUpload,
  listed: ListedSegment | undefined,
): string | undefined {
  if (listed === undefined) return 'is missing'
  if (listed.sizes.has(SET_ASIDE)) return 'was set aside by a restore'
  const lacking = needed.find((suffix) => !listed.sizes.has(suffix))
  if (lacking !== undefined) return `lacks its ${lacking} object`
  return listed.sizes.get(LOG) === sizeBytes ? undefined : `has ${listed.sizes.get(LOG)} bytes instead of ${sizeBytes}`
}

export async function readFully(store: ObjectStore, key: string, position: number, into: Uint8Array): Promise<void> {
  if ((await store.read(key, position, into)) < into.length)
    throw new ObjectStoreError('damaged', `${key} in ${store.name} ends before byte ${position + into.length}`)
}

/** Passes a log on, and throws before its end if it does not have the size that its metadata will state. */
export async function* ofStatedSize(segment: SegmentToUpload, log: ObjectContent): AsyncIterable<Uint8Array> {
  let bytes = 0
  for await (const chunk of log) {
    bytes += chunk.length
    yield chunk
  }
  if (bytes !== segment.sizeBytes)
    throw new ObjectStoreError(
      'damaged',
      `the segment ${baseName(segment)} has ${bytes} bytes, not ${segment.sizeBytes}`,
    )
}
