import t, { type Test } from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import { cluster, consume, produce } from '../../entry/library/wire-cluster.ts'
import { eventually } from '../../until.ts'
import { valuesOf } from './setup.ts'

const PATIENT = { timeoutMs: 120_000 }
/** Longer than any test, so that only the clock can shrink an ISR. */
const LAG = { 'replica.lag.time.max.ms': 3_600_000, 'broker.session.timeout.ms': 60_000 }

async function ledByFirst(t: Test) {
  const running = await cluster(t, { topics: ['ledger'], config: LAG })
  await running.moveLeader('ledger', 0, 1)
  await running.produce('ledger', ['a'])
  const isrIs = (...isr: number[]) => running.waitForPartition('ledger', 0, { isr, ...PATIENT })
  return { ...running, isrIs, port: running.node(1).port }
}

t.test('a stalled follower holds the high watermark back until it is released', async (t) => {
  const { node, port, messages } = await ledByFirst(t)
  await node(3).stall()
  await node(3).stall()
  t.match(node(3), { isRunning: true, isStalled: true })
  t.equal((await produce(port, 'ledger', ['b'], 1)).errorCode, ErrorCode.NONE)
  t.strictSame(await consume(port, 'ledger'), ['a'])
  await node(3).release()
  t.notOk(node(3).isStalled)
  t.strictSame(valuesOf(await messages('ledger')), ['a', 'b'])
})

t.test('heal() of a leader resolves when the records that it took with acks=1 are visible', async (t) => {
  const { node, port } = await ledByFirst(t)
  const values = ['a']
  for (const value of ['b', 'c', 'd']) {
    node(1).isolate()
    t.equal((await produce(port, 'ledger', [value], 1)).errorCode, ErrorCode.NONE)
    await node(1).heal()
    values.push(value)
    t.strictSame(await consume(port, 'ledger'), values)
  }
})

t.test('the clock takes a stalled follower out of the ISR once it has lacked a record for long enough', async (t) => {
  const { node, port, clock, isrIs, waitForPartition } = await ledByFirst(t)
  await node(3).stall()
  await produce(port, 'ledger', ['b'], 1)
  await clock.advance('40m')
  await t.rejects(waitForPartition('ledger', 0, { isr: [1, 2], timeoutMs: 0 }), {
    name: 'WaitTimeout',
    message: /^ledger-0 has the leader 1 and the ISR 1,2,3 after 0 ms: the stalled broker 3 leaves the ISR once/,
  })
  await clock.advance('20m')
  t.strictSame((await isrIs(2, 1)).isr, [1, 2])
  t.strictSame(await consume(port, 'ledger'), ['a', 'b'])
  await t.rejects(waitForPartition('ledger', 0, { isr: [1, 2, 3], timeoutMs: 0 }), { message: /broker 3 is stalled$/m })
  await node(3).release()
  t.match(await waitForPartition('ledger', 0, { isr: [1, 2, 3], timeoutMs: 0 }), {
    topic: 'ledger',
    partition: 0,
    leader: 1,
  })
})

t.test(
  'a stalled follower that has all records stays in sync, can lead, and is stalled under a new leader',
  async (t) => {
    const { node, port, clock, isrIs, moveLeader, produce: write, reset } = await ledByFirst(t)
    await node(3).stall()
    await clock.advance('1d')
    await isrIs(1, 2, 3)
    await moveLeader('ledger', 0, 3)
    t.strictSame(await write('ledger', ['b']), [{ partition: 0, offset: 1 }])
    await moveLeader('ledger', 0, 1)
    await eventually(
      () => produce(port, 'ledger', ['c'], 1),
      ({ errorCode }) => errorCode === ErrorCode.NONE,
    )
    await clock.advance('1h')
    await isrIs(1, 2)
    await reset()
    t.notOk(node(3).isStalled, 'a reset releases it')
    await node(3).stall()
    await node(3).kill()
    await t.rejects(node(3).stall(), { message: 'node 3 does not run: start it first' })
    await node(3).release()
  },
)

t.test('a wait for a partition names what is wrong with it, also over HTTP', async (t) => {
  const { node, waitForPartition, controlsUrl } = await cluster(t, {
    brokers: 1,
    controllers: 1,
    topics: ['ledger'],
    controls: 0,
  })
  const fails = (topic: string, partition: number, goal: object, message: string) =>
    t.rejects(waitForPartition(topic, partition, { ...goal, timeoutMs: 0 }), { message })
  await fails('leger', 0, {}, 'there is no topic leger; did you mean ledger?')
  await fails('ledger', 1, {}, 'there is no partition ledger-1')
  await fails('ledger', -1, {}, 'a partition is a whole number, 0 or more, got -1')
  await fails('ledger', 0, { leader: 2 }, 'its replicas are on 1, not on 2')
  await fails('ledger', 0, { leader: '1' }, 'leader must be the id of a broker')
  await fails('ledger', 0, { isr: 1 }, 'isr must list the ids of brokers')
  await fails('ledger', 0, { lead: 1 }, 'there is no option lead')
  await t.rejects(node(3000).stall(), { message: 'node 3000 is only a controller' })

  const get = async (query: string) => (await fetch(`${controlsUrl}/topics/ledger/partitions/0?${query}`)).json()
  const state = { topic: 'ledger', partition: 0, leader: 1, leaderEpoch: 0, replicas: [1], isr: [1] }
  t.strictSame(await get('isr=1&leader=1'), state)
  t.match(await get('isr=one'), { error: 'isr must list' })
  await node(3000).kill()
  t.match(await get('leader=-1&timeoutMs=0'), { error: 'no controller is active' })
})
