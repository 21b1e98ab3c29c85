// Tests transactions in a cluster of one Odradek broker and one Apache Kafka broker. The client is Transactions.java.
import { SeededRandom } from '../../dist/src/testing/seeded-random.js'
import { programsOf } from '../../dist/test/soak/apache-kafka.js'
import { Nodes } from '../../dist/test/soak/nodes.js'
import { run, scenario } from '../lib/runner.js'
import { java } from './node.js'

const CONFIG = {
  'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT',
  'group.initial.rebalance.delay.ms': '0',
  'offsets.topic.num.partitions': '4',
  'offsets.topic.replication.factor': '2',
  'transaction.state.log.num.partitions': '4',
  'transaction.state.log.replication.factor': '2',
}
const APACHE = 2
/**
 * The test cluster has one Odradek node and one Apache Kafka node. Each key of this object says which node is the
 * controller. Each value holds the `process.roles` of both nodes, Odradek first.
 */
const ROLES = {
  Odradek: [['broker', 'controller'], ['broker']],
  'Apache Kafka': [['broker'], ['broker', 'controller']],
}

for (const [controller, roles] of Object.entries(ROLES)) {
  scenario(
    `transactions with brokers of both programs; the controller is ${controller}`,
    async ({ note }) => {
      const random = new SeededRandom(process.pid)
      const nodes = await Nodes.start({ random, roles, config: CONFIG, program: programsOf([APACHE]) })
      try {
        note((await java('Transactions', nodes.bootstrap.join())).trim())
      } catch (error) {
        note(nodes.describe())
        throw error
      } finally {
        nodes.end()
      }
      nodes.remove()
    },
    { deadlineMs: 180_000 },
  )
}

await run('apache', { ownNodes: true })
