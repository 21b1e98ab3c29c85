import { RecentMap } from '../../base/bounded.ts'
import type { ObjectContent, ObjectStore } from '../../base/object-store.ts'
import {
  decodeDescription,
  decodeManifest,
  encodeManifest,
  type IndexRanges,
  MAX_MANIFEST_BYTES,
} from './aiven-manifest.ts'
import {
  baseName,
  type DescribedSegment,
  INDEX_KINDS,
  type IndexKind,
  type ListedSegment,
  listSegments,
  ofStatedSize,
  partitionNamed,
  readFully,
  SET_ASIDE,
  type SegmentIndexes,
  type SegmentName,
  type SegmentStore,
  type SegmentToUpload,
  type StoredPartition,
} from './segment-store.ts'

export const DEFAULT_CHUNK_BYTES = 4 * 1024 * 1024
const CACHED_MANIFESTS = 1000
const SUFFIXES = ['.rsm-manifest', '.indexes', '.log'] as const

const FOLDER = /^(?<topic>[^/]+)-(?<topicId>[\w-]{22})\/(?<partition>0|[1-9]\d{0,3})\/$/

const folderOf = ({ topic, topicId, partition }: StoredPartition) => `${topic}-${topicId}/${partition}/`
const keyOf = (segment: SegmentName, suffix: (typeof SUFFIXES)[number] | typeof SET_ASIDE) =>
  folderOf(segment) + baseName(segment) + suffix

/** The layout of Aiven's plugin for Apache Kafka: the log, all indexes in one object, and a manifest. */
export class AivenLayout implements SegmentStore {
  readonly name: string
  readonly objects: ObjectStore
  readonly suffixes = SUFFIXES
  readonly needed = SUFFIXES
  readonly #chunkBytes: number
  readonly #manifests = new RecentMap<string, Promise<IndexRanges>>(CACHED_MANIFESTS)

  /** @param chunkBytes the unit in which the plugin will read the segments that are uploaded here */
  constructor(store: ObjectStore, chunkBytes = DEFAULT_CHUNK_BYTES) {
    this.name = store.name
    this.objects = store
    this.#chunkBytes = chunkBytes
  }

  async upload(segment: SegmentToUpload, log: ObjectContent, indexes: SegmentIndexes): Promise<void> {
    const joined = INDEX_KINDS.map((kind) => indexes[kind])
    await this.objects.put(keyOf(segment, '.log'), ofStatedSize(segment, log))
    await this.objects.put(keyOf(segment, '.indexes'), joined)
    await this.objects.put(keyOf(segment, '.rsm-manifest'), [encodeManifest(segment, indexes, this.#chunkBytes)])
  }

  async read(segment: SegmentName, position: number, into: Uint8Array): Promise<void> {
    // The manifest's error comes first: a compressed log looks damaged.
    const reads = [this.#manifest(segment), readFully(this.objects, keyOf(segment, '.log'), position, into)]
    for (const outcome of await Promise.allSettled(reads)) if (outcome.status === 'rejected') throw outcome.reason
  }

  async index(segment: SegmentName, kind: IndexKind): Promise<Buffer | undefined> {
    const range = (await this.#manifest(segment))[kind]
    if (!range) return undefined
    const bytes = Buffer.allocUnsafeSlow(range.size)
    await readFully(this.objects, keyOf(segment, '.indexes'), range.position, bytes)
    return bytes
  }

  list(partition: StoredPartition): Promise<ListedSegment[]> {
    return listSegments(this, folderOf(partition), partition)
  }

  partitionIn(folder: string): StoredPartition | undefined {
    return partitionNamed(FOLDER, folder)
  }

  async describe(segment: SegmentName): Promise<DescribedSegment> {
    const key = keyOf(segment, '.rsm-manifest')
    const bytes = await this.objects.get(key, MAX_MANIFEST_BYTES)
    const where = `${key} in ${this.name}`
    decodeManifest(bytes, where)
    return decodeDescription(bytes, segment, where)
  }

  setAside(segment: SegmentName, reason: string): Promise<void> {
    return this.objects.put(keyOf(segment, SET_ASIDE), [Buffer.from(`${reason}\n`)])
  }

  async delete(segment: SegmentName): Promise<void> {
    this.#manifests.delete(segment.segmentId)
    for (const suffix of SUFFIXES) await this.objects.delete(keyOf(segment, suffix))
  }

  async deleteSetAside(segment: SegmentName): Promise<void> {
    await this.delete(segment)
    await this.objects.delete(keyOf(segment, SET_ASIDE))
  }

  close(): void {
    this.objects.close()
  }

  #manifest(segment: SegmentName): Promise<IndexRanges> {
    let manifest = this.#manifests.get(segment.segmentId)
    if (manifest === undefined) {
      const key = keyOf(segment, '.rsm-manifest')
      manifest = this.objects
        .get(key, MAX_MANIFEST_BYTES)
        .then((bytes) => decodeManifest(bytes, `${key} in ${this.name}`))
      manifest.catch(() => this.#manifests.delete(segment.segmentId))
      this.#manifests.set(segment.segmentId, manifest)
    }
    return manifest
  }
}
