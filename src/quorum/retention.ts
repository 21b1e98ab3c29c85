import { Scheduler } from '../base/scheduling/scheduler.ts'
import type { LogEnvironment } from '../log/shared/environment.ts'
import type { SnapshotId } from '../raft/types.ts'
import type { CommittedBatches } from './committed-batches.ts'
import type { QuorumConfig } from './config.ts'
import type { MetadataDamage } from './damage/metadata-damage.ts'
import type { MetadataLog } from './metadata-log.ts'

const INTERVAL_MS = 60_000

type RetentionConfig = Pick<QuorumConfig, 'metadata.max.retention.bytes' | 'metadata.max.retention.ms'>

interface CleanerOptions {
  readonly environment: LogEnvironment
  readonly log: MetadataLog
  readonly committed: CommittedBatches
  readonly config: RetentionConfig
  readonly onDamage: (damage: MetadataDamage) => void
  readonly onFailure: (cause: unknown) => void
}

/** Once a minute, removes old snapshots and the log segments below the oldest remaining snapshot. */
export class LogCleaner {
  readonly #options: CleanerOptions
  readonly #scheduler: Scheduler

  constructor(options: CleanerOptions) {
    this.#options = options
    this.#scheduler = new Scheduler(options.environment.timers)
  }

  start(): void {
    this.#scheduler.every(INTERVAL_MS, () => {
      try {
        this.#clean()
      } catch (cause) {
        this.close()
        this.#options.onFailure(cause)
      }
    })
  }

  close(): void {
    this.#scheduler.stop()
  }

  #clean(): void {
    const { environment, log, committed, config } = this.#options
    const start = newStart(log, config, environment.clock.wallMs())
    if (start === undefined || start.offset > committed.nextOffset) return
    const damage = log.snapshots.damageOf(start)
    if (damage !== undefined) {
      this.#options.onDamage(damage)
      return
    }
    log.startAt(start.offset)
    environment.logger.debug('removed old metadata; the log starts at a newer snapshot', { ...start })
  }
}

/**
 * Works out how much of the metadata log to delete under the age and size limits. Returns the oldest snapshot to keep;
 * the log will then start at that snapshot. Returns undefined if there is nothing to delete. The newest snapshot is
 * always kept.
 */
function newStart(log: MetadataLog, config: RetentionConfig, nowMs: number): SnapshotId | undefined {
  const { snapshots } = log
  const maxBytes = config['metadata.max.retention.bytes']
  const maxMs = config['metadata.max.retention.ms']
  let kept = snapshots.ids
  for (; kept.length > 1; kept = kept.slice(1)) {
    const isOld = maxMs >= 0 && nowMs - snapshots.timestampOf(kept[0]!) > maxMs
    const bytes = bytesFrom(log, kept[0]!.offset) + kept.reduce((sum, id) => sum + (snapshots.sizeOf(id) ?? 0), 0)
    if (!isOld && (maxBytes < 0 || bytes <= maxBytes)) break
  }
  return kept.length < snapshots.ids.length ? kept[0] : undefined
}

/** Returns the total size of the segments that would remain if the log start offset were moved to `offset`. */
const bytesFrom = ({ log: { segments } }: MetadataLog, offset: number): number =>
  segments.reduce((sum, { sizeBytes }, index) => {
    const goes = (segments[index + 1]?.baseOffset ?? Number.POSITIVE_INFINITY) <= offset
    return goes ? sum : sum + sizeBytes
  }, 0)
