/**
 * ReadShareGroupStateSummary: v0-1
 *
 * Behavior:
 * - Returns the start offset and the epochs of each share partition. The start offset is -1 for a partition without
 *   state (KIP-932).
 * - Requires CLUSTER_ACTION. Each partition succeeds or fails separately.
 *
 * Version notes:
 * - v1 adds the number of records whose delivery is complete, from which the lag is computed (KIP-1226).
 */
import {
  ReadShareGroupStateSummaryRequest,
  ReadShareGroupStateSummaryResponse,
} from '../../protocol/api/87-read-share-group-state-summary.ts'
import { handlerFor } from './handler.ts'
import type { Services } from './services.ts'
import { shareStateHandler } from './share-state-handler.ts'

export const readShareGroupStateSummary = (services: Services) =>
  handlerFor(ReadShareGroupStateSummaryRequest, ReadShareGroupStateSummaryResponse, {
    versions: [0, 1],
    ...shareStateHandler(services, 'summarize'),
  })
