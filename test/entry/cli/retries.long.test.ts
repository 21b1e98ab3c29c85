import { PassThrough } from 'node:stream'
import t, { type Test } from 'tap'
import { startBroker } from '../../../src/entry/library/start-broker.ts'
import { startCluster } from '../../../src/entry/library/start-cluster.ts'
import { valuesOf } from '../../tools/controls/setup.ts'
import { until } from '../../until.ts'
import { runCommand } from './command.ts'
import { brokerFor } from './setup.ts'

const setUp = (t: Test, config: Record<string, string> = {}) => brokerFor(t, { a: 1 }, { config })

t.test('produce follows a leader that moves while the input is open, with any acks', async (t) => {
  await using cluster = await startCluster({ topics: { a: { partitions: 1, replicationFactor: 3 } } })
  const input = new PassThrough()
  const results = ['0', '1', 'all'].map((acks) =>
    runCommand(['produce', 'a', '--acks', acks, '-b', cluster.bootstrapServers], input.pipe(new PassThrough())),
  )
  await cluster.moveLeader('a', 0, 1)
  input.write('x\n')
  await until(async () => (await cluster.messages('a')).length === 3)
  await cluster.moveLeader('a', 0, 2)
  input.end('y\n')
  t.same(
    (await Promise.all(results)).map(({ code }) => code),
    [0, 0, 0],
  )
  await until(async () => (await cluster.messages('a')).length >= 6)
  t.same(valuesOf(await cluster.messages('a')), [...'xxxyyy'])
})

t.test(
  'produce, consume and dump leave a leader that is cut off from the cluster, and still names itself',
  async (t) => {
    await using cluster = await startCluster({ topics: { a: { partitions: 1, replicationFactor: 3 } } })
    await cluster.moveLeader('a', 0, 2)
    const options = ['-b', cluster.node(2).bootstrapServers, '--timeout', '4s']
    const input = new PassThrough()
    const producer = runCommand(['produce', 'a', ...options], input)
    const consumer = runCommand(['consume', 'a', '--from-beginning', '--max-messages', '2', ...options])
    input.write('x\n')
    await until(async () => (await cluster.messages('a')).length === 1)
    await cluster.node(2).isolate()
    input.end('y\n')
    t.match(await producer, { code: 0 })
    t.match(await consumer, { code: 0, stdout: /^x\ny\n$/ })
    t.match(await runCommand(['dump', '-o', t.testdir(), ...options]), { code: 0, stdout: /^2 records/ })
    t.match(await runCommand(['consume', 'a', '--exit', ...options]), { code: 0, stdout: /^x\ny\n$/ })
    t.match(await runCommand(['produce', 'a', '--acks', '1', ...options], 'z'), { code: 0 })
    await cluster.node(2).heal()
    await until(async () => (await cluster.messages('a')).length >= 3)
    t.same(valuesOf(await cluster.messages('a')), [...'xyz'])
  },
)

t.test('with acks=all, a batch whose response is lost is stored once', async (t) => {
  const { faults, run, stored } = await setUp(t)
  const lost = faults.disconnect('Produce', { handled: true, times: 2 })
  t.match(await run('produce a', 'x\ny\n'), { code: 0 })
  t.same([lost.hits, await stored()], [2, ['x', 'y']])
})

t.test('without a producer id, a batch is sent again only if it was refused', async (t) => {
  const { faults, run, stored } = await setUp(t)
  const unknown = { code: 1, stderr: /partition 0: 1 record may or may not be stored/ }
  faults.error('Produce', 'NOT_LEADER_OR_FOLLOWER', { times: 2 })
  t.match(await run('produce a --acks 1', 'w'), { code: 0 })
  faults.disconnect('Produce', { handled: true, times: 1 })
  t.match(await run('produce a --acks 1', 'x'), unknown)
  faults.error('Produce', 'THROTTLING_QUOTA_EXCEEDED', { times: 1 })
  t.match(await run('produce a', 'y'), { code: 0 }, 'the leader has no room for the id')
  faults.error('InitProducerId', 'CLUSTER_AUTHORIZATION_FAILED')
  faults.error('Produce', 'NOT_LEADER_OR_FOLLOWER', { handled: true, times: 1 })
  t.match(await run('produce a', 'z'), unknown)
  t.same(await stored(), [...'wxyz'])
})

