import type { ApiKey } from '../../protocol/api/index.ts'
import { ErrorCode, ProtocolError } from '../../protocol/errors.ts'
import { LookupError } from '../base/name-resolver.ts'
import { HandshakeTimeout } from '../base/network.ts'
import type { NodeConnector } from '../net/connector.ts'
import { formatHostPort } from '../net/listener.ts'
import { PeerError, type PeerTraffic } from '../net/peer.ts'
import { PeerPool } from '../net/peer-pool.ts'
import type { QuorumPeers } from '../quorum/ports.ts'

export interface NodeQuorumPeers extends QuorumPeers {
  /** Returns the error message of each address whose latest request has failed. */
  failures(): string[]
  /** Returns the number of nodes whose latest request has found nothing at their address. */
  absentCount(): number
  /** Returns whether a node of another cluster has refused the latest request to its address. */
  hasMetOtherCluster(): boolean
}

/** Creates the client that sends this node's Raft requests to the other nodes of the metadata quorum. */
export function quorumPeers(connector: NodeConnector, nodeId: number, traffic?: PeerTraffic): NodeQuorumPeers {
  const pool = new PeerPool(connector, { clientId: `raft-client-${nodeId}`, traffic })
  const failures = new Map<string, { readonly id: number; readonly error: Error }>()
  return {
    async send(to, apiKey, body, { timeoutMs }) {
      try {
        const response = await pool.send(to, apiKey as ApiKey, body as never, timeoutMs)
        failures.delete(formatHostPort(to))
        return response as never
      } catch (error) {
        failures.set(formatHostPort(to), { id: to.id, error: error as Error })
        return rethrow(error)
      }
    },
    failures: () => [...failures.values()].map(({ error }) => error.message),
    absentCount: () =>
      new Set([...failures.values()].flatMap(({ id, error }) => (id >= 0 && showsAbsence(error) ? id : []))).size,
    hasMetOtherCluster: () => [...failures.values()].some(({ error }) => isOfOtherCluster(error)),
    close: () => pool.close(),
  }
}

/** A proxy accepts the connection for an absent node, and closes it. A machine that is off has no route. */
const ABSENCE_CODES = ['ECONNREFUSED', 'EPROXYREFUSED', 'ECLOSED', 'ECONNRESET', 'EHOSTUNREACH']

const showsAbsence = (error: Error): boolean =>
  error instanceof PeerError && (ABSENCE_CODES.includes(error.code) || error.cause instanceof LookupError)

const isOfOtherCluster = (error: unknown): boolean => error instanceof PeerError && error.code === 'EWRONGCLUSTER'

/** Tells a silent peer from an unreachable one, whose timeout has the failed connection attempt as its cause. */
function rethrow(error: unknown): never {
  if (isOfOtherCluster(error))
    throw new ProtocolError(ErrorCode.INCONSISTENT_CLUSTER_ID, (error as Error).message, { cause: error })
  const isSilent =
    error instanceof PeerError &&
    error.code === 'ETIMEDOUT' &&
    (error.cause === undefined || error.cause instanceof HandshakeTimeout)
  throw isSilent ? new ProtocolError(ErrorCode.REQUEST_TIMED_OUT, error.message, { cause: error }) : error
}
