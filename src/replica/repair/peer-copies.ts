import { ErrorCode, ProtocolError } from '../../../protocol/errors.ts'
import { NO_LEADER_EPOCH } from '../../../protocol/records/batch.ts'
import { endOfLastGap } from '../../log/operations/repair/last-gap.ts'
import { type CopySource, isFiller, type Piece, pieceOf, type Reference } from '../../log/state/damage/copies.ts'
import type { DamagedRange } from '../../log/state/damage/log-damage.ts'
import { hasGaps } from '../../log/state/purge.ts'
import type { Partition } from '../partition.ts'
import { HALF_COPIED } from '../types.ts'
import type { PeerCopy, PeerReader } from './peer-reader.ts'
import { batchesBelow, firstSkipped } from './shared-gaps.ts'

interface Offer {
  readonly piece: Piece
  readonly brokerId: number
}

/** Finds copies of a partition's damaged offsets on the other replicas, for one attempt at a repair (ADR 23 and 45). */
export class PeerCopies implements CopySource {
  /** The brokers that have supplied a copy. */
  readonly suppliers = new Set<number>()
  /** The brokers whose records were passed over, because they could bring deleted keys back. */
  readonly passedOver = new Set<number>()
  reference: Reference | undefined
  /** The live brokers that have not answered. They are not asked again in this attempt. */
  readonly silent = new Set<number>()
  /** The brokers that were live at each read. One that comes back in between has not heard all questions. */
  readonly #alwaysLive: Set<number>
  readonly #partition: Partition
  readonly #peers: PeerReader
  readonly #lacking: Map<number, number>
  /** True while a piece may have gaps of compaction. */
  #takesGaps = false

  /** @param lacking an offset that a former reference has lacked, by broker; this attempt updates it */
  constructor(partition: Partition, peers: PeerReader, lacking = new Map<number, number>()) {
    this.#lacking = lacking
    this.#partition = partition
    this.#peers = peers
    this.#alwaysLive = new Set(peers.of(partition))
  }

