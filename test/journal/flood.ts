import { createSystem } from '../../src/base/system/create-system.ts'
import { Client } from '../../src/tools/client/client.ts'
import { fetchPartitions } from '../../src/tools/client/fetch.ts'
import { ISOLATION } from '../../src/tools/client/offsets.ts'
import { leaderOf, namedPartitions } from '../../src/tools/client/topic-partitions.ts'
import { lookUpTopics } from '../../src/tools/client/topics.ts'

/** Long names make large entries, so that few requests fill a journal. */
export const NOISE = 'n'.repeat(200)
export const NOISE_TOPIC = { partitions: 1, seed: ['1', '2'] }
const FETCH = { isolationLevel: ISOLATION.READ_UNCOMMITTED, maxBytes: 1 << 16 }

type Cluster = { readonly bootstrapServers: string }

export async function asClient<Result>(
  { bootstrapServers }: Cluster,
  clientId: string,
  use: (client: Client) => Promise<Result>,
): Promise<Result> {
  const addresses = bootstrapServers
    .split(',')
    .map((one) => ({ host: '127.0.0.1', port: Number(one.split(':').at(-1)) }))
  const client = await Client.connect(createSystem(), addresses, {
    clientId,
    software: { name: 'test', version: '1' },
    security: {},
  })
  try {
    return await use(client)
  } finally {
    client.close()
  }
}

/** Reads a topic outside of groups and disconnects, as `kcat -C -e` does. */
export const peek = (cluster: Cluster, clientId: string, topic: string): Promise<void> =>
  asClient(cluster, clientId, async (client) => {
    for (const led of await namedPartitions(client, [topic]))
      await fetchPartitions(await leaderOf(client, led), [{ ...led, offset: 0 }], FETCH)
  })

/** Fills the journal of the leader of NOISE with seeks and reads, or with refusals. */
export const flood = (cluster: Cluster, kind: 'seeks' | 'refusals', requests: number): Promise<void> =>
  asClient(cluster, 'c'.repeat(300), async (client) => {
    const [led] = await namedPartitions(client, [NOISE])
    const leader = await leaderOf(client, led!)
    const send = (at: number) =>
      kind === 'seeks'
        ? fetchPartitions(leader, [{ ...led!, offset: at % 2 }], FETCH)
        : lookUpTopics(leader, [NOISE + at])
    for (let at = 0; at < requests; at += 50)
      await Promise.all(Array.from({ length: 50 }, (_, more) => send(at + more)))
  })
