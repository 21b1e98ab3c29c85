/**
 * BrokerHeartbeat: v0-2
 *
 * Behavior:
 * - Renews a broker's session. The request carries the broker's metadata offset, and says whether the broker wants to
 *   be fenced or to shut down (KIP-631).
 * - Odradek's brokers add the log ends of partitions without a leader (ADR 25).
 *
 * Version notes:
 * - v1 adds offline log directories (KIP-858). v2 adds cordoned log directories (KIP-1066).
 */
import { BrokerHeartbeatRequest, BrokerHeartbeatResponse } from '../../protocol/api/63-broker-heartbeat.ts'
import { handlerFor } from './handler.ts'
import type { Services } from './services.ts'

export const brokerHeartbeat = (services: Services) =>
  handlerFor(BrokerHeartbeatRequest, BrokerHeartbeatResponse, {
    versions: [0, 2],
    requiredClusterAccess: 'CLUSTER_ACTION',
    listeners: ['controller'],
    handle: (request, { connection }) => services.controller.brokerHeartbeat(request, connection),
    refuse: (_request, errorCode) => ({ throttleTimeMs: 0, errorCode, shouldShutDown: false }),
  })
