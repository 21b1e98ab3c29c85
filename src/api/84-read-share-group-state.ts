/**
 * ReadShareGroupState: v0
 *
 * Behavior:
 * - Returns the state of share partitions to their leader. Also stores the leader epoch from the request, so that
 *   earlier leaders are fenced (KIP-932).
 * - Requires CLUSTER_ACTION. Each partition succeeds or fails separately.
 */
import {
  ReadShareGroupStateRequest,
  ReadShareGroupStateResponse,
} from '../../protocol/api/84-read-share-group-state.ts'
import { handlerFor } from './handler.ts'
import type { Services } from './services.ts'
import { shareStateHandler } from './share-state-handler.ts'

export const readShareGroupState = (services: Services) =>
  handlerFor(ReadShareGroupStateRequest, ReadShareGroupStateResponse, {
    versions: [0, 0],
    ...shareStateHandler(services, 'read'),
  })
