// Lets a dump be larger than the disk: the records of its tiered topics go to the store while they are loaded.
import type { BatchView } from '../../../../protocol/records/batch.ts'
import { pause, type Timers } from '../../../base/time.ts'
import type { Dump } from '../../dump/reader.ts'
import type { ClusterView } from '../../local-cluster/cluster-view.ts'
import { FillError } from '../../local-cluster/fill-partition.ts'

const MAX_SEGMENT_BYTES = 256 * 1024 * 1024
/** The partitions that are being filled take this share of the free space together. */
const SHARE_OF_DISK = 1 / 4
const RETRY_MS = 200
const RETRIES = 300

type Chunks = AsyncIterable<readonly BatchView[]>

export class Uploads {
  readonly #view: ClusterView
  readonly #timers: Timers
  readonly #dumpBytes: number
  readonly #partitionsAtOnce: number

  constructor(view: ClusterView, timers: Timers, { manifest }: Dump, partitionsAtOnce: number) {
    const segments = manifest.topics.flatMap(({ partitions }) => partitions.flatMap((partition) => partition.segments))
    this.#view = view
    this.#timers = timers
    this.#dumpBytes = segments.reduce((sum, { bytes }) => sum + bytes, 0)
    this.#partitionsAtOnce = partitionsAtOnce
  }

  /** Passes the chunks on, and pauses while they are uploaded. If the disk has plenty of room, that can wait. */
  async *paced(topic: string, index: number, chunks: Chunks): Chunks {
    const { brokers } = this.#view
    const { partition, broker } = await this.#view.leaderOf(topic, index)
    const { log } = partition
    // The brokers of one process usually share a disk.
    const freeBytes = () =>
      log.volume?.totalBytes ? log.volume.usableBytes / brokers.length : Number.POSITIVE_INFINITY
    const isUploaded = broker.tiering?.isRehearsal === false && log.isTiered && !log.config['remote.log.copy.disable']
    let isTight = false
    for await (const chunk of chunks) {
      yield chunk
      isTight ||= isUploaded && this.#dumpBytes > freeBytes() / 2
      const limitBytes = Math.min((SHARE_OF_DISK * freeBytes()) / this.#partitionsAtOnce, MAX_SEGMENT_BYTES)
      if (isTight && log.sizeBytes > limitBytes) await this.#moveToStore(topic, index)
    }
    if (isTight && log.sizeBytes > 0) await this.#moveToStore(topic, index)
  }

  async #moveToStore(topic: string, index: number): Promise<void> {
    const view = this.#view
    const leader = await view.leaderOf(topic, index)
    const end = leader.partition.log.logEndOffset
    for (const { tiering, replicas } of [leader.broker, ...view.brokers.filter((one) => one !== leader.broker)]) {
      const partition = replicas.partition(topic, index)
      if (partition === undefined || tiering === undefined) continue
      const { log } = partition
      const isReplicated = () => (partition.highWatermark >= end ? true : undefined)
      await view.waits.until(isReplicated, () => `${topic}-${index} is not replicated`, {
        timeoutMs: RETRIES * RETRY_MS,
      })
      if (log.segments.at(-1)!.sizeBytes > 0) log.roll()
      await log.flush()
      for (const segment of log.segments.slice(0, -1)) segment.isSurplus = true
      for (let attempt = 0; log.localLogStartOffset < end; attempt++) {
        if (attempt > 1) await pause(this.#timers, RETRY_MS)
        const problem = await tiering.runRoundOf(partition)
        if (attempt === RETRIES)
          throw new FillError(
            `it is larger than the free disk, and ${topic}-${index} is not uploaded: ${problem ?? 'no segment is due'}`,
          )
      }
    }
  }
}
