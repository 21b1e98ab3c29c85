import t from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { ExpectedError } from '../../../protocol/expected-error.ts'
import { SeededRandom } from '../../../src/testing/seeded-random.ts'
import { hasTooFewVoters, judgeStop } from '../../../src/tools/findings/ok-to-stop/judge.ts'
import { type ScenarioCluster, scenario } from '../../scenarios/cluster.ts'
import { factsOf, okToStop } from './simulated.ts'

const STATES = Number(process.env.STOP_STATES ?? 6)

const partitionsOf = (c: ScenarioCluster) =>
  [...c.world.newestImage!.topics.byId.values()].flatMap(({ name: topic, partitions }) =>
    Array.from(partitions.values(), ({ index, leader }) => ({ topic, index, leader })),
  )

const writeToAll = (c: ScenarioCluster, acks: number) =>
  Promise.all(
    partitionsOf(c).map(({ leader, ...partition }) =>
      c.produce(leader, ['v'], { ...partition, acks }).then(
        ({ errorCode }) => errorCode,
        () => ErrorCode.NETWORK_EXCEPTION,
      ),
    ),
  )

t.test('each one of three healthy nodes may stop under load, and no two may', async (t) => {
  const c = await scenario(t, { topics: { t: { partitions: 3 } }, isChecked: false })
  let isWriting = true
  const load = (async () => {
    while (isWriting) await Promise.all([writeToAll(c, 1), c.client.sleep(150)])
  })()
  for (const id of [1, 2, 3]) t.match(await okToStop(c, id), { ok: true })
  const two = await okToStop(c, 1, 2)
  t.match(two, { ok: false, quorum: { remaining: [3], needed: 2 }, partitions: [] })
  t.ok(hasTooFewVoters(two))
  await t.rejects(okToStop(c, 9), /no node 9/)
  isWriting = false
  await c.outcome(load)
})

t.test('a node that has just lost power does not count, although the metadata still has it in sync', async (t) => {
  const c = await scenario(t, { controllers: 3, config: { 'broker.session.timeout.ms': '60000' } })
  const [dead, other] = c.voters.filter((id) => id !== c.active.id)
  c.node(dead!).kill('synced')
  t.match(await okToStop(c, other!), { ok: false, quorum: { remaining: [c.active.id] } })
  c.node(3).kill('synced')
  t.match(await okToStop(c, 2), { ok: false, quorum: null, partitions: [{ topic: 't', remaining: [1], needed: 2 }] })
  t.same(c.partition().isr, [1, 2, 3])
  t.match(await okToStop(c, 3, dead!), { ok: true })
})

t.test('a follower that has stopped copying does not count, although it is in the ISR', async (t) => {
  const c = await scenario(t, { controllers: 1 })
  c.cut(3, [1])
  await c.outcome(writeToAll(c, 1))
  t.match(await okToStop(c, 2), { ok: false, partitions: [{ remaining: [1] }] })
  t.same(c.partition().isr, [1, 2, 3])
})

t.test('a leader may not stop while its followers cannot reach each other', async (t) => {
  const c = await scenario(t, { controllers: 1 })
  c.cut(2, [3])
  t.match(await okToStop(c, 1), { ok: false, unchecked: [/roker \d/, /roker \d/] })
  t.match(await okToStop(c, 2), { ok: true })
})

t.test('partitions that no waiting can help are listed apart, and can be accepted', async (t) => {
  const c = await scenario(t, { controllers: 1, topics: { one: { replicas: [[1]] }, two: { replicas: [[1, 2]] } } })
  const facts = await factsOf(c, [1])
  const { ok, partitions, unavoidable } = judgeStop(facts, [1], false)
  t.same([ok, partitions, unavoidable.map(({ topic }) => topic).sort()], [false, [], ['one', 'two']])
  t.ok(judgeStop(facts, [1], true).ok)
  t.ok(judgeStop(facts, [3], false).ok)
  await c.stop(2)
  t.match(judgeStop(await factsOf(c, [1]), [1], true), { ok: false, partitions: [{ topic: 'two' }] })
})

t.test('a leadership may not pass to a broker with a full disk, and that broker may stop', async (t) => {
  const config = { 'min.insync.replicas': '1', 'odradek.disk.reserve.bytes': '200000' }
  const c = await scenario(t, {
    controllers: 1,
    config,
    topics: {
      t: {
        replicas: [
          [1, 3],
          [2, 1],
        ],
      },
    },
  })
  const { disk } = c.node(3)
  const volume = c.components(3).logs.environment.volumes.all[0]!
  disk.capacityBytes = disk.usedBytes + 100_000
  await c.until(() => volume.isFull, 'the disk is full')
  t.match(await okToStop(c, 1), { ok: false, fullDisks: [{ topic: 't', partition: 0, nodeId: 3 }] })
  for (const id of [2, 3]) t.match(await okToStop(c, id), { ok: true })
  disk.capacityBytes = undefined
  await c.until(() => !volume.isFull, 'the disk has room')
  await c.allInSync()
  t.match(await okToStop(c, 1), { ok: true })
})

