// Tests transactions in a cluster of one Odradek broker and one Apache Kafka broker. The client is Transactions.java.
import { programsOf } from '../../../test/soak/apache-kafka.ts'
import { run, scenario } from '../../lib/runner.js'
import { java } from './node.js'
import { withNodes } from './with-nodes.js'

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
    ({ note }) =>
      withNodes({ roles, config: CONFIG, program: programsOf([APACHE]) }, note, async ({ bootstrap }) =>
        note((await java('Transactions', bootstrap.join())).trim()),
      ),
    { deadlineMs: 180_000 },
  )
}

await run('apache', { ownNodes: true })
