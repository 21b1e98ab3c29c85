import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { valuesOf } from '../api/harness.ts'
import { type ScenarioCluster, scenario } from './cluster.ts'

const CONTROLLER = 101
/** Idle time after which a fetch session may be evicted. */
const EVICTION_MS = 120_000

// Scenario F33 in test/scenarios/README.md: consumers read from the replica in their rack.
t.test('a consumer reads committed records from the replica in its rack', async (t) => {
  const nodeConfig = (id: number) => ({ 'broker.rack': `r${id}` })
  const config = { 'replica.selector.class': 'org.apache.kafka.common.replica.RackAwareReplicaSelector' }
  const c = await scenario(t, { controllers: 1, config, nodeConfig })
  t.equal((await c.outcome(c.produce(1, ['a', 'b']))).errorCode, ErrorCode.NONE)
  await c.until(() => c.replica(2).highWatermark === 2, 'b2 has the high watermark')
  const sent = await c.fetch(1, 0, { rackId: 'r2' })
  t.same([sent.preferredReadReplica, valuesOf(sent.records)], [2, []], 'the leader names the replica')
  const read = await c.fetch(2, 0, { rackId: 'r2' })
  t.same([read.preferredReadReplica, valuesOf(read.records)], [-1, ['a', 'b']])
  c.cut(3, [1])
  t.equal((await c.outcome(c.produce(1, ['c'], { acks: 1 }))).errorCode, ErrorCode.NONE)
  await c.until(() => c.replica(2).log.logEndOffset === 3, 'b2 has the record')
  t.same(valuesOf((await c.fetch(2, 2, { rackId: 'r2' })).records), [], 'it is not committed')
  c.heal()
  await c.until(() => c.replica(2).highWatermark === 3, 'it is committed')
  t.same(valuesOf((await c.fetch(2, 2, { rackId: 'r2' })).records), ['c'])
  c.cut(2, [1, CONTROLLER])
  await c.until(() => !c.partition().isr.includes(2), 'b2 is out of the ISR')
  await c.run(1_000)
  const served = await c.fetch(1, 0, { rackId: 'r2' })
  t.same([served.preferredReadReplica, valuesOf(served.records)], [-1, ['a', 'b', 'c']], 'the leader serves')
})

interface Session {
  readonly sessionId: number
  readonly errorCode: number
}

async function fetchIn(c: ScenarioCluster, sessionId: number, sessionEpoch: number): Promise<Session> {
  const body = { maxWaitMs: 0, minBytes: 0, sessionId, sessionEpoch, topics: [], forgottenTopicsData: [] }
  return c.ask(1, API_KEY.FETCH, body, { version: 12 })
}

async function open(c: ScenarioCluster): Promise<Session> {
  const topics = [{ topic: 't', partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1000 }] }]
  const body = { maxWaitMs: 0, minBytes: 0, sessionId: 0, sessionEpoch: 0, topics, forgottenTopicsData: [] }
  return c.send(1, API_KEY.FETCH, body, { version: 12 })
}

// Scenario F34 in test/scenarios/README.md: more fetch sessions than slots.
t.test('new fetch sessions evict idle ones when all slots are used', async (t) => {
  // The fetch session cache has eight shards, so 16 slots give each shard two. The two followers hold one slot each,
  // which leaves 14 slots for the sessions that the test opens.
  const slots = 16
  const config = { 'max.incremental.fetch.session.cache.slots': String(slots) }
  const c = await scenario(t, { controllers: 1, config })
  const openMany = async (count: number): Promise<number[]> => {
    const answers = await c.outcome(Promise.all(Array.from({ length: count }, () => open(c))))
    t.ok(answers.every(({ errorCode }) => errorCode === ErrorCode.NONE))
    return answers.map(({ sessionId }) => sessionId)
  }
  await c.run(1000)
  const first = await openMany(5 * slots)
  const held = first.filter((id) => id > 0)
  t.equal(held.length, slots - 2, 'the others are served without a session')
  const [used, ...idle] = held as [number, ...number[]]
  t.match(await fetchIn(c, used, 1), { errorCode: ErrorCode.NONE })
  await c.run(EVICTION_MS - 20_000)
  t.match(await fetchIn(c, used, 2), { errorCode: ErrorCode.NONE })
  await c.run(30_000)
  const second = await openMany(5 * slots)
  t.equal(second.filter((id) => id > 0).length, idle.length, 'one for each idle session')
  for (const id of idle) t.equal((await fetchIn(c, id, 1)).errorCode, ErrorCode.FETCH_SESSION_ID_NOT_FOUND)
  t.match(await fetchIn(c, used, 3), { errorCode: ErrorCode.NONE }, 'the session in use is kept')
  t.match(await c.outcome(open(c)), { errorCode: ErrorCode.NONE }, 'a full fetch works')
  t.equal((await c.outcome(c.produce(1, ['a']))).errorCode, ErrorCode.NONE, 'replication works')
  t.same(c.partition().isr, [1, 2, 3])
})
