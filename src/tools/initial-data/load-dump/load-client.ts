import type { System } from '../../../base/ports.ts'
import { LOAD_CLIENT_ID } from '../../../clients/identity.ts'
import { RESOURCE } from '../../../metadata/image.ts'
import { AWAIT_LOAD } from '../../../node/client-hold.ts'
import { VERSION } from '../../../node/version.ts'
import { Client } from '../../client/client.ts'
import { alterConfigs } from '../../client/configs.ts'
import { checkAll } from '../../client/outcomes.ts'
import { retrying } from '../../client/retry.ts'
import { applied } from '../../local-cluster/cluster-admin.ts'
import type { ClusterView } from '../../local-cluster/cluster-view.ts'
import { transportTo } from '../../local-cluster/local-connection.ts'

/** How long a step is repeated while leaders or coordinators are not ready. */
export const RETRY_FOR_MS = 60_000

export function clientOf(view: ClusterView, system: System): Client {
  const first = view.brokers[0]!
  const open = async (nodeId: number) => {
    const local = view.brokers.find((broker) => broker.nodeId === nodeId)
    return local === undefined ? first.connectTo(nodeId, LOAD_CLIENT_ID) : transportTo(local)
  }
  const software = { name: 'odradek', version: VERSION }
  return Client.over(system, transportTo(first), open, { software })
}

/** Tells the brokers that await the load, now and after their restarts, that it is complete. */
export async function releaseClients(view: ClusterView, client: Client): Promise<void> {
  const { brokers, image } = view
  const isReleased = ({ configs }: typeof image) => configs.of(RESOURCE.BROKER, '').get(AWAIT_LOAD) === 'false'
  const mayBeAwaited = brokers[0]!.awaitsLoad || image.cluster.brokers.size > brokers.length
  if (!mayBeAwaited || isReleased(image)) return
  const change = { resourceType: RESOURCE.BROKER, resourceName: '', configs: [{ name: AWAIT_LOAD, value: 'false' }] }
  const release = async () => checkAll(await alterConfigs(client, [change]))
  await retrying(client, release, { forMs: RETRY_FOR_MS })
  await applied(view, isReleased)
}
