import { join } from 'node:path'
import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { ZERO_UUID } from '../../protocol/wire/uuid.ts'
import { TestBroker } from '../api/harness.ts'
import { temporaryDir } from '../temporary-dir.ts'

const TOPIC = '__consumer_offsets'
const home = temporaryDir()

/** Sends one kind of request after another, each to a partition that nothing has used before. */
async function answersOf(broker: TestBroker) {
  await broker.send(API_KEY.FIND_COORDINATOR, 3, { key: 'billing', keyType: 0 })
  const configs = [{ name: 'retention.ms', configOperation: 0, value: '1234' }]
  const resources = [{ resourceType: 2, resourceName: TOPIC, configs }]
  await broker.send(API_KEY.INCREMENTAL_ALTER_CONFIGS, 1, { resources, validateOnly: false })
  const latest = [{ name: TOPIC, partitions: [{ partitionIndex: 1, timestamp: -1n }] }]
  const wanted = [
    { topic: TOPIC, topicId: ZERO_UUID, partitions: [{ partition: 2, fetchOffset: 0, partitionMaxBytes: 100 }] },
  ]
  const epochs = [{ topic: TOPIC, partitions: [{ partition: 3, leaderEpoch: 0 }] }]
  return {
    groups: await broker.send(API_KEY.LIST_GROUPS, 3, {}),
    offsets: await broker.send(API_KEY.LIST_OFFSETS, 7, { replicaId: -1, isolationLevel: 0, topics: latest }),
    records: await broker.send(API_KEY.FETCH, 12, {
      maxWaitMs: 0,
      minBytes: 0,
      topics: wanted,
      forgottenTopicsData: [],
    }),
    epochs: await broker.send(API_KEY.OFFSET_FOR_LEADER_EPOCH, 3, { topics: epochs }),
    producers: await broker.send(API_KEY.DESCRIBE_PRODUCERS, 0, { topics: [{ name: TOPIC, partitionIndexes: [4] }] }),
    logs: (
      await broker.send(API_KEY.DESCRIBE_LOG_DIRS, 4, { topics: null })
    ).results[0]!.topics[0]!.partitions.toSorted((one, other) => one.partitionIndex - other.partitionIndex),
  }
}

t.test('clients cannot tell that a temporary broker opens the partitions of groups at their first use', async (t) => {
  const temporary = await answersOf(await TestBroker.start(t))
  t.strictSame(temporary, await answersOf(await TestBroker.start(t, { dataDir: join(home, 'kept') })))
  t.match(temporary.offsets.topics[0]!.partitions, [{ errorCode: ErrorCode.NONE, offset: 0 }])
  t.equal(temporary.logs.length, 50)
})
