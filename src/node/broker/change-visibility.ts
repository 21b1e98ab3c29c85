import { API_KEY } from '../../../protocol/api/index.ts'
import type { Offset } from '../../base/brand.ts'
import type { System } from '../../base/ports.ts'
import { NODE_SOFTWARE_NAME } from '../../base/request.ts'
import { Scheduler } from '../../base/scheduling/scheduler.ts'
import { pause } from '../../base/time.ts'
import type { MetadataQuorum } from '../../quorum/metadata-quorum.ts'
import type { BrokerClient } from './broker-client.ts'
import type { BrokerMetadataPublisher } from './broker-metadata-publisher.ts'

/** The response to a change is held back for at most this long. */
export const VISIBLE_MS = 1000
/** A broker that has missed that limit gets only this long to show that it has caught up since. */
export const LAGGING_MS = 50
/** The pause between two questions to another broker doubles up to this time. */
const MAX_POLL_MS = 32
const API_VERSIONS = { clientSoftwareName: NODE_SOFTWARE_NAME, clientSoftwareVersion: '0' }

export interface ChangeVisibilityOptions {
  readonly nodeId: number
  readonly system: Pick<System, 'clock' | 'timers'>
  readonly quorum: Pick<MetadataQuorum, 'loadedEndOffset' | 'advanced' | 'loader'>
  readonly publisher: Pick<BrokerMetadataPublisher, 'settled' | 'appliedOffset'>
  readonly peers: Pick<BrokerClient, 'send' | 'close'>
  readonly awaitsAllBrokers: boolean
  /** Asks the active controller for the high watermark of the metadata log. Resolves with -1 if it does not tell. */
  askCommittedEnd(timeoutMs: number): Promise<Offset>
}

/** How far one broker has applied the metadata log. */
class Progress {
  offset: Offset = -1
  /** The offset that the broker has last failed to reach in time. */
  missed: Offset = -1
  readonly #read: () => Promise<Offset | undefined>
  #reading: Promise<boolean> | undefined

  constructor(read: () => Promise<Offset | undefined>) {
    this.#read = read
  }

  /** Reads the offset again, once for all concurrent callers. Resolves with false if the broker cannot be asked. */
  refresh(): Promise<boolean> {
    this.#reading ??= this.#read().then((offset) => {
      this.#reading = undefined
      this.offset = offset ?? this.offset
      return offset !== undefined
    })
    return this.#reading
  }
}

/**
 * Holds back the response to a change until this broker has applied the change, so that the client's next request
 * finds it. Apache Kafka responds as soon as the controller has committed it.
 */
export class ChangeVisibility {
  readonly #options: ChangeVisibilityOptions
  readonly #own = new Progress(() => this.#readOwn())
  readonly #others = new Map<number, Progress>()
  readonly #scheduler: Scheduler

  constructor(options: ChangeVisibilityOptions) {
    this.#options = options
    this.#scheduler = new Scheduler(options.system.timers)
  }

  /**
   * Resolves when the records below `committedEnd` are applied, or after VISIBLE_MS. It never rejects, since the change
   * has been made.
   *
   * @param committedEnd -1 if the controller's response does not have it
   */
  async applied(committedEnd: Offset): Promise<void> {
    const { system, publisher, awaitsAllBrokers, askCommittedEnd } = this.#options
    const deadlineMs = system.clock.monotonicMs() + VISIBLE_MS
    let end = committedEnd
    if (end < 0)
      await this.#until(deadlineMs, async () => {
        end = await askCommittedEnd(VISIBLE_MS)
      })
    if (!(await this.#reach(this.#own, end, deadlineMs)) || !awaitsAllBrokers) return
    // Brokers report the offsets of images, which leave out control records.
    const { appliedOffset } = publisher
    await Promise.all(this.#runningOthers().map((other) => this.#reach(other, appliedOffset, deadlineMs)))
  }

  close(): void {
    this.#scheduler.stop()
    this.#options.peers.close()
  }

  async #reach(progress: Progress, offset: Offset, deadlineMs: number): Promise<boolean> {
    const soonMs = Math.min(deadlineMs, this.#options.system.clock.monotonicMs() + LAGGING_MS)
    if (!(await this.#follow(progress, progress.missed, soonMs))) return false
    if (await this.#follow(progress, offset, deadlineMs)) return true
    progress.missed = offset
    return false
  }

  async #follow(progress: Progress, offset: Offset, deadlineMs: number): Promise<boolean> {
    if (progress.offset >= offset) return true
    await this.#until(deadlineMs, async (isOver) => {
      for (let pauseMs = 1; (await progress.refresh()) && progress.offset < offset && !isOver(); pauseMs *= 2)
        if (progress !== this.#own) await pause(this.#options.system.timers, Math.min(pauseMs, MAX_POLL_MS))
    })
    return progress.offset >= offset
  }

  /** Resolves when the work is done, the deadline has come, or the broker stops. */
  async #until(deadlineMs: number, work: (isOver: () => boolean) => Promise<void>): Promise<void> {
    if (this.#scheduler.isStopped) return
    let isOver = false
    const done = work(() => isOver).catch(() => {})
    await this.#scheduler.atMost(deadlineMs - this.#options.system.clock.monotonicMs(), done)
    isOver = true
  }

  async #readOwn(): Promise<Offset> {
    const { quorum, publisher } = this.#options
    if (quorum.loadedEndOffset <= this.#own.offset) await quorum.advanced()
    const { loadedEndOffset } = quorum
    await publisher.settled()
    return loadedEndOffset
  }

  #runningOthers(): Progress[] {
    const { quorum, nodeId } = this.#options
    const { brokers } = quorum.loader.image.cluster
    for (const id of this.#others.keys()) if (brokers.get(id)?.fenced !== false) this.#others.delete(id)
    for (const { id, fenced } of brokers.values())
      if (id !== nodeId && !fenced && !this.#others.has(id)) this.#others.set(id, new Progress(() => this.#ask(id)))
    return [...this.#others.values()]
  }

  /** Apache Kafka and older releases tell only the offset of their image, as the epoch of the features. */
  #ask(brokerId: number): Promise<Offset | undefined> {
    return this.#options.peers.send(brokerId, API_KEY.API_VERSIONS, API_VERSIONS, VISIBLE_MS).then(
      ({ appliedOffset, finalizedFeaturesEpoch }) => {
        const offset = appliedOffset >= 0 ? appliedOffset : Number(finalizedFeaturesEpoch)
        return offset >= 0 ? offset : undefined
      },
      () => undefined,
    )
  }
}
