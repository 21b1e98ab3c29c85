// These tests cover the features that our versions of Kafka's command-line tools add to the originals, and a few output
// formats. A separate suite in compat/comparisons/tools compares our tools with the originals.
import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import t from 'tap'
import { KAFKA_TOOL_NAMES } from '../../../src/entry/cli/kafka-tools/names.ts'
import { startBroker } from '../../../src/entry/library/start-broker.ts'
import { runCommand } from './command.ts'

const broker = await startBroker({ config: { 'offsets.topic.num.partitions': 1 } })
t.teardown(() => broker.stop())

const run = (line: string, input?: string) => runCommand(line.split(' '), input)
const connected = (line: string, input?: string) => run(`${line} --bootstrap-server ${broker.bootstrapServers}`, input)

/** Starts a server that imitates a broker that is not ready: it closes each connection. */
async function closingServer() {
  const server = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1')
  await once(server, 'listening')
  return { server, port: (server.address() as AddressInfo).port }
}

t.test('each tool prints its help text, even if it is called with the .sh suffix', async (t) => {
  for (const name of KAFKA_TOOL_NAMES) {
    const { stdout, stderr } = await run(`${name}.sh --help`)
    t.match(stdout + stderr, `Usage of ${name}:`)
  }
})

t.test(
  'kafka-topics --create creates a topic, and prints an error to standard output if the topic already exists',
  async (t) => {
    const create = 'kafka-topics --create --topic orders --partitions 2'
    t.same(await connected(create), { code: 0, stdout: 'Created topic orders.\n', stderr: '' })
    t.same(await connected(`${create} --if-not-exists`), { code: 0, stdout: '', stderr: '' })
    t.match(await connected(create), {
      code: 1,
      stdout: "Error while executing topic command : Topic 'orders' already exists.\n",
      stderr: 'TopicExistsException',
    })
    const listed = await run(
      `kafka-topics --list --topic o.* --bootstrap-server PLAINTEXT://${broker.bootstrapServers}`,
    )
    t.equal(listed.stdout, 'orders\n')
  },
)

t.test('the console producer and consumer accept the options of Kafka 2, and keep the order of records', async (t) => {
  await connected('kafka-topics --create --topic lines --partitions 3')
  await run(`kafka-console-producer --broker-list ${broker.bootstrapServers} --topic lines`, 'a\nb\nc\nd\n')
  t.same(await connected('kafka-console-consumer --whitelist lin.* --from-beginning --max-messages 4'), {
    code: 0,
    stdout: 'a\nb\nc\nd\n',
    stderr: 'Processed a total of 4 messages\n',
  })
})

t.test(
  'the console producer writes the records that precede a malformed line, and fails if the broker refuses a record',
  async (t) => {
    await connected('kafka-topics --create --topic compacted --config cleanup.policy=compact')
    const produce = 'kafka-console-producer --topic compacted'
    t.match(await connected(`${produce} --reader-property parse.key=true`, 'k\tv\nwrong\n'), {
      code: 1,
      stderr: "No key separator found on line number 2: 'wrong'",
    })
    t.match(await connected(produce, 'no key\n'), { code: 1, stderr: 'INVALID_RECORD' })
    t.equal((await connected('kafka-get-offsets --topic compacted')).stdout, 'compacted:0:1\n')
  },
)

t.test('a change that can damage an internal topic needs --allow-internal', async (t) => {
  t.match(await connected('kafka-topics --create --topic _schemas --config cleanup.policy=compact'), { code: 0 })
  await connected('kafka-topics --create --topic _spared')
  for (const line of [
    'kafka-topics --delete --topic _s.*',
    'kafka-topics --alter --topic _s.* --partitions 2',
    'kafka-configs --alter --topic _schemas --add-config cleanup.policy=delete',
    'kafka-console-producer --topic _schemas',
  ])
    t.match(await connected(line, 'x\n'), { code: 1, stderr: 'add --allow-internal' }, line)
  t.equal((await connected('kafka-get-offsets --topic _s.*')).stdout, '_schemas:0:0\n_spared:0:0\n')
  t.match(await connected('kafka-topics --delete --topic _s.* --allow-internal'), { code: 0 })
  t.equal((await connected('kafka-topics --list --topic _s.*')).stdout, '\n')
})

