import type { ShareFetchRequest } from '../../protocol/api/78-share-fetch.ts'
import { ErrorCode, ProtocolError } from '../../protocol/errors.ts'
import { SESSION_EPOCH } from '../../protocol/share/state.ts'
import { pause } from '../base/time.ts'
import type { ShareSession } from '../replica/share/share-partitions.ts'
import type { RequestContext } from './handler.ts'
import type { Services } from './services.ts'
import { askedPartitions, PARTITION_LIMIT_REACHED, senderOf } from './share-requests.ts'

export const ACQUIRE_MODE = { BATCH_OPTIMIZED: 0, RECORD_LIMIT: 1 } as const

/**
 * Opens or resumes the share session of a request.
 * @throws ProtocolError if the request is invalid or unauthorized, or the session cannot be opened or resumed
 */
export async function sessionOf(
  services: Services,
  request: ShareFetchRequest,
  context: RequestContext,
): Promise<ShareSession> {
  const { sessions } = services.sharePartitions
  const { groupId, memberId } = senderOf(services, context, request)
  const { shareSessionEpoch: epoch, maxBytes, minBytes, maxRecords, maxWaitMs } = request
  const isInvalid =
    (request.isRenewAck && [maxBytes, minBytes, maxRecords, maxWaitMs].some((limit) => limit !== 0)) ||
    !Object.values<number>(ACQUIRE_MODE).includes(request.shareAcquireMode) ||
    (epoch === SESSION_EPOCH.OPEN && askedPartitions(request.topics).some(({ batches }) => batches.length > 0))
  if (isInvalid) throw new ProtocolError(ErrorCode.INVALID_REQUEST)
  const session =
    epoch === SESSION_EPOCH.OPEN
      ? sessions.open(groupId, memberId, context.connection)
      : sessions.resume(groupId, memberId, epoch)
  if (typeof session !== 'number') return session
  if (session === ErrorCode.SHARE_SESSION_LIMIT_REACHED) await pauseAtLimit(services, request)
  throw new ProtocolError(session)
}

/**
 * A response with the error SHARE_SESSION_LIMIT_REACHED is delayed by up to this long, because clients that get this
 * error retry without a backoff.
 */
const MAX_PAUSE_MS = 5000

/**
 * Waits before SHARE_SESSION_LIMIT_REACHED is sent, because clients that get this error repeat their request without a
 * backoff.
 */
const pauseAtLimit = ({ timers }: Services, { maxWaitMs }: ShareFetchRequest): Promise<void> =>
  pause(timers, Math.min(maxWaitMs, MAX_PAUSE_MS))

/** Closes a share session that has too many partitions, and returns the SHARE_SESSION_LIMIT_REACHED response. */
export async function closeAtLimit(services: Services, request: ShareFetchRequest, session: ShareSession) {
  await services.sharePartitions.sessions.close(session)
  await pauseAtLimit(services, request)
  return PARTITION_LIMIT_REACHED
}
