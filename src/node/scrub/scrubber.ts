import type { ScrubEvidence, ScrubFlaw } from '../../../protocol/observations.ts'
import { Slices } from '../../base/scheduling/slices.ts'
import { isTemporary } from '../../base/system/temporary-directory.ts'
import type { Timer } from '../../base/time.ts'
import { partitionDirName, type TopicPartition } from '../../log/file-names.ts'
import type { Log } from '../../log/log.ts'
import { scrubLog } from '../../log/operations/scrub/log-scrub.ts'
import { RoundCancelled, ScrubPace } from '../../log/operations/scrub/pace.ts'
import type { Flaw } from '../../log/operations/scrub/segment-scrub.ts'
import type { Segment } from '../../log/segment/segment.ts'
import type { NodeResources } from '../node-resources.ts'
import { metadataDirOf } from '../storage/data-dirs.ts'
import { scrubMetadata } from './metadata-scrub.ts'
import { Rewrites } from './rewrites.ts'
import { type Cursor, readScrubCheckpoint, type ScrubCheckpoint, writeScrubCheckpoint } from './scrub-checkpoint.ts'

const INTERVAL_KEY = 'odradek.scrub.interval.ms'
/** The share of the interval for which the scrubber rests after a start and after a round: five minutes of a week. */
const REST_SHARE = 1 / 2000
/** Timers stand still while a machine sleeps, so a long wait looks at the wall clock this often. */
const MAX_WAIT_MS = 3_600_000
const SAVE_MS = 10_000
const MAX_FLAWS = 100

type Resources = Pick<NodeResources, 'system' | 'setup' | 'live' | 'logger' | 'logs' | 'quorum' | 'onFatal'>

function intervalOf({ setup: { config, dataDirs }, live }: Resources): number {
  const isSet = config.given.has(INTERVAL_KEY) || live.values[INTERVAL_KEY] !== config.values[INTERVAL_KEY]
  return isSet || !dataDirs.every(isTemporary) ? live.values[INTERVAL_KEY] : 0
}

/** Reads all logs of a node once in each interval, to find damage while other replicas can still repair it. */
export class Scrubber {
  /** Compares a log with its other replicas. Only a broker has any. */
  compare: ((log: Log, pace: ScrubPace) => Promise<void>) | undefined
  readonly #resources: Resources
  #intervalMs: number
  readonly #sinceMs: number
  readonly #rewrites: Rewrites
  #requestedRounds = 0
  #pendingRounds = 0
  #checkpoint: ScrubCheckpoint | undefined
  #savedMs = 0
  #timer: Timer | undefined
  #round: { readonly pace: ScrubPace; readonly startedMs: number; readonly isRequested: boolean } | undefined
  #ended = Promise.resolve()
  #flaws: ScrubFlaw[] = []
  #repairedFiles = 0
  #isStarted = false
  #isClosed = false

  constructor(resources: Resources) {
    this.#resources = resources
    this.#rewrites = new Rewrites(resources.system.timers)
    this.#sinceMs = resources.system.clock.wallMs()
    this.#intervalMs = intervalOf(resources)
  }

  get evidence(): ScrubEvidence {
    const round = this.#round
    return {
      sinceMs: this.#sinceMs,
      requestedRounds: this.#requestedRounds,
      pendingRounds: this.#pendingRounds,
      intervalMs: this.#intervalMs,
      last: this.#state.last,
      running: round && {
        startedMs: round.startedMs,
        isRequested: round.isRequested,
        bytes: round.pace.checkedBytes,
        totalBytes: Math.max(round.pace.totalBytes, round.pace.checkedBytes),
      },
      flaws: this.#flaws,
      repairedFiles: this.#repairedFiles,
      offlineDirs: this.#resources.logs.dirs.flatMap(({ path, isOnline }) => (isOnline ? [] : path)),
    }
  }

