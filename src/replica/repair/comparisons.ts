import type { System } from '../../base/ports.ts'
import { ScrubPace } from '../../log/operations/scrub/pace.ts'
import type { Partition } from '../partition.ts'
import { compareReplicas } from './compare.ts'
import type { PeerReader } from './peer-reader.ts'

const LOOK_EVERY_MS = 2000
/** The pause after a repeated comparison spares disks that have only just caught up. */
const BYTES_PER_MS = 16 * 1024

/**
 * Runs the comparisons of the scrubber. One that has left something out is repeated after the next change of the
 * partition's leader or ISR, since the next round may be a week away.
 */
export class Comparisons {
  readonly #peers: PeerReader
  readonly #pace: ScrubPace
  /** The partition epoch at which each incomplete comparison began. */
  readonly #incomplete = new Map<Partition, number>()
  #isWatching = false
  #isClosed = false

  constructor(peers: PeerReader, system: Pick<System, 'clock' | 'timers'>) {
    this.#peers = peers
    this.#pace = new ScrubPace(system)
  }

  async run(partition: Partition, pace: ScrubPace): Promise<void> {
    const { partitionEpoch } = partition
    this.#incomplete.delete(partition)
    if (await compareReplicas(partition, this.#peers, pace)) return
    this.#incomplete.set(partition, partitionEpoch)
    if (!this.#isWatching) void this.#watch()
  }

  close(): void {
    this.#isClosed = true
    this.#pace.cancel()
  }

  async #watch(): Promise<void> {
    this.#isWatching = true
    try {
      while (this.#incomplete.size > 0) {
        await this.#pace.pause(LOOK_EVERY_MS)
        for (const partition of [...this.#incomplete.keys()]) await this.#maybeRepeat(partition)
      }
    } catch (error) {
      if (!this.#isClosed) throw error
    }
    this.#isWatching = false
  }

  async #maybeRepeat(partition: Partition): Promise<void> {
    if (partition.log.isClosed) this.#incomplete.delete(partition)
    const epoch = this.#incomplete.get(partition)
    if (epoch === undefined || epoch === partition.partitionEpoch || !partition.isInSync) return
    const { damage } = partition.log
    const { differences = [] } = damage.comparison ?? {}
    await this.run(partition, this.#pace)
    // The replica that differs may be the one that is absent now.
    if (this.#incomplete.has(partition) && damage.comparison?.differences.length === 0 && damage.ranges.length === 0)
      damage.comparison = { ...damage.comparison, differences }
    await this.#pace.pause(Math.ceil(partition.log.sizeBytes / BYTES_PER_MS))
  }
}
