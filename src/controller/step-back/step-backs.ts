import type { BrokerHealth, SteppedBack } from '../../../protocol/api/63-broker-heartbeat.ts'
import type { MetadataRecord } from '../../../protocol/metadata/index.ts'
import { type StepBackReason, stepBackCause } from '../../../protocol/observations.ts'
import type { Offset } from '../../base/brand.ts'
import type { Logger } from '../../base/logger.ts'
import type { Clock } from '../../base/time.ts'
import { isActive, type MetadataImage } from '../../metadata/image.ts'
import type { DecisionConfig } from '../ports.ts'
import { giveBack, handOver } from './changes.ts'
import { diagnose, hasSymptom, isSlowerThanOthers, type Reports } from './diagnosis.ts'

/** A broker returns after this many times `odradek.step.back.delay.ms` without a symptom. */
const RECOVERY_DELAYS = 5
/** Each relapse doubles that time, up to this many times: a disk may be fast only because it has little to do. */
const MAX_RELAPSES = 4
/** For this long after its return, a broker gets partitions back as it catches up, and new symptoms are a relapse. */
const PROBATION_MS = 600_000
/** A broker that is silent for this many sessions is down, and another one may step back. */
const SILENT_SESSIONS = 4

interface Observed {
  readonly epoch: number
  health: BrokerHealth
  reportedMs: number
  sickSinceMs?: number | undefined
  returnedMs: number
  relapses: number
  isOwedPartitions: boolean
}

/**
 * Decides from the brokers' heartbeats which one gives up its work, and when it returns (ADR 27). A broker's partitions
 * move only while its own heartbeat is handled, so that it learns of that even if it cannot store metadata.
 */
export class StepBacks {
  readonly #config: DecisionConfig
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #brokers = new Map<number, Observed>()
  #current: SteppedBack | null = null
  /** When the broker that has stepped back last had a symptom. Undefined until one has stepped back in this term. */
  #symptomMs: number | undefined

  constructor(config: DecisionConfig, clock: Clock, logger: Logger) {
    this.#config = config
    this.#clock = clock
    this.#logger = logger
  }

  get current(): SteppedBack | null {
    return this.#current
  }

