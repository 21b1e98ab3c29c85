import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { TestBroker } from './harness.ts'

t.test('ListPartitionReassignments returns an empty list if no reassignment is in progress', async (t) => {
  const broker = await TestBroker.start(t)
  await broker.createTopic('orders', 2)
  const wanted = [
    { name: 'orders', partitionIndexes: [0, 1] },
    { name: 'none', partitionIndexes: [0] },
  ]
  for (const topics of [null, wanted])
    t.match(await broker.send(API_KEY.LIST_PARTITION_REASSIGNMENTS, 0, { topics }), {
      errorCode: ErrorCode.NONE,
      topics: [],
    })
})
