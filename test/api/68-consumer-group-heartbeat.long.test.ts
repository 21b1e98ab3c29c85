import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { compareTranscripts } from './consumer-group-player.ts'
import { TestBroker } from './harness.ts'

t.test('the responses and stored records of consumer groups match those recorded from Apache Kafka', (t) =>
  compareTranscripts(
    t,
    'consumer-group-transcripts',
    {},
    {
      'group.consumer.assignment.interval.ms': 0,
      'group.consumer.heartbeat.interval.ms': 5000,
      'group.consumer.max.size': 3,
    },
  ),
)

const JOIN = { groupId: 'g', memberId: 'a', memberEpoch: 0, rebalanceTimeoutMs: 1000, topicPartitions: [] }

async function join(broker: TestBroker, fields = {}) {
  await broker.send(API_KEY.FIND_COORDINATOR, 3, { key: 'g' })
  return broker.send(API_KEY.CONSUMER_GROUP_HEARTBEAT, 1, { ...JOIN, subscribedTopicNames: ['orders'], ...fields })
}

t.test('if the consumer protocol is disabled, the error says how to enable it', async (t) => {
  const broker = await TestBroker.start(t, { logLevel: 'error' })
  const setLevel = (maxVersionLevel: number, upgradeType: number) =>
    broker.send(API_KEY.UPDATE_FEATURES, 2, {
      featureUpdates: [{ feature: 'group.version', maxVersionLevel, upgradeType }],
    })
  await setLevel(0, 2)
  t.match(await join(broker), {
    errorCode: ErrorCode.UNSUPPORTED_VERSION,
    errorMessage: /features set group.version=1/,
  })
  const described = await broker.send(API_KEY.CONSUMER_GROUP_DESCRIBE, 1, {
    groupIds: ['g'],
    includeAuthorizedOperations: false,
  })
  t.equal(described.groups[0]!.errorCode, ErrorCode.UNSUPPORTED_VERSION)
  await setLevel(1, 1)
  t.equal((await join(broker)).errorCode, ErrorCode.NONE)

  const old = await TestBroker.start(t, { asVersion: '3.9', logLevel: 'error' })
  const refused = await old.send(API_KEY.CONSUMER_GROUP_HEARTBEAT, 0, { ...JOIN, subscribedTopicNames: ['orders'] })
  t.match(refused, { errorCode: ErrorCode.UNSUPPORTED_VERSION, errorMessage: /rebalance.protocols/ })
})

t.test(
  'a TestBroker tells Java members to send a heartbeat every 200 ms, unless the group config sets another interval',
  async (t) => {
    const broker = await TestBroker.start(t)
    await broker.send(API_KEY.API_VERSIONS, 3, { clientSoftwareName: 'apache-kafka-java', clientSoftwareVersion: '1' })
    t.equal((await join(broker)).heartbeatIntervalMs, 200)
    const configs = [{ name: 'consumer.heartbeat.interval.ms', configOperation: 0, value: '7000' }]
    const resources = [{ resourceType: 32, resourceName: 'g', configs }]
    await broker.send(API_KEY.INCREMENTAL_ALTER_CONFIGS, 1, { resources, validateOnly: false })
    t.equal((await join(broker)).heartbeatIntervalMs, 7000)
  },
)

t.test('a subscription by regular expression picks up a topic that is created later', async (t) => {
  const broker = await TestBroker.start(t, { topics: ['events-1'] })
  const topicCount = async () => {
    const { assignment } = await join(broker, { subscribedTopicNames: null, subscribedTopicRegex: 'events-.' })
    return assignment!.topicPartitions.length
  }
  while ((await topicCount()) < 1);
  await broker.createTopic('events-2')
  while ((await topicCount()) < 2);
  const { groups } = await broker.send(API_KEY.CONSUMER_GROUP_DESCRIBE, 1, {
    groupIds: ['g'],
    includeAuthorizedOperations: false,
  })
  t.match(groups[0]!.members[0]!.assignment.topicPartitions, [{ topicName: 'events-1' }, { topicName: 'events-2' }])
})
