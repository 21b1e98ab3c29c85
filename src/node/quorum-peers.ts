import type { ApiKey } from '../../protocol/api/index.ts'
import type { Connector } from '../net/connector.ts'
import { PeerPool } from '../net/peer-pool.ts'
import type { QuorumPeers } from '../quorum/ports.ts'

/** Creates the client that sends this node's Raft requests to the other nodes of the metadata quorum. */
export function quorumPeers(connector: Connector, nodeId: number): QuorumPeers {
  const pool = new PeerPool(connector, { clientId: `raft-client-${nodeId}` })
  return {
    send: (to, apiKey, body, { timeoutMs }) =>
      pool.send(to, apiKey as ApiKey, body as never, timeoutMs) as Promise<never>,
    close: () => pool.close(),
  }
}
