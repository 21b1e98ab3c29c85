/**
 * DeleteShareGroupState: v0
 *
 * Behavior:
 * - Deletes the state of share partitions. Group coordinators send this request (KIP-932).
 * - A partition without state is not an error.
 * - Requires CLUSTER_ACTION. Each partition succeeds or fails separately.
 */
import {
  DeleteShareGroupStateRequest,
  DeleteShareGroupStateResponse,
} from '../../protocol/api/86-delete-share-group-state.ts'
import { handlerFor } from './handler.ts'
import type { Services } from './services.ts'
import { shareStateHandler } from './share-state-handler.ts'

export const deleteShareGroupState = (services: Services) =>
  handlerFor(DeleteShareGroupStateRequest, DeleteShareGroupStateResponse, {
    versions: [0, 0],
    ...shareStateHandler(services, 'delete'),
  })
