import t from 'tap'
import { API_KEY, type ApiKey, type ApiOf } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { SUPPORTED_FEATURES } from '../../src/metadata/features.ts'
import { scramKey } from '../../src/metadata/security-delta.ts'
import { encodePrincipal, userPrincipal } from '../../src/security/principal.ts'
import { saslClient } from '../../src/security/sasl-client.ts'
import { saltedPassword } from '../../src/security/scram.ts'
import { SeededRandom } from '../../src/testing/seeded-random.ts'
import { aclOf, onCluster, onTopic, STANDARD_AUTHORIZER } from '../api/authorization.ts'
import { saslCluster } from '../security/sasl-cluster.ts'
import { CONTROLLER_PORT, type ScenarioCluster, scenario } from './cluster.ts'
import { register, registration } from './registrations.ts'

const TOPIC = 2
const BROKER = 4
const METADATA_VERSION = 'metadata.version'
const GROUP_VERSION = 'group.version'
const UPGRADE = 1
const SAFE_DOWNGRADE = 2
const SCRAM_SHA_256 = 1

// Scenario F37 in test/scenarios/README.md: producer ids across failovers.
t.test('producer ids are unique across restarts of controllers and brokers', async (t) => {
  const c = await scenario(t)
  const ids: number[] = []
  const initialise = async (via: number) => {
    const body = { transactionalId: null, transactionTimeoutMs: 60_000 }
    const { errorCode, producerId } = await c.ask(via, API_KEY.INIT_PRODUCER_ID, body)
    t.equal(errorCode, ErrorCode.NONE)
    ids.push(Number(producerId))
  }
  for (const id of [1, 2, 3, 1, 2, 3]) await initialise(id)
  const first = c.active
  first.kill('written')
  const left = [1, 2, 3].filter((id) => id !== first.id)
  await c.waitForController()
  for (const id of left) await initialise(id)
  await c.boot(first.id)
  await initialise(first.id)
  for (const id of [1, 2, 3]) {
    c.node(id).kill('synced')
    await c.run(500)
    await c.boot(id)
    await c.allInSync()
    await initialise(id)
  }
  t.equal(new Set(ids).size, ids.length, ids.join(' '))
})

// Scenario F38 in test/scenarios/README.md: forwarding to the controller.
t.test('brokers forward requests to the active controller, also during a failover', async (t) => {
  const c = await scenario(t, { controllers: 3 })
  t.equal(await c.createTopic('through-b1', { replicationFactor: 3 }, 1), ErrorCode.NONE)
  const user = { name: 'alice', mechanism: SCRAM_SHA_256, iterations: 4096, salt: Buffer.alloc(16, 1) }
  const upsertions = [{ ...user, saltedPassword: Buffer.alloc(32, 2) }]
  const made = await c.ask(2, API_KEY.ALTER_USER_SCRAM_CREDENTIALS, { deletions: [], upsertions })
  t.match(made.results, [{ user: 'alice', errorCode: ErrorCode.NONE }])
  await c.metadataApplied()
  const described = await c.ask(3, API_KEY.DESCRIBE_USER_SCRAM_CREDENTIALS, { users: [{ name: 'alice' }] })
  t.match(described.results, [{ user: 'alice', credentialInfos: [{ mechanism: SCRAM_SHA_256, iterations: 4096 }] }])
  const startMs = c.world.time.monotonicMs()
  c.active.kill('written')
  t.equal(await c.createTopic('during-failover', { replicationFactor: 3 }, 1), ErrorCode.NONE)
  t.ok(c.world.time.monotonicMs() - startMs < 60_000)
  t.ok(c.image.topics.byName.has('during-failover'))
})

const SASL = saslCluster('PLAIN,SCRAM-SHA-256', 'admin')