t.test('a voter does not count while its broker has left all ISRs, as in a shutdown', async (t) => {
  const c = await scenario(t, { config: { 'min.insync.replicas': '1' } })
  const [stopping, other] = c.voters.filter((id) => id !== c.active.id)
  await c.outcome(c.components(stopping!).broker!.stop({ handOver: true }))
  t.match(await okToStop(c, other!), { ok: false, quorum: { remaining: [c.active.id] } })
})

t.test('a voter that abstains does not count, although it has caught up', async (t) => {
  const c = await scenario(t, { controllers: 3 })
  const [abstaining, other] = c.voters.filter((id) => id !== c.active.id)
  t.match(await okToStop(c, other!), { ok: true })
  // A real abstention ends moments after the voter has caught up.
  Object.defineProperty(c.components(abstaining!).quorum, 'mayHaveForgotten', { value: 'its log was cut' })
  t.match(await okToStop(c, other!), { ok: false, quorum: { remaining: [c.active.id] } })
})

t.test('a topic that ACLs hide from the user is a no, and so is a hidden min.insync.replicas', async (t) => {
  const config = {
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'allow.everyone.if.no.acl.found': 'true',
    'controller.quorum.voters': '1@n1:9093',
  }
  const c = await scenario(t, { brokers: 1, config, topics: { t: {} } })
  const resource = { resourceType: 2, resourceName: 't', resourcePatternType: 3 }
  const creations = [{ ...resource, principal: 'User:other', host: '*', operation: 2, permissionType: 3 }]
  await c.ask(1, API_KEY.CREATE_ACLS, { creations })
  t.match(await okToStop(c), { ok: false, unchecked: [/^1 topic could not be checked. This user lacks Describe/] })
  const describe = { ...creations[0]!, principal: 'User:ANONYMOUS', operation: 8 }
  await c.ask(1, API_KEY.CREATE_ACLS, { creations: [describe] })
  t.match(await okToStop(c), {
    ok: false,
    unchecked: [/^The setting min.insync.replicas of t .*lacks DescribeConfigs/],
  })
})

const MISHAPS: readonly ((c: ScenarioCluster, id: number) => unknown)[] = [
  (c, id) => c.node(id).kill('written'),
  (c, id) => c.node(id).kill('synced'),
  (c, id) => c.node(id).pause(),
  (c, id) => c.node(id).stop(20_000),
  (c, id) =>
    c.cut(
      id,
      c.world.nodes.map((node) => node.id),
    ),
  (c, id) => {
    c.node(id).kill('written')
    c.node(id).boot()
  },
]

t.test('in drawn states, every partition takes acks=all after the stop of a node that got a yes', async (t) => {
  const answers = { yes: 0, no: 0 }
  for (let seed = 1; seed <= STATES; seed++) {
    await t.test(`state ${seed}`, async (t) => {
      const random = new SeededRandom(seed)
      const brokers = 4 + random.below(2)
      const topic = () => ({
        partitions: 2,
        replicationFactor: 3 + random.below(2),
        configs: { 'min.insync.replicas': String(1 + random.below(2)) },
      })
      const layout = { brokers, dynamic: random.below(2) === 0, ...(random.below(2) === 0 && { controllers: 3 }) }
      const c = await scenario(t, { ...layout, isChecked: false, topics: { a: topic(), b: topic() } })
      await c.outcome(writeToAll(c, -1))
      for (let left = 1 + random.below(2); left > 0; left--) {
        random.pick(MISHAPS)(c, random.pick(c.world.nodes).id)
        await c.run(random.pick([1, 300, 3000, 12_000]))
      }
      const node = random.pick(c.world.nodes.filter(({ state, isPaused }) => state === 'up' && !isPaused))
      const { ok } = await okToStop(c, node.id).catch((error) =>
        error instanceof ExpectedError ? { ok: false } : Promise.reject(error),
      )
      answers[ok ? 'yes' : 'no']++
      if (!ok) return
      await c.stop(node.id)
      // The controller may still have to fence a node that had failed before.
      await c.run(15_000)
      // The first write meets the connections that a restart has closed.
      await c.outcome(writeToAll(c, 1))
      t.same(await c.outcome(writeToAll(c, -1)), [0, 0, 0, 0])
      t.ok(c.hasController)
    })
  }
  t.ok(answers.yes >= STATES / 8 && answers.no >= STATES / 8, JSON.stringify(answers))
})
