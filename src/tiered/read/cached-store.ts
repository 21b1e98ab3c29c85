import { RecentMap } from '../../base/bounded.ts'
import { MIB } from '../../base/byte-size.ts'
import { ObjectStoreError } from '../../base/object-store.ts'
import { release } from '../../base/slabs.ts'
import type { OffsetPosition } from '../../log/segment/indexes/offset-index.ts'
import { TXN_ENTRY_BYTES } from '../../log/segment/indexes/txn-index.ts'
import { isLoss } from '../failures.ts'
import type { RemoteSegment } from '../metadata/catalog.ts'
import { clusterIdsOf } from '../owner/notes.ts'
import type { TieringPorts } from '../ports.ts'
import { fitsTxnIndex, isOwnId } from '../segment-ids.ts'
import { damaged, readVerified, type VerifiedBatches } from '../verified-batches.ts'
import { BlockCache } from './block-cache.ts'

/** The least size of the budget `tieredRecords` is six blocks. Less would drop them before their readers use them. */
export const BLOCK_BYTES = 2 * MIB
const MIN_BLOCK_BYTES = 64 * 1024
const MAX_SEGMENTS = 1024
/** No read-ahead begins while this many reads of the store are running. */
const MAX_LOADS = 24
/** Damage may have happened on the way, or be mended in the store, so it is read again after this time. */
const REREAD_MS = 1000
const NOTHING = Buffer.alloc(0)

/** The bytes [start, end) of a segment. */
interface Block {
  readonly key: string
  readonly start: number
  readonly end: number
}

/**
 * Reads the records and indexes of segments through caches of a fixed size. A block is as large as its reader needs,
 * and overlaps no other, so that many readers fit and no byte is downloaded twice.
 */
export class CachedStore {
  readonly #ports: TieringPorts
  readonly #records: BlockCache
  readonly #indexes: BlockCache
  readonly #blocks = new RecentMap<string, Block[]>(MAX_SEGMENTS)
  readonly #rereadMs = new RecentMap<string, number>(100)

  constructor(ports: TieringPorts) {
    this.#ports = ports
    const { memory } = ports.environment
    this.#records = new BlockCache(ports.clock, () => memory.limitOf('tieredRecords'))
    this.#indexes = new BlockCache(ports.clock, () => memory.limitOf('tieredIndexes'))
  }

