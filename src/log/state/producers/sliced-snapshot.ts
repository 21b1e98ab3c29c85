import { EarlierBatchesWriter } from '../../../../protocol/checkpoint/earlier-batches.ts'
import { ProducerSnapshotWriter, type ProducerEntry as Row } from '../../../../protocol/checkpoint/producer-snapshot.ts'
import type { Steps } from '../../../../protocol/steps.ts'
import { type ProducerEntry, toSnapshot } from './producer-entry.ts'
import type { SnapshotFiles } from './producer-snapshots.ts'

const ROWS_A_STEP = 1000

/**
 * Writes a large producer snapshot in several steps, to avoid blocking the event loop. The state of the producers may
 * change between the steps.
 */
export class SlicedSnapshot {
  readonly offset: number
  readonly #producers: ReadonlyMap<number, ProducerEntry>
  /**
   * Maps each producer that changes while the snapshot is being written to its original state. The key is the producer
   * id. The value is undefined for a producer that was added or has expired since the snapshot began.
   */
  readonly #before = new Map<number, ProducerEntry | undefined>()
  readonly #writer: ProducerSnapshotWriter

  constructor(offset: number, producers: ReadonlyMap<number, ProducerEntry>) {
    this.offset = offset
    this.#producers = producers
    this.#writer = new ProducerSnapshotWriter(producers.size)
  }

  /**
   * Saves a producer's current state, so that the snapshot being written is not affected by a later change. Call this
   * method before a producer is added or changed.
   */
  beforeChange(producerId: number): void {
    if (this.#before.has(producerId)) return
    this.#before.set(producerId, this.#producers.get(producerId)?.copy())
  }

  /** Called when a producer expires while the snapshot is being written. Leaves that producer out of the snapshot. */
  expired(producerId: number): void {
    this.#before.set(producerId, undefined)
  }

  *write(files: SnapshotFiles): Steps<void> {
    const rows: Row[] = []
    const earlier = new EarlierBatchesWriter()
    for (const [id, current] of this.#producers) {
      const entry = this.#before.has(id) ? this.#before.get(id) : current
      if (entry === undefined) continue
      earlier.add(id, entry.batches)
      if (rows.push(toSnapshot(entry)) === ROWS_A_STEP) yield this.#writer.add(rows.splice(0))
    }
    yield this.#writer.add(rows)
    const bytes = this.#writer.finish()
    yield* files.writeInSteps(this.offset, bytes, earlier.finish(bytes))
  }
}
