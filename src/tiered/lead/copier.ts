import type { ByteRate } from '../../base/scheduling/byte-rate.ts'
import { ageMs, type Clock } from '../../base/time.ts'
import type { Log } from '../../log/log.ts'
import { AbortChecks } from '../../log/state/damage/abort-checks.ts'
import { localRetention } from '../../log/topic-config.ts'
import type { Partition } from '../../replica/partition.ts'
import type { TieringContext } from '../context.ts'
import { uploadedEnd } from '../metadata/lineage.ts'
import { isRehearsal } from '../owner/notes.ts'
import { type Candidate, Upload } from './upload.ts'

/** Uploads the segments of a partition that this broker leads, oldest first. */
export class Copier {
  readonly #context: TieringContext
  readonly #partition: Partition
  #upload: Upload | undefined
  /** Follows the transactions up to `end`, to judge the transaction index of the next segment. */
  #seen: { readonly aborts: AbortChecks; readonly end: number; readonly leaderEpoch: number } | undefined

  constructor(context: TieringContext, partition: Partition) {
    this.#context = context
    this.#partition = partition
  }

  /** Returns the closed segments that the store lacks, and whose records are committed and in no open transaction. */
  due(): Candidate[] {
    const { log, isLeader, lastStableOffset } = this.#partition
    const { metadata, environment, cluster } = this.#context
    if (!isLeader || log.isClosed || !log.isTiered || log.config['remote.log.copy.disable']) return []
    if (isRehearsal(cluster.image())) return []
    const from = uploadedEnd(metadata.known(log), log)
    const due: Candidate[] = []
    let laterBytes = log.sizeBytes
    for (const [index, segment] of log.segments.entries()) {
      const end = log.segments[index + 1]?.baseOffset
      laterBytes -= segment.sizeBytes
      if (end === undefined || end > lastStableOffset) break
      if (end <= from) continue
      if (!segment.isSurplus && isDelayed(log, { segment, end }, laterBytes, environment.clock)) break
      due.push({ segment, end })
    }
    return due
  }

  /** The caller has just ensured that this cluster owns the store. */
  async copyNext(rate: ByteRate): Promise<void> {
    const [next] = this.due()
    if (next === undefined) return
    const { topic, leaderEpoch } = this.#partition
    if (this.#upload?.segment !== next.segment || !this.#upload.isCurrent)
      this.#upload = new Upload(this.#context, this.#partition, next)
    const seen = this.#seen
    const aborts =
      seen?.end === next.segment.baseOffset && seen.leaderEpoch === leaderEpoch ? seen.aborts : new AbortChecks()
    const counter = this.#context.countersOf(topic).copy
    this.#seen = undefined
    await counter.count(this.#upload.attempt(rate, aborts))
    counter.bytes += next.segment.sizeBytes
    this.#upload = undefined
    this.#seen = { aborts, end: next.end, leaderEpoch }
  }
}

/** Applies `remote.copy.lag.ms` and `remote.copy.lag.bytes` (KIP-1241). */
function isDelayed({ config }: Log, { segment }: Candidate, laterBytes: number, clock: Clock): boolean {
  const lagMs = config['remote.copy.lag.ms'] < 0 ? localRetention(config, 'ms') : config['remote.copy.lag.ms']
  const lagBytes =
    config['remote.copy.lag.bytes'] < 0 ? localRetention(config, 'bytes') : config['remote.copy.lag.bytes']
  if (lagMs === 0 || (lagBytes >= 0 && laterBytes >= lagBytes)) return false
  return lagMs < 0 || ageMs(clock, Math.min(segment.largestTimestampMs, segment.modifiedMs)) < lagMs
}
