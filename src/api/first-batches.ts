// Tells the guards of a producer's order (ADR 42) about a Produce request that may never reach the replicas.
import type { ProduceRequest } from '../../protocol/api/00-produce.ts'
import type { ErrorCode } from '../../protocol/errors.ts'
import type { ProduceEntry } from '../replica/types.ts'
import type { RequestContext } from './handler.ts'
import type { Services } from './services.ts'

export function noteArrival({ replicas }: Services, request: ProduceRequest, { connection }: RequestContext): void {
  const guard = replicas.firstBatchGuard
  if (guard.watches(connection)) eachEntry(request, (entry) => guard.arrived(connection, entry))
}

export function noteRefusal(
  services: Services,
  request: ProduceRequest,
  { connection }: RequestContext,
  code: ErrorCode,
): void {
  eachEntry(request, (entry) => void services.replicas.refuseBatch(connection, entry, code))
}

function eachEntry({ topicData }: ProduceRequest, visit: (entry: ProduceEntry) => void): void {
  for (const { name: topic, topicId, partitionData } of topicData)
    for (const { index: partition, records } of partitionData)
      if (records !== null) visit({ topic, topicId, partition, records })
}
