import t, { type Test } from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { STANDARD_AUTHORIZER } from '../api/authorization.ts'
import { CLIENT_PORT, type ClusterSpec, CONTROLLER_PORT, type ScenarioCluster, scenario } from './cluster.ts'

const OFF = { 'odradek.refer.clients.enable': 'false' }
const OUTER_PORT = 9094

/** Broker 1 has led `t`, and has lost its controller. */
async function replaced(t: Test, spec: ClusterSpec = {}, before = async (_: ScenarioCluster) => {}) {
  const c = await scenario(t, { controllers: 1, ...spec })
  await before(c)
  await c.metadataApplied()
  c.cut(1, [101])
  await c.until(() => c.partition().leader === 2, 'another leader')
  await c.run(2500)
  return c
}

const connect = (c: ScenarioCluster, id: number) =>
  c.outcome(c.world.network.host('probe').connect({ host: `n${id}`, port: CLIENT_PORT }, { timeoutMs: 1000 }))

t.test("a replaced broker passes on the answers of another, with the addresses of the client's listener", async (t) => {
  const c = await replaced(t, {
    config: {
      'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,OUTER:PLAINTEXT,CONTROLLER:PLAINTEXT',
      'offsets.topic.replication.factor': '2',
      'auto.create.topics.enable': 'true',
    },
    nodeConfig: (id) => ({
      listeners:
        id === 101
          ? `CONTROLLER://n101:${CONTROLLER_PORT}`
          : `PLAINTEXT://n${id}:${CLIENT_PORT},OUTER://n${id}:${OUTER_PORT}`,
    }),
  })
  const port = OUTER_PORT
  for (const version of [0, 1, 8, 13]) {
    const { brokers, topics } = await c.ask(1, API_KEY.METADATA, { topics: version ? null : [] }, { port, version })
    t.same(
      [brokers.map((one) => `${one.host}:${one.port}`), topics[0]!.partitions[0]!.leaderId],
      [['n2:9094', 'n3:9094'], 2],
    )
  }
  const { topics } = await c.ask(1, API_KEY.METADATA, { topics: [{ name: null, topicId: c.topic().id }] })
  t.equal(topics[0]!.name, 't')
  const found = await c.ask(1, API_KEY.FIND_COORDINATOR, { key: 'g' }, { port, version: 1 })
  t.match(found, { errorCode: ErrorCode.NONE, host: /n[23]/, port })
  const { brokers } = await c.ask(1, API_KEY.DESCRIBE_CLUSTER, { includeClusterAuthorizedOperations: false }, { port })
  t.same(brokers.map(({ brokerId }) => brokerId).sort(), [2, 3])
  const init = (transactionalId: string | null) =>
    c.ask(1, API_KEY.INIT_PRODUCER_ID, { transactionalId, transactionTimeoutMs: 1000 })
  t.same([(await init(null)).errorCode, (await init('x')).errorCode], [ErrorCode.NONE, ErrorCode.NOT_COORDINATOR])
  await t.rejects(c.createTopic('forwarded'), { code: 'ECLOSED' })
})

const GUARDED: Record<string, ClusterSpec> = {
  'an authorizer': {
    config: { 'authorizer.class.name': STANDARD_AUTHORIZER, 'allow.everyone.if.no.acl.found': 'true' },
  },
  'a listener with logins': {
    config: {
      'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,OUTER:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT',
      'sasl.enabled.mechanisms': 'SCRAM-SHA-256',
    },
    nodeConfig: (id) => (id === 101 ? {} : { listeners: `PLAINTEXT://n${id}:${CLIENT_PORT},OUTER://n${id}:0` }),
  },
}

for (const [guard, spec] of Object.entries(GUARDED))
  t.test(`a replaced broker with ${guard} takes no connection until it has caught up`, async (t) => {
    const c = await replaced(t, spec, async (c) => void (await c.describePartition(1)))
    const { server } = c.components(1).broker!
    t.equal(server.connections.size, 0, 'it has closed those from before')
    await t.rejects(connect(c, 1), { code: 'ECONNREFUSED' })
    const port = server.advertised('OUTER')?.port
    if (port) await t.rejects(c.ask(1, API_KEY.API_VERSIONS, {}, { port, version: 0 }), { code: 'ECLOSED' })
    c.heal()
    await c.allInSync()
    t.equal((await c.describePartition(1))!.leaderEpoch, c.partition().leaderEpoch)
  })

t.test('a replaced broker passes no health check', async (t) => {
  const c = await replaced(t)
  const ask = (client: string) =>
    c.outcome(
      c.workload
        .client(client)
        .request({ host: 'n1', port: CLIENT_PORT }, API_KEY.METADATA, { topics: [] }, { timeoutMs: 5000 }),
    )
  await t.resolves(ask('shop'))
  await t.rejects(ask('odradek-doctor'), { code: 'ECLOSED' })
})

