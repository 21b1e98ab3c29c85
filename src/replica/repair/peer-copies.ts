import { ErrorCode, ProtocolError } from '../../../protocol/errors.ts'
import { NO_LEADER_EPOCH } from '../../../protocol/records/batch.ts'
import { endOfLastGap } from '../../log/operations/repair/last-gap.ts'
import { type CopySource, isFiller, type Piece, pieceOf } from '../../log/state/damage/copies.ts'
import type { DamagedRange } from '../../log/state/damage/log-damage.ts'
import { isCompacted } from '../../log/topic-config.ts'
import type { Partition } from '../partition.ts'
import type { PeerCopy, PeerReader } from './peer-reader.ts'
import { batchesBelow, firstSkipped } from './shared-gaps.ts'

interface Offer {
  readonly piece: Piece
  readonly brokerId: number
}

/** Finds copies of a partition's damaged offsets on the other replicas, for one attempt at a repair. */
export class PeerCopies implements CopySource {
  /** The brokers that have supplied a copy. */
  readonly suppliers = new Set<number>()
  /** The suppliers that may have missed a tombstone or marker. */
  readonly outdated = new Set<number>()
  /** True if only an outdated replica has records in a gap that is in doubt. */
  hasPassedOver = false
  /** The live brokers that have not answered. They are not asked again in this attempt. */
  readonly silent = new Set<number>()
  /** The brokers that were live at each read. One that comes back in between has not heard all questions. */
  readonly #alwaysLive: Set<number>
  readonly #partition: Partition
  readonly #peers: PeerReader
  /** The answers of `#hasAllDeletions` for the replicas outside the ISR. */
  readonly #reachesLastGap = new Map<number, boolean>()
  #lastGapEnd: number | undefined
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
    let lastResort: Offer | undefined
    const withoutRecords: Offer[] = []
    let next = end
    for (const brokerId of asked) {
      const { piece, resumesAt } = await this.#ask(brokerId, offset, end)
      if (resumesAt > offset) next = Math.min(next, resumesAt)
      if (piece === undefined) continue
      const trusted = this.#trustedPart(piece, offset)
      if (trusted === undefined) withoutRecords.push({ piece, brokerId })
      else if (await this.#hasAllDeletions(brokerId)) return this.#take(trusted, brokerId)
      else lastResort ??= { piece: trusted, brokerId }
    }
    if (lastResort !== undefined) return this.#takeOutdated(lastResort, offset, next)
    // A gap or a filler may hide records that an absent replica still has.
    const haveAllAnswered = this.silent.size === 0 && asked.size >= partition.replicas.length - 1
    if (withoutRecords.length === 0 || !haveAllAnswered) return { batches: [], next, isMissing: true }
    const pieces = withoutRecords.map(({ piece }) => piece)
    const { piece, brokerId } = withoutRecords.sort((a, b) => firstRecordOf(a.piece) - firstRecordOf(b.piece))[0]!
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

  /** Returns whether a replica has got every tombstone and marker that this log may have removed (ADR 14). */
  async #hasAllDeletions(brokerId: number): Promise<boolean> {
    const { isr, log } = this.#partition
    if (!this.#mayHaveGaps || isr.includes(brokerId)) return true
    this.#lastGapEnd ??= await endOfLastGap(log)
    const reaches = this.#reachesLastGap.get(brokerId) ?? (await this.#reaches(brokerId, this.#lastGapEnd))
    this.#reachesLastGap.set(brokerId, reaches)
    return reaches
  }

  /** Returns whether a replica has the history of this log up to `end`. */
  async #reaches(brokerId: number, end: number): Promise<boolean> {
    const { log } = this.#partition
    if (end <= log.logStartOffset) return true
    const copy = await this.#peers.read(brokerId, this.#partition, end - 1)
    const [batch] = this.#ofOwnEpochs(brokerId, copy?.batches ?? [])
    return batch !== undefined && pieceOf(log, [batch], batch.baseOffset, batch.nextOffset) !== undefined
  }

  /** An outdated replica has records in nearly every gap of compaction, so they prove no loss. */
  async #takeOutdated({ piece, brokerId }: Offer, offset: number, next: number): Promise<Piece> {
    if (piece.batches.length === 0 || !this.#partition.log.damage.at(offset)?.mayBeCompacted)
      return this.#take(piece, brokerId)
    this.hasPassedOver = true
    return { batches: [], next: Math.min(next, piece.next), isMissing: true }
  }

  async #take(piece: Piece, brokerId: number): Promise<Piece> {
    this.suppliers.add(brokerId)
    if (!(await this.#hasAllDeletions(brokerId))) this.outdated.add(brokerId)
    else if (this.#mayHaveGaps) this.#reference ??= brokerId
    return piece
  }

  get readReference(): CopySource['readReference'] {
    const brokerId = this.#reference
    if (brokerId === undefined) return undefined
    return async (offset, end) => {
      const { piece, resumesAt } = await this.#ask(brokerId, offset, end)
      return piece ?? { batches: [], next: resumesAt > offset ? Math.min(resumesAt, end) : end, isMissing: true }
    }
  }
}

const firstRecordOf = ({ batches, next }: Piece): number => batches.find((one) => !isFiller(one))?.baseOffset ?? next
