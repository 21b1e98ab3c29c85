/**
 * ElectLeaders: v0-2
 *
 * Behavior:
 * - The controller elects the preferred replica (KIP-183). In an unclean election, it may elect any live replica
 *   (KIP-460).
 *
 * Version notes:
 * - v0 elects only preferred replicas, and has no top-level error code, so errors are set on each partition.
 */
import { ElectLeadersRequest, ElectLeadersResponse } from '../../protocol/api/43-elect-leaders.ts'
import { ErrorCode, errorMessage } from '../../protocol/errors.ts'
import { handlerFor } from './handler.ts'
import type { Services } from './services.ts'

export const electLeaders = (services: Services) =>
  handlerFor(ElectLeadersRequest, ElectLeadersResponse, {
    versions: [0, 2],
    requiredClusterAccess: 'ALTER',
    listeners: ['broker', 'controller'],
    forwarded: true,

    async handle(request, { apiVersion }) {
      const response = await services.controller.electLeaders(request)
      const errorCode = response.errorCode as ErrorCode
      return errorCode === ErrorCode.NONE ? response : failure(request, errorCode, apiVersion)
    },

    refuse: (request, errorCode, { apiVersion }) => failure(request, errorCode, apiVersion),
  })

/**
 * Builds the response for a request that has failed as a whole. As in Apache Kafka, every requested partition gets the
 * same error code. From v1 on, the top-level error code is set too.
 */
function failure(
  { topicPartitions }: ElectLeadersRequest,
  errorCode: ErrorCode,
  apiVersion: number,
): typeof ElectLeadersResponse.Input {
  const replicaElectionResults = (topicPartitions ?? []).map(({ topic, partitions }) => ({
    topic,
    partitionResult: partitions.map((partitionId) => ({
      partitionId,
      errorCode,
      errorMessage: errorMessage(errorCode),
    })),
  }))
  return { throttleTimeMs: 0, errorCode: apiVersion >= 1 ? errorCode : ErrorCode.NONE, replicaElectionResults }
}
