import t from 'tap'
import { RESOURCE } from '../../src/metadata/image.ts'
import { type Cluster, clusterWithTopic, ROUNDS_MS } from './cluster.ts'

const RATE = 100_000
const RECORD = 'x'.repeat(10_000)

/** Returns a cluster whose broker 3 is a new replica that has to copy 2 MB. */
async function behind(config: Record<string, string>, rates: Record<string, number>): Promise<Cluster> {
  const c = await clusterWithTopic({
    topic: { replicas: [1, 2], config },
    config: { ...rates, 'replica.fetch.max.bytes': 50_000 },
  })
  for (let i = 0; i < 200; i++) await c.settled(c.append([RECORD], { acks: 1 }))
  await c.run(10_000)
  c.change({ replicas: [1, 2, 3], addingReplicas: [3] })
  return c
}

const fetched = (c: Cluster): number => c.node(3).partition().log.sizeBytes

for (const side of ['leader', 'follower'] as const) {
  // Scenario F29 in test/scenarios/README.md: a throttled reassignment.
  t.test(`a replica catches up at about the speed that ${side}.replication.throttled.rate allows`, async (t) => {
    const rates = { [`${side}.replication.throttled.rate`]: RATE }
    const c = await behind({ [`${side}.replication.throttled.replicas`]: side === 'leader' ? '0:1' : '0:3' }, rates)
    await c.run(5_000)
    t.ok(fetched(c) > 2 * RATE, `${fetched(c)} bytes in 5 s`)
    t.ok(fetched(c) < 10 * RATE, `${fetched(c)} bytes in 5 s`)
    const answer = c.append([RECORD])
    await c.run(1_000)
    t.equal((await answer).errorCode, 0, 'in-sync followers are not throttled')
    t.same(c.registration().isr, [1, 2])
    await c.run(40_000)
    t.equal(fetched(c), c.node(1).partition().log.sizeBytes)
    t.same(c.registration().isr, [1, 2, 3])
  })
}

t.test('only replicas listed in the throttled replicas config are throttled, and * means all replicas', async (t) => {
  const rates = { 'leader.replication.throttled.rate': RATE }
  const free = await behind({ 'leader.replication.throttled.replicas': '0:7,1:1' }, rates)
  await free.run(ROUNDS_MS)
  t.equal(fetched(free), free.node(1).partition().log.sizeBytes)
  const all = await behind({ 'leader.replication.throttled.replicas': '*' }, rates)
  await all.run(ROUNDS_MS)
  t.ok(fetched(all) < all.node(1).partition().log.sizeBytes)
  all.setConfig(RESOURCE.TOPIC, 't', 'leader.replication.throttled.replicas', '')
  await all.run(ROUNDS_MS)
  t.equal(fetched(all), all.node(1).partition().log.sizeBytes, 'the throttle is removed')
})

/** Another topic uses up the leader's rate, and broker 2 returns to `t` after it has left the ISR. */
async function returnsUnderThrottle(minIsr: number, missed: number): Promise<Cluster> {
  const config = { 'leader.replication.throttled.replicas': '*', 'min.insync.replicas': String(minIsr) }
  const c = await clusterWithTopic({
    topic: { replicas: [1, 2], config },
    config: { 'leader.replication.throttled.rate': 1000, 'replica.lag.time.max.ms': 2000 },
  })
  c.createTopic('busy', { replicas: [1, 3], config })
  await c.settled(c.append(['committed']))
  c.pause(2)
  for (let i = 0; i < missed; i++) await c.settled(c.append([RECORD], { acks: 1 }))
  for (let second = 0; second < 12; second++) {
    if (second === 6) c.resume(2)
    await c.settled(c.append([RECORD], { topic: 'busy' }))
    await c.run(1000)
  }
  return c
}

t.test('a throttle does not keep a follower that has all committed records out of the ISR', async (t) => {
  const c = await returnsUnderThrottle(2, 3)
  t.same(c.registration().isr, [1, 2])
  t.equal((await c.settled(c.append(['more']))).errorCode, 0)
})

t.test('it still holds back a follower that lacks committed records', async (t) => {
  t.same((await returnsUnderThrottle(1, 3)).registration().isr, [1])
})
