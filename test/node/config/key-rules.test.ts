import t from 'tap'
import { startBroker } from '../../../src/entry/library/start-broker.ts'
import { resolveConfig } from '../../../src/node/config/config.ts'
import { machineNodes } from '../../../src/node/config/machine-nodes.ts'
import { setUp } from '../../../src/node/config/options.ts'
import { runCommand } from '../../entry/cli/command.ts'

const brokenRules = (flags: Record<string, string>) =>
  resolveConfig({ flags }).warnings.filter((warning) => warning.includes('Apache Kafka would not start'))

t.test('the defaults of both profiles break no rule', async (t) => {
  for (const profile of ['development', 'production']) t.same(brokenRules({ 'odradek.profile': profile }), [])
})

const TWO_LISTENERS = { listeners: 'A://:1,B://:2', 'listener.security.protocol.map': 'A:PLAINTEXT,B:PLAINTEXT,C:SSL' }
const WITH_QUORUM = { listeners: 'PLAINTEXT://:1,C://:2', 'controller.listener.names': 'C' }
const CONTROLLER = { ...WITH_QUORUM, listeners: 'C://:2', 'process.roles': 'controller' }
const MAP = 'listener.security.protocol.map'
const sessions = (kind: string) => ({
  [`group.${kind}.min.session.timeout.ms`]: '1',
  [`group.${kind}.heartbeat.interval.ms`]: '5000',
})

// The key, a value that breaks a rule, the nearest one that does not, and the other settings.
type Case = [string, string, string, Record<string, string>?]
const REFUSED: Case[] = [
  ['group.streams.num.standby.replicas', '3', '2'],
  ['group.share.max.share.sessions', '199', '200'],
  ['group.consumer.session.timeout.ms', '5000', '5001', sessions('consumer')],
  ['group.share.session.timeout.ms', '5000', '5001', sessions('share')],
  ['group.streams.session.timeout.ms', '5000', '5001', sessions('streams')],
  ['replica.socket.timeout.ms', '499', '500'],
  ['replica.lag.time.max.ms', '499', '500'],
  ['log.cleaner.max.compaction.lag.ms', '9', '10', { 'log.cleaner.min.compaction.lag.ms': '10' }],
  ['connections.max.idle.ms', '100', '101'],
  ['connections.max.idle.ms', '1', '-1'],
  ['log.local.retention.ms', '11', '10', { 'log.retention.ms': '10', 'remote.log.storage.system.enable': 'true' }],
  ['log.local.retention.bytes', '-1', '9', { 'log.retention.bytes': '9', 'remote.log.storage.system.enable': 'true' }],
]
const WARNED: Case[] = [
  ['queued.max.request.bytes', '104857599', '104857600'],
  ['log.cleaner.dedupe.buffer.size', '2097152', '2097154', { 'log.cleaner.threads': '2' }],
  ['cordoned.log.dirs', '/c', '/b', { 'log.dirs': '/a,/b' }],
  ['cordoned.log.dirs', '*,/b', '*', { 'log.dirs': '/a,/b' }],
  ['broker.id', '2', '3', { 'node.id': '3' }],
  [
    'advertised.listeners',
    'A://h:1',
    'B://h:2',
    { ...WITH_QUORUM, ...TWO_LISTENERS, 'inter.broker.listener.name': 'B' },
  ],
  ['controller.listener.names', 'C,D', 'C', WITH_QUORUM],
  ['security.inter.broker.protocol', 'SSL', 'PLAINTEXT'],
  ['listeners', 'A://:1', 'PLAINTEXT://:1', { ...WITH_QUORUM, [MAP]: 'A:PLAINTEXT,C:PLAINTEXT,PLAINTEXT:PLAINTEXT' }],
  ['advertised.listeners', 'C://h:2', 'PLAINTEXT://h:1', WITH_QUORUM],
  ['inter.broker.listener.name', 'C', 'SSL', CONTROLLER],
  ['inter.broker.listener.name', 'A', 'SSL', CONTROLLER],
  [MAP, 'PLAINTEXT:PLAINTEXT', 'PLAINTEXT:PLAINTEXT,c:SSL', WITH_QUORUM],
  ['controller.listener.names', 'C', 'SSL', { listeners: 'PLAINTEXT://:1,SASL_SSL://:2' }],
  ['group.streams.num.warmup.replicas', '21', '20'],
  ['group.streams.max.warmup.replicas', '1', '2'],
]

t.test('keys that cannot both have their effect are refused by name', async (t) => {
  for (const [key, broken, kept, others] of REFUSED) {
    t.throws(() => resolveConfig({ flags: { ...others, [key]: broken } }), new RegExp(RegExp.escape(key)))
    t.same(brokenRules({ ...others, [key]: kept }), [], `${key}=${kept}`)
  }
})

t.test('a stored dynamic value that contradicts the file lets the node start', async (t) => {
  const dataDir = t.testdir()
  const configs = async ({ bootstrapServers }: { bootstrapServers: string }, line: string) =>
    (await runCommand(['configs', ...line.split(' '), '-b', bootstrapServers])).stdout
  const first = await startBroker({ dataDir, logLevel: 'error' })
  await configs(first, 'alter broker 1 --add-config log.cleaner.min.compaction.lag.ms=20')
  await first.stop()
  await using second = await startBroker({
    dataDir,
    logLevel: 'error',
    config: { 'log.cleaner.max.compaction.lag.ms': 10 },
  })
  t.match(await configs(second, 'describe broker 1'), /log.cleaner.min.compaction.lag.ms\W+20/)
})

t.test('a broken rule that does no harm here is a warning that names the key', async (t) => {
  for (const [key, broken, kept, others] of WARNED) {
    const warnings = brokenRules({ ...others, [key]: broken })
    t.ok(warnings.length === 1 && warnings[0]!.includes(key), `${key}=${broken}: ${warnings}`)
    t.same(brokenRules({ ...others, [key]: kept }), [], `${key}=${kept}`)
  }
  const both = { 'inter.broker.listener.name': 'PLAINTEXT', 'security.inter.broker.protocol': 'PLAINTEXT' }
  t.match(brokenRules(both), [/^only one of inter.broker.listener.name and/])
})

t.test('the further nodes of --processes break no rule that the first one keeps', async (t) => {
  const file = {
    'broker.id': '1',
    'process.roles': 'broker,controller',
    'log.dirs': t.testdir(),
    listeners: 'PLAINTEXT://:9092,CONTROLLER://:9093',
    'controller.listener.names': 'CONTROLLER',
    'controller.quorum.voters': '1@localhost:9093',
  }
  const { first, others } = machineNodes({ file }, 2)
  t.same([first.config.warnings, setUp(others[0]!).config.warnings], [[], []])
})

t.test('a node that runs alone needs no listener for other brokers', async (t) => {
  for (const flags of [TWO_LISTENERS, { listeners: 'SSL://:1' }]) t.same(brokenRules(flags), [])
})
