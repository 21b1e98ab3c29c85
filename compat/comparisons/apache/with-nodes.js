import { SeededRandom } from '../../../src/testing/seeded-random.ts'
import { ClusterClient } from '../../../test/soak/cluster-client.ts'
import { Nodes } from '../../../test/soak/nodes.ts'

/** Runs `task` with nodes and a client of them. After a failure it notes their logs, and keeps their directories. */
export async function withNodes(options, note, task) {
  const nodes = await Nodes.start({ random: new SeededRandom(process.pid), ...options })
  const client = new ClusterClient(nodes)
  try {
    await task(nodes, client)
  } catch (error) {
    note(nodes.describe())
    throw error
  } finally {
    await client.close()
    nodes.end()
  }
  nodes.remove()
}
