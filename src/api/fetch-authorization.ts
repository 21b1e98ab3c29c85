import { ErrorCode } from '../../protocol/errors.ts'
import type { FetchSet } from '../replica/serve/fetch-set.ts'
import type { FetchPartitionResult, PartitionName } from '../replica/types.ts'
import { mayOnCluster, rightTo } from './authorize.ts'
import type { RequestContext } from './handler.ts'
import type { Services } from './services.ts'

/** Returns the partitions that the client may not read. An unknown topic id gets its own error instead. */
export function authorizeFetch(
  services: Services,
  set: FetchSet,
  { isBroker, byTopicId }: { readonly isBroker: boolean; readonly byTopicId: boolean },
  context: RequestContext,
): PartitionName[] {
  if (isBroker) {
    const isAllowed = mayOnCluster(services, context, 'CLUSTER_ACTION')
    return set.authorize(() => isAllowed, [isAllowed])
  }
  const mayRead = rightTo(services, context, 'READ', 'TOPIC')
  const { principal, remote } = context.connection
  const { acls } = services.image().security
  return set.authorize((topic) => (byTopicId && topic === '') || mayRead(topic), [acls, principal, remote.host])
}

export const forbidden = ({ topic, topicId, partition }: PartitionName): FetchPartitionResult => ({
  ...{ topic, topicId, partition },
  errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED,
  highWatermark: -1,
  lastStableOffset: -1,
  logStartOffset: -1,
  abortedTransactions: null,
  preferredReadReplica: -1,
  records: [],
})
