import type { RemoteLoss, StoreScrubRound, StoreTask } from '../../../protocol/store-observations.ts'
import type { Partition } from '../../replica/partition.ts'
import type { TieringContext } from '../context.ts'
import { isFailure, isLoss, unavailable } from '../failures.ts'
import { DOUBT_REASON, doubtOf } from '../lead/resume.ts'
import { Catalog, type RemoteSegment } from '../metadata/catalog.ts'
import { gapsIn, piecesFrom, uploadedEnd } from '../metadata/lineage.ts'
import { baseName, problemOfListed } from '../store/segment-store.ts'
import { giveUp } from './give-up.ts'
import { salvage } from './salvage.ts'
import { verifySegment } from './verify.ts'

/** Bounds the answer when a whole store is gone. */
const MAX_LOSSES = 1000

/** The reason for each segment that is lost or damaged. */
type Flaws = ReadonlyMap<RemoteSegment, string>

type Task = Exclude<StoreTask, { kind: 'take-over' | 'purge' }>

/** Compares the store with the metadata of the partitions that this broker leads, for `odradek scrub`. */
export class StoreScrub {
  readonly round: StoreScrubRound & { losses: RemoteLoss[] }
  readonly #context: TieringContext
  readonly #task: Task
  /** Lists what the metadata has lost, and uploads what the disk still has. */
  readonly #mend: (partition: Partition) => Promise<void>

  constructor(context: TieringContext, task: Task, mend: (partition: Partition) => Promise<void>) {
    this.#context = context
    this.#task = task
    this.#mend = mend
    const counts = { segments: 0, bytes: 0, readBytes: 0, repaired: 0, moreLosses: 0 }
    this.round = { id: task.id, isRunning: true, ...counts, partitions: [], losses: [] }
  }

  /** Rejects only for a bug. */
  async run(): Promise<void> {
    const { topic: named, partition: numbered } = this.#task
    for (const partition of [...this.#context.replicas.partitions()]) {
      const { topic, index, log, isLeader } = partition
      if (!log.isTiered || log.isClosed || topic !== (named ?? topic) || index !== (numbered ?? index)) continue
      const failure = await (isLeader ? this.#scrub(partition) : Promise.resolve()).catch((error: unknown) => {
        if (!isFailure(error)) throw error
        return error.message
      })
      const localStart = log.localLogStartOffset
      this.round.partitions.push({ topic, partition: index, isLeader, localStart, ...(failure && { failure }) })
    }
    this.round.isRunning = false
  }

  async #scrub(partition: Partition): Promise<void> {
    const { metadata } = this.#context
    const { log, leaderEpoch, topic, index } = partition
    const doubt = doubtOf(this.#context, partition)
    if (doubt !== undefined) {
      doubt.isAccepted ||= this.#task.kind === 'accept-loss'
      const place = { topic, partition: index, start: doubt.offset, end: doubt.offset }
      this.round.losses.push({ ...place, reason: DOUBT_REASON, isGivenUp: doubt.isAccepted, isBeyondDisks: true })
      return
    }
    if (partition.awaitsStore) throw unavailable('its leader is waiting for the store')
    const flaws = await this.#findFlaws(partition)
    const lacking = () => {
      const intact = new Catalog(log)
      for (const segment of metadata.known(log).finished) if (!flaws.has(segment)) intact.assume(segment)
      const { epochs, logStartOffset, localLogStartOffset: localStart, logEndOffset } = log
      const listedEnd = Math.max(localStart, ...[...flaws.keys()].map(({ endOffset }) => endOffset + 1))
      const gone = gapsIn(intact, epochs.entries, logStartOffset, localStart)
      return [gone, gapsIn(intact, epochs.entries, localStart, Math.min(listedEnd, logEndOffset))] as const
    }
    const before = lacking().flat()
    if (before.length === 0) return
    await this.#mend(partition)
    const [gone, local] = lacking()
    const gaps = [...gone, ...local]
    if (partition.leaderEpoch !== leaderEpoch || log.isClosed) throw unavailable('its leader has changed meanwhile')
    this.round.repaired += before.filter(({ start }) => !gaps.some((gap) => gap.start === start)).length
    // Nothing is given up while a listed loss has a copy, and the upload of these copies may wait for just that.
    const awaitGiveUp = gone.length > 0 && log.tiering.lacksFirstSnapshot
    await this.#report(partition, gone, flaws, 0)
    if (!awaitGiveUp) await this.#report(partition, local, flaws, local[0]?.start ?? 0)
  }