  isAnyDiskFull(image: MetadataImage): boolean {
    return [...this.#reports(image).values()].some((health) => health?.fullDir)
  }

  /** Compares a node's disk with those of the other brokers. */
  isSlowerThanOthers(image: MetadataImage, nodeId: number, diskMs: number): boolean {
    return isSlowerThanOthers(this.#reports(image), nodeId, diskMs)
  }

  /** Takes the report of a registered broker. Returns the changes that follow, which will begin at `nextOffset`. */
  report(image: MetadataImage, id: number, health: BrokerHealth, nextOffset: Offset): MetadataRecord[] {
    const nowMs = this.#clock.monotonicMs()
    const broker = this.#observe(image, id, health, nowMs)
    if (!this.#config['odradek.step.back.enable']) return []
    this.#forgetEnded(image, nowMs)
    const reports = this.#reports(image)
    const reason = diagnose(reports, id, health)
    broker.sickSinceMs = reason && (broker.sickSinceMs ?? nowMs)
    if (this.#current?.brokerId === id) {
      if (hasSymptom(reports, id, health)) this.#symptomMs = nowMs
      else this.#maybeReturn(id, broker, nowMs)
    } else if (reason !== undefined) this.#maybeStepBack(id, broker, reason, nowMs)
    if (reason === undefined) return this.#giveBack(image, id, broker, nowMs)
    if (this.#current?.brokerId !== id) return []
    const { records, leaderships } = handOver(image, this.#config, reports, id, reason === 'unreachable')
    const metadataOffset = leaderships > 0 ? nextOffset + records.length - 1 : this.#current.metadataOffset
    this.#current = { ...this.#current, ...causeOf(reason, health), metadataOffset }
    return records
  }

  #observe(image: MetadataImage, id: number, health: BrokerHealth, nowMs: number): Observed {
    const { epoch } = image.cluster.brokers.get(id)!
    const known = this.#brokers.get(id)
    // The metadata log has no place for the decision, so a new controller learns it from the brokers.
    if (this.#symptomMs === undefined && health.steppedBack !== null && this.#config['odradek.step.back.enable']) {
      this.#current = health.steppedBack
      this.#symptomMs = nowMs
    }
    if (known?.epoch === epoch) {
      // A broker that was paused or starved has answered no follower either. Slow writes delay heartbeats too.
      const wasPaused = nowMs - known.reportedMs > 1.5 * this.#config['broker.heartbeat.interval.ms']
      if (wasPaused && health.slowDir === '' && health.fullDir === '') known.sickSinceMs = undefined
      return Object.assign(known, { health, reportedMs: nowMs })
    }
    const returnedMs = Number.NEGATIVE_INFINITY
    const broker = { epoch, health, reportedMs: nowMs, returnedMs, relapses: 0, isOwedPartitions: false }
    this.#brokers.set(id, broker)
    return broker
  }

  #reports(image: MetadataImage): Reports {
    const { brokers } = image.cluster
    for (const [id, { epoch }] of this.#brokers) if (brokers.get(id)?.epoch !== epoch) this.#brokers.delete(id)
    const active = [...brokers.keys()].filter((id) => isActive(image, id))
    return new Map(active.map((id) => [id, this.#brokers.get(id)?.health ?? null]))
  }

  #forgetEnded(image: MetadataImage, nowMs: number): void {
    if (this.#current === null) return
    const { brokerId, brokerEpoch } = this.#current
    const silentMs = nowMs - (this.#brokers.get(brokerId)?.reportedMs ?? this.#symptomMs!)
    const isGone = silentMs > SILENT_SESSIONS * this.#config['broker.session.timeout.ms']
    if (isGone || image.cluster.brokers.get(brokerId)?.epoch !== brokerEpoch) this.#current = null
  }

  #maybeStepBack(id: number, broker: Observed, reason: StepBackReason, nowMs: number): void {
    // The other brokers must have reported again since the symptom began.
    const { 'odradek.step.back.delay.ms': delayMs, 'broker.heartbeat.interval.ms': heartbeatMs } = this.#config
    if (nowMs - broker.sickSinceMs! < Math.max(delayMs, 1.5 * heartbeatMs)) return
    // A disk can stay slow or full for days. That must not keep an unreachable leader, which stops all its writes.
    if (this.#current !== null && (reason !== 'unreachable' || this.#current.reason === 'unreachable')) return
    broker.relapses = nowMs - broker.returnedMs < PROBATION_MS ? Math.min(broker.relapses + 1, MAX_RELAPSES) : 0
    broker.isOwedPartitions = false
    this.#current = { brokerId: id, brokerEpoch: broker.epoch, ...causeOf(reason, broker.health), metadataOffset: -1 }
    this.#symptomMs = nowMs
    this.#logger.warn(`broker ${id} has stepped back: ${stepBackCause(this.#current)}`)
  }

  #maybeReturn(id: number, broker: Observed, nowMs: number): void {
    const waitMs = RECOVERY_DELAYS * this.#config['odradek.step.back.delay.ms'] * 2 ** broker.relapses
    if (nowMs - this.#symptomMs! < waitMs) return
    this.#current = null
    broker.returnedMs = nowMs
    broker.isOwedPartitions = true
    this.#logger.info(`broker ${id} has recovered, and gets its partitions back`)
  }

  #giveBack(image: MetadataImage, id: number, broker: Observed, nowMs: number): MetadataRecord[] {
    if (!broker.isOwedPartitions) return []
    const { records, isComplete } = giveBack(image, this.#config, id)
    broker.isOwedPartitions = !isComplete && nowMs - broker.returnedMs < PROBATION_MS
    return records
  }
}

const causeOf = (reason: StepBackReason, { slowDir, fullDir }: BrokerHealth) => ({
  reason,
  dir: { slow: slowDir, full: fullDir, unreachable: '' }[reason],
})
