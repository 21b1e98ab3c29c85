import t from 'tap'
import { ErrorCode } from '../../protocol/errors.ts'
import { damageOf } from '../../src/node/damage-evidence.ts'
import { sickNodes } from '../../src/tools/findings/checks/sick-nodes.ts'
import { CLIENT_PORT, type ScenarioCluster, scenario } from './cluster.ts'

const BROKERS = [1, 2, 3]
const SPREAD = { t: { replicas: BROKERS.map((id) => [id, (id % 3) + 1, ((id + 1) % 3) + 1]) } }

function block(c: ScenarioCluster, from: readonly number[], to: readonly number[]): void {
  for (const one of from)
    for (const other of to) c.world.network.block(`n${one}`, { host: `n${other}`, port: CLIENT_PORT })
}
const stepBacks = (c: ScenarioCluster, ids = BROKERS) => ids.map((id) => c.components(id).broker!.health.stepBacks)
const findings = (c: ScenarioCluster) =>
  sickNodes(BROKERS.map((id) => damageOf(id, c.components(id)))).map(({ summary }) => summary)
const write = async (c: ScenarioCluster, id: number, topic = 't') =>
  (await c.outcome(c.produce(id, ['v'], { topic, timeoutMs: 1500 }))).errorCode

async function handedOver(c: ScenarioCluster, limitMs: number): Promise<void> {
  await c.until(() => c.replica(2).isLeader, 'broker 2 leads', limitMs)
}

t.test('a leader that its followers cannot reach hands over, and leads again when they can', async (t) => {
  const c = await scenario(t, { controllers: 3, topics: { ...SPREAD, single: { replicas: [[1]] } } })
  await write(c, 1)
  block(c, [2, 3], [1])
  await handedOver(c, 12_000)
  t.equal(await write(c, 2), ErrorCode.NONE)
  t.equal(await write(c, 1, 'single'), ErrorCode.NONE, 'it keeps what no other replica can take')
  t.same(findings(c), ['Broker 1 has stepped back: its followers cannot reach it.'])
  await c.run(3000)
  c.active.kill('written')
  await c.run(30_000)
  t.same(c.partition().isr, [2, 3], 'a new controller keeps the decision')
  c.heal()
  const waitedMs = await c.until(() => c.replica(1).isLeader, 'broker 1 leads again', 30_000)
  t.ok(waitedMs > 14_000, 'the wait counts from the last symptom, and not from the step back')
  t.same(await c.read(1), ['v', 'v'])
  t.same([stepBacks(c), findings(c)], [[1, 0, 0], []])
  block(c, [2, 3], [1])
  await handedOver(c, 12_000)
  c.heal()
  t.ok((await c.until(() => c.replica(1).isLeader, 'the second return')) > 30_000, 'a relapse doubles the wait')
})

t.test('an eligible replica takes over if the ISR has already shrunk to the unreachable leader', async (t) => {
  const c = await scenario(t, { config: { 'replica.lag.time.max.ms': '2000' } })
  block(c, [2, 3], [1])
  await write(c, 1)
  await c.until(() => c.partition().isr.length === 1, 'the ISR shrinks')
  await c.until(() => c.partition().leader !== 1 && c.partition().isr.length > 1, 'a hand-over', 12_000)
  await c.metadataApplied()
  t.equal(await write(c, c.partition().leader), ErrorCode.NONE)
})

t.test('a broker with a slow disk leaves the ISR, and is taken back as soon as the ISR needs it', async (t) => {
  const c = await scenario(t, { controllers: 1, config: { 'log.flush.interval.messages': '1' } })
  c.node(1).diskDelayMs = 400
  await handedOver(c, 20_000)
  await c.run(5000)
  t.same(c.partition().isr, [2, 3])
  t.equal((await c.outcome(c.produce(2, ['v'], { timeoutMs: 350 }))).errorCode, ErrorCode.NONE, 'no write waits for it')
  t.same(findings(c), ['The disk of node 1 is slow.', 'Broker 1 has stepped back: the disk of /data is slow.'])
  await c.stop(3)
  await c.until(() => c.replica(2).isr.includes(1), 'broker 1 is in the ISR', 5000)
  t.equal(await write(c, 2), ErrorCode.NONE)
})