t.test('with acks=0, a producer goes on after a refused batch, and exits with 1', async (t) => {
  const { run, stored } = await setUp(t, { 'message.max.bytes': '1000' })
  for (const command of ['produce a --acks 0', 'kafka-console-producer --topic a --request-required-acks 0'])
    t.match(await run(command, `x\n${'-'.repeat(2000)}\ny\n`), {
      code: 1,
      stderr: /Stored: lines 1 to 3, except line 2\./,
    })
  t.same(await stored(), [...'xyxy'])
})

for (const command of ['produce a', 'produce a --acks 0', 'kafka-console-producer --topic a'])
  t.test(`${command} stores small records in order under a low message.max.bytes`, async (t) => {
    const { run, stored } = await setUp(t, { 'message.max.bytes': '100000' })
    const lines = Array.from({ length: 3000 }, (_, index) => String(index).padEnd(100, '.'))
    t.match(await run(command, lines.join('\n')), { code: 0 })
    t.ok((await stored()).join() === lines.join())
  })

t.test('consumers wait for the repair of a damaged range, and otherwise fail at its offset', async (t) => {
  const { faults, run } = await setUp(t)
  await run('produce a', 'x\ny\n')
  faults.error('Fetch', 'CORRUPT_MESSAGE', { topic: 'a', times: 3 })
  t.match(await run('consume a --exit'), { code: 0, stdout: /^x\ny\n$/ })
  faults.error('Fetch', 'CORRUPT_MESSAGE', { topic: 'a' })
  const commands = ['consume a --exit --timeout 2s', 'kafka-console-consumer --topic a --partition 0 --timeout-ms 300']
  for (const result of await Promise.all(commands.map((command) => run(`${command} --offset 1`))))
    t.match(result, { code: 1, stdout: /^$/, stderr: /Topic a, partition 0, offset 1: .*CORRUPT_MESSAGE/ })
})

t.test('after a rebalance, a member whose commit was refused neither skips nor repeats records', async (t) => {
  const { broker, faults, run } = await setUp(t)
  const fetching = faults.delay('Fetch', 1).hit()
  const result = run('consume a --group g --max-messages 2')
  await fetching
  faults.error('OffsetCommit', 'REBALANCE_IN_PROGRESS', { times: 1 })
  const joining = faults.error('JoinGroup', 'NOT_COORDINATOR')
  await broker.produce('a', [{ value: 'x' }])
  await joining.hit()
  await broker.produce('a', [{ value: 'y' }])
  joining.remove()
  t.match(await result, { code: 0, stdout: /^x\ny\n$/ })
})

t.test('a member reads a partition that was added after its start, once it is assigned', async (t) => {
  const { broker, faults, run } = await setUp(t)
  const fetching = faults.delay('Fetch', 1).hit()
  const result = run('consume a --group g --from-beginning --max-messages 2')
  await fetching
  faults.error('OffsetCommit', 'REBALANCE_IN_PROGRESS', { times: 1 })
  await run('topics alter a --partitions 2')
  await broker.produce(
    'a',
    [0, 1].map((partition) => ({ partition, value: String(partition) })),
  )
  t.match(await result, { code: 0, stdout: /^0\n1\n$/ })
})

t.test('a consumer does not carry its offsets over to a new cluster at the same address', async (t) => {
  const { broker, faults, run } = await setUp(t)
  const result = run('consume a')
  await faults.delay('Fetch', 1).hit()
  await broker.stop()
  await using next = await startBroker({ port: broker.port, topics: { a: 1 } })
  t.match(await result, { code: 1, stderr: `has been replaced by cluster ${next.clusterId}` })
})

t.test('a command suspects SASL only if a second connection is closed before its first response too', async (t) => {
  const { faults, run } = await setUp(t)
  faults.disconnect('Metadata', { times: 1 })
  t.match(await run('produce a', 'x'), { code: 0 })
  faults.disconnect('Metadata', { times: 2 })
  t.match(await run('produce a', 'x'), { code: 1, stderr: /If this listener uses SASL/ })
})