  /** A segment is salvaged only from `floor` to the end of its last gap, or it would hide records that have a copy. */
  async #report(partition: Partition, gaps: readonly Range[], flaws: Flaws, floor: number): Promise<void> {
    const { topic, index } = partition
    const clip = ({ start, end }: Range) => ({
      start: Math.max(start, floor),
      end: Math.min(end, gaps.findLast((gap) => gap.start < end)!.end),
    })
    for (const gap of gaps) {
      for (const loss of await this.#lossesIn(partition, gap, flaws, clip)) {
        if (this.round.losses.length < MAX_LOSSES) this.round.losses.push({ topic, partition: index, ...loss })
        else this.round.moreLosses++
      }
    }
  }

  /** Returns the segments of the log that are lost or damaged, with the reasons. */
  async #findFlaws({ log }: Partition): Promise<Map<RemoteSegment, string>> {
    const { metadata, store, scheduler } = this.#context
    const catalog = await metadata.current(log)
    const retained = catalog.finished.filter(({ endOffset }) => endOffset >= log.logStartOffset)
    const listed = new Map((await store.list(log)).map((one) => [one.segmentId, one]))
    const flaws = new Map<RemoteSegment, string>()
    for (const segment of retained) {
      if (scheduler.isStopped) throw unavailable('the broker is stopping')
      const problem = problemOfListed(store, segment, listed.get(segment.segmentId))
      if (problem !== undefined) {
        catalog.losses.set(segment, 'missing')
        flaws.set(segment, `the segment ${baseName(segment)} ${problem}`)
      } else if (this.#task.reads || catalog.losses.has(segment)) await this.#read(catalog, segment, flaws)
      this.round.segments++
      this.round.bytes += segment.sizeBytes
    }
    return flaws
  }

  async #read({ losses }: Catalog, segment: RemoteSegment, flaws: Map<RemoteSegment, string>): Promise<void> {
    try {
      await verifySegment(this.#context, segment, (bytes) => {
        this.round.readBytes += bytes
      })
      losses.delete(segment)
    } catch (error) {
      if (!isLoss(error)) throw error
      losses.set(segment, error.code)
      flaws.set(segment, error.message)
    }
  }

  /** Narrows a range without an intact segment to the batches that are lost, and gives them up if the task says so. */
  async #lossesIn(partition: Partition, gap: Range, flaws: Flaws, clip: (part: Range) => Range) {
    const { log } = partition
    const catalog = this.#context.metadata.known(log)
    const epochs = log.epochs.entries
    const pieces = piecesFrom(catalog, epochs, gap.start).filter(({ start }) => start < gap.end)
    const parts: (Range & { segment?: RemoteSegment })[] = [...pieces, ...gapsIn(catalog, epochs, gap.start, gap.end)]
    const losses: Omit<RemoteLoss, 'topic' | 'partition'>[] = []
    for (const { start, end, segment } of parts.sort((one, other) => one.start - other.start)) {
      const reason = (segment && flaws.get(segment)) ?? 'no segment is listed'
      const offsets = clip({ start: segment?.startOffset ?? start, end })
      const saved = await salvage(this.#context, { log: catalog, epochs, segment, ...offsets })
      const isGivenUp = this.#task.kind === 'accept-loss' && start < uploadedEnd(catalog, log)
      if (isGivenUp) await giveUp(this.#context, saved)
      for (const range of saved.lost.length > 0 ? saved.lost : [{ start, end: start }])
        losses.push({ ...range, reason, isGivenUp })
    }
    return losses
  }
}

interface Range {
  readonly start: number
  readonly end: number
}