// Scenario F38 in test/scenarios/README.md: forwarding to the controller.
t.test(
  'brokers forward the requests of SASL users, and a newly created SCRAM user can log in and send requests',
  async (t) => {
    const random = new SeededRandom(1)
    const login = (mechanism: string, user: string, password: string) =>
      saslClient({ mechanism, user, password }, random)
    const admin = login('PLAIN', 'admin', 'admin-secret')
    const c = await scenario(t, { controllers: 3, config: SASL, login: admin })
    const salt = Buffer.from('a salt of sixteen')
    const salted = saltedPassword('SCRAM-SHA-256', 'wonderland', salt, 4096)
    const user = { name: 'alice', mechanism: SCRAM_SHA_256, iterations: 4096, salt, saltedPassword: salted }
    const made = await c.ask(1, API_KEY.ALTER_USER_SCRAM_CREDENTIALS, { deletions: [], upsertions: [user] })
    t.match(made.results, [{ user: 'alice', errorCode: ErrorCode.NONE }])
    await c.metadataApplied()
    c.client.authenticate(login('SCRAM-SHA-256', 'alice', 'wonderland'))
    t.equal(await c.createTopic('of-alice', { replicationFactor: 3 }, 1), ErrorCode.NONE)
    await c.allInSync()
    const produced = await c.outcome(c.produce(c.partition('of-alice').leader, ['one'], { topic: 'of-alice' }))
    t.equal(produced.errorCode, ErrorCode.NONE)
    c.active.kill('written')
    t.equal(await c.createTopic('during-failover', { replicationFactor: 3 }, 1), ErrorCode.NONE)
    c.client.authenticate(login('SCRAM-SHA-256', 'alice', 'looking-glass'))
    await t.rejects(c.ask(1, API_KEY.METADATA, { topics: [] }), { code: 'EAUTH', message: /cannot authenticate to/ })
    c.client.authenticate(admin)
    const gone = { deletions: [{ name: 'alice', mechanism: SCRAM_SHA_256 }], upsertions: [] }
    t.match((await c.ask(2, API_KEY.ALTER_USER_SCRAM_CREDENTIALS, gone)).results, [{ errorCode: ErrorCode.NONE }])
    await c.metadataApplied()
    c.client.authenticate(login('SCRAM-SHA-256', 'alice', 'wonderland'))
    await t.rejects(c.ask(3, API_KEY.METADATA, { topics: [] }), { code: 'EAUTH' })
  },
)

const SCRAM = 'SCRAM-SHA-256'
const { NONE, TOPIC_AUTHORIZATION_FAILED, CLUSTER_AUTHORIZATION_FAILED } = ErrorCode

const upsertion = (name: string) => {
  const salt = Buffer.from('a salt of sixteen')
  const salted = saltedPassword(SCRAM, `${name}-secret`, salt, 4096)
  return { name, mechanism: SCRAM_SHA_256, iterations: 4096, salt, saltedPassword: salted }
}

/** Creates a client of broker 1 that connects from `address` and logs in as `user` with SASL. */
function clientAt(c: ScenarioCluster, address: string, mechanism: string, user: string) {
  const client = c.workload.client(address)
  client.authenticate(saslClient({ mechanism, user, password: `${user}-secret` }, new SeededRandom(1)))
  const ask = <Key extends ApiKey>(key: Key, body: ApiOf<Key>['request']['Input'], at = { host: 'n1', port: 9092 }) =>
    c.outcome(client.request(at, key, body, { timeoutMs: 120_000 }))
  return {
    ask,
    /** Creates a topic, an ACL and a user, and returns the error codes of the three requests. */
    async createAll(name: string) {
      const wanted = { name, numPartitions: 1, replicationFactor: 3, assignments: [], configs: [] }
      const { topics } = await ask(API_KEY.CREATE_TOPICS, { topics: [wanted], timeoutMs: 30_000 })
      const acls = await ask(API_KEY.CREATE_ACLS, { creations: [aclOf(onTopic('READ', name), 'User:carol')] })
      const users = await ask(API_KEY.ALTER_USER_SCRAM_CREDENTIALS, { deletions: [], upsertions: [upsertion(name)] })
      return [topics, acls.results, users.results].map(([one]) => one!.errorCode)
    },
  }
}