  /** Shows the caches in the metrics of the budgets, which then keep them alive. */
  meter(): void {
    const { memory } = this.#ports.environment
    memory.meter('tieredRecords', () => this.#records.bytes)
    memory.meter('tieredIndexes', () => this.#indexes.bytes)
  }

  get cachedBytes(): number {
    return this.#records.bytes + this.#indexes.bytes
  }

  dropIdle(): void {
    this.#records.dropIdle()
    this.#indexes.dropIdle()
  }

  async batches(segment: RemoteSegment, from: OffsetPosition, maxBytes: number): Promise<VerifiedBatches> {
    try {
      return await readVerified((position, length) => this.bytes(segment, position, length), segment, from, maxBytes)
    } catch (error) {
      if (error instanceof ObjectStoreError && error.code === 'damaged') this.#distrust(segment)
      throw error
    }
  }

  /** A reader has passed the bytes below `position`, so their blocks leave the cache first. */
  spend(segmentId: string, position: number): void {
    for (const { key, end } of this.#blocksOf(segmentId)) if (end <= position) this.#records.spend(key)
  }

  has(segmentId: string, position: number): boolean {
    return this.#blocksOf(segmentId).some(({ start, end }) => start <= position && position < end)
  }

  hasRoomAhead(bytes: number): boolean {
    return this.#records.hasRoomAhead(bytes)
  }

  #distrust({ segmentId }: RemoteSegment): void {
    const nowMs = this.#ports.clock.monotonicMs()
    if (nowMs < (this.#rereadMs.get(segmentId) ?? nowMs)) return
    this.#rereadMs.set(segmentId, nowMs + REREAD_MS)
    this.#records.dropWhere((key) => key.startsWith(segmentId))
  }

  /** Returns a copy in a slab, so that a slow client holds no block of the cache. */
  async bytes(segment: RemoteSegment, position: number, length: number): Promise<Buffer> {
    let into: Buffer | undefined
    for (let done = 0; done < length;) {
      const found = this.#blockAt(segment, position + done, Math.max(length - done, MIN_BLOCK_BYTES))
      const block = await this.#records.get(found.key, found.end - found.start, () => this.#load(segment, found))
      into ??= this.#ports.environment.slabs.take(length)
      done += block.copy(into, done, position + done - found.start)
      release(block)
    }
    return into ?? NOTHING
  }

  /** Begins to load blocks of `blockBytes` that begin in [from, to). Returns false if the cache takes no more. */
  readAhead(segment: RemoteSegment, from: number, to: number, blockBytes: number): boolean {
    for (let at = from; at < to;) {
      if (this.#records.loading >= MAX_LOADS) return false
      const block = this.#blockAt(segment, at, Math.max(blockBytes, MIN_BLOCK_BYTES))
      if (!this.#records.loadAhead(block.key, block.end - block.start, () => this.#load(segment, block))) return false
      at = block.end
    }
    return true
  }

  #blocksOf(segmentId: string): Block[] {
    return (this.#blocks.get(segmentId) ?? []).filter(({ key }) => this.#records.has(key))
  }

  /** Returns the cached block with this position, or else one that begins there. */
  #blockAt(segment: RemoteSegment, position: number, wantedBytes: number): Block {
    let end = Math.min(position + Math.min(wantedBytes, BLOCK_BYTES), segment.sizeBytes)
    for (const block of this.#blocksOf(segment.segmentId)) {
      if (block.start > position) end = Math.min(end, block.start)
      else if (block.end > position) return block
    }
    return { key: keyOf(segment, `${position}-${end}`), start: position, end }
  }

  async #load(segment: RemoteSegment, block: Block): Promise<Buffer> {
    this.#blocks.set(segment.segmentId, [...this.#blocksOf(segment.segmentId), block])
    const into = this.#ports.environment.slabs.take(block.end - block.start)
    await this.#ports.store.read(segment, block.start, into)
    return into
  }

  /** An index that the store has lost counts as empty, so that the segment is read from its beginning. */
  sparseIndex(segment: RemoteSegment, kind: 'offset' | 'timestamp'): Promise<Buffer> {
    return this.#indexes.get(keyOf(segment, kind), 0, async () => {
      try {
        return (await this.#ports.store.index(segment, kind)) ?? NOTHING
      } catch (error) {
        if (isLoss(error)) return NOTHING
        throw error
      }
    })
  }

  txnIndex(segment: RemoteSegment): Promise<Buffer> {
    return this.#indexes.get(keyOf(segment, 'transaction'), 0, () => loadTxnIndex(this.#ports, segment))
  }

  readTxnIndexAhead(segment: RemoteSegment): void {
    if (!segment.txnIndexEmpty && this.#indexes.loading < MAX_LOADS)
      this.#indexes.loadAhead(keyOf(segment, 'transaction'), 0, () => loadTxnIndex(this.#ports, segment))
  }
}

/** Apache Kafka before 4.0 does not say whether a segment has this index, so only the loss of our own ones shows. */
export async function loadTxnIndex({ store, cluster }: TieringPorts, segment: RemoteSegment): Promise<Buffer> {
  const index = (await store.index(segment, 'transaction')) ?? NOTHING
  const { segmentId } = segment
  if (isOwnId(segmentId, clusterIdsOf(cluster)) ? fitsTxnIndex(segmentId, index) : index.length % TXN_ENTRY_BYTES === 0)
    return index
  throw damaged(segment, `has no intact transaction index in ${store.name}`)
}

const keyOf = ({ segmentId }: RemoteSegment, part: string): string => `${segmentId}:${part}`
