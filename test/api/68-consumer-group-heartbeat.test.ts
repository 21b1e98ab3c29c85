import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { setTimeout } from 'node:timers/promises'
import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { ConsumerGroupPlayer, RACK } from './consumer-group-player.ts'
import { TestBroker, Wire } from './harness.ts'

/**
 * The transcripts are responses and records of Apache Kafka 4.4.0. To record them again, start a new Apache Kafka with
 * CONFIG and give its port on 127.0.0.1 as APACHE_KAFKA in the environment.
 */
const CONFIG = {
  'broker.rack': RACK,
  'offsets.topic.num.partitions': 1,
  'group.initial.rebalance.delay.ms': 0,
  'group.consumer.assignment.interval.ms': 0,
  'group.consumer.heartbeat.interval.ms': 5000,
  'group.consumer.max.size': 3,
}
const folder = new URL('../../../test/api/consumer-group-transcripts/', import.meta.url)
const kafkaPort = process.env.APACHE_KAFKA

t.test('responses and records are those of Apache Kafka', async (t) => {
  const wire = kafkaPort ? await Wire.open(Number(kafkaPort)) : (await TestBroker.start(t, { config: CONFIG })).wire
  t.teardown(() => wire.close())
  const pause = async () => kafkaPort && setTimeout(1000)
  await wire.send(API_KEY.FIND_COORDINATOR, 3, { key: 'any' })
  await pause()
  const player = new ConsumerGroupPlayer(wire, pause)
  await player.play('no-group', ['topic orders 4', 'topic payments 1'])
  for (const file of readdirSync(folder)) {
    const expected = readFileSync(new URL(file, folder), 'utf8')
    const commands = expected.split('\n').flatMap((line) => (line.startsWith('> ') ? [line.slice(2)] : []))
    const found = await player.play(file, commands)
    if (kafkaPort) writeFileSync(new URL(file, folder), found)
    else t.equal(found, expected, file.replace('.txt', '').replaceAll('-', ' '))
  }
})

const JOIN = { groupId: 'g', memberId: 'a', memberEpoch: 0, rebalanceTimeoutMs: 1000, topicPartitions: [] }

async function join(broker: TestBroker, fields = {}) {
  await broker.send(API_KEY.FIND_COORDINATOR, 3, { key: 'g' })
  return broker.send(API_KEY.CONSUMER_GROUP_HEARTBEAT, 1, { ...JOIN, subscribedTopicNames: ['orders'], ...fields })
}

t.test('a broker whose protocol is switched off says how to switch it on', async (t) => {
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

t.test('members of a broker under test send heartbeats often, unless their group says otherwise', async (t) => {
  const broker = await TestBroker.start(t)
  t.equal((await join(broker)).heartbeatIntervalMs, 200)
  const configs = [{ name: 'consumer.heartbeat.interval.ms', configOperation: 0, value: '7000' }]
  const resources = [{ resourceType: 32, resourceName: 'g', configs }]
  await broker.send(API_KEY.INCREMENTAL_ALTER_CONFIGS, 1, { resources, validateOnly: false })
  t.equal((await join(broker)).heartbeatIntervalMs, 7000)
})

t.test('a regular expression gets a topic that is created later', async (t) => {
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
