import { API_KEY, type ApiOf } from '../../protocol/api/index.ts'
import { SUPPORTED_FEATURES } from '../../src/metadata/features.ts'
import { CLUSTER_ID } from '../sim/sim-node.ts'
import { CLIENT_PORT, CONTROLLER_PORT, type ScenarioCluster } from './cluster.ts'

/** Returns a BrokerRegistration request for this id. */
export function registration(brokerId: number, { features = SUPPORTED_FEATURES, clusterId = CLUSTER_ID } = {}) {
  return {
    brokerId,
    clusterId,
    incarnationId: Buffer.alloc(16, brokerId).toString('base64url'),
    listeners: [{ name: 'PLAINTEXT', host: `n${brokerId}`, port: CLIENT_PORT, securityProtocol: 0 }],
    features: [...features].map(([name, { min, max }]) => ({
      name,
      minSupportedVersion: min,
      maxSupportedVersion: max,
    })),
    rack: null,
    logDirs: [Buffer.alloc(16, 100 + brokerId).toString('base64url')],
  } satisfies ApiOf<typeof API_KEY.BROKER_REGISTRATION>['request']['Input']
}

/** Sends a registration to the active controller directly. */
export const register = (c: ScenarioCluster, body: ApiOf<typeof API_KEY.BROKER_REGISTRATION>['request']['Input']) =>
  c.ask(c.active.id, API_KEY.BROKER_REGISTRATION, body, { port: CONTROLLER_PORT })

/**
 * Sends a broker heartbeat to the active controller. The heartbeat asks to unfence the broker, and reports that the
 * broker has read the metadata log up to `currentMetadataOffset`.
 */
export const heartbeat = (c: ScenarioCluster, brokerId: number, brokerEpoch: bigint, currentMetadataOffset: number) => {
  const body = { brokerId, brokerEpoch, currentMetadataOffset, wantFence: false, wantShutDown: false }
  return c.ask(c.active.id, API_KEY.BROKER_HEARTBEAT, body, { port: CONTROLLER_PORT })
}
