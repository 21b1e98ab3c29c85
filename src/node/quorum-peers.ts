import type { ApiKey } from '../../protocol/api/index.ts'
import { ErrorCode, ProtocolError } from '../../protocol/errors.ts'
import { HandshakeTimeout } from '../base/network.ts'
import type { Connector } from '../net/connector.ts'
import { PeerError } from '../net/peer.ts'
import { PeerPool } from '../net/peer-pool.ts'
import type { QuorumPeers } from '../quorum/ports.ts'

/** Creates the client that sends this node's Raft requests to the other nodes of the metadata quorum. */
export function quorumPeers(connector: Connector, nodeId: number): QuorumPeers {
  const pool = new PeerPool(connector, { clientId: `raft-client-${nodeId}` })
  return {
    send: (to, apiKey, body, { timeoutMs }) =>
      pool.send(to, apiKey as ApiKey, body as never, timeoutMs).catch(rethrow) as Promise<never>,
    close: () => pool.close(),
  }
}

/** Tells a silent peer from an unreachable one, whose timeout has the failed connection attempt as its cause. */
function rethrow(error: unknown): never {
  const isSilent =
    error instanceof PeerError &&
    error.code === 'ETIMEDOUT' &&
    (error.cause === undefined || error.cause instanceof HandshakeTimeout)
  throw isSilent ? new ProtocolError(ErrorCode.REQUEST_TIMED_OUT, error.message, { cause: error }) : error
}