t.test('kafka-configs accepts --entity-* options or shorthands such as --user, but not both together', async (t) => {
  const alter = 'kafka-configs --alter --user alice --client shop --add-config producer_byte_rate=1024'
  t.match(await connected(alter), { code: 0 })
  const long = '--entity-type users --entity-name alice --entity-type clients --entity-name shop'
  t.equal(
    (await connected(`kafka-configs --describe ${long}`)).stdout,
    "Quota configs for user-principal 'alice', client-id 'shop' are producer_byte_rate=1024.0\n",
  )
  const stderr = '--entity-{type,name,default} should not be used in conjunction with specific entity flags'
  for (const option of ['--entity-type clients', '--entity-name shop', '--entity-default'])
    t.match(await connected(`kafka-configs --describe --user alice ${option}`), { code: 1, stderr }, option)
})

t.test('kafka-configs refuses invalid entity types and names, and says what is wrong', async (t) => {
  for (const [options, stderr] of [
    ['--entity-type users --entity-type users', 'Duplicate entity type(s) specified: users'],
    ['--entity-type queues', 'Invalid entity type queues'],
    ['--entity-name alice', 'At least one entity type must be specified'],
    ['--user alice --topic orders', "Only 'users' and 'clients' entity types may be specified together"],
    ['--entity-type users --entity-name alice --entity-name bob', 'More entity names specified than entity types'],
    ['--broker one', 'must be a valid integer broker id, but it is: one'],
  ] as const)
    t.match(await connected(`kafka-configs --describe ${options}`), { code: 1, stderr }, options)
})

t.test('an option of Kafka’s tools that odradek does not support is refused with an error that names it', async (t) => {
  for (const [line, stderr] of [
    ['kafka-topics --list --zookeeper zk:2181', /--zookeeper\. There is no ZooKeeper: give --bootstrap-server/],
    ['cub kafka-ready -z zk:2181 1 5', /There is no ZooKeeper/],
    ['kafka-console-producer --topic a --line-reader x.Y', /does not support --line-reader/],
    ['kafka-console-consumer --topic a --formatter x.Y', /does not support --formatter x\.Y/],
    ['kafka-storage version-mapping', /does not support the command version-mapping/],
    ['kafka-acls --list --constructor', /^constructor is not a recognized option/],
  ] as const)
    t.match(await (line.startsWith('kafka-storage') ? run : connected)(line), { code: 1, stdout: /^$/, stderr }, line)
})

t.test('a tool waits for a broker that is still starting', async (t) => {
  const { server, port } = await closingServer()
  const created = run(`kafka-topics --bootstrap-server 127.0.0.1:${port} --create --topic early`)
  await once(server, 'connection')
  await once(server.close(), 'close')
  const late = await startBroker({ port })
  t.teardown(() => late.stop())
  t.match(await created, { code: 0, stdout: 'Created topic early.\n', stderr: /^Waiting up to 60 s for a broker/ })
})

t.test(
  'the tools that are used as health checks exit with code 1 if the broker closes every connection without answering',
  async (t) => {
    const { server, port } = await closingServer()
    t.teardown(() => void server.close())
    for (const line of ['kafka-broker-api-versions', 'cub kafka-ready 1 0', 'kafka-consumer-groups --list --timeout 0'])
      t.match(
        await run(`${line} --bootstrap-server 127.0.0.1:${port}`),
        { code: 1, stderr: 'closed the connection' },
        line,
      )
  },
)

t.test(
  'the Confluent readiness check cub kafka-ready succeeds only if the expected number of brokers is up',
  async (t) => {
    t.match(await run(`cub kafka-ready -b ${broker.bootstrapServers} 1 5`), { code: 0 })
    t.match(await connected('cub kafka-ready 2 0'), { code: 1, stderr: 'Expected 2 brokers but found only 1.' })
  },
)

t.test('kafka-configs changes the level of a logger', async (t) => {
  const alter = 'kafka-configs --alter --entity-type broker-loggers --entity-name 1 --add-config'
  t.has(await connected(`${alter} odradek.replica=FATAL`), {
    stdout: 'Completed updating config for broker-logger 1.\n',
  })
  t.match((await connected('kafka-configs --describe --broker-logger 1')).stdout, '  odradek.replica=FATAL ')
  t.match(await connected(`${alter} nonsense=INFO`), { code: 1, stderr: 'nonsense' })
})

t.test('kafka-metadata-quorum describes the quorum, and refuses its other commands by name', async (t) => {
  t.match((await connected('kafka-metadata-quorum describe --status')).stdout, /^LeaderId: +1$/m)
  t.match((await connected('kafka-metadata-quorum describe --replication')).stdout, /^1\s.*Leader/m)
  t.match(await connected('kafka-metadata-quorum add-controller'), { code: 1, stderr: 'the command add-controller' })
})
