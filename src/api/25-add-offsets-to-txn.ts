/**
 * AddOffsetsToTxn: v0-4
 *
 * Behavior:
 * - Adds the partition of `__consumer_offsets` that stores the group's offsets to the transaction, so that offsets can
 *   be committed in the transaction.
 * - Requires WRITE on the transactional id and READ on the group.
 *
 * Version notes:
 * - v2 returns PRODUCER_FENCED; earlier versions return INVALID_PRODUCER_EPOCH.
 * - Clients that use transaction version 2 do not send this request, because the group coordinator adds the partition
 *   for them (KIP-890).
 */
import { AddOffsetsToTxnRequest, AddOffsetsToTxnResponse } from '../../protocol/api/25-add-offsets-to-txn.ts'
import { demand } from './authorize.ts'
import { handlerFor } from './handler.ts'
import { GROUP_METADATA_TOPIC } from './internal-topics.ts'
import type { Services } from './services.ts'
import { producerIdentity, withFencing } from './transactions.ts'

export const addOffsetsToTxn = (services: Services) =>
  handlerFor(AddOffsetsToTxnRequest, AddOffsetsToTxnResponse, {
    versions: [0, 4],
    requiredClusterAccess: 'per resource',
    async handle(request, context) {
      demand(services, context, 'WRITE', 'TRANSACTIONAL_ID', request.transactionalId)
      demand(services, context, 'READ', 'GROUP', request.groupId)
      const errorCode = await services.transactions.addPartitions({
        ...producerIdentity(request),
        partitions: [{ topic: GROUP_METADATA_TOPIC, partition: services.groups.partitionFor(request.groupId) }],
        clientVersion: 0,
      })
      return { throttleTimeMs: 0, errorCode: withFencing(errorCode, context) }
    },
    refuse: (_request, errorCode) => ({ throttleTimeMs: 0, errorCode }),
  })
