import type { MetadataResponse } from '../../../protocol/api/03-metadata.ts'
import { API_KEY } from '../../../protocol/api/index.ts'
import { Scheduler } from '../../base/scheduling/scheduler.ts'
import type { Timer, Timers } from '../../base/time.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import type { BrokerClient } from './broker-client.ts'
import type { ClientReferral } from './client-referral.ts'

const ASK_EVERY_MS = 1000
const ANSWER_MS = 2000
/** Fencing moves all of a broker's partitions at once, so a few topics show it. */
const ASKED_TOPICS = 16

export interface ReplacementWatchOptions {
  readonly nodeId: number
  readonly timers: Timers
  readonly client: Pick<BrokerClient, 'send' | 'close'>
  readonly referral: Pick<ClientReferral, 'isActive' | 'referWhile'>
  image(): MetadataImage
}

/** A partition's leader as another broker knows it. */
interface Leadership {
  readonly topicId: string
  readonly partitionIndex: number
  readonly leaderId: number
  readonly leaderEpoch: number
}

/**
 * Asks the other brokers who leads this broker's partitions, while no controller answers it (ADR 36). A broker that has
 * been fenced and replaced would go on naming itself as the leader.
 */
export class ReplacementWatch {
  readonly #options: ReplacementWatchOptions
  readonly #asking = new Set<number>()
  /** The topics take turns, since some may have found no other leader. */
  #unasked: { name: string }[] = []
  readonly #scheduler: Scheduler
  #timer: Timer | undefined

  constructor(options: ReplacementWatchOptions) {
    this.#options = options
    this.#scheduler = new Scheduler(options.timers)
  }

  contactChanged(hasController: boolean): void {
    this.#timer?.cancel()
    this.#unasked = []
    if (!hasController) this.#timer = this.#scheduler.every(ASK_EVERY_MS, () => this.#askOthers())
  }

  close(): void {
    this.#scheduler.stop()
    this.#options.client.close()
  }

  #askOthers(): void {
    const { image, nodeId, referral } = this.#options
    if (referral.isActive) return
    if (this.#unasked.length === 0) this.#unasked = replaceableTopics(image(), nodeId)
    const topics = this.#unasked.splice(0, ASKED_TOPICS)
    if (topics.length === 0) return
    for (const id of image().cluster.brokers.keys())
      if (id !== nodeId && !this.#asking.has(id)) void this.#ask(id, topics)
  }

  async #ask(brokerId: number, topics: { name: string }[]): Promise<void> {
    const { client, referral } = this.#options
    this.#asking.add(brokerId)
    // A broker that does not answer proves nothing.
    const response = await client
      .send(brokerId, API_KEY.METADATA, { topics, allowAutoTopicCreation: false }, ANSWER_MS)
      .catch(() => undefined)
    this.#asking.delete(brokerId)
    const proof = response && this.#proofIn(response)
    if (proof === undefined || this.#scheduler.isStopped || referral.isActive) return
    const cause = `broker ${brokerId} reports that it is fenced and replaced; check the network to the controllers`
    referral.referWhile(() => this.#isUnknown(proof), cause, brokerId)
  }

  #proofIn({ brokers, topics }: MetadataResponse): Leadership | undefined {
    if (brokers.some(({ nodeId }) => nodeId === this.#options.nodeId)) return undefined
    return topics
      .flatMap(({ topicId, partitions }) => partitions.map((partition) => ({ ...partition, topicId })))
      .find((leadership) => leadership.leaderId >= 0 && this.#isUnknown(leadership))
  }

  /** Returns whether this broker still takes itself for the leader, in an older epoch. */
  #isUnknown({ topicId, partitionIndex, leaderEpoch }: Leadership): boolean {
    const own = this.#options.image().topics.byId.get(topicId)?.partitions.get(partitionIndex)
    return own?.leader === this.#options.nodeId && own.leaderEpoch < leaderEpoch
  }
}

/** Returns the topics with a partition that this broker leads, and that another replica may take over. */
const replaceableTopics = ({ topics }: MetadataImage, nodeId: number): { name: string }[] =>
  [...topics.byName.values()].flatMap(({ name, partitions }) =>
    [...partitions.values()].some(({ leader, replicas }) => leader === nodeId && replicas.length > 1) ? { name } : [],
  )
