import { API_KEY } from '../../../protocol/api/index.ts'
import { Codec } from '../../../protocol/compression/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import type { Connection } from './client.ts'
import { type GuardOptions, guardInternalTopics } from './internal-topics.ts'
import type { Outcome } from './outcomes.ts'
import { partitionText, type TopicPartition } from './topic-partitions.ts'

/** The Produce version that is used to address a topic by name. From v13 on, Produce addresses topics by id instead. */
const VERSION_WITH_NAMES = 9

export const ACKS = { NONE: 0, LEADER: 1, ALL: -1 } as const
export const ACKS_BY_NAME = { 0: ACKS.NONE, 1: ACKS.LEADER, all: ACKS.ALL } as const
export const CODECS = {
  none: Codec.NONE,
  gzip: Codec.GZIP,
  snappy: Codec.SNAPPY,
  lz4: Codec.LZ4,
  zstd: Codec.ZSTD,
} as const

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
  /** How long this client waits for the answer, with the same default. */
  readonly limitMs?: number
}

export interface Produced extends Outcome {
  readonly baseOffset: number
  /** The records for which the leader has refused the batch (KIP-467). */
  readonly recordErrors?: readonly { readonly batchIndex: number; readonly batchIndexErrorMessage: string | null }[]
}

/**
 * Writes batches of different partitions to their leader, in one request. Either all name their topic's id, or none does.
 * With acks=0 the base offsets are -1, and a refusal is a PeerError.
 * @throws InternalTopicError if a topic is internal and `options` does not allow writing to it
 */
export async function produceBatches(
  leader: Connection,
  batches: readonly BatchToProduce[],
  options: ProduceOptions,
): Promise<Produced[]> {
  const byTopic = Map.groupBy(batches, ({ topic }) => topic)
  guardInternalTopics('produce', [...byTopic.keys()], options)
  const { acks, timeoutMs = leader.timeoutMs, limitMs = leader.timeoutMs } = options
  const topicData = Array.from(byTopic, ([name, ofTopic]) => ({
    ...(ofTopic[0]!.topicId === undefined ? { name } : { topicId: ofTopic[0]!.topicId }),
    partitionData: ofTopic.map(({ partition: index, records }) => ({ index, records })),
  }))
  const version = batches[0]!.topicId === undefined ? { version: VERSION_WITH_NAMES } : {}
  const request = { acks, timeoutMs, topicData }
  if (acks === ACKS.NONE) {
    await leader.sendOneWay(API_KEY.PRODUCE, request, version)
    // A broker handles the requests of a connection in order, and closes it if it refuses a batch with acks=0. So the
    // response to any later request shows that the batch has been appended.
    await leader.send(API_KEY.METADATA, { topics: [], allowAutoTopicCreation: false }, { timeoutMs: limitMs })
    return batches.map((batch) => ({ about: partitionText(batch), errorCode: ErrorCode.NONE, baseOffset: -1 }))
  }
  const { responses } = await leader.send(API_KEY.PRODUCE, request, { ...version, timeoutMs: limitMs })
  const answers = new Map(
    responses.flatMap(({ name, topicId, partitionResponses }) =>
      partitionResponses.map((answer) => [`${name || topicId} ${answer.index}`, answer] as const),
    ),
  )
  return batches.map((batch) => {
    const { errorCode, errorMessage, baseOffset, recordErrors } =
      answers.get(`${batch.topic} ${batch.partition}`) ??
      answers.get(`${batch.topicId} ${batch.partition}`) ??
      UNANSWERED
    return { about: partitionText(batch), errorCode, errorMessage, baseOffset, recordErrors }
  })
}

const UNANSWERED = {
  errorCode: ErrorCode.UNKNOWN_SERVER_ERROR,
  errorMessage: 'the response lacks this partition',
  baseOffset: -1,
  recordErrors: [],
}

export const produceBatch = async (
  leader: Connection,
  batch: BatchToProduce,
  options: ProduceOptions,
): Promise<Produced> => (await produceBatches(leader, [batch], options))[0]!
