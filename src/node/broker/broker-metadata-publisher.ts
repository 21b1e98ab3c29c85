import type { Offset } from '../../base/brand.ts'
import type { System } from '../../base/ports.ts'
import { SHARED_MS } from '../../base/scheduling/turn-times.ts'
import type { MetadataDelta } from '../../metadata/delta.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import { type LocalChanges, NO_CHANGES } from '../../metadata/topics-delta.ts'

/**
 * A large metadata change is applied in steps of this many partitions. Creating 16 logs blocks the event loop for about
 * 10 ms.
 */
const SLICE_PARTITIONS = 16
/**
 * While applying metadata, the broker normally pauses from time to time to serve requests. If more than this many
 * metadata images are queued, the broker skips those pauses in order to catch up.
 */
const MAX_WAITING = 1000

const NO_CONFIGS: ReadonlySet<string> = new Set()

export interface BrokerMetadataPublisherOptions {
  readonly nodeId: number
  readonly system: Pick<System, 'clock' | 'timers' | 'limits'>
  /**
   * Creates, updates and deletes this broker's replicas to match the new metadata. `configs` lists the topics and other
   * resources whose dynamic configs have changed.
   */
  applyToReplicas(changes: LocalChanges, configs: ReadonlySet<string>, image: MetadataImage): void
  /**
   * Returns a promise for the pending directory renames, or undefined if there are none. A rename is the first step in
   * deleting a replica. The broker waits for this promise before it creates new replicas.
   */
  renaming?(): Promise<unknown> | undefined
  /** Called when all changes of a metadata delta have been applied. */
  applied(delta: MetadataDelta, changes: LocalChanges): void
  onFatal(cause: unknown): void
}

interface Publication {
  readonly delta: MetadataDelta
  readonly image: MetadataImage
  readonly changes: LocalChanges
  readonly slices: LocalChanges[]
  readonly onApplied: (() => void)[]
}

/**
 * Applies metadata changes to the replicas of this broker, in log order. A change that affects many partitions is
 * applied in several steps, and may still be in progress when `publish` returns.
 */
export class BrokerMetadataPublisher {
  readonly #options: BrokerMetadataPublisherOptions
  readonly #waiting: Publication[] = []
  #appliedOffset: Offset = -1
  /** Whether the loop that applies the waiting metadata images is running or scheduled. */
  #isRunning = false
  #isClosed = false

  constructor(options: BrokerMetadataPublisherOptions) {
    this.#options = options
  }

  /** The offset of the last metadata record that has been applied, or -1 if none has been applied yet. */
  get appliedOffset(): Offset {
    return this.#appliedOffset
  }

  publish(delta: MetadataDelta, image: MetadataImage): void {
    if (this.#isClosed) return
    const changes = delta.topics.localChanges(this.#options.nodeId)
    const slices = slicesOf(changes, this.#options.system.limits?.partitionsPerStep)
    this.#waiting.push({ delta, image, changes, slices, onApplied: [] })
    if (!this.#isRunning) this.#run()
  }

  /** Resolves when all images that have been published until now are applied. */
  settled(): Promise<void> {
    const last = this.#waiting.at(-1)
    if (last === undefined) return Promise.resolve()
    return new Promise((resolve) => {
      last.onApplied.push(resolve)
    })
  }

  /**
   * Stops applying metadata. Call this method before the logs are closed. Most pending changes can wait until the next
   * start, but deletions are carried out now. Otherwise the restarted broker would not know that a topic had been
   * deleted, and would keep the topic's logs as stray logs.
   */
  close(): void {
    this.#isClosed = true
    for (const { slices, image, onApplied } of this.#waiting.splice(0)) {
      const deletes = slices.flatMap((slice) => slice.deletes)
      if (deletes.length > 0) this.#options.applyToReplicas({ ...NO_CHANGES, deletes }, NO_CONFIGS, image)
      settle(onApplied)
    }
  }

  #run(): void {
    const { clock, timers } = this.#options.system
    const startMs = clock.monotonicMs()
    this.#isRunning = true
    while (this.#waiting.length > 0) {
      const next = this.#waiting[0]!
      const renaming = mayCreate(next.slices[0]!) ? this.#options.renaming?.() : undefined
      if (renaming !== undefined) {
        void renaming.then(() => this.#continue())
        return
      }
      this.#applySlice(next)
      if (this.#waiting.length > MAX_WAITING || clock.monotonicMs() - startMs < SHARED_MS.metadata) continue
      timers.soon(() => this.#continue())
      return
    }
    this.#isRunning = false
  }

  #continue(): void {
    try {
      this.#run()
    } catch (cause) {
      this.#options.onFatal(cause)
    }
  }

  #applySlice({ delta, image, changes, slices, onApplied }: Publication): void {
    const slice = slices.shift()!
    const isLast = slices.length === 0
    // A metadata delta is applied in one or more steps. Config changes wait for the last step, so that all new replicas
    // exist by then.
    this.#options.applyToReplicas(slice, isLast ? delta.configs : NO_CONFIGS, image)
    if (!isLast) return
    this.#waiting.shift()
    this.#appliedOffset = image.offset
    this.#options.applied(delta, changes)
    settle(onApplied)
  }
}

const mayCreate = ({ leaders, followers }: LocalChanges): boolean => leaders.length + followers.length > 0

function settle(onApplied: readonly (() => void)[]): void {
  for (const resolve of onApplied) resolve()
}

/**
 * Splits the changes into slices that each contain a limited number of partitions. Deletions come first, since a
 * metadata delta may delete a topic and create another topic of the same name.
 */
function slicesOf(changes: LocalChanges, size = SLICE_PARTITIONS): LocalChanges[] {
  const { deletes, leaders, followers } = changes
  const isMixed = deletes.length > 0 && mayCreate(changes)
  if (!isMixed && deletes.length + leaders.length + followers.length <= size) return [changes]
  return [
    ...chunksOf(deletes, size).map((slice) => ({ ...NO_CHANGES, deletes: slice })),
    ...chunksOf(leaders, size).map((slice) => ({ ...NO_CHANGES, leaders: slice })),
    ...chunksOf(followers, size).map((slice) => ({ ...NO_CHANGES, followers: slice })),
  ]
}

const chunksOf = <T>(items: readonly T[], size: number): (readonly T[])[] =>
  Array.from({ length: Math.ceil(items.length / size) }, (_, i) => items.slice(i * size, (i + 1) * size))
