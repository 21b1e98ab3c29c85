import { SEGMENT_STATE } from '../../protocol/tiered/index.ts'
import { assert } from '../base/assert.ts'
import { takeMark } from '../log/changes.ts'
import type { Log } from '../log/log.ts'
import type { Partition } from '../replica/partition.ts'
import type { TieringContext } from './context.ts'
import { isFailure, isLoss } from './failures.ts'
import { startOfLeader } from './follower-start.ts'
import type { Catalog, RemoteSegment } from './metadata/catalog.ts'
import { belongsTo } from './metadata/lineage.ts'
import { loadTxnIndex } from './read/cached-store.ts'
import { verifySegment } from './scrub/verify.ts'

const SEGMENTS_AT_A_TIME = 8
/** A segment is not downloaded again within this time, whether it was intact or damaged. */
const VERDICT_MS = 5 * 60_000
/** A follower leaves the download to its leader for this many rounds. */
const PATIENT_ROUNDS = 3

/**
 * Applies local retention to one replica. The copy of a segment is verified first: the store may have lost or damaged it
 * since the upload. One download is enough, so a follower relies on a leader that has removed the same records.
 */
export class Offload {
  readonly #context: TieringContext
  readonly #partition: Partition
  readonly #verdicts = new WeakMap<RemoteSegment, { readonly atMs: number; readonly damage?: Error }>()
  readonly #dueSinceMs = new WeakMap<RemoteSegment, number>()
  /** The offsets that have left the disk of the present leader since this follower first asked it. */
  #ofLeader: { readonly leaderEpoch: number; readonly from: number; to: number } | undefined

  constructor(context: TieringContext, partition: Partition) {
    this.#context = context
    this.#partition = partition
  }

  /** Returns whether segments have left the disk. */
  async run(): Promise<boolean> {
    const { metadata, ownership, scheduler } = this.#context
    const partition = this.#partition
    const { log } = partition
    const mark = takeMark()
    const mayOffload = () => log.isTiered && !log.isClosed && !log.tiering.lacksFirstSnapshot
    const isUnchanged = () => mayOffload() && !partition.log.wasCutSince(mark) && !scheduler.isStopped
    await log.logStartSaved
    if (!isUnchanged()) return false
    const wantedEnd = removableEnd(metadata.known(log), log, log.tiering.planOffload(SEGMENTS_AT_A_TIME))
    let end = log.localLogStartOffset
    if (end < wantedEnd || this.#ofLeader?.leaderEpoch !== partition.leaderEpoch) await this.#askLeader()
    if (end < wantedEnd) await ownership.ensure()
    const copies: RemoteSegment[] = []
    let bytes = 0
    try {
      while (end < wantedEnd) {
        const copy = await this.#confirmedCopy(log, end)
        if (copy === undefined) break
        assert(copy.startOffset <= end && end <= copy.endOffset, 'the copies of offloaded records leave no gap')
        copies.push(copy)
        end = copy.endOffset + 1
      }
      if (isUnchanged()) await log.tiering.expectOffload(Math.min(end, wantedEnd))
    } finally {
      const areListed = copies.every((copy) => metadata.known(log).stateOf(copy) === SEGMENT_STATE.COPY_FINISHED)
      if (isUnchanged() && areListed) bytes = log.tiering.offloadBelow(Math.min(end, wantedEnd))
    }
    return bytes > 0
  }

  async #askLeader(): Promise<void> {
    const { isLeader, leader, leaderEpoch, log } = this.#partition
    if (isLeader || leader < 0) return
    try {
      const to = await startOfLeader(this.#context, log, { leader, leaderEpoch }, 'local')
      if (this.#ofLeader?.leaderEpoch === leaderEpoch) this.#ofLeader.to = to
      else this.#ofLeader = { leaderEpoch, from: to, to }
    } catch (error) {
      if (!isFailure(error)) throw error
    }
  }

  async #confirmedCopy(log: Log, offset: number): Promise<RemoteSegment | undefined> {
    const catalog = this.#context.metadata.known(log)
    const copies = copiesAt(catalog, log, offset)
    let loss: unknown
    for (const segment of copies) {
      // The leader may have verified another copy of these records.
      const isVouchedFor = copies.length === 1 && !catalog.losses.has(segment) && this.#hasLeftLeader(segment, offset)
      if (!isVouchedFor && copies.length === 1 && this.#awaitsLeader(segment, offset)) return undefined
      try {
        await (isVouchedFor ? this.#probe(segment) : this.#verify(segment, catalog.losses.has(segment)))
        catalog.losses.delete(segment)
        return segment
      } catch (error) {
        if (!isLoss(error)) throw error
        catalog.losses.set(segment, error.code)
        loss = error
      }
    }
    if (loss !== undefined) throw loss
    return undefined
  }

  #hasLeftLeader({ endOffset }: RemoteSegment, offset: number): boolean {
    return this.#ofLeader !== undefined && this.#ofLeader.from <= offset && endOffset < this.#ofLeader.to
  }

  #awaitsLeader(segment: RemoteSegment, offset: number): boolean {
    const { clock, config } = this.#context
    const { leaderEpoch, log } = this.#partition
    if (this.#ofLeader?.leaderEpoch !== leaderEpoch || offset < this.#ofLeader.from || log.segments[0]!.isSurplus)
      return false
    if (!this.#dueSinceMs.has(segment)) this.#dueSinceMs.set(segment, clock.monotonicMs())
    const waitedMs = clock.monotonicMs() - this.#dueSinceMs.get(segment)!
    return waitedMs < PATIENT_ROUNDS * config['remote.log.manager.task.interval.ms']
  }

  /** The leader may use another store, such as a directory on its own machine. */
  async #probe(segment: RemoteSegment): Promise<void> {
    if (segment.sizeBytes > 0) await this.#context.store.read(segment, segment.sizeBytes - 1, Buffer.alloc(1))
    if (!segment.txnIndexEmpty) await loadTxnIndex(this.#context, segment)
  }

  async #verify(segment: RemoteSegment, isSuspect: boolean): Promise<void> {
    const atMs = this.#context.clock.monotonicMs()
    const known = this.#verdicts.get(segment)
    if (known !== undefined && atMs - known.atMs < VERDICT_MS) {
      if (known.damage !== undefined) throw known.damage
      if (!isSuspect) return this.#probe(segment)
    }
    try {
      await verifySegment(this.#context, segment)
      this.#verdicts.set(segment, { atMs })
    } catch (error) {
      if (isLoss(error) && error.code === 'damaged') this.#verdicts.set(segment, { atMs, damage: error })
      throw error
    }
  }
}

/** Those that are known to be lost come last. */
const copiesAt = (catalog: Catalog, log: Log, offset: number): RemoteSegment[] =>
  [...catalog.holding(offset)]
    .filter((segment) => belongsTo(segment, log))
    .sort((one, other) => Number(catalog.losses.has(one)) - Number(catalog.losses.has(other)))

/** Returns the end of the local segments below `wantedEnd` that are listed whole. No other is worth a download yet. */
function removableEnd(catalog: Catalog, log: Log, wantedEnd: number): number {
  let end = log.localLogStartOffset
  while (end < wantedEnd) {
    const [copy] = copiesAt(catalog, log, end)
    if (copy === undefined) break
    end = copy.endOffset + 1
  }
  return log.segments.findLast(({ baseOffset }) => baseOffset <= Math.min(end, wantedEnd))?.baseOffset ?? end
}
