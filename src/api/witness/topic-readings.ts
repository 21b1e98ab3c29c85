// Reads which topics a client asks for and writes, and to which addresses it is sent.
import type { ProduceResponse } from '../../../protocol/api/00-produce.ts'
import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { reading } from './reading.ts'

const { NONE, UNKNOWN_TOPIC_OR_PARTITION } = ErrorCode

const isAccepted = ({ responses }: typeof ProduceResponse.Input, topic: string): boolean =>
  responses.some(
    ({ name, partitionResponses }) => name === topic && partitionResponses.some(({ errorCode }) => errorCode === NONE),
  )

export const TOPIC_READINGS = [
  reading(API_KEY.METADATA, (request, { brokers, topics }, { link, tell }, error) => {
    if (!request.topics?.length) return
    for (const { errorCode, name } of topics)
      if (errorCode === UNKNOWN_TOPIC_OR_PARTITION && name) tell.askedForMissing(link, name)
    // Admin clients never set this flag, and often need nothing but metadata.
    if (request.allowAutoTopicCreation && error === NONE) tell.directed(link, brokers)
  }),

  reading(API_KEY.FIND_COORDINATOR, (_, { host, port = 0, coordinators = [] }, { link, tell }, error) => {
    if (error === NONE) tell.directed(link, host ? [{ host, port }] : coordinators.slice(0, 1))
  }),

  // With acks=0 the response is null, and there is no error.
  reading(API_KEY.PRODUCE, ({ topicData }, response, { link, tell, topicOf }, error) => {
    for (const { name, topicId, partitionData } of topicData) {
      const topic = name || topicOf(undefined, topicId)?.name
      if (topic !== undefined && (error === NONE || isAccepted(response, topic)))
        tell.producedTo(link, topic, partitionData[0]?.records)
    }
  }),
]
