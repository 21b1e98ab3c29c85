import type { AlterPartitionRequest, AlterPartitionResponse } from '../../../protocol/api/56-alter-partition.ts'
import { ErrorCode, errorName } from '../../../protocol/errors.ts'
import type { LeaderEpoch, PartitionEpoch } from '../../base/brand.ts'
import type { Logger } from '../../base/logger.ts'
import type { Timer, Timers } from '../../base/time.ts'
import { topicIdPartitionKey } from '../partition.ts'
import type { ReplicationPorts } from '../ports.ts'
import type { IsrDecision } from './isr.ts'

/** The initial delay before a failed AlterPartition request is sent again. */
export const RETRY_MS = 50
/**
 * The longest delay between retries of AlterPartition. The retries may go on forever: for as long as this broker is not
 * registered, the controller rejects every request.
 */
const MAX_RETRY_MS = 2000

/**
 * An ISR change of one partition that is to be sent to the controller. `settle` is called once, with the controller's
 * decision or an error code.
 */
export interface AlterPartitionItem {
  readonly topicId: string
  readonly index: number
  readonly leaderEpoch: LeaderEpoch
  readonly partitionEpoch: PartitionEpoch
  readonly isr: readonly { brokerId: number; brokerEpoch: number }[]
  settle(outcome: IsrDecision | ErrorCode): void
}

type PartitionAnswer = AlterPartitionResponse['topics'][number]['partitions'][number]

/**
 * Sends ISR changes to the controller. Only one AlterPartition request is in flight at a time. It carries all pending
 * changes, at most one per partition. Changes that get no answer are sent again.
 */
export class AlterPartitionManager {
  readonly #ports: ReplicationPorts
  readonly #brokerId: number
  readonly #timers: Timers
  readonly #logger: Logger
  /**
   * Maps each partition to its pending ISR change. There is at most one entry for each partition that this broker
   * leads.
   */
  readonly #items = new Map<string, AlterPartitionItem>()
  #inFlight = false
  #retry: Timer | undefined
  /** The current backoff before a failed AlterPartition request is retried. */
  #pauseMs = RETRY_MS
  /** The reason why the last AlterPartition request failed. */
  #reason: string | undefined
  #closed = false

  constructor(options: { brokerId: number; ports: ReplicationPorts; timers: Timers; logger: Logger }) {
    this.#brokerId = options.brokerId
    this.#ports = options.ports
    this.#timers = options.timers
    this.#logger = options.logger
  }

  /** The number of pending ISR changes. */
  get size(): number {
    return this.#items.size
  }

  submit(item: AlterPartitionItem): void {
    const key = topicIdPartitionKey(item)
    if (this.#items.has(key)) {
      item.settle(ErrorCode.OPERATION_NOT_ATTEMPTED)
      return
    }
    this.#items.set(key, item)
    // Sending is deferred, so that one request carries all ISR changes from this turn of the event loop.
    this.#timers.soon(() => this.#send())
  }

  close(): void {
    this.#closed = true
    this.#retry?.cancel()
    this.#items.clear()
  }

  #send(): void {
    if (this.#inFlight || this.#closed || this.#items.size === 0 || this.#retry !== undefined) return
    this.#inFlight = true
    const sent = [...this.#items.values()]
    const request = requestOf(this.#brokerId, this.#ports.brokerEpoch(), sent)
    this.#ports.controller.alterPartition(request).then(
      (response) => this.#handleResponse(sent, response),
      (error: unknown) => this.#failed(error instanceof Error ? error.message : String(error)),
    )
  }

  #handleResponse(sent: readonly AlterPartitionItem[], response: AlterPartitionResponse): void {
    if (response.errorCode !== ErrorCode.NONE) {
      this.#failed(errorName(response.errorCode as ErrorCode))
      return
    }
    this.#inFlight = false
    this.#pauseMs = RETRY_MS
    this.#reason = undefined
    if (this.#closed) return
    const answers = new Map<string, PartitionAnswer>()
    for (const { topicId, partitions } of response.topics) {
      for (const answer of partitions)
        answers.set(topicIdPartitionKey({ topicId, index: answer.partitionIndex }), answer)
    }
    let isMissing = false
    for (const item of sent) {
      const answer = answers.get(topicIdPartitionKey(item))
      // The response lacks this partition, so its change is sent again with the next request.
      if (answer === undefined) isMissing = true
      else this.#settle(item, answer)
    }
    if (isMissing) this.#scheduleRetry()
    else this.#send()
  }

  #settle(item: AlterPartitionItem, answer: PartitionAnswer): void {
    // Remove this ISR change first, because its `settle` callback may submit the next one for the same partition.
    this.#items.delete(topicIdPartitionKey(item))
    if (answer.errorCode !== ErrorCode.NONE) item.settle(answer.errorCode as ErrorCode)
    else item.settle({ isr: answer.isr, leaderEpoch: answer.leaderEpoch, partitionEpoch: answer.partitionEpoch })
  }

  #failed(reason: string): void {
    this.#inFlight = false
    if (this.#closed) return
    const level = reason === this.#reason ? 'debug' : 'warn'
    this.#logger[level]('AlterPartition failed, retrying', { reason, partitions: this.#items.size })
    this.#reason = reason
    this.#scheduleRetry()
    this.#pauseMs = Math.min(2 * this.#pauseMs, MAX_RETRY_MS)
  }

  #scheduleRetry(): void {
    this.#retry = this.#timers.after(this.#pauseMs, () => {
      this.#retry = undefined
      this.#send()
    })
  }
}

function requestOf(brokerId: number, brokerEpoch: number, items: readonly AlterPartitionItem[]) {
  const byTopic = new Map<string, AlterPartitionItem[]>()
  for (const item of items) {
    const siblings = byTopic.get(item.topicId)
    if (siblings === undefined) byTopic.set(item.topicId, [item])
    else siblings.push(item)
  }
  const topics = [...byTopic].map(([topicId, partitions]) => ({ topicId, partitions: partitions.map(entryOf) }))
  return { brokerId, brokerEpoch: BigInt(brokerEpoch), topics } satisfies typeof AlterPartitionRequest.Input
}

/**
 * Builds a partition's entry in an AlterPartition request. `leaderRecoveryState` is left at its default, RECOVERED,
 * because a leader changes its ISR only after it has recovered.
 */
const entryOf = ({ index, leaderEpoch, partitionEpoch, isr }: AlterPartitionItem) => ({
  partitionIndex: index,
  leaderEpoch,
  partitionEpoch,
  newIsrWithEpochs: isr.map((member) => ({ brokerId: member.brokerId, brokerEpoch: BigInt(member.brokerEpoch) })),
})
