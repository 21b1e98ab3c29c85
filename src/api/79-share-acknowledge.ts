/**
 * ShareAcknowledge: v1-2
 *
 * Behavior:
 * - Accepts, releases or rejects records that the member has acquired, within its share session (KIP-932). Responds
 *   when the share coordinator has stored the new delivery states. The acknowledgements of a partition apply together
 *   or not at all.
 * - Returns INVALID_RECORD_STATE for a record that the member has not acquired, or whose lock has ended.
 * - A share session epoch of -1 closes the session, and releases any records that the member has not acknowledged.
 * - Requires READ on the group and on each topic.
 *
 * Version notes:
 * - v2 can renew the locks on acquired records (KIP-1222).
 */
import { ShareAcknowledgeRequest, ShareAcknowledgeResponse } from '../../protocol/api/79-share-acknowledge.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { idOf, SESSION_EPOCH } from '../../protocol/share/state.ts'
import { distinct } from './distinct.ts'
import { handlerFor } from './handler.ts'
import type { Services } from './services.ts'
import {
  acknowledgeAll,
  askedPartitions,
  hasTooManyPartitions,
  PARTITION_LIMIT_REACHED,
  senderOf,
  sessionFailed,
  withPartitions,
} from './share-requests.ts'

export const shareAcknowledge = (services: Services) =>
  handlerFor(ShareAcknowledgeRequest, ShareAcknowledgeResponse, {
    versions: [1, 2],
    requiredClusterAccess: 'per resource',

    async handle(request, context) {
      const { sessions } = services.sharePartitions
      const { groupId, memberId } = senderOf(services, context, request)
      const epoch = request.shareSessionEpoch
      if (epoch === SESSION_EPOCH.OPEN) return sessionFailed(ErrorCode.INVALID_SHARE_SESSION_EPOCH)
      if (hasTooManyPartitions(request.topics)) return PARTITION_LIMIT_REACHED
      const session = sessions.resume(groupId, memberId, epoch)
      if (typeof session === 'number') return sessionFailed(session)
      const asked = distinct(askedPartitions(request.topics), idOf)
      const results = await acknowledgeAll(services, context, session, asked, request.isRenewAck)
      if (epoch === SESSION_EPOCH.CLOSE) await sessions.close(session)
      return withPartitions(services, context, groupId, results)
    },

    refuse: (_request, errorCode) => sessionFailed(errorCode),
  })
