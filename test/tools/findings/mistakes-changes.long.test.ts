import t from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { clusterIdByConfig } from '../../../src/node/config/cluster-id.ts'
import { resolveConfig } from '../../../src/node/config/config.ts'
import { setFeatureLevel } from '../../../src/tools/client/features.ts'
import { removeVoter } from '../../../src/tools/client/quorum-info.ts'
import { setPassword } from '../../../src/tools/client/scram-users.ts'
import { examine } from '../../../src/tools/findings/examine.ts'
import { type Finding, paragraphOf } from '../../../src/tools/findings/finding.ts'
import { aclOf, onTopic, STANDARD_AUTHORIZER } from '../../api/authorization.ts'
import { type Config, type ScenarioCluster, scenario } from '../../scenarios/cluster.ts'
import { okToStop, withClientOf } from './simulated.ts'

const VOTERS = 'controller.quorum.voters'
const THREE = { [VOTERS]: '1@n1:9093,2@n2:9093,3@n3:9093' }
const SERVERS = { [VOTERS]: '', 'controller.quorum.bootstrap.servers': 'n1:9093,n2:9093,n3:9093' }
const CLEAN = { findings: [], notes: [] }

async function doctor(c: ScenarioCluster, onlyCluster = false): Promise<{ findings: string[]; notes: string[] }> {
  const { findings, notes = [] } = await withClientOf(c, (client) => examine(client, { isThorough: true, onlyCluster }))
  const text = (one: Finding) => `[${one.kind}] ${paragraphOf(one)}`
  return { findings: findings.map(text), notes: notes.map(text) }
}

/** Returns a function that waits for a line that any node logs from now on. */
function watchLogs(c: ScenarioCluster): (pattern: RegExp) => Promise<number> {
  const lines: string[] = []
  c.world.onNodeLog = (_, message, fields) => lines.push(`${message} ${(fields as { advice?: string })?.advice}`)
  return (pattern) => c.until(() => lines.some((line) => pattern.test(line)), `a line with ${pattern}`)
}

function edit(c: ScenarioCluster, id: number, flags: Config): void {
  c.node(id).flags = { ...c.node(id).flags, ...flags }
}

async function restart(c: ScenarioCluster, id: number, flags: Config): Promise<void> {
  await c.stop(id)
  edit(c, id, flags)
  await c.boot(id)
  await c.allInSync()
}

const listenersOf = (id: number, port = 9093) => `PLAINTEXT://n${id}:9092,CONTROLLER://n${id}:${port}`

async function addTwo(c: ScenarioCluster, flags: (id: number) => Config): Promise<void> {
  for (const id of [2, 3]) {
    c.addNode(id)
    edit(c, id, flags(id))
    await c.boot(id)
  }
}
const asVoter = (id: number) => ({ ...THREE, 'process.roles': 'broker,controller', listeners: listenersOf(id) })

t.test('voters in the file that the metadata log overrules are named', async (t) => {
  const c = await scenario(t, { brokers: 1, dynamic: true, topics: {} })
  const logged = watchLogs(c)
  await restart(c, 1, THREE)
  await logged(/controller.quorum.voters has no effect/)
  await addTwo(c, asVoter)
  t.match(await doctor(c), { findings: [/controller-not-voting.*do not vote: 2, 3.*add-controller/], notes: [] })
  t.match(await okToStop(c, 1), { ok: false, quorum: { voters: [1] } })
})

t.test(
  'the first controller that loses its static voters too early is named, and the right order is not',
  async (t) => {
    const c = await scenario(t)
    const logged = watchLogs(c)
    await restart(c, 1, SERVERS)
    await logged(/Controller 1 does not vote.*kraft.version=1/)
    t.match(await doctor(c), { findings: [/controller-not-voting.*features set kraft.version=1 -b/] })
    t.match(await okToStop(c, 2), { ok: false, quorum: { remaining: [3] } })
    await restart(c, 1, THREE)
    await c.run(3000)
    await withClientOf(c, (client) => setFeatureLevel(client, 'kraft.version', 1))
    t.same(await doctor(c), CLEAN)
    await restart(c, 1, SERVERS)
    t.same(await doctor(c), CLEAN)
  },
)