  /** The brokers that have answered every question of this attempt. */
  get answered(): number[] {
    return [...this.#alwaysLive].filter((id) => !this.silent.has(id))
  }

  /** Returns the ranges that this source can repair without mixing two compacted logs, and chooses the reference. */
  async plan(ranges: readonly DamagedRange[]): Promise<DamagedRange[]> {
    const { log, isr } = this.#partition
    const [held, gapless]: [DamagedRange[], DamagedRange[]] = [[], []]
    let end = 0
    for (const range of ranges) {
      const isGapless = await this.#hasPartOf(range, false)
      if (!isGapless && !(log.mayHaveGaps && (await this.#hasPartOf(range, true)))) continue
      held.push(range)
      if (isGapless) gapless.push(range)
      else end = range.end
    }
    this.#takesGaps = false
    if (held.length === 0 || !log.mayHaveGaps) return held
    const hasStale = this.answered.some((id) => !isr.includes(id))
    const ownEnd = await endOfLastGap(log, hasStale)
    end = Math.max(end, ownEnd ?? 0)
    if (end <= log.logStartOffset) return held
    const holders = [...this.suppliers]
    this.suppliers.clear()
    for (const brokerId of this.#peers.of(this.#partition)) {
      if (!(await this.#qualifies(brokerId, end))) continue
      this.suppliers.add(brokerId)
      this.reference = this.#referenceTo(brokerId, end)
      return held
    }
    for (const brokerId of holders) this.passedOver.add(brokerId)
    return ownEnd === undefined ? gapless : []
  }

  /** A half-copied log settles no gap in doubt and is no reference, so the copy is first tried without writing. */
  async tryReference(): Promise<void> {
    const { read, end } = this.#referenceTo([...this.suppliers][0]!, this.reference?.end ?? 0)
    for (let at = this.#partition.log.localLogStartOffset; at < end;) at = (await read(at, end)).next
  }

  /** Takes the damaged offsets from wherever they are, which only an operator may allow. */
  mix(): void {
    this.#takesGaps = true
    this.reference = { end: 0, read: this.read.bind(this), confirm: async () => {} }
  }

  /** A gap counts as a part if the copy of a reference was given up halfway. */
  async #hasPartOf({ start, end, mayBeCompacted }: DamagedRange, takesGaps: boolean): Promise<boolean> {
    const needsRecords = mayBeCompacted && this.#lacking.size === 0 && !this.#partition.log.damage.isHalfCopied
    this.#takesGaps = takesGaps
    for (let offset = start; offset < end;) {
      const { isMissing, batches, next } = await this.read(offset, end)
      if (needsRecords ? batches.length > 0 : !isMissing) return true
      offset = next
    }
    return false
  }

  async read(offset: number, end: number): Promise<Piece> {
    if (this.reference === undefined || offset >= this.reference.end) return this.#readAnywhere(offset, end)
    const copied = await this.reference.read(offset, end)
    return copied.batches.some(isFiller) ? this.#readAnywhere(offset, copied.next) : copied
  }

  async #readAnywhere(offset: number, end: number): Promise<Piece> {
    const { log, replicas } = this.#partition
    const asked = new Set([...this.suppliers, ...this.#peers.of(this.#partition)])
    for (const id of this.#alwaysLive) if (!asked.has(id)) this.#alwaysLive.delete(id)
    let isWithheld = false
    const withoutRecords: Offer[] = []
    let next = end
    for (const brokerId of asked) {
      const { piece, resumesAt } = await this.#ask(brokerId, offset, end)
      if (resumesAt > offset) next = Math.min(next, resumesAt)
      if (piece === undefined) continue
      const trusted = this.#trustedPart(piece, offset)
      if (trusted !== undefined) return this.#take(trusted, brokerId)
      if (log.mayHaveGaps && !piece.batches.some(isFiller)) isWithheld = true
      else withoutRecords.push({ piece, brokerId })
    }
    // A gap or a filler may hide records that an absent replica still has.
    const haveAllAnswered = this.silent.size === 0 && asked.size >= replicas.length - 1
    if (withoutRecords.length === 0 || isWithheld || !haveAllAnswered) return { batches: [], next, isMissing: true }
    const { piece, brokerId } = withoutRecords.sort((a, b) => firstRecordOf(a.piece) - firstRecordOf(b.piece))[0]!
    const ends = withoutRecords.flatMap(({ piece: other }) => [other.next, firstSkipped(piece.batches, other.batches)])
    const agreed = batchesBelow(piece.batches, Math.min(...ends))
    return this.#take(pieceOf(log, agreed, offset, next) ?? { batches: [], next }, brokerId)
  }

  /**
   * A replica outside the ISR may have deleted keys and uncommitted records. It is passed over while an in-sync replica is
   * silent or none is elected, and if it has returned during this attempt, since `plan` has not judged it then.
   */
  #mustWaitForIsr(brokerId: number): boolean {
    const { isr, log } = this.#partition
    const isEarly = isr.length === 0 || isr.some((id) => this.silent.has(id))
    return log.mayHaveGaps && !isr.includes(brokerId) && (isEarly || !this.#alwaysLive.has(brokerId))
  }

  async #copyOn(brokerId: number, offset: number): Promise<PeerCopy | undefined> {
    const copy = this.silent.has(brokerId) ? undefined : await this.#peers.read(brokerId, this.#partition, offset)
    if (copy !== undefined && !this.#mustWaitForIsr(brokerId))
      return { ...copy, batches: this.#ofOwnEpochs(brokerId, copy.batches) }
    this.silent.add(brokerId)
    return undefined
  }

  async #ask(brokerId: number, offset: number, end: number): Promise<PeerCopy & { piece: Piece | undefined }> {
    const copy = (await this.#copyOn(brokerId, offset)) ?? { batches: [], resumesAt: -1 }
    return { ...copy, piece: pieceOf(this.#partition.log, copy.batches, offset, end) }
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
    if (this.#takesGaps) return piece
    const gap = piece.batches.findIndex((batch, i) => {
      const from = piece.batches[i - 1]?.nextOffset ?? offset
      return this.#partition.log.mayHaveGaps ? hasGaps([batch], from) : batch.baseOffset > from
    })
    const batches = gap < 0 ? piece.batches : piece.batches.slice(0, gap)
    return batches.length === 0 ? undefined : { batches, next: batches.at(-1)!.nextOffset }
  }

  #take(piece: Piece, brokerId: number): Piece {
    this.suppliers.add(brokerId)
    return piece
  }

  /** Returns whether a replica reaches `end` in this log's history, and has got what it lacked in an earlier attempt. */
  async #qualifies(brokerId: number, end: number): Promise<boolean> {
    const { isr, log } = this.#partition
    const lacked = this.#lacking.get(brokerId) ?? -1
    if (log.logStartOffset <= lacked && lacked < end && !(await this.#reaches(brokerId, lacked))) return false
    const last = await this.#reaches(brokerId, end - 1, end)
    if (last === undefined || isr.includes(brokerId) || log.epochOf(end - 1) === log.epochOf(end)) return !!last
    // The next epoch may have begun anywhere in the gap, so this replica's last records may be uncommitted (ADR 14).
    if ((last.highWatermark ?? 0) >= end || (await this.#reaches(brokerId, end))) return true
    this.#lacking.set(brokerId, end)
    return false
  }

  /** @param boundary an offset at which a batch can begin, from which a later attempt asks again */
  async #reaches(brokerId: number, offset: number, boundary = offset): Promise<PeerCopy | undefined> {
    const copy = await this.#copyOn(brokerId, offset)
    const [batch] = copy?.batches ?? []
    if (copy && (copy.highWatermark === HALF_COPIED || copy.resumesAt > offset))
      return void this.#lacking.set(brokerId, boundary)
    const from = offset === boundary ? offset : Math.min(offset, batch?.baseOffset ?? offset)
    return batch && pieceOf(this.#partition.log, [batch], from, batch.nextOffset) && copy
  }

  #referenceTo(brokerId: number, limit: number): Reference {
    const pieces: { offset: number; next: number; sum: number }[] = []
    const read = async (offset: number, end: number): Promise<Piece> => {
      const { piece, highWatermark } = await this.#ask(brokerId, offset, end)
      if (piece !== undefined && highWatermark !== HALF_COPIED) return piece
      if (this.silent.has(brokerId))
        throw new ProtocolError(ErrorCode.REPLICA_NOT_AVAILABLE, `broker ${brokerId} has stopped answering`)
      this.#lacking.set(brokerId, offset)
      throw new ProtocolError(ErrorCode.OPERATION_NOT_ATTEMPTED, `broker ${brokerId} lacks a part of the log too`)
    }
    return {
      end: limit,
      read: async (offset, end) => {
        const piece = await read(offset, Math.min(end, limit))
        pieces.push({ offset, next: piece.next, sum: sumOf(piece) })
        return piece
      },
      // After a value was copied, the replica may have removed it, and then its tombstone before that was copied.
      confirm: async () => {
        for (const { offset, next, sum } of pieces.slice(0, -1)) {
          let again = 0
          for (let at = offset; at < next;) {
            const piece = await read(at, next)
            ;[again, at] = [sumOf(piece, again), piece.next]
          }
          if (again !== sum)
            throw new ProtocolError(ErrorCode.OPERATION_NOT_ATTEMPTED, `broker ${brokerId} has compacted its log`)
        }
      },
    }
  }
}

const sumOf = ({ batches }: Piece, before = 0): number =>
  batches.reduce((sum, { crc, baseOffset }) => Math.imul(sum ^ crc, 0x01000193) ^ baseOffset, before)

const firstRecordOf = ({ batches, next }: Piece): number => batches.find((one) => !isFiller(one))?.baseOffset ?? next
