import { ErrorCode, isRetriable } from '../../../protocol/errors.ts'
import { addToSequence, type BatchView, idempotentBatch } from '../../../protocol/records/batch.ts'
import { ZERO_UUID } from '../../../protocol/wire/uuid.ts'
import { BoundedMap } from '../../base/bounded.ts'
import type { Logger } from '../../base/logger.ts'
import type { ClientConnection, Library } from '../../base/request.ts'
import type { Clock } from '../../base/time.ts'
import type { MetadataImage, TopicImage } from '../../metadata/image.ts'
import { MAX_NAME_LENGTH } from '../../metadata/topic-names.ts'
import type { Partition } from '../partition.ts'
import type { PartitionName, ProduceEntry } from '../types.ts'
import { SavedBatches } from './saved-batches.ts'

/**
 * The libraries that send a batch before the previous one is answered, and retry from their oldest. The value is how
 * long a new leader keeps refusing: another thread of librdkafka may still be putting the oldest batch back in the queue.
 */
const SETTLE_MS: Readonly<Partial<Record<Library, number>>> = { Java: 0, librdkafka: 250 }
/** librdkafka sends a batch again after these too, although the protocol calls them final. */
const ALSO_RETRIED: readonly ErrorCode[] = [ErrorCode.BROKER_NOT_AVAILABLE, ErrorCode.UNKNOWN_PRODUCER_ID]
/** Clients may write to a former leader until they renew their metadata, by default every 5 minutes. */
const NEW_LEADER_MS = 600_000
/** Beyond this limit, further producers are not guarded. */
export const MAX_SERIES = 5000
const SERIES_MS = 60_000
const MAX_DELETED_TOPICS = 2000
const NEVER = Number.NEGATIVE_INFINITY

const UNCHECKED =
  `over ${MAX_SERIES} pairs of producer and partition were waiting for their first batch, too many to guard; a batch ` +
  "is now accepted that may overtake its producer's first, as in Apache Kafka"

export const MAY_OVERTAKE = 'An earlier batch of this producer may still be missing. Send again, from the oldest batch.'

export type Sender = Pick<ClientConnection, 'library' | 'remote'>

/** The batches that a producer has sent to a partition which does not know it. */
interface Series {
  readonly epoch: number
  readonly beganMs: number
  lastMs: number
  /** The sequence number from which the producer has last begun to send. */
  oldest: number
  last: number
  isRetried: boolean
  /** The sequence number of the first batch that the guard has refused. */
  firstRefused?: number
  /** The transaction can only be aborted, so the order of its batches no longer matters. */
  isLost?: boolean
}

export interface FirstBatchGuardOptions {
  readonly clock: Clock
  readonly logger: Logger
  isEnabled(): boolean
  image(): MetadataImage
  find(name: PartitionName): Partition | number
}

/**
 * Keeps a later batch from overtaking a producer's first, which would then be lost (ADR 42). A log must accept any
 * sequence number from an unknown producer, since it may have forgotten that producer.
 */
export class FirstBatchGuard {
  readonly saved: SavedBatches
  readonly #options: FirstBatchGuardOptions
  /** In the order of `lastMs`. */
  readonly #series = new Map<string, Series>()
  readonly #namesOfDeletedIds = new BoundedMap<string, string>(MAX_DELETED_TOPICS)
  readonly #lastDeletedIds = new BoundedMap<string, string>(MAX_DELETED_TOPICS)
  #fullMs = NEVER
  #warnedMs = NEVER

  constructor(options: FirstBatchGuardOptions) {
    this.#options = options
    this.saved = new SavedBatches(options.logger)
  }

  watches({ library }: Sender): boolean {
    return library !== undefined && library in SETTLE_MS && this.#options.isEnabled()
  }

  topicDeleted({ id, name }: TopicImage): void {
    this.#namesOfDeletedIds.set(id, name)
    this.#lastDeletedIds.set(name, id)
  }

