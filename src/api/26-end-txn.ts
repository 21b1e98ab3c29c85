/**
 * EndTxn: v0-5
 *
 * Behavior:
 * - Commits or aborts the open transaction. Responds as soon as the decision is stored. The transaction markers are
 *   written afterwards.
 * - Requires WRITE on the transactional id.
 *
 * Version notes:
 * - v2 returns PRODUCER_FENCED; earlier versions return INVALID_PRODUCER_EPOCH.
 * - v5 bumps the epoch and returns the producer id and epoch for the next transaction (KIP-890).
 */
import { EndTxnRequest, EndTxnResponse } from '../../protocol/api/26-end-txn.ts'
import { demand } from './authorize.ts'
import { handlerFor } from './handler.ts'
import type { Services } from './services.ts'
import { producerIdentity, withFencing } from './transactions.ts'

const EPOCH_BUMP_SINCE = 5

export const endTxn = (services: Services) =>
  handlerFor(EndTxnRequest, EndTxnResponse, {
    versions: [0, 5],
    requiredClusterAccess: 'per resource',
    async handle(request, context) {
      demand(services, context, 'WRITE', 'TRANSACTIONAL_ID', request.transactionalId)
      const { errorCode, producerId, producerEpoch } = await services.transactions.endTransaction({
        ...producerIdentity(request),
        isCommit: request.committed,
        clientVersion: context.apiVersion >= EPOCH_BUMP_SINCE ? 2 : 0,
      })
      return {
        throttleTimeMs: 0,
        errorCode: withFencing(errorCode, context),
        producerId: BigInt(producerId),
        producerEpoch,
      }
    },
    refuse: (_request, errorCode) => ({ throttleTimeMs: 0, errorCode }),
  })
