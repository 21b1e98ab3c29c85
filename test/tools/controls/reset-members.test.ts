import t from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { startBroker } from '../../../src/index.ts'
import { Wire } from '../../api/harness.ts'
import { joinOf } from '../../api/streams-commands.ts'
import { eventually } from '../../until.ts'

t.test('broker.reset() deletes the committed offsets of groups even while their members keep rejoining', async (t) => {
  const broker = await startBroker({ topics: { orders: { partitions: 1, seed: ['a'] } } })
  const wires = await Promise.all([0, 1, 2, 3].map(() => Wire.open(broker.port)))
  const wire = wires[3]!
  const member = { memberId: 'a', memberEpoch: 0, subscribedTopicNames: ['orders'] }
  const consumer = { groupId: 'consumer', ...member, rebalanceTimeoutMs: 1000, topicPartitions: [] }
  const joins = {
    consumer: () => wires[0]!.send(API_KEY.CONSUMER_GROUP_HEARTBEAT, 1, consumer),
    share: () => wires[1]!.send(API_KEY.SHARE_GROUP_HEARTBEAT, 1, { groupId: 'share', ...member }),
    streams: () =>
      wires[2]!.send(API_KEY.STREAMS_GROUP_HEARTBEAT, 1, { groupId: 'streams', ...joinOf('a', '0:orders') }),
  }
  await wire.send(API_KEY.FIND_COORDINATOR, 4, { keyType: 0, coordinatorKeys: ['consumer'] })
  let isRunning = true
  const running = Object.values(joins).map(async (join) => {
    while (isRunning) await join()
  })
  t.teardown(async () => {
    isRunning = false
    await Promise.all(running)
    for (const one of wires) one.close()
    await broker.stop()
  })
  for (const groupId of ['consumer', 'streams'] as const) {
    // These members never fetch, so a longer limit would only delay the test.
    await eventually(() => broker.waitForGroup(groupId, { timeoutMs: 1 }), Boolean)
    const { memberEpoch } = await joins[groupId]()
    const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0, committedOffset: 1, committedMetadata: '' }] }]
    const commit = { groupId, memberId: 'a', generationIdOrMemberEpoch: memberEpoch, topics }
    t.equal((await wire.send(API_KEY.OFFSET_COMMIT, 9, commit)).topics[0]!.partitions[0]!.errorCode, ErrorCode.NONE)
  }
  while (!(await joins.share()).assignment?.topicPartitions.length);

  await broker.reset()
  const groups = ['consumer', 'streams'].map((groupId) => ({ groupId, topics: null }))
  const fetched = await wire.send(API_KEY.OFFSET_FETCH, 8, { groups, requireStable: false })
  t.same(
    fetched.groups.flatMap(({ topics }) => topics),
    [],
  )
})
