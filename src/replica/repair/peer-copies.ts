import { ErrorCode, ProtocolError } from '../../../protocol/errors.ts'
import { NO_LEADER_EPOCH } from '../../../protocol/records/batch.ts'
import { type CopySource, isFiller, type Piece, pieceOf } from '../../log/state/damage/copies.ts'
import type { DamagedRange } from '../../log/state/damage/log-damage.ts'
import { isCompacted } from '../../log/topic-config.ts'
import type { Partition } from '../partition.ts'
import type { PeerCopy, PeerReader } from './peer-reader.ts'
import { batchesBelow, firstSkipped } from './shared-gaps.ts'

/** Finds copies of a partition's damaged offsets on the other replicas, for one attempt at a repair. */
export class PeerCopies implements CopySource {
  /** The brokers that have supplied a copy. */
  readonly suppliers = new Set<number>()
  /** The live brokers that have not answered. They are not asked again in this attempt. */
  readonly silent = new Set<number>()
  /** The brokers that were live at each read. One that comes back in between has not heard all questions. */
  readonly #alwaysLive: Set<number>
  readonly #partition: Partition
  readonly #peers: PeerReader
  #reference: number | undefined

  constructor(partition: Partition, peers: PeerReader) {
    this.#partition = partition
    this.#peers = peers
    this.#alwaysLive = new Set(peers.of(partition))
  }

  /** The brokers that have answered every question of this attempt. */
  get answered(): number[] {
    return [...this.#alwaysLive].filter((id) => !this.silent.has(id))
  }

  get #mayHaveGaps(): boolean {
    const { config, compactedTo } = this.#partition.log
    return isCompacted(config) || compactedTo !== undefined
  }

  /** Returns whether some replica has a part of the range. */
  async hasPartOf({ start, end, mayBeCompacted }: DamagedRange): Promise<boolean> {
    for (let offset = start; offset < end;) {
      const { isMissing, batches, next } = await this.read(offset, end)
      if (mayBeCompacted ? batches.length > 0 : !isMissing) return true
      offset = next
    }
    return false
  }

  async read(offset: number, end: number): Promise<Piece> {
    const partition = this.#partition
    const asked = new Set([...this.suppliers, ...this.#peers.of(partition)])
    for (const id of this.#alwaysLive) if (!asked.has(id)) this.#alwaysLive.delete(id)
    let withoutRecords: { piece: Piece; brokerId: number } | undefined
    const pieces: Piece[] = []
    let next = end
    for (const brokerId of asked) {
      const { piece, resumesAt } = await this.#ask(brokerId, offset, end)
      if (resumesAt > offset) next = Math.min(next, resumesAt)
      if (piece === undefined) continue
      const trusted = this.#trustedPart(piece, offset)
      if (trusted !== undefined) return this.#take(trusted, brokerId)
      pieces.push(piece)
      if (withoutRecords === undefined || firstRecordOf(piece) < firstRecordOf(withoutRecords.piece))
        withoutRecords = { piece, brokerId }
    }
    // A gap or a filler may hide records that an absent replica still has.
    const haveAllAnswered = this.silent.size === 0 && asked.size >= partition.replicas.length - 1
    if (withoutRecords === undefined || !haveAllAnswered) return { batches: [], next, isMissing: true }
    const { piece, brokerId } = withoutRecords
    const agreedEnd = Math.min(...pieces.flatMap((other) => [other.next, firstSkipped(piece.batches, other.batches)]))
    const agreed = batchesBelow(piece.batches, agreedEnd)
    return this.#take(pieceOf(partition.log, agreed, offset, next) ?? { batches: [], next }, brokerId)
  }

  /** A replica outside the ISR may still have deleted keys, so it does not stand in for one that is slow or yet to be elected. */
  #mustWaitForIsr(brokerId: number): boolean {
    const { isr } = this.#partition
    return this.#mayHaveGaps && !isr.includes(brokerId) && (isr.length === 0 || isr.some((id) => this.silent.has(id)))
  }

  async #ask(brokerId: number, offset: number, end: number): Promise<{ piece: Piece | undefined; resumesAt: number }> {
    const copy = this.silent.has(brokerId) ? undefined : await this.#peers.read(brokerId, this.#partition, offset)
    if (copy !== undefined && !this.#mustWaitForIsr(brokerId))
      return { ...copy, piece: pieceOf(this.#partition.log, this.#ofOwnEpochs(brokerId, copy.batches), offset, end) }
    this.silent.add(brokerId)
    if (brokerId === this.#reference)
      throw new ProtocolError(ErrorCode.REPLICA_NOT_AVAILABLE, `broker ${brokerId} has stopped answering`)
    return { piece: undefined, resumesAt: -1 }
  }

  /** A replica outside the ISR may have led in an epoch whose records were never committed. */
  #ofOwnEpochs(brokerId: number, batches: PeerCopy['batches']): PeerCopy['batches'] {
    const { isr, log } = this.#partition
    const own = new Set([NO_LEADER_EPOCH, ...log.epochs.entries.map(({ epoch }) => epoch)])
    // The log knows no epochs for damage at its very beginning.
    const foreign = batches.findIndex(
      (one) => (!own.has(one.partitionLeaderEpoch) && log.epochOf(one.baseOffset) >= 0) || log.repair.hasReplaced(one),
    )
    return foreign < 0 || isr.includes(brokerId) ? batches : batches.slice(0, foreign)
  }

  /** Returns the part of a piece that no other replica can have in a more complete form. */
  #trustedPart(piece: Piece, offset: number): Piece | undefined {
    if (piece.batches.some(isFiller)) return undefined
    if (this.#mayHaveGaps) return piece
    const gap = piece.batches.findIndex((batch, i) => batch.baseOffset > (piece.batches[i - 1]?.nextOffset ?? offset))
    const batches = gap < 0 ? piece.batches : piece.batches.slice(0, gap)
    return batches.length === 0 ? undefined : { batches, next: batches.at(-1)!.nextOffset }
  }

  #take(piece: Piece, brokerId: number): Piece {
    this.suppliers.add(brokerId)
    // A replica outside the ISR may have missed tombstones itself (ADR 14).
    if (this.#mayHaveGaps && this.#partition.isr.includes(brokerId)) this.#reference ??= brokerId
    return piece
  }

  get readReference(): CopySource['readReference'] {
    const brokerId = this.#reference
    return brokerId === undefined ? undefined : async (offset, end) => (await this.#ask(brokerId, offset, end)).piece
  }
}

const firstRecordOf = ({ batches, next }: Piece): number => batches.find((one) => !isFiller(one))?.baseOffset ?? next
