import t from 'tap'
import { QuorumCluster } from '../cluster.ts'

t.test('empty voters wait for a silent voter, but not for ever', async (t) => {
  const cluster = new QuorumCluster({ config: { 'controller.quorum.retry.backoff.ms': 250 } })
  cluster.isolated.add(3)
  for (const id of [1, 2]) cluster.node(id).start()
  await cluster.time.run(25_000)
  t.equal(cluster.leader?.id, undefined)
  t.same((await cluster.elected()).names, [])
})
