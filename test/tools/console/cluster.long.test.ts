// Needs: bundles
import t from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { startCluster } from '../../../src/entry/library/start-cluster.ts'
import type { Cluster, Topic } from '../../../src/tools/console/answers.ts'
import { Wire } from '../../api/harness.ts'
import { routesAt } from './routes.ts'

t.test(
  'the console shows a reassignment and offline partitions, and keeps serving when nodes are killed',
  async (t) => {
    const topics = { spread: { partitions: 3, replicationFactor: 1 } }
    await using cluster = await startCluster({ console: true, topics, config: { 'offsets.topic.num.partitions': 1 } })
    const { get, post, until, refusal } = routesAt(cluster.consoleUrl)
    const { partitions } = await get<Topic>('topics/spread')
    const [lost, moving] = [1, 2].map((id) => partitions.find(({ leader }) => leader === id)!.partition)
    await cluster.produce('spread', [{ value: 'kept', partition: moving }])
    await post('controls/nodes/1/kill')
    const down = await until<Cluster>('cluster', ({ unhealthy, quorum }) => unhealthy.length > 0 && quorum)
    t.match(down, {
      nodes: [{ isLive: false }, { isLive: true }, { isLive: true }],
      unhealthy: [{ partition: lost, health: 'offline' }],
    })
    t.match(await post('topics/spread/search'), {
      records: [{ partition: moving }],
      problems: [/LEADER_NOT_AVAILABLE/],
    })

    const wire = await Wire.open(cluster.node(2).port)
    const move = { name: 'spread', partitions: [{ partitionIndex: moving!, replicas: [1] }] }
    await wire.send(API_KEY.ALTER_PARTITION_REASSIGNMENTS, 0, { timeoutMs: 10_000, topics: [move] })
    wire.close()
    const { reassignments, unhealthy } = await until<Cluster>('cluster', (now) => now.reassignments.length > 0)
    t.match(reassignments, [{ partition: moving, adding: [1], removing: [2], copiedBytes: 0, totalBytes: 72 }])
    t.equal(unhealthy.length, 1, 'a replica that is being added is not missing')

    await post('controls/nodes/3/kill')
    const alone = await until<Cluster>('cluster', ({ quorum }) => quorum === null)
    t.same(
      alone.nodes.map(({ isLive }) => isLive),
      [false, true, false],
    )
    for (const path of ['topics', 'topics/spread', 'groups', 'findings', 'clients', 'transactions'])
      t.match(await refusal('GET', path), /^200/, `${path} answers without a controller`)
    await post('controls/nodes/2/kill')
    t.match(await refusal('GET', 'topics'), /^503/)
    await Promise.all([1, 2, 3].map((id) => post(`controls/nodes/${id}/start`)))
    const healed = await until<Cluster>(
      'cluster',
      (now) => now.quorum && now.unhealthy.length + now.reassignments.length === 0,
    )
    t.equal(healed.written, 1)
  },
)
