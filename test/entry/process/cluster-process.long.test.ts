import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { Wire } from '../../api/harness.ts'
import { PROGRAM, Program, ready, run } from '../../node/broker-process.ts'

const BROKER = 4
const METRICS_PORT = 21_194

t.test('start --brokers takes settings from a file and the environment', async (t) => {
  const dir = t.testdir()
  const file = join(dir, 'server.properties')
  // The last three settings are based on the single-node server.properties that comes with Apache Kafka.
  writeFileSync(
    file,
    [
      'default.replication.factor=1',
      'controller.quorum.bootstrap.servers=localhost:9093',
      'listeners=PLAINTEXT://:9092,CONTROLLER://:9093',
      'advertised.listeners=PLAINTEXT://localhost:0,CONTROLLER://localhost:9093',
    ].join('\n'),
  )
  const clusterId = '4L6g3nShT-eMCtK--X86sw'
  const env = {
    KAFKA_CLUSTER_ID: clusterId,
    KAFKA_CREATE_TOPICS: 'from-environment:2',
    KAFKA_LOG4J_ROOT_LOGLEVEL: 'DEBUG',
    KAFKA_ODRADEK_ADMIN_LISTENER: String(METRICS_PORT),
    KAFKA_ODRADEK_REBALANCE_ENABLE: 'false',
  }
  const args = ['start', '--brokers', '2', '--port', '0', '--config', file, '--data-dir', join(dir, 'data')]
  const program = new Program({ args, env })
  await ready(program)
  t.match(program.stdout, new RegExp(`cluster ${clusterId}$`, 'm'))
  t.match(program.stderr, / debug /)
  const urls = [METRICS_PORT, METRICS_PORT + 1].map((port) => `http://127.0.0.1:${port}/metrics`)
  t.ok(program.stdout.includes(`metrics: ${urls.join(', ')}\n`))

  const [, port] = /^bootstrap: localhost:(\d+),localhost:\d+$/m.exec(program.stdout)!
  const wire = await Wire.open(Number(port))
  const { brokers, topics } = await wire.send(API_KEY.METADATA, 9, { topics: null })
  t.equal(new Set(brokers.map((broker) => broker.port)).size, 2)
  t.match(topics, [{ name: 'from-environment', partitions: [{ replicaNodes: [Number] }, {}] }])
  t.equal(topics[0]!.partitions[0]!.replicaNodes.length, 1)
  const configurationKeys = ['odradek.rebalance.enable', 'default.replication.factor']
  const resources = [{ resourceType: BROKER, resourceName: '1', configurationKeys }]
  const { results } = await wire.send(API_KEY.DESCRIBE_CONFIGS, 4, { resources })
  const values = results[0]!.configs.map(({ name, value }) => [name, value])
  t.same(Object.fromEntries(values), { 'odradek.rebalance.enable': 'false', 'default.replication.factor': '1' })
  wire.close()
  program.signal('SIGTERM')
  t.equal((await program.exited).code, 0)
})

t.test('start --brokers fails if it would replace a configured SASL listener with a PLAINTEXT listener', async (t) => {
  const result = await run(['start', '--brokers', '2', '-c', 'listeners=SASL_PLAINTEXT://:9092'])
  t.equal(result.code, 1)
  t.match(result.stderr, /--brokers would replace listeners=SASL_PLAINTEXT:\/\/:9092 by a PLAINTEXT listener/)
})

t.test('start --controllers adds nodes that serve no clients, whatever the listeners of the file', async (t) => {
  const dir = t.testdir({ 'server.properties': 'advertised.listeners=PLAINTEXT://localhost:0' })
  const layout = ['--controllers', '1', '--data-dir', join(dir, 'data')]
  const args = ['start', ...layout, '--port', '0', '--config', join(dir, 'server.properties'), '--topic', 'orders']
  const program = new Program({ args })
  await ready(program)
  t.match(
    program.stdout,
    /nodes 1, 3000 .*\nbootstrap: localhost:\d+\ncontrollers: node 3000\n.*\nprofile: development/,
  )
  program.signal('SIGTERM')
  t.equal((await program.exited).code, 0)
  t.notMatch(program.stderr, / (warn|error) /)

  const refusal = async (...flags: string[]) => (await run(['start', '--port', '0', ...layout, ...flags])).stderr
  t.match(await refusal('--brokers', '3'), 'give --brokers 1 --controllers 1, or use another directory.')
  t.match(await refusal('--node-id', '2'), '--node-id cannot be combined with --controllers')
  const recover = ['storage', 'recover', '--data-dir', join(dir, 'data')]
  t.match((await run(recover)).stdout, 'Nothing was changed. Add --execute.')
  const { stdout } = await run([...recover, '--execute'])
  t.match(stdout, /^Nodes 1, 3000 of cluster .*Topics: 1,.*Let node 3000 lead.*Recovered/s)
  const wait = [process.execPath, PROGRAM, 'control', 'wait-for-partition', 'orders', '0', '--isr', '1']
  const waited = await run(['run', '--port', '0', '--controls', '0', ...layout, '--', ...wait])
  t.match(waited, { code: 0, stdout: '"leader": 1,' })
})