// Scenario F38 in test/scenarios/README.md: forwarding to the controller.
t.test('the controller authorizes forwarded requests by the principal and address of the client', async (t) => {
  const config = { ...SASL, 'authorizer.class.name': STANDARD_AUTHORIZER, 'super.users': 'User:node;User:admin' }
  const admin = saslClient({ mechanism: 'PLAIN', user: 'admin', password: 'admin-secret' }, new SeededRandom(1))
  const c = await scenario(t, { controllers: 3, config, login: admin })
  const upsertions = ['alice', 'bob'].map(upsertion)
  const made = await c.ask(1, API_KEY.ALTER_USER_SCRAM_CREDENTIALS, { deletions: [], upsertions })
  t.match(made.results, [{ errorCode: NONE }, { errorCode: NONE }])
  const creations = [onCluster('CREATE'), onCluster('ALTER')].map((grant) => aclOf(grant, 'User:alice', '10.0.0.7'))
  t.match((await c.ask(1, API_KEY.CREATE_ACLS, { creations })).results, [{ errorCode: NONE }, { errorCode: NONE }])
  await c.metadataApplied()

  const alice = clientAt(c, '10.0.0.7', SCRAM, 'alice')
  t.same(await alice.createAll('first'), [NONE, NONE, NONE])
  await c.metadataApplied()
  const { security, topics } = c.components(1).loader.image
  t.ok(topics.byName.has('first'))
  t.ok([...security.acls.values()].some((acl) => (acl as { principal: string }).principal === 'User:carol'))
  t.ok(security.scram.has(scramKey({ name: 'first', mechanism: SCRAM_SHA_256 })))

  // Broker 1 is a super user, but a request that broker 1 forwards must have only the rights of the client that sent
  // the request.
  const refused = [TOPIC_AUTHORIZATION_FAILED, CLUSTER_AUTHORIZATION_FAILED, CLUSTER_AUTHORIZATION_FAILED]
  t.same(await clientAt(c, '10.0.0.8', SCRAM, 'alice').createAll('second'), refused, 'alice from another address')
  t.same(await clientAt(c, '10.0.0.7', SCRAM, 'bob').createAll('second'), refused, 'another user from the same address')
  t.notOk(c.image.topics.byName.has('second'))
  const envelope = {
    requestData: Buffer.alloc(0),
    requestPrincipal: encodePrincipal(userPrincipal('admin')),
    clientHostAddress: Buffer.alloc(4),
  }
  const { errorCode } = await alice.ask(API_KEY.ENVELOPE, envelope, { host: `n${c.active.id}`, port: CONTROLLER_PORT })
  t.equal(errorCode, CLUSTER_AUTHORIZATION_FAILED, 'only nodes may forward requests')

  const startMs = c.world.time.monotonicMs()
  c.active.kill('written')
  t.same(await alice.createAll('third'), [NONE, NONE, NONE], 'after a failover')
  t.ok(c.world.time.monotonicMs() - startMs < 60_000)
  t.same(await clientAt(c, '10.0.0.7', SCRAM, 'bob').createAll('fourth'), refused)
  t.ok(c.image.topics.byName.has('third'))
  t.notOk(c.image.topics.byName.has('fourth'))
})

/**
 * Returns the value of segment.bytes that broker `id` reports for the topic `t`, and the source of that value. The
 * sources are 1 for the topic's config, 2 for the broker's dynamic config, 3 for the dynamic default of all brokers,
 * and 4 for the configuration file.
 */
async function valueAt(c: ScenarioCluster, id: number): Promise<[string | null, number]> {
  const resources = [{ resourceType: TOPIC, resourceName: 't', configurationKeys: ['segment.bytes'] }]
  const { results } = await c.ask(id, API_KEY.DESCRIBE_CONFIGS, { resources }, { version: 4 })
  const [config] = results[0]!.configs
  return [config!.value, config!.configSource]
}

// Scenario F39 in test/scenarios/README.md: precedence of configs.
t.test(
  'configs keep their order of precedence across a restart: topic config first, then broker config, cluster default and config file',
  async (t) => {
    const config = {
      'log.segment.bytes': '2097152',
      'metadata.log.max.record.bytes.between.snapshots': '1500',
      'metadata.max.retention.bytes': '1',
      'metadata.log.segment.ms': '1000',
    }
    const c = await scenario(t, { config })
    const set = async (type: number, name: string, value: string | null) => {
      const key = type === TOPIC ? 'segment.bytes' : 'log.segment.bytes'
      t.equal(await c.configure(type, name, { [key]: value }), ErrorCode.NONE)
      await c.metadataApplied()
    }
    t.same(await valueAt(c, 1), ['2097152', 4])
    await set(BROKER, '', '3145728')
    t.same(await valueAt(c, 1), ['3145728', 3])
    await set(BROKER, '1', '4194304')
    t.same(
      [await valueAt(c, 1), await valueAt(c, 2)],
      [
        ['4194304', 2],
        ['3145728', 3],
      ],
    )
    await set(TOPIC, 't', '5242880')
    for (const id of [1, 2, 3]) t.same(await valueAt(c, id), ['5242880', 1])
    for (let i = 0; i < 20; i++) await c.createTopic(`topic-${i}`)
    const cleaned = () => [1, 2, 3].every((id) => c.components(id).quorum.log.logStartOffset > 0)
    await c.until(cleaned, 'all metadata logs begin with a snapshot', 240_000)
    for (const id of [1, 2, 3]) {
      await c.stop(id)
      await c.boot(id)
      await c.allInSync()
    }
    t.same(await valueAt(c, 1), ['5242880', 1])
    await set(TOPIC, 't', null)
    t.same(
      [await valueAt(c, 1), await valueAt(c, 2)],
      [
        ['4194304', 2],
        ['3145728', 3],
      ],
    )
    await set(BROKER, '1', null)
    t.same(await valueAt(c, 1), ['3145728', 3])
    await set(BROKER, '', null)
    t.same(await valueAt(c, 1), ['2097152', 4])
  },
)

