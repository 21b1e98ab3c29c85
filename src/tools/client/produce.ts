import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import type { Connection } from './client.ts'
import { type GuardOptions, guardInternalTopics } from './internal-topics.ts'
import type { Outcome } from './outcomes.ts'
import { partitionText, type TopicPartition } from './topic-partitions.ts'

/** The Produce version that is used to address a topic by name. From v13 on, Produce addresses topics by id instead. */
const VERSION_WITH_NAMES = 9

export const ACKS = { NONE: 0, LEADER: 1, ALL: -1 } as const

export interface BatchToProduce extends TopicPartition {
  /**
   * If this is set, the request addresses the topic by id instead of by name. The batch then cannot end up in a topic
   * that was recreated under the same name.
   */
  readonly topicId?: string
  /** An encoded record batch. */
  readonly records: Buffer
}

export interface ProduceOptions extends GuardOptions {
  readonly acks: number
  /**
   * How long the leader waits for its followers to replicate the batch. The default is the connection's time limit for
   * a request.
   */
  readonly timeoutMs?: number
}

/**
 * Writes one batch to the leader of its partition. With acks=0 there is no response, and the base offset is -1.
 * @throws InternalTopicError if the topic is internal and `options` does not allow writing to it
 */
export async function produceBatch(
  leader: Connection,
  { topic, topicId, partition, records }: BatchToProduce,
  options: ProduceOptions,
): Promise<Outcome & { readonly baseOffset: number }> {
  guardInternalTopics('produce', [topic], options)
  const { acks, timeoutMs = leader.timeoutMs } = options
  const about = partitionText({ topic, partition })
  const target = topicId === undefined ? { name: topic } : { topicId }
  const version = topicId === undefined ? { version: VERSION_WITH_NAMES } : {}
  const request = { acks, timeoutMs, topicData: [{ ...target, partitionData: [{ index: partition, records }] }] }
  if (acks === ACKS.NONE) {
    await leader.sendOneWay(API_KEY.PRODUCE, request, version)
    return { about, errorCode: ErrorCode.NONE, baseOffset: -1 }
  }
  const { responses } = await leader.send(API_KEY.PRODUCE, request, version)
  const { errorCode, errorMessage, baseOffset } = responses[0]!.partitionResponses[0]!
  return { about, errorCode, errorMessage, baseOffset }
}
