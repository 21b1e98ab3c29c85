import t from 'tap'
import { jsonLine } from '../../../../src/entry/cli/common/json.ts'
import { startBroker } from '../../../../src/entry/library/start-broker.ts'
import { clientOf } from '../../../tools/controls/setup.ts'
import { runCommand, wordsOf } from '../command.ts'

t.test('an int64 is a number unless that would round it', async (t) => {
  t.equal(jsonLine([7n, 2n ** 63n - 1n]), '[7,"9223372036854775807"]\n')
})

t.test('commands that list or describe print JSON', async (t) => {
  const dataDir = t.testdir()
  const config = {
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS',
  }
  const broker = await startBroker({ dataDir, config })
  t.teardown(() => broker.stop())
  const run = async (line: string) => {
    const { stdout, stderr, code } = await runCommand([...wordsOf(line), '-b', broker.bootstrapServers])
    t.equal(code, 0, `${line} ${stderr}`)
    return stdout
  }
  const json = async (line: string) => JSON.parse(await run(`${line} --json`))
  for (const line of ['topics list', 'topics describe', 'groups list', 'acls list', 'transactions list'])
    t.strictSame(await json(line), [], `${line}, with nothing to list`)

  await run('topics create orders -p 2 -c retention.ms=1000000')
  t.strictSame(await json('topics list'), [{ topic: 'orders', internal: false, partitions: 2 }])
  const [topic] = await json('topics describe')
  t.match(topic, { topic: 'orders', partitionCount: 2, replicationFactor: 1, configs: { 'retention.ms': '1000000' } })
  t.match(topic.partitions[1], { partition: 1, leader: 1, replicas: [1], isr: [1] })
  t.strictSame(await json('topics describe --unavailable'), [])
  t.match(await json('configs describe topic orders'), [
    {
      entity: 'topic',
      name: 'orders',
      configs: [{ name: 'retention.ms', value: '1000000', source: 'DYNAMIC_TOPIC_CONFIG' }],
    },
  ])
  t.match(await json('configs describe broker'), [{ entity: 'broker', name: null }])

  await run(`groups reset-offsets 'a "b"' --topic orders --to-earliest --execute`)
  t.strictSame(await json('groups list'), [{ group: 'a "b"', state: 'Empty', protocol: null }])
  await run('acls add --allow-principal User:ann --operation Read --topic or --resource-pattern-type prefixed')
  t.strictSame(await json('acls list'), [
    {
      resourceType: 'TOPIC',
      name: 'or',
      patternType: 'PREFIXED',
      principal: 'User:ann',
      host: '*',
      operation: 'READ',
      permissionType: 'ALLOW',
    },
  ])

  const producer = clientOf(broker, 'billing').producer({ transactionalId: 'billing' })
  t.teardown(() => producer.disconnect())
  await producer.connect()
  const transaction = await producer.transaction()
  t.match(await json('transactions describe billing'), [{ state: 'Empty', startTimeMs: null, durationMs: null }])
  await transaction.send({ topic: 'orders', messages: [{ value: 'one', partition: 1 }] })
  const transactions = await json('transactions list')
  const { producerId } = transactions[0]
  t.type(producerId, 'number')
  t.strictSame(transactions, [{ transactionalId: 'billing', coordinatorId: 1, producerId, state: 'Ongoing' }])
  t.match(await json('transactions describe billing'), [{ producerId, startTimeMs: Number, partitions: ['orders-1'] }])
  t.strictSame(await json('transactions find-hanging --max-transaction-timeout 0'), [])

  const cluster = await json('cluster')
  t.match(cluster, { controller: 1, brokers: [{ id: 1, port: broker.port, rack: null, state: 'active' }] })
  t.strictSame(await json('cluster info'), cluster)
  t.match(await json('quorum status'), {
    clusterId: cluster.clusterId,
    leaderId: 1,
    voters: [{ id: 1 }],
    observers: [],
  })
  t.match(await json('quorum replication'), { leaderId: 1, replicas: [{ id: 1, lag: 0, status: 'Leader' }] })
  const features: { name: string; level: number }[] = await json('features list')
  t.equal(features.find(({ name }) => name === 'metadata.version')!.level, cluster.features['metadata.version'])
  t.strictSame(await json('reassign status'), { betweenBrokers: [], betweenDirs: [] })
  const { stdout } = await runCommand(['storage', 'info', '--data-dir', dataDir, '--json'])
  t.match(JSON.parse(stdout), [{ formatted: true, clusterId: cluster.clusterId, nodeId: 1 }])
})
