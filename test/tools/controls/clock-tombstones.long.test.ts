import t, { type Test } from 'tap'
import { cluster } from '../../entry/library/wire-cluster.ts'

/** Returns a cluster whose topic has the value k and its tombstone K, which the followers do not know to be committed. */
async function withTombstone(t: Test) {
  const running = await cluster(t, {
    topics: { users: { partitions: 1, replicationFactor: 3, config: { 'cleanup.policy': 'compact' } } },
    config: { 'broker.session.timeout.ms': 60_000 },
  })
  await running.moveLeader('users', 0, 1)
  for (const value of ['v', null]) await running.produce('users', [{ key: 'k', value }])
  /** Compaction needs a new record, as on a single broker. */
  const leftAfterAWeek = async () => {
    await running.produce('users', [{ key: 'x', value: 'v' }])
    await running.clock.advance('8d')
    const left = (await running.messages('users')).filter(({ key }) => key === 'k')
    return left.map(({ value }) => (value === null ? 'K' : 'k')).join('')
  }
  return { ...running, leftAfterAWeek }
}

t.test('a tombstone takes two advances of the clock, as on a single broker', async (t) => {
  const { clock, leftAfterAWeek } = await withTombstone(t)
  await clock.advance('8d')
  t.equal(await leftAfterAWeek(), '')
})

t.test('a broker that was isolated during an advance holds no tombstone back after it is healed', async (t) => {
  const { clock, node, leftAfterAWeek } = await withTombstone(t)
  node(3).isolate()
  await clock.advance('8d')
  await node(3).heal()
  t.same([await leftAfterAWeek(), await leftAfterAWeek()], ['K', ''])
})
