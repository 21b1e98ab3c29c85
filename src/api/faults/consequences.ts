import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import type { Handler, RequestContext } from '../handler.ts'
import { withFencing } from '../transactions.ts'

/** Sends a request to this broker from within the process. */
export type Call = (apiKey: number, request: unknown) => Promise<unknown>

/** Maps the key of each transaction coordinator API to its first version that can return PRODUCER_FENCED (KIP-588). */
const FENCED_SINCE: ReadonlyMap<number, number> = new Map([
  [API_KEY.INIT_PRODUCER_ID, 4],
  [API_KEY.ADD_PARTITIONS_TO_TXN, 2],
  [API_KEY.ADD_OFFSETS_TO_TXN, 2],
  [API_KEY.END_TXN, 2],
])

const FENCING_ERRORS: readonly ErrorCode[] = [ErrorCode.PRODUCER_FENCED, ErrorCode.INVALID_PRODUCER_EPOCH]
/**
 * The errors with which EndTxn reports that the transaction has already ended with the opposite outcome, or that the
 * transactional id has expired.
 */
const ENDED_ERRORS: readonly ErrorCode[] = [ErrorCode.INVALID_TXN_STATE, ErrorCode.INVALID_PRODUCER_ID_MAPPING]

/**
 * Returns `code` unchanged, except that PRODUCER_FENCED becomes INVALID_PRODUCER_EPOCH if the request's API version is
 * too old to support PRODUCER_FENCED.
 */
export function errorInVersion({ key }: Handler, code: ErrorCode, context: RequestContext): ErrorCode {
  const since = FENCED_SINCE.get(key)
  return since === undefined ? code : withFencing(code, context, since)
}

/**
 * Gives an injected error the side effects that the real error would have:
 * - UNKNOWN_MEMBER_ID: the member is removed from its group. Otherwise the group would keep waiting for the old member
 *   after the client had rejoined under a new id.
 * - A fatal transaction error: the transaction is aborted. Otherwise it would stay open and block read_committed
 *   consumers.
 */
export async function bringAbout({ key }: Handler, request: unknown, code: ErrorCode, call: Call): Promise<void> {
  const { groupId, memberId, transactionalId, v3AndBelowTransactionalId } = request as Partial<Record<string, string>>
  if (code === ErrorCode.UNKNOWN_MEMBER_ID && groupId && memberId) {
    const member = { memberId, groupInstanceId: null, reason: 'a fault denied the member' }
    await call(API_KEY.LEAVE_GROUP, { groupId, members: [member] })
  }
  const id = transactionalId || v3AndBelowTransactionalId
  const isFenced = FENCED_SINCE.has(key) && FENCING_ERRORS.includes(code)
  if (id && (isFenced || (key === API_KEY.END_TXN && ENDED_ERRORS.includes(code)))) {
    // Abort the open transaction by sending InitProducerId for the same transactional id, as if a new producer had
    // started.
    const successor = { transactionalId: id, transactionTimeoutMs: 1, producerId: -1n, producerEpoch: -1 }
    await call(API_KEY.INIT_PRODUCER_ID, successor)
  }
}
