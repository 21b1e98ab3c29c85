import { randomUUID } from 'node:crypto'
import { type ObjectStore, ObjectStoreError } from '../../base/object-store.ts'
import { type DumpContent, DumpError, MANIFEST_FILE, MAX_MANIFEST_BYTES, segmentKey } from './manifest.ts'
import { PartitionWriter, type SegmentOutput } from './partition-writer.ts'
import { type DumpOutput, manifestBytes } from './writer.ts'

/** An object cannot be appended to, so a segment is gathered in memory. With one more Fetch it fits in a single PUT. */
const SEGMENT_BYTES = 6 * 1024 * 1024
/** For all partitions together. Beyond it, the segment that began first is ended early. */
const MAX_GATHERED_BYTES = 24 * 1024 * 1024
const MAX_UPLOADS = 4
const MAX_DELETIONS = 32

type Retrying = <T>(step: () => Promise<T>) => Promise<T>

/** Writes a dump into a bucket, in bounded memory and without a local file. */
export class BucketWriter implements DumpOutput {
  readonly #store: ObjectStore
  readonly #retrying: Retrying
  /** The size of each object that this dump has written, or has tried to write. */
  readonly #written = new Map<string, number>()
  readonly #gathered = new Map<string, Buffer[]>()
  readonly #uploads = new Set<Promise<void>>()
  #gatheredBytes = 0
  #failure: Error | undefined

  /** @param retrying repeats a step, so that a long dump outlasts a restart of the store */
  constructor(store: ObjectStore, retrying: Retrying = (step) => step()) {
    this.#retrying = retrying
    this.#store = store
  }

  /** Claims the prefix with an empty object. Of two dumps that begin together, at least one sees the other's. */
  async begin(): Promise<void> {
    await this.#compareList()
    const claim = `dump-${randomUUID()}`
    await this.#put(claim, [])
    // Credentials that may not read must fail now, and not at the manifest.
    await this.#retrying(() => this.#store.get(claim, 0))
    await this.#retrying(() => this.#compareList())
  }

  partition(topic: string, partition: number): PartitionWriter {
    const outputFor = (baseOffset: number) => this.#segment(segmentKey(topic, partition, baseOffset))
    return new PartitionWriter(outputFor, () => this.#drainTo(MAX_UPLOADS - 1))
  }

  /** Writes the manifest once the bucket lists every segment with its size, and reads it back. */
  async finish(content: DumpContent): Promise<void> {
    const name = `${this.#store.name}/${MANIFEST_FILE}`
    const manifest = manifestBytes(content, name)
    for (const key of this.#gathered.keys()) {
      await this.#drainTo(MAX_UPLOADS - 1)
      this.#upload(key)
    }
    await this.#drainTo(0)
    await this.#retrying(() => this.#compareList())
    await this.#put(MANIFEST_FILE, [manifest])
    if (!manifest.equals(await this.#retrying(() => this.#store.get(MANIFEST_FILE, MAX_MANIFEST_BYTES))))
      throw new DumpError(`${name} differs from what was written: the store is damaged.`)
  }

  /** Removes the objects of this dump, the manifest first. Returns a warning if the store does not allow that. */
  async discard(onProgress: (left: number) => void): Promise<string | undefined> {
    await Promise.all(this.#uploads)
    try {
      if (this.#written.delete(MANIFEST_FILE)) await this.#store.delete(MANIFEST_FILE)
      for (const keys = [...this.#written.keys()]; keys.length > 0;) {
        onProgress(keys.length)
        await Promise.all(keys.splice(-MAX_DELETIONS).map((key) => this.#store.delete(key)))
      }
      return undefined
    } catch (error) {
      if (!(error instanceof ObjectStoreError)) throw error
      return `objects of the failed dump may remain in ${this.#store.name}: ${error.message}`
    }
  }

  #segment(key: string): SegmentOutput {
    let size = 0
    this.#gathered.set(key, [])
    return {
      isFull: () => !this.#gathered.has(key),
      write: (bytes) => {
        this.#gathered.get(key)!.push(Buffer.from(bytes))
        this.#gatheredBytes += bytes.length
        size += bytes.length
        if (size >= SEGMENT_BYTES) this.#upload(key)
        while (this.#gatheredBytes > MAX_GATHERED_BYTES) this.#upload(this.#gathered.keys().next().value!)
      },
    }
  }

  #upload(key: string): void {
    const chunks = this.#gathered.get(key)!
    this.#gathered.delete(key)
    this.#gatheredBytes -= sizeOf(chunks)
    const upload = this.#put(key, chunks)
      .catch((error) => {
        this.#failure ??= error
      })
      .finally(() => this.#uploads.delete(upload))
    this.#uploads.add(upload)
  }

  #put(key: string, chunks: readonly Buffer[]): Promise<void> {
    this.#written.set(key, sizeOf(chunks))
    return this.#retrying(() => this.#store.put(key, chunks))
  }

  async #drainTo(uploads: number): Promise<void> {
    while (this.#uploads.size > uploads && this.#failure === undefined) await Promise.race(this.#uploads)
    if (this.#failure !== undefined) throw this.#failure
  }

  async #compareList(): Promise<void> {
    const { name } = this.#store
    const unseen = new Map(this.#written)
    for await (const { key, bytes } of this.#store.list('')) {
      if (!this.#written.has(key))
        throw new DumpError(`${name} is not empty: name a new prefix, or remove its objects first.`)
      if (unseen.get(key) === bytes) unseen.delete(key)
    }
    const [lost] = unseen.keys()
    if (lost !== undefined) throw new DumpError(`${name}/${lost} was written, but the store does not list all of it.`)
  }
}

const sizeOf = (chunks: readonly Buffer[]): number => chunks.reduce((sum, { length }) => sum + length, 0)
