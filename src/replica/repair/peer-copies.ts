import { ErrorCode, ProtocolError } from '../../../protocol/errors.ts'
import { NO_LEADER_EPOCH } from '../../../protocol/records/batch.ts'
import { endOfLastGap } from '../../log/operations/repair/last-gap.ts'
import { type CopySource, isFiller, type Piece, pieceOf } from '../../log/state/damage/copies.ts'
import type { DamagedRange } from '../../log/state/damage/log-damage.ts'
import { isCompacted } from '../../log/topic-config.ts'
import type { Partition } from '../partition.ts'
import type { PeerCopy, PeerReader } from './peer-reader.ts'
import { batchesBelow, firstSkipped } from './shared-gaps.ts'

/**
 * A compacted log is made equal to a reference. A supplier gives only the damaged offsets, and so does an outdated
 * replica, which may have missed a tombstone or marker.
 */
type Role = 'reference' | 'supplier' | 'outdated'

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
  readonly #damaged: Set<number>
  readonly #rolesOutsideIsr = new Map<number, Role>()
  #lastGapEnd: Promise<number | undefined> | undefined
  #reference: number | undefined

  /** @param damaged the reference that an earlier attempt has given up, if any; this attempt may add it */
  constructor(partition: Partition, peers: PeerReader, damaged = new Set<number>()) {
    this.#damaged = damaged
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

  /** Returns whether some replica has a part of the range. A gap counts if the copy of a reference was given up halfway. */
  async hasPartOf({ start, end, mayBeCompacted }: DamagedRange): Promise<boolean> {
    for (let offset = start; offset < end;) {
      const { isMissing, batches, next } = await this.read(offset, end)
      if (mayBeCompacted && this.#damaged.size === 0 ? batches.length > 0 : !isMissing) return true
      offset = next
    }
    return false
  }

  async read(offset: number, end: number): Promise<Piece> {
    const partition = this.#partition
    const live = this.#peers.of(partition)
    const preferred = live.filter((id) => partition.isr.includes(id) && !this.#damaged.has(id))
    const asked = new Set([...this.suppliers, ...preferred, ...live])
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
      else if ((await this.#roleOf(brokerId)) !== 'outdated') return this.#take(trusted, brokerId)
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
    if (brokerId === this.#reference) throw stoppedAnswering(brokerId)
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

  async #roleOf(brokerId: number): Promise<Role> {
    if (!this.#mayHaveGaps) return 'supplier'
    if (this.#partition.isr.includes(brokerId)) return 'reference'
    const role = this.#rolesOutsideIsr.get(brokerId) ?? (await this.#probe(brokerId))
    this.#rolesOutsideIsr.set(brokerId, role)
    return role
  }

  /** Finds out whether a replica has got every tombstone and marker that this log may have removed (ADR 14). */
  async #probe(brokerId: number): Promise<Role> {
    const { log } = this.#partition
    this.#lastGapEnd ??= endOfLastGap(log)
    const end = await this.#lastGapEnd
    if (end === undefined) return 'supplier'
    const copy = await this.#peers.read(brokerId, this.#partition, end - 1)
    if (copy === undefined) throw stoppedAnswering(brokerId)
    const [batch] = this.#ofOwnEpochs(brokerId, copy.batches)
    if (batch === undefined) return copy.resumesAt >= end ? 'supplier' : 'outdated'
    return pieceOf(log, [batch], batch.baseOffset, batch.nextOffset) ? 'reference' : 'outdated'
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
    const role = await this.#roleOf(brokerId)
    if (role === 'outdated') this.outdated.add(brokerId)
    if (role === 'reference') this.#reference ??= brokerId
    return piece
  }

  get readReference(): CopySource['readReference'] {
    const brokerId = this.#reference
    return brokerId === undefined ? undefined : (offset, end) => this.#readIntact(brokerId, offset, end)
  }

  async #readIntact(brokerId: number, offset: number, end: number): Promise<Piece | undefined> {
    const { piece, resumesAt } = await this.#ask(brokerId, offset, end)
    if (resumesAt <= offset || this.#damaged.size > 0) return piece
    // A mix of two compacted logs can have a value without its tombstone, so the repair tries one other reference.
    this.#damaged.add(brokerId)
    throw new ProtocolError(ErrorCode.OPERATION_NOT_ATTEMPTED, `broker ${brokerId} lacks a part of the log too`)
  }
}

const stoppedAnswering = (brokerId: number): ProtocolError =>
  new ProtocolError(ErrorCode.REPLICA_NOT_AVAILABLE, `broker ${brokerId} has stopped answering`)

const firstRecordOf = ({ batches, next }: Piece): number => batches.find((one) => !isFiller(one))?.baseOffset ?? next
