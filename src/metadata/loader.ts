import type { MetadataRecord } from '../../protocol/metadata/index.ts'
import { assert } from '../base/assert.ts'
import type { Offset } from '../base/brand.ts'
import { MetadataDelta } from './delta.ts'
import { EMPTY_IMAGE, type MetadataImage } from './image.ts'
import { imageRecords } from './image-records.ts'
import { snapshotChanges } from './snapshot-changes.ts'

/** Called with each new metadata image, in order. In the first call, the delta contains the whole image. */
export type MetadataPublisher = (delta: MetadataDelta, image: MetadataImage) => void

/**
 * Builds metadata images from committed batches, and publishes a new image after each batch. The records of a metadata
 * transaction (KIP-868) become visible together when the transaction ends, or never if it is aborted.
 */
export class MetadataLoader {
  #published: MetadataImage
  #delta: MetadataDelta
  /**
   * The offset and epoch of the next metadata image, if the loader has postponed building that image. While there are
   * no subscribers, the loader builds images only on demand.
   */
  #unpublished: { offset: Offset; epoch: number } | undefined
  #inTransaction = false
  readonly #publishers: MetadataPublisher[] = []

  /** Creates a loader that replays records on top of `image`. */
  constructor(image: MetadataImage = EMPTY_IMAGE) {
    this.#published = image
    this.#delta = new MetadataDelta(image)
  }

  /**
   * The latest committed metadata. The changes of a metadata transaction appear only once the transaction is complete.
   */
  get image(): MetadataImage {
    this.#settle()
    return this.#published
  }

  /**
   * True if the replayed records have begun a metadata transaction but have not ended it. The records of that
   * transaction are not in the metadata image yet.
   */
  get transactionOpen(): boolean {
    return this.#inTransaction
  }

  subscribe(publisher: MetadataPublisher): void {
    const { image } = this
    this.#publishers.push(publisher)
    if (image.offset < 0) return
    const delta = new MetadataDelta(EMPTY_IMAGE)
    for (const record of imageRecords(image)) delta.replay(record)
    publisher(delta, image)
  }

  /** Replays a committed batch. `lastOffset` is the offset of its last record. */
  handle(records: readonly MetadataRecord[], lastOffset: Offset, epoch: number): void {
    let offset = lastOffset - records.length
    for (const record of records) this.#replay(record, offset++, epoch)
    if (!this.#inTransaction) this.#publish(lastOffset, epoch)
  }

  /**
   * Replaces the metadata image with the content of a snapshot whose last record is at `lastOffset`. Any open metadata
   * transaction is discarded. Subscribers get the difference between the old image and the snapshot.
   */
  load(content: readonly MetadataRecord[], lastOffset: Offset, epoch: number): void {
    this.#settle()
    this.#inTransaction = false
    this.#delta = new MetadataDelta(this.#published)
    for (const record of snapshotChanges(this.#published, content)) this.#delta.replay(record)
    this.#publish(lastOffset, epoch)
  }

  #replay(record: MetadataRecord, before: Offset, epoch: number): void {
    switch (record.type) {
      case 'BeginTransactionRecord':
        assert(!this.#inTransaction, 'BeginTransactionRecord inside a metadata transaction')
        // First publish the records that precede BeginTransactionRecord in this batch, since they are not part of the
        // metadata transaction.
        if (before > this.#published.offset) this.#publish(before, epoch)
        this.#settle()
        this.#inTransaction = true
        return
      case 'EndTransactionRecord':
        assert(this.#inTransaction, 'EndTransactionRecord without BeginTransactionRecord')
        this.#inTransaction = false
        return
      case 'AbortTransactionRecord':
        assert(this.#inTransaction, 'AbortTransactionRecord without BeginTransactionRecord')
        this.#inTransaction = false
        this.#delta = new MetadataDelta(this.#published)
        return
      default:
        this.#delta.replay(record)
    }
  }

  #publish(offset: Offset, epoch: number): void {
    this.#unpublished = { offset, epoch }
    if (this.#publishers.length > 0) this.#settle()
  }

  #settle(): void {
    if (this.#unpublished === undefined) return
    const { offset, epoch } = this.#unpublished
    this.#unpublished = undefined
    const delta = this.#delta
    const image = delta.apply(offset, epoch)
    this.#published = image
    this.#delta = new MetadataDelta(image)
    for (const publisher of this.#publishers) publisher(delta, image)
  }
}