t.test('a replaced broker closes its port while no other broker answers', async (t) => {
  const c = await replaced(t)
  c.cut(1, [2, 3])
  await t.rejects(c.describePartition(1), { name: /Error/ })
  await t.rejects(connect(c, 1), { code: 'ECONNREFUSED' })
  c.heal()
  await c.allInSync()
  await c.run(6000)
  t.equal((await c.describePartition(1))!.leaderEpoch, c.partition().leaderEpoch)
})

t.test('a broker that waits for the quorum at its start refuses connections', async (t) => {
  const c = await scenario(t, { controllers: 1 })
  await c.stop(1)
  c.cut(1, [101])
  c.node(1).boot()
  await c.run(3000)
  await t.rejects(connect(c, 1), { code: 'ECONNREFUSED' })
  c.heal()
  await c.allInSync()
  t.ok(await c.describePartition(1))
})

const accepts = (c: ScenarioCluster, id: number) =>
  connect(c, id).then(
    (socket) => socket.destroy() === undefined,
    () => false,
  )

async function firstVoterAlone(t: Test, forMs = 18_000, config = {}) {
  const c = await scenario(t, { config })
  for (const id of [1, 2, 3]) c.node(id).kill('written')
  c.node(1).boot()
  await c.run(forMs)
  return c
}

t.test('a client is served as soon as the port of a voter opens, if the other voters were only late', async (t) => {
  const c = await firstVoterAlone(t, 12_000)
  t.notOk(await accepts(c, 1))
  for (const id of [2, 3]) c.node(id).boot()
  for (let tries = 0; tries < 200 && !(await accepts(c, 1)); tries++) await c.run(100)
  t.ok(await c.describePartition(1))
})

t.test('odradek.port.check.delay.ms opens the port of a lone voter sooner, or never', async (t) => {
  t.ok(await accepts(await firstVoterAlone(t, 4000, { 'odradek.port.check.delay.ms': '2000' }), 1))
  t.notOk(await accepts(await firstVoterAlone(t, 40_000, { 'odradek.port.check.delay.ms': '-1' }), 1))
})

t.test('voters that start in order, each after a check of the port before, form a cluster', async (t) => {
  const c = await firstVoterAlone(t)
  for (const id of [1, 2]) {
    t.ok(await accepts(c, id))
    c.node(id + 1).boot()
    await c.run(20_000)
  }
  await c.allInSync()
  t.ok(await c.describePartition(1))
})

t.test('a voter that lacks the others refuses the retries of a client, and still passes checks', async (t) => {
  const c = await firstVoterAlone(t)
  const checks: boolean[] = []
  for (let count = 0; count < 40; count++) {
    await c.describePartition(1).catch(() => {})
    checks.push(await accepts(c, 1))
    await c.run(500)
  }
  t.same(checks.slice(0, 3), [false, false, false])
  t.ok(checks.filter(Boolean).length >= 15)
})

t.test('a starting voter that is cut off from running voters refuses connections', async (t) => {
  const c = await scenario(t)
  await c.stop(1)
  c.cut(1, [2, 3])
  c.node(1).boot()
  await c.run(20_000)
  t.notOk(await accepts(c, 1))
})

t.test(
  'a full broker tells each new client where the leaders are, and its other requests wait for a place',
  async (t) => {
    const c = await scenario(t, { controllers: 1, config: { 'socket.listen.backlog.size': '4' } })
    const { server } = c.components(1).broker!
    const limit = (count: number) => c.configure(4, '1', { 'max.connections': `${count}` })
    await limit(1)
    await c.metadataApplied()
    const before = server.connections.size
    const address = { host: 'n1', port: CLIENT_PORT }
    const ask = (client: string, key: 3 | 16) =>
      c.workload.client(client).request(address, key, { topics: null }, { timeoutMs: 60_000 })
    for (let count = 0; count < 10; count++)
      t.match(await c.outcome(ask(`c${count}`, API_KEY.METADATA)), { brokers: { length: 3 } })
    await c.run(100)
    t.equal(server.connections.size, before + 4)
    let isAnswered = false
    const waiting = ask('last', API_KEY.LIST_GROUPS).then(() => {
      isAnswered = true
    })
    await c.run(3000)
    t.notOk(isAnswered)
    await limit(100)
    await c.outcome(waiting)
  },
)

t.test('with odradek.refer.clients.enable=false, a replaced broker serves what it knows', async (t) => {
  const c = await replaced(t, { config: OFF })
  t.equal((await c.describePartition(1))!.leaderId, 1)
})

for (const isEarly of [true, false])
  t.test(`odradek.quorum.early.election.enable=${isEarly} decides when a killed controller is replaced`, async (t) => {
    const c = await scenario(t, { config: { 'odradek.quorum.early.election.enable': `${isEarly}` } })
    c.active.kill('written')
    t.equal((await c.until(() => c.hasController, 'an election')) < 1400, isEarly)
  })
