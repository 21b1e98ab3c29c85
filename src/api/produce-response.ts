import type { ProduceResponse } from '../../protocol/api/00-produce.ts'
import type { ProduceResult } from '../replica/types.ts'
import type { RequestContext } from './handler.ts'
import type { Services } from './services.ts'
import { groupByTopic, nodeEndpoints } from './topics.ts'

const CURRENT_LEADER_SINCE = 10

export function produceResponse(
  services: Services,
  results: ProduceResult[],
  { apiVersion, connection }: RequestContext,
): typeof ProduceResponse.Input {
  const namesLeaders = apiVersion >= CURRENT_LEADER_SINCE
  const leaders: number[] = []
  for (const { currentLeader } of results) if (currentLeader && namesLeaders) leaders.push(currentLeader.leaderId)
  return {
    responses: groupByTopic(results).map(({ topic, topicId, items }) => ({
      name: topic,
      topicId,
      partitionResponses: items.map((result) => ({
        index: result.partition,
        errorCode: result.errorCode,
        baseOffset: result.baseOffset,
        logAppendTimeMs: result.logAppendTimeMs,
        logStartOffset: result.logStartOffset,
        recordErrors: result.recordErrors.map(({ batchIndex, message }) => ({
          batchIndex,
          batchIndexErrorMessage: message,
        })),
        errorMessage: result.errorMessage,
        currentLeader: namesLeaders ? result.currentLeader : undefined,
      })),
    })),
    nodeEndpoints: nodeEndpoints(services.image(), leaders, connection),
  }
}
