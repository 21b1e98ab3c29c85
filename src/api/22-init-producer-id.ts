/**
 * InitProducerId: v0-5
 *
 * Behavior:
 * - Without a transactional id: returns a new producer id with epoch 0 and stores nothing. Requires IDEMPOTENT_WRITE on
 *   the cluster, or WRITE on any topic (KIP-679). If the controller does not allocate producer ids in time, the error
 *   is COORDINATOR_LOAD_IN_PROGRESS, which producers retry.
 * - With a transactional id: fences the earlier producers that used the transactional id, and aborts their open
 *   transaction. Requires WRITE on the transactional id.
 *
 * Version notes:
 * - v3 lets a producer bump its epoch (KIP-360): the request has both producer id and epoch, or neither.
 * - v4 returns PRODUCER_FENCED (KIP-588); earlier versions return INVALID_PRODUCER_EPOCH.
 * - v6 (KIP-939) is unstable up to Apache Kafka 4.4, and is not served.
 */
import { InitProducerIdRequest, InitProducerIdResponse } from '../../protocol/api/22-init-producer-id.ts'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode, ProtocolError } from '../../protocol/errors.ts'
import type { ProducerIdResult } from '../coordinator/transaction/ports.ts'
import { demand, mayOnAnyTopic, mayOnCluster } from './authorize.ts'
import { handlerFor } from './handler.ts'
import { askOther, isReferred } from './referral.ts'
import type { Services } from './services.ts'
import { producerIdentity, withFencing } from './transactions.ts'

const FENCING_SINCE = 4

export const initProducerId = (services: Services) =>
  handlerFor(InitProducerIdRequest, InitProducerIdResponse, {
    versions: [0, 5],
    requiredClusterAccess: 'per resource',

    async handle(request, context) {
      const { transactionalId, transactionTimeoutMs: timeoutMs } = request
      if (transactionalId !== null) demand(services, context, 'WRITE', 'TRANSACTIONAL_ID', transactionalId)
      else if (!mayOnCluster(services, context, 'IDEMPOTENT_WRITE') && !mayOnAnyTopic(services, context, 'WRITE'))
        throw new ProtocolError(ErrorCode.CLUSTER_AUTHORIZATION_FAILED)
      if ((request.producerId === -1n) !== (request.producerEpoch === -1))
        throw new ProtocolError(ErrorCode.INVALID_REQUEST)
      if (isReferred(services, context)) {
        if (transactionalId !== null) throw new ProtocolError(ErrorCode.NOT_COORDINATOR)
        const fresh = { transactionalId, transactionTimeoutMs: timeoutMs }
        return askOther(services, API_KEY.INIT_PRODUCER_ID, fresh)
      }
      const { errorCode, producerId, producerEpoch } =
        transactionalId === null
          ? await newProducer(services)
          : await services.transactions.initProducerId({
              ...producerIdentity({ ...request, transactionalId }),
              timeoutMs,
              client: { clientId: context.clientId, host: context.connection.remote.host },
            })
      return {
        throttleTimeMs: 0,
        errorCode: withFencing(errorCode, context, FENCING_SINCE),
        producerId: BigInt(producerId),
        producerEpoch,
      }
    },

    refuse: (_request, errorCode) => ({ throttleTimeMs: 0, errorCode, producerId: -1n, producerEpoch: -1 }),
  })

/**
 * Allocates a producer id. Any failure of the controller becomes COORDINATOR_LOAD_IN_PROGRESS, which producers retry.
 * Some producers would treat the original error, such as REQUEST_TIMED_OUT, as fatal.
 */
async function newProducer({ producerIds }: Services): Promise<ProducerIdResult> {
  try {
    return { errorCode: ErrorCode.NONE, producerId: await producerIds.next(), producerEpoch: 0 }
  } catch (error) {
    if (!(error instanceof ProtocolError)) throw error
    throw new ProtocolError(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS, error.message, { cause: error })
  }
}
