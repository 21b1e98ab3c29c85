import { isMissingObject, type ObjectContent, type ObjectStore } from '../../base/object-store.ts'
import { decodeDescription, encodeShortManifest, MAX_MANIFEST_BYTES } from './aiven-manifest.ts'
import {
  baseName,
  type DescribedSegment,
  INDEX_KINDS,
  type IndexKind,
  type ListedSegment,
  listSegments,
  MANIFEST,
  MAX_INDEX_BYTES,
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

const SUFFIXES = {
  manifest: MANIFEST,
  log: '.log',
  offset: '.index',
  timestamp: '.timeindex',
  producerSnapshot: '.snapshot',
  leaderEpoch: '.leader_epoch_checkpoint',
  transaction: '.txnindex',
} as const

const FOLDER = /^(?<topic>[^/]+)-(?<partition>0|[1-9]\d{0,3})-(?<topicId>[\w-]{22})\/$/

const folderOf = ({ topic, partition, topicId }: StoredPartition) => `${topic}-${partition}-${topicId}/`
const keyOf = (segment: SegmentName, suffix: string) => folderOf(segment) + baseName(segment) + suffix

/** The layout of Apache Kafka's LocalTieredStorage: one object for each file of a segment. The manifest is added. */
export class LocalLayout implements SegmentStore {
  readonly name: string
  readonly objects: ObjectStore
  readonly suffixes = Object.values(SUFFIXES)
  readonly needed = [SUFFIXES.log, SUFFIXES.producerSnapshot, SUFFIXES.leaderEpoch]

  constructor(store: ObjectStore) {
    this.name = store.name
    this.objects = store
  }

  async upload(segment: SegmentToUpload, log: ObjectContent, indexes: SegmentIndexes): Promise<void> {
    await this.objects.put(keyOf(segment, SUFFIXES.log), ofStatedSize(segment, log))
    for (const kind of INDEX_KINDS) {
      if (kind !== 'transaction' || indexes[kind].length > 0)
        await this.objects.put(keyOf(segment, SUFFIXES[kind]), [indexes[kind]])
    }
    await this.addManifest({ ...segment, txnIndexEmpty: indexes.transaction.length === 0 })
  }

  addManifest(segment: DescribedSegment): Promise<void> {
    return this.objects.put(keyOf(segment, MANIFEST), [encodeShortManifest(segment)])
  }

  async describe(segment: SegmentName): Promise<DescribedSegment> {
    const key = keyOf(segment, MANIFEST)
    return decodeDescription(await this.objects.get(key, MAX_MANIFEST_BYTES), segment, `${key} in ${this.name}`)
  }

  read(segment: SegmentName, position: number, into: Uint8Array): Promise<void> {
    return readFully(this.objects, keyOf(segment, SUFFIXES.log), position, into)
  }

  async index(segment: SegmentName, kind: IndexKind): Promise<Buffer | undefined> {
    try {
      return await this.objects.get(keyOf(segment, SUFFIXES[kind]), MAX_INDEX_BYTES)
    } catch (error) {
      if (kind === 'transaction' && isMissingObject(error)) return undefined
      throw error
    }
  }

  list(partition: StoredPartition): Promise<ListedSegment[]> {
    return listSegments(this, folderOf(partition), partition)
  }

  partitionIn(folder: string): StoredPartition | undefined {
    return partitionNamed(FOLDER, folder)
  }

  setAside(segment: SegmentName, reason: string): Promise<void> {
    return this.objects.put(keyOf(segment, SET_ASIDE), [Buffer.from(`${reason}\n`)])
  }

  async delete(segment: SegmentName): Promise<void> {
    for (const suffix of Object.values(SUFFIXES)) await this.objects.delete(keyOf(segment, suffix))
  }

  async deleteSetAside(segment: SegmentName): Promise<void> {
    await this.delete(segment)
    await this.objects.delete(keyOf(segment, SET_ASIDE))
  }

  close(): void {
    this.objects.close()
  }
}