async function update(c: ScenarioCluster, feature: string, maxVersionLevel: number, upgradeType: number) {
  const featureUpdates = [{ feature, maxVersionLevel, upgradeType }]
  return (await c.ask(1, API_KEY.UPDATE_FEATURES, { featureUpdates })).errorCode
}

/** Returns the feature ranges that this release supports, but with the highest level of `feature` lowered to `max`. */
const lacking = (feature: string, max: number) =>
  new Map([...SUPPORTED_FEATURES].map(([name, range]) => [name, name === feature ? { ...range, max } : range]))

// Scenario F40 in test/scenarios/README.md: nodes that lack a feature level.
t.test(
  'a node cannot join if it does not support an enabled feature level, and a registered node blocks an upgrade to a level that it does not support',
  async (t) => {
    const c = await scenario(t)
    t.equal(await update(c, GROUP_VERSION, 1, UPGRADE), ErrorCode.NONE)
    const before = new Map(c.image.features.levels)
    const old = c.addNode(4, { features: lacking(GROUP_VERSION, 0) })
    old.boot()
    await c.until(() => old.state === 'down', 'node 4 stops')
    t.notOk(c.image.cluster.brokers.has(4))
    t.same(new Map(c.image.features.levels), before)
    t.equal(await update(c, GROUP_VERSION, 0, SAFE_DOWNGRADE), ErrorCode.NONE)
    await c.boot(4)
    t.equal(await update(c, GROUP_VERSION, 1, UPGRADE), ErrorCode.INVALID_UPDATE_VERSION)
    await c.stop(4)
    t.equal(await update(c, GROUP_VERSION, 1, UPGRADE), ErrorCode.INVALID_UPDATE_VERSION, 'node 4 may start again')
    t.equal((await c.ask(1, API_KEY.UNREGISTER_BROKER, { brokerId: 4 })).errorCode, ErrorCode.NONE)
    t.equal(await update(c, GROUP_VERSION, 1, UPGRADE), ErrorCode.NONE)
    t.same(new Map(c.image.features.levels), before)
  },
)

// Scenario F40 in test/scenarios/README.md: nodes that lack a feature level.
t.test(
  'the controller refuses a registration or a feature upgrade that would leave a node with a feature level it does not support',
  async (t) => {
    const c = await scenario(t)
    const levels = () => new Map(c.image.features.levels)
    t.equal(await update(c, GROUP_VERSION, 1, UPGRADE), ErrorCode.NONE)
    const before = levels()
    const refused = await register(c, registration(9, { features: lacking(GROUP_VERSION, 0) }))
    t.equal(refused.errorCode, ErrorCode.UNSUPPORTED_VERSION)
    const old = await register(c, registration(9, { features: lacking(METADATA_VERSION, 22) }))
    t.equal(old.errorCode, ErrorCode.UNSUPPORTED_VERSION)
    t.equal(
      await update(c, METADATA_VERSION, 22, SAFE_DOWNGRADE),
      ErrorCode.INVALID_UPDATE_VERSION,
      'a downgrade that loses metadata',
    )
    t.equal(await update(c, METADATA_VERSION, 99, UPGRADE), ErrorCode.INVALID_UPDATE_VERSION)
    t.same(levels(), before)
    t.equal(await update(c, GROUP_VERSION, 0, SAFE_DOWNGRADE), ErrorCode.NONE)
    const accepted = await register(c, registration(9, { features: lacking(GROUP_VERSION, 0) }))
    t.equal(accepted.errorCode, ErrorCode.NONE)
    t.equal(await update(c, GROUP_VERSION, 1, UPGRADE), ErrorCode.INVALID_UPDATE_VERSION, 'node 9 lacks it')
    t.equal(levels().get(GROUP_VERSION) ?? 0, 0)
  },
)
