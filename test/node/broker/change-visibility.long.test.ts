import { Kafka, logLevel } from 'kafkajs'
import t from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { startCluster } from '../../../src/entry/library/start-cluster.ts'
import { LAGGING_MS, VISIBLE_MS } from '../../../src/node/broker/change-visibility.ts'
import { type ScenarioCluster, scenario } from '../../scenarios/cluster.ts'

const ALL_BROKERS = { 'odradek.changes.await.all.brokers.enable': 'true' }
/** More than a change takes in a healthy simulated cluster, with the steps of the simulation. */
const QUICK_MS = 200

t.test('with a dedicated controller, kafkajs finds each of 300 changes of topics in its next response', async (t) => {
  await using cluster = await startCluster({ brokers: 3, controllers: 1 })
  const brokers = cluster.bootstrapServers.split(',')
  const admin = new Kafka({ brokers, logLevel: logLevel.NOTHING, connectionTimeout: 30_000 }).admin()
  await admin.connect()
  const missed: string[] = []
  const expect = async (topic: string, count: number | undefined) => {
    const { topics } = await admin.fetchTopicMetadata()
    if (topics.find(({ name }) => name === topic)?.partitions.length !== count) missed.push(`${topic}: ${count}`)
  }
  try {
    for (let round = 0; round < 100; round++) {
      const topic = `orders-${round}`
      await admin.createTopics({ topics: [{ topic, numPartitions: 1 }] })
      await expect(topic, 1)
      await admin.createPartitions({ topicPartitions: [{ topic, count: 2 }] })
      await expect(topic, 2)
      await admin.deleteTopics({ topics: [topic] })
      await expect(topic, undefined)
    }
  } finally {
    await admin.disconnect()
  }
  t.same(missed, [])
})

/** Keeps a broker from creating replicas, and so from applying later metadata. Returns the function that ends this. */
function stall(c: ScenarioCluster, id: number): () => void {
  const { logs } = c.components(id)
  let resume = () => {}
  const value = new Promise<void>((resolve) => {
    resume = resolve
  })
  Object.defineProperty(logs, 'renaming', { value, configurable: true })
  return () => {
    Reflect.deleteProperty(logs, 'renaming')
    resume()
  }
}

/** Creates a topic through broker `via`, and returns the simulated time until the response. */
async function timeToCreate(c: ScenarioCluster, name: string, via = 1): Promise<number> {
  const startMs = c.world.time.monotonicMs()
  const errorCode = await c.createTopic(name, { replicas: [[1, 2, 3]] }, via)
  if (errorCode !== ErrorCode.NONE) throw new Error(`${name} was refused with ${errorCode}`)
  return c.world.time.monotonicMs() - startMs
}

const acl = { resourceType: 2, resourceName: 't', resourcePatternType: 3, principal: 'User:ann', host: '*' }
const scram = {
  name: 'ann',
  mechanism: 1,
  iterations: 4096,
  salt: Buffer.from('salt'),
  saltedPassword: Buffer.alloc(32),
}
const quota = {
  entity: [{ entityType: 'user', entityName: 'ann' }],
  ops: [{ key: 'producer_byte_rate', value: 1000, remove: false }],
}
const CHANGES: Readonly<Record<string, (c: ScenarioCluster) => Promise<unknown>>> = {
  topic: (c) => c.createTopic('orders'),
  config: (c) => c.configure(2, 't', { 'retention.ms': '1000' }),
  ACL: (c) => c.ask(1, API_KEY.CREATE_ACLS, { creations: [{ ...acl, operation: 3, permissionType: 3 }] }),
  user: (c) => c.ask(1, API_KEY.ALTER_USER_SCRAM_CREDENTIALS, { deletions: [], upsertions: [scram] }),
  quota: (c) => c.ask(1, API_KEY.ALTER_CLIENT_QUOTAS, { entries: [quota], validateOnly: false }),
}

for (const controller of ['tells', 'does not tell'])
  t.test(`a response waits for its broker if the controller ${controller} the offset of the change`, async (t) => {
    const config = {
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:ANONYMOUS',
    }
    const c = await scenario(t, { controllers: 1, config })
    const { client, broker } = c.components(1)
    const forward = client.forward.bind(client)
    let forwarded = 0
    client.forward = async (...args) => {
      forwarded++
      const outcome = await forward(...args)
      return controller === 'tells' || typeof outcome === 'number' ? outcome : { ...outcome, committedEnd: -1 }
    }
    for (const [kind, change] of Object.entries(CHANGES)) {
      const resume = stall(c, 1)
      await c.createTopic(`before-${kind}`, {}, 2)
      const before = c.image.offset
      void c.world.sleep(VISIBLE_MS / 2).then(resume)
      await change(c)
      t.ok(broker!.publisher.appliedOffset > before, kind)
    }
    t.equal(forwarded, Object.keys(CHANGES).length, 'each request is sent once')
  })

for (const [who, id, config] of [
  ['the responding broker', 1, {}],
  ['another broker in development', 3, ALL_BROKERS],
] as const)
  t.test(`if ${who} is slow, only the first change waits for the limit, until it has caught up`, async (t) => {
    const c = await scenario(t, { controllers: 1, config })
    t.ok((await timeToCreate(c, 'healthy')) < QUICK_MS)
    let resume = stall(c, id)
    const firstMs = await timeToCreate(c, 'first')
    t.ok(firstMs >= VISIBLE_MS && firstMs < VISIBLE_MS + QUICK_MS, `${firstMs} ms`)
    t.ok((await timeToCreate(c, 'second')) < LAGGING_MS + QUICK_MS)
    resume()
    await c.run(QUICK_MS)
    resume = stall(c, id)
    void c.world.sleep(VISIBLE_MS / 2).then(resume)
    await timeToCreate(c, 'third')
    t.ok(c.replica(id, 'third'))
  })

t.test('in production, a change does not wait for other brokers', async (t) => {
  const c = await scenario(t, { controllers: 1 })
  stall(c, 3)
  t.ok((await timeToCreate(c, 'orders')) < QUICK_MS)
})

t.test('in development, the broker that is the controller also waits for the others', async (t) => {
  const c = await scenario(t, { config: ALL_BROKERS })
  const other = (c.active.id % 3) + 1
  void c.world.sleep(VISIBLE_MS / 2).then(stall(c, other))
  await timeToCreate(c, 'orders', c.active.id)
  t.ok(c.replica(other, 'orders'))
})

t.test('in development, a paused broker delays one change, and a killed broker none', async (t) => {
  const c = await scenario(t, { controllers: 1, config: ALL_BROKERS })
  c.node(2).kill('written')
  t.ok((await timeToCreate(c, 'killed')) < QUICK_MS)
  c.node(3).pause()
  t.ok((await timeToCreate(c, 'first')) < VISIBLE_MS + QUICK_MS)
  t.ok((await timeToCreate(c, 'second')) < LAGGING_MS + QUICK_MS)
})
