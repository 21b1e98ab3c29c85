import { API_KEY } from '../../../protocol/api/index.ts'
import type { Observations } from '../../../protocol/observation-requests.ts'
import type { BrokerClient } from './broker-client.ts'

const TIMEOUT_MS = 1500

/** Returns those of the brokers that do not answer this one on their inter-broker listener. */
export async function unreachableBrokers(client: BrokerClient, ids: readonly number[]): Promise<Observations['reach']> {
  const ask = (id: number) => client.send(id, API_KEY.METADATA, { topics: [] }, TIMEOUT_MS)
  // The first request may meet a connection to the broker's former process.
  const probe = (nodeId: number) =>
    ask(nodeId)
      .catch(() => ask(nodeId))
      .then(
        () => [],
        ({ message }: Error) => [{ nodeId, failure: message }],
      )
  return (await Promise.all(ids.map(probe))).flat()
}
