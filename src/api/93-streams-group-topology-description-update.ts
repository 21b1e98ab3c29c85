/**
 * StreamsGroupTopologyDescriptionUpdate: v0
 *
 * Behavior:
 * - A Streams client uploads a description of its topology, but only when a heartbeat response asks for it (KIP-1331).
 * - Apache Kafka needs an optional plug-in to store the description, and returns UNSUPPORTED_VERSION without one. This
 *   broker has no such plug-in, so it returns the same error.
 * - Requires READ on the group.
 */
import {
  StreamsGroupTopologyDescriptionUpdateRequest,
  StreamsGroupTopologyDescriptionUpdateResponse,
} from '../../protocol/api/93-streams-group-topology-description-update.ts'
import { ErrorCode, ProtocolError } from '../../protocol/errors.ts'
import { demand } from './authorize.ts'
import { whyNoGroups } from './group-context.ts'
import { handlerFor } from './handler.ts'
import type { Services } from './services.ts'

export const streamsGroupTopologyDescriptionUpdate = (services: Services) =>
  handlerFor(StreamsGroupTopologyDescriptionUpdateRequest, StreamsGroupTopologyDescriptionUpdateResponse, {
    versions: [0, 0],
    requiredClusterAccess: 'per resource',
    handle({ groupId }, context) {
      if (whyNoGroups(services, 'streams') !== undefined) throw new ProtocolError(ErrorCode.UNSUPPORTED_VERSION)
      demand(services, context, 'READ', 'GROUP', groupId)
      const errorMessage = 'The broker has no streams group topology description plugin configured.'
      return { throttleTimeMs: 0, errorCode: ErrorCode.UNSUPPORTED_VERSION, errorMessage }
    },
    refuse: (_request, errorCode) => ({ throttleTimeMs: 0, errorCode }),
  })