  /** Call this for each batch of a watched sender, in their order, before anything can refuse or delay it. */
  arrived(sender: Sender, entry: ProduceEntry): void {
    const batch = idempotentBatch(entry.records)
    if (batch === undefined || entry.topic.length > MAX_NAME_LENGTH) return
    const partition = this.#options.find(entry)
    if (typeof partition !== 'number' && partition.log.producers.knowsSequence(batch.producerId)) return
    const nowMs = this.#options.clock.monotonicMs()
    this.#expire(nowMs)
    const key = this.#keyOf(sender, entry, batch)
    const { baseSequence, producerEpoch: epoch } = batch
    let series = this.#series.get(key)
    if (series?.epoch !== epoch) {
      // With a new epoch, the Java client numbers its unanswered batches from 0, and may send a new batch before them.
      const oldest = series !== undefined && epoch > series.epoch ? 0 : baseSequence
      series = { epoch, beganMs: nowMs, lastMs: nowMs, oldest, last: -1, isRetried: false }
    }
    if (baseSequence <= series.last) {
      series.oldest = baseSequence
      series.isRetried = true
    }
    series.last = baseSequence
    series.lastMs = nowMs
    this.#series.delete(key)
    if (this.#series.size < MAX_SERIES) this.#series.set(key, series)
    else this.#fullMs = nowMs
  }

  /** Returns undefined for a batch that needs no guard. Call `stored` once a batch that may pass is in the log. */
  judge(sender: Sender, entry: ProduceEntry, partition: Partition): Verdict | undefined {
    if (this.#series.size === 0 && this.#fullMs === NEVER) return undefined
    const batch = idempotentBatch(entry.records)
    if (batch === undefined || partition.log.producers.knowsSequence(batch.producerId)) return undefined
    const key = this.#keyOf(sender, entry, batch)
    const series = this.#series.get(key)
    const mayOvertake =
      series?.epoch === batch.producerEpoch &&
      !series.isLost &&
      (batch.baseSequence > series.oldest ||
        (batch.baseSequence > 0 && this.#mayFollowOtherLeader(sender, series, partition)))
    if (mayOvertake) series.firstRefused ??= batch.baseSequence
    const stored = (clientId: string) => {
      this.#series.delete(key)
      // A producer that was only forgotten begins its retry with the batch that was refused first.
      if (batch.baseSequence < (series?.firstRefused ?? 0))
        this.saved.add(clientId, partition.topic, this.#options.clock.wallMs())
      if (batch.baseSequence > 0 && !series?.isRetried && this.watches(sender)) this.#warnIfWasFull()
    }
    return { mayOvertake, stored }
  }

  /**
   * Makes the next batch the oldest if librdkafka gives one up. In a transaction it stops guarding: the abort that follows
   * would drop the batches that are to be sent again, and then hang or leave a fatal gap in the sequence numbers. The
   * Java client may split the batch and send its parts.
   */
  refused(sender: Sender, entry: ProduceEntry, code: ErrorCode): void {
    if (sender.library !== 'librdkafka' || isRetriable(code) || ALSO_RETRIED.includes(code)) return
    const batch = idempotentBatch(entry.records)
    if (batch === undefined) return
    const series = this.#series.get(this.#keyOf(sender, entry, batch))
    if (series?.epoch !== batch.producerEpoch) return
    if (batch.isTransactional) series.isLost = true
    else if (series.oldest === batch.baseSequence) series.oldest = addToSequence(batch.lastSequence, 1)
  }

  #warnIfWasFull(): void {
    const nowMs = this.#options.clock.monotonicMs()
    if (nowMs - this.#fullMs >= SERIES_MS || nowMs - this.#warnedMs < SERIES_MS) return
    this.#warnedMs = nowMs
    this.#options.logger.warn(UNCHECKED)
  }

  /** An earlier batch may be on its way back from the former leader. Only a retry shows which batch is the oldest. */
  #mayFollowOtherLeader({ library }: Sender, series: Series, { leaderEpoch, leaderState }: Partition): boolean {
    const nowMs = this.#options.clock.monotonicMs()
    const { sinceMs } = leaderState!
    if (leaderEpoch === 0 || nowMs - sinceMs >= NEW_LEADER_MS || this.#options.image().cluster.brokers.size < 2)
      return false
    return !series.isRetried || nowMs - Math.max(series.beganMs, sinceMs) < SETTLE_MS[library!]!
  }

  #keyOf({ remote }: Sender, name: PartitionName, { producerId }: BatchView): string {
    return `${remote.host} ${producerId} ${name.partition} ${this.#topicKeyOf(name)}`
  }

  /**
   * The key holds from before a topic's creation until its deletion. A batch with the id of a deleted topic will be
   * sent again to its successor.
   */
  #topicKeyOf({ topic, topicId }: PartitionName): string {
    if (topicId === ZERO_UUID) return `${topic} ${this.#lastDeletedIds.get(topic) ?? ''}`
    const deletedName = this.#namesOfDeletedIds.get(topicId)
    return (deletedName && this.#options.image().topics.byName.get(deletedName)?.id) || topicId
  }

  #expire(nowMs: number): void {
    for (const [key, { lastMs }] of this.#series) {
      if (nowMs - lastMs < SERIES_MS) return
      this.#series.delete(key)
    }
  }
}

interface Verdict {
  readonly mayOvertake: boolean
  stored(clientId: string): void
}