t.test('a broker whose syncs hang takes no record as an outdated leader', async (t) => {
  const c = await scenario(t, { topics: SPREAD })
  const sick = c.world.nodes.find((node) => node !== c.active)!
  const index = sick.id - 1
  sick.diskDelayMs = 30_000
  await c.until(() => c.partition('t', index).leader !== sick.id, 'a hand-over', 20_000)
  await c.run(1500)
  await t.rejects(c.outcome(c.produce(sick.id, ['lost'], { index, acks: 1 })), { name: 'PeerError' })
  t.equal((await c.describePartition(sick.id, 't', index))!.leaderId, c.partition('t', index).leader)
  t.ok(findings(c).includes(`The disk of node ${sick.id} is stuck.`))
  sick.diskDelayMs = 0
  await c.until(() => c.partition('t', index).leader === sick.id, 'it leads again')
  await c.metadataApplied()
  t.equal((await c.outcome(c.produce(sick.id, ['kept'], { index }))).errorCode, ErrorCode.NONE)
})

t.test('an active controller with a slow disk lets another voter lead', async (t) => {
  const c = await scenario(t, { controllers: 3 })
  const slow = c.active
  slow.diskDelayMs = 400
  await t.resolves(c.until(() => c.hasController && c.active !== slow, 'another controller', 20_000))
})

for (const [syncMs, timeoutMs] of [
  [400, 2000],
  [900, 5000],
])
  t.test(
    `voters whose syncs take ${syncMs} ms replace a killed controller, with timeouts of ${timeoutMs} ms`,
    async (t) => {
      const keys = ['controller.quorum.fetch.timeout.ms', 'controller.quorum.request.timeout.ms']
      const c = await scenario(t, { config: Object.fromEntries(keys.map((key) => [key, `${timeoutMs}`])) })
      for (const id of BROKERS) c.node(id).diskDelayMs = syncMs!
      await c.run(10_000)
      const killed = await c.waitForController()
      killed.kill('written')
      await t.resolves(c.until(() => c.hasController && c.image.cluster.brokers.get(killed.id)!.fenced, 'its fencing'))
    },
  )

t.test('an unreachable leader steps back in place of a slow broker', async (t) => {
  const c = await scenario(t, { controllers: 1 })
  c.node(3).diskDelayMs = 400
  await c.until(() => !c.partition().isr.includes(3), 'broker 3 steps back')
  block(c, [2, 3], [1])
  await handedOver(c, 12_000)
  await c.until(() => c.replica(2).isr.join() === '2,3', 'the slow broker stands in', 10_000)
  t.equal(await write(c, 2), ErrorCode.NONE)
})

t.test('a broker that sends no reports keeps its ISR, and a single follower is not believed beside it', async (t) => {
  const c = await scenario(t, {
    controllers: 1,
    nodeConfig: (id) => ({ 'odradek.step.back.enable': String(id !== 2) }),
  })
  block(c, [3], [1])
  await c.run(15_000)
  t.equal(c.partition().leader, 1)
  c.heal()
  c.node(1).diskDelayMs = 400
  await handedOver(c, 20_000)
  await c.run(5000)
  t.same(c.partition().isr, [1, 2, 3])
})

t.test('only one of two slow brokers steps back', async (t) => {
  const c = await scenario(t, {
    brokers: 5,
    topics: {
      t: {
        replicas: [
          [4, 5, 1],
          [5, 4, 1],
        ],
      },
    },
  })
  for (const id of [4, 5]) c.node(id).diskDelayMs = 400
  await c.run(25_000)
  t.same(stepBacks(c, [4, 5]).sort(), [0, 1])
  t.equal(c.partition('t', stepBacks(c, [4, 5]).indexOf(1)).leader, 1, 'the other one is not its successor')
})

t.test('no broker steps back for a pause, for the fault of one follower, or if all are equally slow', async (t) => {
  const c = await scenario(t, { controllers: 1, topics: SPREAD })
  for (const pauseMs of [3000, 6000, 6000]) {
    c.node(1).pause()
    await c.run(pauseMs)
    c.node(1).resume()
    await c.run(1500)
  }
  block(c, [3], [1, 2])
  await c.run(15_000)
  c.heal()
  for (const node of c.world.nodes) node.diskDelayMs = 400
  await c.run(20_000)
  t.same(stepBacks(c), [0, 0, 0])
  t.equal(findings(c).length, 3, 'the slow disks are reported')
})

t.test('with odradek.step.back.enable=false an unreachable leader stays', async (t) => {
  const c = await scenario(t, { config: { 'odradek.step.back.enable': 'false' } })
  block(c, [2, 3], [1])
  await c.run(15_000)
  t.equal(c.partition().leader, 1)
})
