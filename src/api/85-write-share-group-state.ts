/**
 * WriteShareGroupState: v0-1
 *
 * Behavior:
 * - The leader of a share partition sends this request to store the delivery states of its records (KIP-932).
 * - Returns FENCED_LEADER_EPOCH or FENCED_STATE_EPOCH if the leader must read the state again.
 * - Requires CLUSTER_ACTION. Each partition succeeds or fails separately.
 *
 * Version notes:
 * - v1 adds the number of records whose delivery is complete, from which the lag is computed (KIP-1226).
 */
import {
  WriteShareGroupStateRequest,
  WriteShareGroupStateResponse,
} from '../../protocol/api/85-write-share-group-state.ts'
import { handlerFor } from './handler.ts'
import type { Services } from './services.ts'
import { shareStateHandler } from './share-state-handler.ts'

export const writeShareGroupState = (services: Services) =>
  handlerFor(WriteShareGroupStateRequest, WriteShareGroupStateResponse, {
    versions: [0, 1],
    ...shareStateHandler(services, 'write'),
  })
