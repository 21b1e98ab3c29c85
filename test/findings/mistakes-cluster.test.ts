import t from 'tap'
import { clusterState } from '../../src/findings/cluster-state.ts'
import { startCluster } from '../../src/library/start-cluster.ts'
import { connect, doctor, findingOf } from './setup.ts'

t.test('a cluster that loses one node and then a second node is never reported as healthy', async (t) => {
  const cluster = await startCluster({
    topics: { orders: 3 },
    config: { 'min.insync.replicas': 2 },
    logLevel: 'error',
  })
  t.teardown(() => cluster.stop())
  const survivor = `127.0.0.1:${cluster.node(3).port}`
  const client = await connect(t, cluster.node(3).port)
  t.match(await clusterState(client, { withinMs: 20_000 }), {
    down: { length: 0 },
    unchecked: { length: 0 },
    voters: [1, 2, 3],
  })

  await t.test('mistake: a dead broker is reported as down, even before the controller has fenced it', async (t) => {
    await cluster.node(1).kill()
    const [finding, { code, stdout }] = await Promise.all([findingOf(cluster, 'broker-down'), doctor(survivor)])
    t.match(finding, { severity: 'warning', summary: 'Broker 1 is down.', nodeId: 1 })
    t.equal(code, 2)
    t.match(stdout, 'Broker 1 is down.')
    t.notMatch(stdout, /advertised|\?\./)
  })

  await t.test('mistake: a lost quorum is reported first, with the voters that are down', async (t) => {
    await cluster.node(2).kill()
    const [findings, state, { stdout }] = await Promise.all([
      cluster.findings(),
      clusterState(client),
      doctor(survivor),
    ])
    const summary = 'The cluster has no quorum and no active controller: voters 1, 2 are down.'
    t.match(findings[0], { kind: 'no-quorum', severity: 'error', summary })
    t.match(state, { down: [1, 2], controllerId: null, voters: [1, 2, 3], findings: [{ summary }] })
    t.ok(findings.some(({ kind, topic }) => kind === 'partition-offline' && topic === 'orders'))
    t.match(stdout, /^error \[no-quorum\]/)
    t.notMatch(stdout, /advertised/)
  })
})
