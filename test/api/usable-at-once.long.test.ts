import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ZERO_UUID } from '../../protocol/wire/uuid.ts'
import { batchOf, TestBroker } from './harness.ts'

/**
 * With this many partitions, creating the logs takes several turns of the event loop, in which other requests are
 * served.
 */
const PARTITIONS = 150

t.test('all partitions accept records once CreateTopics or CreatePartitions has returned', async (t) => {
  const broker = await TestBroker.start(t)
  await broker.createTopic('t', PARTITIONS)
  t.match(await broker.produce('t', PARTITIONS - 1, batchOf(['a'])), { errorCode: 0 })
  const topics = [{ name: 't', count: 2 * PARTITIONS, assignments: null }]
  const more = { topics, timeoutMs: 10_000, validateOnly: false }
  t.match((await broker.send(API_KEY.CREATE_PARTITIONS, 3, more)).results, [{ errorCode: 0 }])
  t.match(await broker.produce('t', 2 * PARTITIONS - 1, batchOf(['a'])), { errorCode: 0 })
})

t.test('a group can commit offsets as soon as FindCoordinator has returned the coordinator of the group', async (t) => {
  const config = { 'offsets.topic.num.partitions': String(PARTITIONS) }
  const broker = await TestBroker.start(t, { config, topics: { t: {} } })
  const other = await broker.connect()
  const first = other.send(API_KEY.FIND_COORDINATOR, 4, { coordinatorKeys: ['first'] })
  const isCreated = async () => {
    const { topics } = await broker.send(API_KEY.METADATA, 9, { topics: null })
    return topics.some(({ name }) => name === '__consumer_offsets')
  }
  while (!(await isCreated()));
  const groupId = 'second'
  t.match((await broker.send(API_KEY.FIND_COORDINATOR, 4, { coordinatorKeys: [groupId] })).coordinators, [
    { errorCode: 0 },
  ])
  const topics = [{ name: 't', partitions: [{ partitionIndex: 0, committedOffset: 1, committedMetadata: null }] }]
  const { topics: committed } = await broker.send(API_KEY.OFFSET_COMMIT, 8, { groupId, memberId: '', topics })
  t.match(committed, [{ partitions: [{ errorCode: 0 }] }])
  t.match((await first).coordinators, [{ errorCode: 0 }])
})

t.test('the broker has no replicas of a topic once DeleteTopics has returned', async (t) => {
  const broker = await TestBroker.start(t)
  await broker.createTopic('t', PARTITIONS)
  const deletion = { topics: [{ name: 't', topicId: ZERO_UUID }], timeoutMs: 10_000 }
  t.match((await broker.send(API_KEY.DELETE_TOPICS, 6, deletion)).responses, [{ errorCode: 0 }])
  const { results } = await broker.send(API_KEY.DESCRIBE_LOG_DIRS, 4, { topics: null })
  t.same(
    results.flatMap(({ topics }) => topics),
    [],
  )
})
