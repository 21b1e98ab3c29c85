import t, { type Test } from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { processMemory } from '../../../src/base/system/memory.ts'
import { captureLog } from '../../coordinator/group/wire-members.ts'
import { until } from '../../until.ts'
import { batchOf, TestBroker, valuesOf } from '../harness.ts'

const LARGE_BYTES = 120_000
const FOREVER_MS = 3_600_000

function startSmall(t: Test, profile: 'development' | 'production' = 'development') {
  // The broker warns that this is below socket.request.max.bytes.
  captureLog(t)
  return TestBroker.start(t, { config: { 'queued.max.request.bytes': '100000' }, profile })
}

t.test(
  'a group whose JoinGroup and SyncGroup requests exceed queued.max.request.bytes completes its rebalance',
  async (t) => {
    const broker = await startSmall(t)
    const groupId = 'large'
    await until(async () => (await broker.send(API_KEY.FIND_COORDINATOR, 0, { key: groupId })).errorCode === 0)
    const protocols = [{ name: 'range', metadata: Buffer.alloc(LARGE_BYTES, 'm') }]
    const join = { groupId, sessionTimeoutMs: 600_000, rebalanceTimeoutMs: FOREVER_MS, protocolType: 'test', protocols }
    const { memberId } = await until(async () => {
      const answer = await broker.send(API_KEY.JOIN_GROUP, 1, { ...join, memberId: '' })
      return answer.errorCode === ErrorCode.NONE ? answer : undefined
    })
    const wires = [await broker.connect(), await broker.connect()]
    const joining = wires.map((wire) => wire.send(API_KEY.JOIN_GROUP, 1, { ...join, memberId: '' }))
    const described = () => broker.send(API_KEY.DESCRIBE_GROUPS, 0, { groups: [groupId] })
    await until(async () => (await described()).groups[0]!.members.length === 3)
    const { generationId, members } = await broker.send(API_KEY.JOIN_GROUP, 1, { ...join, memberId })
    t.ok(members.length === 3 && members.every(({ metadata }) => metadata.equals(protocols[0]!.metadata)))

    // Only the leader's assignments count, but any member can send some.
    const assignments = members.map((one) => ({ memberId: one.memberId, assignment: Buffer.alloc(LARGE_BYTES, 'a') }))
    const sync = { groupId, generationId, assignments }
    const others = await Promise.all(joining)
    const syncing = wires.map((wire, at) =>
      wire.send(API_KEY.SYNC_GROUP, 0, { ...sync, memberId: others[at]!.memberId }),
    )
    await broker.isResponding()
    const answers = await Promise.all([...syncing, broker.send(API_KEY.SYNC_GROUP, 0, { ...sync, memberId })])
    t.ok(answers.every(({ assignment }) => assignment.equals(assignments[0]!.assignment)))
  },
)

for (const sender of ['a consumer', 'a client that could be a follower'])
  t.test(`the waiting Fetch of ${sender} takes no memory from other requests`, async (t) => {
    const broker = await startSmall(t, 'production')
    await broker.createTopic('orders')
    const topics = [{ topic: 'orders', partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1 << 20 }] }]
    const forgottenTopicsData = [{ topic: 'other', partitions: Array(LARGE_BYTES / 4).fill(0) }]
    const fetch = async (maxWaitMs: number) => {
      const wire = await broker.connect()
      if (sender === 'a consumer')
        await wire.send(API_KEY.API_VERSIONS, 3, { clientSoftwareName: 'test', clientSoftwareVersion: '1' })
      return wire.send(API_KEY.FETCH, 11, { maxWaitMs, minBytes: 1, topics, forgottenTopicsData })
    }
    const waiting = fetch(FOREVER_MS)
    await broker.isResponding()
    await fetch(0)
    const value = 'x'.repeat(LARGE_BYTES)
    t.equal((await broker.produce('orders', 0, batchOf([value]))).errorCode, ErrorCode.NONE)
    t.strictSame(valuesOf((await waiting).responses[0]!.partitions[0]!.records), [value])
  })

t.test('a large Fetch is answered at once if too many others wait', async (t) => {
  const broker = await TestBroker.start(t, { profile: 'production' })
  await broker.createTopic('orders')
  const topics = [{ topic: 'orders', partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1 << 20 }] }]
  const length = Math.ceil((0.6 * processMemory().limitOf('waitingFetches')) / 30_000)
  const forgottenTopicsData = Array.from({ length }, () => ({ topic: 'x'.repeat(30_000), partitions: [] }))
  const fetch = async () => {
    const body = { maxWaitMs: FOREVER_MS, minBytes: 1, topics, forgottenTopicsData }
    const { responses } = await (await broker.connect()).send(API_KEY.FETCH, 11, body)
    return valuesOf(responses[0]!.partitions[0]!.records).join()
  }
  const both = [fetch(), fetch()]
  t.equal(await Promise.race(both), '')
  await broker.produce('orders', 0, batchOf(['a']))
  t.strictSame((await Promise.all(both)).sort(), ['', 'a'])
})
