import { SeededRandom } from '../../../dist/src/testing/seeded-random.js'
import { ClusterClient } from '../../../dist/test/soak/cluster-client.js'
import { Nodes } from '../../../dist/test/soak/nodes.js'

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
