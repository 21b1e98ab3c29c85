import t from 'tap'
import { startCluster } from '../../../src/entry/library/start-cluster.ts'
import { registryAt } from '../../registry/setup.ts'
import { eventually } from '../../until.ts'

t.test(
  'the schema registry on an isolated former leader of _schemas answers "no leader" instead of "not found" for a schema registered after the isolation',
  async (t) => {
    const config = { 'broker.session.timeout.ms': 2000, 'broker.heartbeat.interval.ms': 200 }
    const cluster = await startCluster({ schemaRegistry: true, config })
    t.teardown(() => cluster.stop())
    const [former, other] = [1, 2].map((id) => registryAt(cluster.node(id).schemaRegistryUrl!))
    await cluster.moveLeader('_schemas', 0, 1)
    await former!.register('a', '"int"')
    await former!.ask('GET /schemas/ids/1')
    cluster.node(1).isolate()
    const { id } = await eventually(
      () => other!.register('b', '"long"'),
      (answer) => answer.id !== undefined,
    )
    const answers = await Promise.all([id, 1].map((each) => former!.ask(`GET /schemas/ids/${each}`)))
    t.match(answers, [{ error_code: 50004 }, { schema: '"int"' }])
    cluster.node(1).heal()
  },
)
