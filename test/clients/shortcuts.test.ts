import { readFileSync } from 'node:fs'
import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { GRANTED, SHORTCUT } from '../../src/clients/shortcuts.ts'
import type { BrokerOptions } from '../../src/entry/library/start-broker.ts'
import { TestBroker } from '../api/harness.ts'

t.test('the table in docs/groups.md has the shortcuts of each library', async (t) => {
  const rows = readFileSync('docs/groups.md', 'utf8')
    .split(/\r?\n/)
    .map((line) => line.split(' | '))
  for (const [library, granted] of Object.entries(GRANTED)) {
    const [, , removal, fetch, partitions, heartbeats] = rows.find(([name]) => name!.startsWith(`| **${library}**`))!
    const listed = [
      removal!.startsWith('Yes') && SHORTCUT.EARLY_REMOVAL,
      fetch!.startsWith('Yes') && SHORTCUT.EARLY_FETCH,
      partitions!.startsWith('Yes') && SHORTCUT.NEW_PARTITIONS,
      ...(/^Yes, for ([^.]+) groups/.exec(heartbeats!)?.[1]?.match(/consumer|share|streams/g) ?? []).map(
        (type) => `group.${type}.heartbeat.interval.ms`,
      ),
    ]
    t.same(listed.filter(Boolean), granted, library)
  }
})

const INTERVAL = 'group.consumer.heartbeat.interval.ms'

async function intervalsOf(test: TestBroker): Promise<number[]> {
  await test.send(API_KEY.FIND_COORDINATOR, 3, { key: 'billing' })
  const join = {
    groupId: 'billing',
    memberEpoch: 0,
    subscribedTopicNames: [],
    rebalanceTimeoutMs: 1,
    topicPartitions: [],
  }
  const intervals = []
  for (const name of ['apache-kafka-java', 'librdkafka', 'home-made']) {
    const wire = await test.connect(name)
    const answer = await wire.send(API_KEY.CONSUMER_GROUP_HEARTBEAT, 1, { ...join, memberId: name })
    intervals.push(answer.heartbeatIntervalMs)
  }
  return intervals
}

t.test('only a library that can take it gets the short heartbeat interval, unless the user has set it', async (t) => {
  const withOptions = async (options: BrokerOptions) => intervalsOf(await TestBroker.start(t, options))
  t.same(await withOptions({ profile: 'production' }), [5000, 5000, 5000])
  t.same(
    await withOptions({ config: { [INTERVAL]: 300, 'group.consumer.min.heartbeat.interval.ms': 1 } }),
    [300, 300, 300],
  )
  const session = { 'group.consumer.session.timeout.ms': 3000, 'group.consumer.min.session.timeout.ms': 3000 }
  t.same(await withOptions({ config: session }), [200, 1500, 1500])
  const test = await TestBroker.start(t)
  t.same(await intervalsOf(test), [200, 5000, 5000])
  const configs = [{ name: 'consumer.heartbeat.interval.ms', configOperation: 0, value: '400' }]
  const resources = [{ resourceType: 32, resourceName: 'billing', configs }]
  await test.send(API_KEY.INCREMENTAL_ALTER_CONFIGS, 1, { resources, validateOnly: false })
  t.same(await intervalsOf(test), [400, 400, 400])
})
