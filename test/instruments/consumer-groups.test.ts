import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { startBroker } from '../../src/index.ts'
import { Wire } from '../api/harness.ts'
import { run } from '../node/broker-process.ts'

t.test('the controls and the commands know a consumer group of KIP-848', async (t) => {
  const broker = await startBroker({ topics: { orders: { partitions: 1, seed: ['a', 'b'] } } })
  const wire = await Wire.open(broker.port)
  t.teardown(() => {
    wire.close()
    return broker.stop()
  })
  const odradek = async (...args: string[]) => {
    const { stdout, stderr } = await run([...args, '-b', broker.bootstrapServers])
    return stdout + stderr
  }
  const [groupId, memberId] = ['readers', 'member-1']
  await wire.send(API_KEY.FIND_COORDINATOR, 4, { keyType: 0, coordinatorKeys: [groupId] })
  const join = { groupId, memberId, memberEpoch: 0, rebalanceTimeoutMs: 60_000, subscribedTopicNames: ['orders'] }
  const heartbeat = () => wire.send(API_KEY.CONSUMER_GROUP_HEARTBEAT, 1, { ...join, topicPartitions: [] })
  let joined = await heartbeat()
  while (!joined.assignment?.topicPartitions.length) joined = await heartbeat()
  const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0, committedOffset: 2, committedMetadata: '' }] }]
  await wire.send(API_KEY.OFFSET_COMMIT, 9, {
    groupId,
    memberId,
    generationIdOrMemberEpoch: joined.memberEpoch,
    topics,
  })

  t.match(await broker.waitForGroup(groupId, { members: 1 }), { state: 'Stable', members: [{ memberId }] })
  t.equal((await broker.waitForNoLag(groupId)).length, 1)
  t.match(await odradek('groups', 'describe', groupId), /orders +0 +2 +2 +0 .*member-1/)
  t.match(await odradek('features', 'list'), /group\.version.* 1\b/)

  await broker.snapshot()
  await broker.reset()
  t.same((await wire.send(API_KEY.LIST_GROUPS, 5, { statesFilter: [], typesFilter: [] })).groups, [])
  await broker.restore()
  t.match(await odradek('groups', 'describe', groupId), /orders +0 +2 +2 +0/)
})
