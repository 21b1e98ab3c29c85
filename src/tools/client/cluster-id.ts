// Keeps a client in the cluster that it was aimed at. Behind a tunnel, an advertised address may lead to another one.
import { API_KEY } from '../../../protocol/api/index.ts'
import { isSameClusterId } from '../../../protocol/wire/uuid.ts'
import type { HostPort } from '../../base/network.ts'
import { formatHostPort } from '../../net/listener.ts'
import type { Peer } from '../../net/peer.ts'
import { ClientError } from './client-error.ts'

/** The first version of Metadata that has the cluster id. */
const ID_SINCE = 2

export class OtherCluster extends ClientError {
  readonly clusterId: string

  constructor(address: HostPort, expected: string, found: string) {
    super(
      `Cluster ${expected} advertises ${formatHostPort(address)}, but from here that address leads to cluster ${found}. ` +
        'Forward that same address to the broker, or set its advertised.listeners to the address of your tunnel or proxy.',
    )
    this.clusterId = found
  }
}

export const replaced = (expected: string, found: string): ClientError =>
  new ClientError(`Cluster ${expected} has been replaced by cluster ${found} at the same address.`)

/** Checks a new connection, and closes it if that fails. A broker that gives no id passes. @throws OtherCluster */
export async function ensureCluster(
  peer: Pick<Peer, 'versions' | 'send' | 'close'>,
  address: HostPort,
  expected: string | null,
): Promise<void> {
  if (!expected || (peer.versions.get(API_KEY.METADATA)?.[1] ?? -1) < ID_SINCE) return
  try {
    const { clusterId } = await peer.send(API_KEY.METADATA, { topics: [] })
    if (clusterId && !isSameClusterId(clusterId, expected)) throw new OtherCluster(address, expected, clusterId)
  } catch (error) {
    peer.close()
    throw error
  }
}