t.test('a voter whose disk was replaced is a finding, and a standby controller only a note', async (t) => {
  const c = await scenario(t, { dynamic: true, controllers: 3 })
  const directoryId = c.node(103).directoryId!
  await c.stop(103)
  c.node(103).replaceDisk()
  await c.boot(103)
  await c.allInSync()
  t.match(await doctor(c), { findings: [/controller-not-voting.*quorum remove-controller 103/] })
  t.match(await okToStop(c, 101), { ok: false })
  await withClientOf(c, (client) => removeVoter(client, { id: 103, directoryId }))
  await c.run(1000)
  t.match(await doctor(c), { findings: [], notes: [/Controller 103 is registered, but is not a voter/] })
})

t.test('a cluster that has grown with the safety of one node is named', async (t) => {
  const c = await scenario(t, { brokers: 1, statesFactors: false, config: { 'min.insync.replicas': '1' }, topics: {} })
  const logged = watchLogs(c)
  await c.ask(1, API_KEY.FIND_COORDINATOR, { coordinatorKeys: ['g'] })
  t.same(await doctor(c), CLEAN)
  await addTwo(c, () => ({}))
  t.match(await doctor(c), { findings: [], notes: [/too-few-replicas/] })
  await c.createTopic('t', { replicationFactor: 3 })
  await restart(c, 2, { 'min.insync.replicas': '2' })
  await logged(/has min.insync.replicas=2, but the cluster stores min.insync.replicas=1/)
  await logged(/__consumer_offsets has 1 replica/)
  t.match((await doctor(c)).findings, [
    /topics alter __consumer_offsets --replication-factor 3/,
    /configs alter broker --add-config min.insync.replicas=2/,
  ])
})

for (const profile of ['production', 'development'])
  t.test(`topics from before the cluster has grown are named only in production: ${profile}`, async (t) => {
    const c = await scenario(t, { brokers: 1, config: { 'odradek.profile': profile }, topics: {} })
    for (const name of ['old', 'older']) await c.createTopic(name, { replicationFactor: 1 })
    await addTwo(c, () => ({}))
    t.same((await doctor(c)).findings, [], 'one replica is what the settings ask for')
    await restart(c, 2, { 'default.replication.factor': '3' })
    await c.createTopic('new', { replicationFactor: 3 })
    const finding = /topics old, older have 1 replica.*topics alter old older --replication-factor 3/
    t.match((await doctor(c)).findings, profile === 'production' ? [finding] : [])
  })

t.test('any other overruled setting is a note', async (t) => {
  const c = await scenario(t, {
    brokers: 1,
    config: { 'log.retention.hours': '1', 'message.max.bytes': '5000' },
    topics: {},
  })
  await c.ask(1, API_KEY.FIND_COORDINATOR, { coordinatorKeys: ['g'] })
  await c.configure(4, '', { 'message.max.bytes': '5000', 'log.retention.bytes': '9000000' })
  t.same(await doctor(c), CLEAN)
  await c.configure(4, '1', { 'log.retention.ms': '9000000' })
  await restart(c, 1, { 'offsets.topic.num.partitions': '7' })
  t.match(await doctor(c), {
    findings: [],
    notes: [
      /log.retention.hours=1.*alter broker 1 --delete-config log.retention.ms/,
      /set offsets.topic.num.partitions=1/,
    ],
  })
})

t.test('a node that has derived another cluster id says so, with the remedy', async (t) => {
  const c = await scenario(t, { isChecked: false })
  const logged = watchLogs(c)
  const clusterId = clusterIdByConfig(resolveConfig({ flags: THREE }).values)!
  c.addNode(4, { clusterId }).boot()
  await t.resolves(logged(new RegExp(`${clusterId}, which it has derived.*storage format --cluster-id`)))
})

t.test('more static voters are named before and after the restart that ends the quorum', async (t) => {
  const c = await scenario(t, { brokers: 1, topics: { t: {} }, isChecked: false })
  const logged = watchLogs(c)
  await c.stop(1)
  edit(c, 1, THREE)
  c.node(1).boot()
  await logged(/controller.quorum.voters had only 1 before.*put the former value back/)
  c.node(1).kill('written')
  edit(c, 1, { [VOTERS]: '1@n1:9093' })
  await c.boot(1)
  await addTwo(c, asVoter)
  t.match((await doctor(c)).findings, [/Controller 2 does not vote.*dynamic first/, /Controller 3 does not vote/])
})

t.test('a voter that advertises a wrong port is named before the leader stops', async (t) => {
  const c = await scenario(t, { dynamic: true })
  const id = c.voters.find((voter) => voter !== c.active.id)!
  await restart(c, id, { 'advertised.listeners': listenersOf(id, 9999) })
  await c.run(3000)
  t.match(await doctor(c), { findings: [/voter-unreachable.*:9999.*advertised.listeners/] })
  t.match(await okToStop(c, c.active.id), { ok: false })
  t.match(await okToStop(c, id), { ok: true })
})

