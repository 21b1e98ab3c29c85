import type { ApiKey } from '../../protocol/api/index.ts'
import type { Connector } from '../net/connector.ts'
import { PeerPool } from '../net/peer-pool.ts'
import type { QuorumPeers } from '../quorum/ports.ts'

/** Returns the client through which this node's member of the metadata quorum sends Raft requests to other nodes. */
export function quorumPeers(connector: Connector, nodeId: number): QuorumPeers {
  const pool = new PeerPool(connector, { clientId: `raft-client-${nodeId}` })
  return {
    send: (to, apiKey, body, { timeoutMs }) =>
      pool.send(to, apiKey as ApiKey, body as never, timeoutMs) as Promise<never>,
    close: () => pool.close(),
  }
}
