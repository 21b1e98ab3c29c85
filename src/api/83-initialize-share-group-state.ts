/**
 * InitializeShareGroupState: v0
 *
 * Behavior:
 * - Sets the start offset of share partitions and clears their delivery states. Group coordinators send this request
 *   (KIP-932).
 * - Returns FENCED_STATE_EPOCH if the stored state has a higher epoch.
 * - Requires CLUSTER_ACTION. Each partition succeeds or fails separately.
 */
import {
  InitializeShareGroupStateRequest,
  InitializeShareGroupStateResponse,
} from '../../protocol/api/83-initialize-share-group-state.ts'
import { handlerFor } from './handler.ts'
import type { Services } from './services.ts'
import { shareStateHandler } from './share-state-handler.ts'

export const initializeShareGroupState = (services: Services) =>
  handlerFor(InitializeShareGroupStateRequest, InitializeShareGroupStateResponse, {
    versions: [0, 0],
    ...shareStateHandler(services, 'initialize'),
  })
