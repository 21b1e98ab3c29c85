import t, { type Test } from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { INTERNAL_TOPICS } from '../../src/api/internal-topics.ts'
import { NodeSchemasTopic } from '../../src/node/registry/schemas-topic.ts'
import { type ClusterSpec, ScenarioCluster } from './cluster.ts'

const SMALL = { 'transaction.state.log.num.partitions': '1', 'share.coordinator.state.topic.num.partitions': '1' }
const NAMES = [...INTERNAL_TOPICS.map(({ name }) => name), '_schemas']

/** Boots no node. `use` asks node 1 for each internal topic, and returns their numbers of replicas. */
function planned(t: Test, spec: ClusterSpec) {
  const cluster = new ScenarioCluster({ ...spec, config: { ...SMALL, ...spec.config } })
  t.teardown(() => cluster.close())
  const waits: string[] = []
  cluster.world.onNodeLog = (_, line) => void (/not created yet|cannot auto-create/.test(line) && waits.push(line))
  const use = async () => {
    const codes: number[] = []
    for (const { keyType } of INTERNAL_TOPICS) {
      const request = { keyType, coordinatorKeys: ['g:aaaaaaaaaaaaaaaaaaaaaA:0'] }
      codes.push((await cluster.ask(1, API_KEY.FIND_COORDINATOR, request, { version: 6 })).coordinators[0]!.errorCode)
    }
    const components = cluster.components(1)
    const options = { live: components.live, listener: 'PLAINTEXT', connector: components.connectors.toBrokers }
    await cluster.outcome(new NodeSchemasTopic({ ...options, components: () => components }).prepare().catch(() => {}))
    const replicas = NAMES.map((name) => cluster.topic(name)?.partitions.get(0)?.replicas.length ?? 0)
    t.same(
      codes,
      replicas.slice(0, 3).map((count) => (count === 0 ? ErrorCode.COORDINATOR_NOT_AVAILABLE : ErrorCode.NONE)),
    )
    return replicas
  }
  const boot = async (...ids: number[]) => {
    for (const id of ids) cluster.node(id).boot()
    await cluster.until(() => ids.every((id) => cluster.node(id).state === 'up'), 'the nodes are up')
  }
  return { cluster, waits, use, boot }
}

t.test('three nodes that start a minute apart end with three replicas of each internal topic', async (t) => {
  const { cluster, waits, use, boot } = planned(t, {})
  cluster.node(1).boot()
  await cluster.run(55_000)
  await boot(2)
  await cluster.until(() => cluster.node(1).state === 'up', 'node 1 is up')
  t.same(await use(), [0, 0, 0, 0])
  await cluster.run(60_000)
  t.same(await use(), [0, 0, 0, 0])
  t.match(waits, [
    /^__consumer_offsets needs 3 brokers.*set offsets.topic.replication.factor/,
    /^__transaction_state .*set transaction.state.log.replication.factor/,
    /^__share_group_state .*set share.coordinator.state.topic.replication.factor/,
    /^_schemas .*set offsets.topic.replication.factor/,
  ])
  await boot(3)
  await cluster.allInSync()
  t.same(await use(), [3, 3, 3, 3])
})

for (const [title, brokers, config, replicas] of [
  ['a single node that states no factor needs one replica', 1, {}, [1, 1, 1, 1]],
  ['a single node that states a factor waits', 1, { 'offsets.topic.replication.factor': '3' }, [0, 0, 0, 0]],
  ['a single node needs only the factor of the offsets', 1, { 'offsets.topic.replication.factor': '1' }, [1, 1, 1, 1]],
  ['two brokers that state no factor wait', 2, {}, [0, 0, 0, 0]],
  [
    'two brokers create the topics whose factor they state',
    2,
    { 'offsets.topic.replication.factor': '2' },
    [2, 0, 0, 2],
  ],
  [
    'in development, even a stated factor is lowered',
    2,
    { 'odradek.profile': 'development', 'offsets.topic.replication.factor': '3' },
    [2, 2, 2, 2],
  ],
] as const)
  t.test(title, async (t) => {
    const { cluster, use, boot } = planned(t, { brokers, config, statesFactors: false })
    await boot(...cluster.voters)
    await cluster.allInSync()
    t.same(await use(), replicas)
  })
