import t from 'tap'
import { ErrorCode } from '../../protocol/errors.ts'
import { VISIBLE_MS } from '../../src/node/broker/change-visibility.ts'
import { type ScenarioCluster, scenario } from './cluster.ts'

const BROKERS = [1, 2, 3]
const SPREAD = { t: { replicas: BROKERS.map((id) => [id, (id % 3) + 1, ((id + 1) % 3) + 1]) } }

const write = async (c: ScenarioCluster, id: number, options = {}) =>
  (await c.outcome(c.produce(id, ['v'], { timeoutMs: 1000, ...options }))).errorCode
const isReferring = (c: ScenarioCluster, id: number) => c.components(id).broker!.referral.isActive

async function timed<T>(c: ScenarioCluster, work: () => Promise<T>): Promise<[T, number]> {
  const startMs = c.world.time.monotonicMs()
  return [await work(), c.world.time.monotonicMs() - startMs]
}

t.test('followers keep their connection for a new partition while they can open no other', async (t) => {
  const c = await scenario(t, { controllers: 1 })
  for (const id of [2, 3]) c.world.network.misdirect(`n${id}`, 'n1', 'nowhere')
  for (const topic of ['a', 'b', 'c']) {
    await c.createTopic(topic, { replicas: [BROKERS] })
    await c.run(200)
    t.same([await write(c, 1, { topic }), await write(c, 1)], [ErrorCode.NONE, ErrorCode.NONE])
  }
})

t.test('the first write to a new partition does not wait for the long poll of its followers', async (t) => {
  const c = await scenario(t, { config: { 'replica.fetch.wait.max.ms': '20000' } })
  await c.createTopic('new', { replicas: [BROKERS] })
  await c.metadataApplied()
  t.equal(await write(c, 1, { topic: 'new' }), ErrorCode.NONE)
})

t.test('a forwarded request gets through after a firewall has forgotten its connection', async (t) => {
  const c = await scenario(t, { controllers: 1 })
  await c.run(6000)
  c.world.network.silence('n1', 'n101')
  const [code, ms] = await timed(c, () => c.createTopic('after-idle'))
  // The connection that fetches metadata is forgotten too, so the broker waits for the change in vain.
  t.same([code, ms < 1000 + VISIBLE_MS], [ErrorCode.NONE, true], 'an idle connection is tried first')
  c.world.network.silence('n1', 'n101')
  t.equal(await c.createTopic('after-use', { replicationFactor: 2 }), ErrorCode.NONE, 'a second attempt has time')
})

t.test('an idle connection that answers late is kept if no other can be opened', async (t) => {
  const c = await scenario(t, { controllers: 1 })
  await c.run(6000)
  c.world.network.misdirect('n1', 'n101', 'nowhere')
  c.cut(1, [101])
  c.world.time.after(800, () => c.heal())
  t.equal(await c.createTopic('late'), ErrorCode.NONE)
})

for (const [layout, spec] of Object.entries({ 'a voter': {}, 'no voter': { controllers: 3 } }))
  t.test(`a replaced leader that is ${layout} learns it from another broker, and sends its clients on`, async (t) => {
    const c = await scenario(t, { ...spec, topics: SPREAD })
    const id = BROKERS.find((each) => each !== c.active.id)!
    const index = id - 1
    c.cut(id, [c.active.id])
    await c.until(() => c.partition('t', index).leader !== id, 'another leader')
    await c.until(() => isReferring(c, id), 'the former leader sends clients on', 1500)
    t.equal((await c.describePartition(id, 't', index))!.leaderId, c.partition('t', index).leader)
    await t.rejects(write(c, id, { index, acks: 1 }), { code: 'ECLOSED' })
    c.heal()
    await c.allInSync()
    t.equal((await c.describePartition(id, 't', index))!.leaderEpoch, c.partition('t', index).leaderEpoch)
  })

t.test('a replaced leader learns it although most of its partitions find no other leader', async (t) => {
  const orphans = Object.fromEntries(Array.from({ length: 20 }, (_, i) => [`a${i}`, { replicas: [[1, 3]] }]))
  const c = await scenario(t, { controllers: 1, topics: { ...orphans, t: { replicas: [[1, 2]] } } })
  await c.stop(3)
  c.cut(1, [101])
  await c.until(() => c.partition().leader === 2, 'another leader')
  await c.run(2500)
  t.ok(isReferring(c, 1))
})

t.test('leaders serve while the whole quorum is down', async (t) => {
  const c = await scenario(t, { controllers: 1, topics: SPREAD })
  c.node(101).kill('written')
  await c.run(30_000)
  for (const id of BROKERS) t.equal(await write(c, id, { index: id - 1 }), ErrorCode.NONE)
})

t.test('a broker with older metadata does not make a leader refuse its clients', async (t) => {
  const c = await scenario(t, { controllers: 1, config: { 'min.insync.replicas': '1' } })
  await c.stop(1)
  await c.metadataApplied()
  c.cut(3, [101])
  await c.boot(1)
  await c.until(() => c.partition().isr.includes(1) && !c.partition().isr.includes(3), 'broker 1 has replaced broker 3')
  await c.stop(2)
  await c.until(() => c.replica(1).isLeader, 'broker 1 leads')
  c.node(101).kill('written')
  await c.run(15_000)
  t.equal(await write(c, 1), ErrorCode.NONE)
})