  start(): void {
    this.#isStarted = true
    if (this.#round === undefined) this.#wait(REST_SHARE * this.#intervalMs)
  }

  /** A background round goes on at the pace of a new interval. */
  reconfigured(): void {
    const before = this.#intervalMs
    this.#intervalMs = intervalOf(this.#resources)
    if (this.#intervalMs === before || !this.#isStarted || this.#round?.isRequested) return
    this.#interrupt()
    this.start()
  }

  /**
   * Runs a whole round at full speed, in place of a background round or after a requested one. Resolves when all files
   * are read, or when the node stops. Repairs from other replicas may still be running then.
   */
  async runNow(): Promise<void> {
    if (this.#isClosed) return
    this.#pendingRounds = Math.min(this.#pendingRounds + 1, 2)
    if (this.#pendingRounds === 1) this.#begin(true)
    while (this.#round?.isRequested) await this.#ended
  }

  close(): void {
    this.#isClosed = true
    this.#rewrites.close()
    this.#interrupt()
  }

  #interrupt(): void {
    this.#timer?.cancel()
    if (this.#round !== undefined) this.#save()
    this.#round?.pace.cancel()
    this.#round = undefined
  }

  get #state(): ScrubCheckpoint {
    const { system, setup } = this.#resources
    this.#checkpoint ??= readScrubCheckpoint(system.disk, metadataDirOf(setup), system.clock.wallMs())
    return this.#checkpoint
  }

  #save(): void {
    const { system, setup, logger } = this.#resources
    this.#savedMs = system.clock.monotonicMs()
    writeScrubCheckpoint(system.disk, metadataDirOf(setup), this.#state, logger)
  }

  #wait(delayMs: number): void {
    const { timers, clock } = this.#resources.system
    if (this.#intervalMs === 0 || this.#isClosed) return
    this.#timer?.cancel()
    this.#timer = timers.after(Math.ceil(Math.min(delayMs, MAX_WAIT_MS)), () => {
      const { last, cursor } = this.#state
      const leftMs = last && !cursor ? last.startedMs + this.#intervalMs - clock.wallMs() : 0
      if (leftMs > 0 && leftMs <= this.#intervalMs) this.#wait(leftMs)
      else this.#begin(false, cursor)
    })
  }

  #begin(isRequested: boolean, resumed?: Cursor): void {
    const { system, onFatal } = this.#resources
    const cursor = resumed ?? { startedMs: system.clock.wallMs(), bytes: 0, log: '', offset: 0 }
    const { startedMs } = cursor
    const pace = new ScrubPace(
      system,
      isRequested ? undefined : { startedMs, intervalMs: this.#intervalMs, isResumed: startedMs < this.#sinceMs },
    )
    this.#timer?.cancel()
    this.#round?.pace.cancel()
    this.#round = { pace, startedMs, isRequested }
    this.#ended = this.#ended
      .then(() => this.#run(pace, cursor))
      .catch((error: unknown) => {
        if (error instanceof RoundCancelled || this.#isClosed) return
        this.#round = undefined
        onFatal(error)
      })
  }

  async #run(pace: ScrubPace, cursor: Cursor): Promise<void> {
    const { system, logs, quorum } = this.#resources
    const { startedMs } = cursor
    const all = new Map(Array.from(logs.all(), (log) => [partitionDirName(log), log]))
    const slices = new Slices(system)
    pace.ensureRunning()
    pace.checkedBytes = cursor.bytes
    pace.totalBytes = [...all.values()].reduce((sum, { sizeBytes }) => sum + sizeBytes, quorum.log.sizeBytes)
    if (cursor.log === '')
      await scrubMetadata(quorum, system.disk, { pace, onFlaw: (flaw) => this.#note(quorum.log, flaw, startedMs) })
    for (const name of [...all.keys()].filter((one) => one >= cursor.log).sort()) {
      if (slices.isOver) await slices.pause(0)
      const { topic, partition } = all.get(name)!
      const log = logs.get(topic, partition)
      if (log === undefined) continue
      const onProgress = (offset: number): void => {
        pace.ensureRunning()
        this.#state.cursor = { startedMs, bytes: pace.checkedBytes, log: name, offset }
        if (system.clock.monotonicMs() - this.#savedMs >= SAVE_MS) this.#save()
      }
      const from = name === cursor.log ? cursor.offset : 0
      onProgress(from)
      const onFlaw = (flaw: Flaw) => this.#note(log, flaw, startedMs)
      await scrubLog(log, from, { pace, mend: (segment, flaw) => this.#mend(log, segment, flaw), onFlaw, onProgress })
      if (!log.isClosed && log.repair.holeOffset !== undefined) log.damage.onFound?.()
      if (!log.isClosed) await this.compare?.(log, pace)
    }
    pace.ensureRunning()
    this.#finish(startedMs, pace.checkedBytes)
  }

  #mend(log: Log, segment: Segment, flaw: Flaw): Promise<void> {
    return this.#rewrites.run(log, segment, () => {
      const listed = this.#flaws.find(({ file, isRepaired }) => file === flaw.file && !isRepaired)
      if (listed !== undefined) this.#note(log, { ...flaw, isRepaired: true }, listed.roundMs)
    })
  }

  #note({ topic, partition }: TopicPartition, { file, reason, isRepaired = false }: Flaw, roundMs: number): void {
    const { logger } = this.#resources
    if (isRepaired) {
      this.#repairedFiles++
      logger.warn('the scrubber has repaired a damaged file', { file, reason })
    } else logger.error('the scrubber cannot repair a file yet', { file, reason }, 'damage')
    const flaw = { topic, partition, file, reason, isRepaired, roundMs }
    const flaws = [...this.#flaws.filter((known) => known.file !== file), flaw]
    this.#flaws = flaws.sort((one, other) => Number(other.isRepaired) - Number(one.isRepaired)).slice(-MAX_FLAWS)
  }

  #finish(startedMs: number, bytes: number): void {
    const { system, logger } = this.#resources
    const endedMs = system.clock.wallMs()
    if (this.#round?.isRequested) {
      this.#requestedRounds++
      this.#pendingRounds--
    }
    this.#round = undefined
    this.#flaws = this.#flaws.filter(({ isRepaired, roundMs }) => isRepaired || roundMs === startedMs)
    this.#checkpoint = { last: { startedMs, endedMs, bytes } }
    this.#save()
    logger.info('the scrubber has read all logs', { bytes, seconds: Math.round((endedMs - startedMs) / 1000) })
    if (this.#pendingRounds > 0) this.#begin(true)
    else this.start()
  }
}