t.test('a voter that has just got a new port, or has just died, is not called unreachable', async (t) => {
  const c = await scenario(t, { dynamic: true, controllers: 3 })
  const id = c.voters.find((voter) => voter !== c.active.id)!
  await restart(c, id, { listeners: `CONTROLLER://n${id}:9999` })
  t.same(await doctor(c), CLEAN)
  c.node(id).kill('written')
  t.same(await doctor(c), CLEAN)
})

t.test('voters that have all got new ports at once say how to get their quorum back', async (t) => {
  const c = await scenario(t, { dynamic: true })
  const logged = watchLogs(c)
  const restartAll = (port: number) => {
    for (const node of c.world.nodes) {
      node.kill('written')
      edit(c, node.id, { listeners: listenersOf(node.id, port) })
      node.boot()
    }
  }
  restartAll(9999)
  await logged(/look for this controller at n1:9093.*go back to the old addresses.*storage recover/)
  restartAll(9093)
  await t.resolves(c.allInSync())
})

t.test('SCRAM between controllers is named at the first node that gets it', async (t) => {
  const login = 'org.apache.kafka.common.security.scram.ScramLoginModule required username="node" password="secret";'
  const config = {
    'controller.listener.names': 'CONTROLLER,LOGIN',
    'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,LOGIN:SASL_PLAINTEXT',
    'sasl.enabled.mechanisms': 'SCRAM-SHA-256',
    'sasl.mechanism.controller.protocol': 'SCRAM-SHA-256',
    'listener.name.login.scram-sha-256.sasl.jaas.config': login,
  }
  const c = await scenario(t, { config, nodeConfig: (id) => ({ listeners: `${listenersOf(id)},LOGIN://n${id}:9095` }) })
  const logged = watchLogs(c)
  await withClientOf(c, (client) => setPassword(client, 'node', 'secret', 'SCRAM-SHA-256', 4096))
  t.same(await doctor(c), CLEAN)
  await restart(c, 1, {
    'controller.listener.names': 'LOGIN,CONTROLLER',
    [VOTERS]: THREE[VOTERS].replaceAll('9093', '9095'),
  })
  await logged(/may not start again after a full stop/)
  t.match(await doctor(c), { findings: [/controller-login.*Use PLAIN/] })
})

t.test('a voter whose metadata directory has changed says where its log lay, and starts', async (t) => {
  const c = await scenario(t, { config: { 'log.dirs': '/data,/new' }, isChecked: false })
  const logged = watchLogs(c)
  await restart(c, 1, { 'metadata.log.dir': '/new' })
  await logged(/the one in \S*data is not used/)
  t.match(await doctor(c), { findings: [/lay in \S*data before metadata.log.dir/], notes: [/Set metadata.log.dir=/] })
})

t.test('a node that ignores the ACLs is named, and a roll of the authorizer causes no finding', async (t) => {
  const c = await scenario(t, { brokers: 3, topics: {} })
  const guarded = { 'authorizer.class.name': STANDARD_AUTHORIZER, 'super.users': 'User:ANONYMOUS' }
  for (const id of [1, 2, 3]) {
    await restart(c, id, guarded)
    t.same(await doctor(c), CLEAN)
  }
  const creations = [aclOf(onTopic('READ', 'orders'), 'User:shop')]
  await withClientOf(c, (client) => client.send(API_KEY.CREATE_ACLS, { creations }))
  await restart(c, 1, { 'super.users': 'User:admin;User:ANONYMOUS', 'allow.everyone.if.no.acl.found': 'true' })
  t.match(await doctor(c), {
    findings: [],
    notes: [
      /differ in allow.everyone.*true on node 1\./,
      /differ in super.users.*It is User:ANONYMOUS on nodes 2, 3\./,
    ],
  })
  const logged = watchLogs(c)
  await restart(c, 1, { 'authorizer.class.name': '' })
  await logged(/this node has no authorizer.class.name/)
  for (const onlyCluster of [false, true])
    t.match(await doctor(c, onlyCluster), { findings: [/authorizer-differs.*is missing on node 1\./], notes: [] })
  for (const id of [2, 3]) await restart(c, id, { 'authorizer.class.name': '' })
  t.match(await doctor(c), { findings: [], notes: [/no node has authorizer.class.name/] })
})
