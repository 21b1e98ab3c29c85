import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { commonScenarios, numbered, sharedEvenly, values } from '../../lib/node-scenarios.js'
import { eventually, run, scenario } from '../../lib/runner.js'
import { connect, consume, produce, withAdmin } from './client.js'
import * as operations from './operations.js'

const { createTopic, member, offsetAt } = operations

commonScenarios(operations)

scenario('cluster: describeCluster returns one broker, the bootstrap server', async ({ bootstrap }) => {
  const cluster = await withAdmin(bootstrap, (admin) => admin.describeCluster())
  assert.equal(cluster.brokers.length, 1)
  assert.match(cluster.clusterId, /^[A-Za-z0-9_-]{22}$/)
  assert.equal(`${cluster.brokers[0].host}:${cluster.brokers[0].port}`, bootstrap)
})

scenario('topics: create, list, describe, delete, create again', async ({ bootstrap, unique }) => {
  const topic = unique('topics')
  await withAdmin(bootstrap, async (admin) => {
    assert.equal(
      await admin.createTopics({
        topics: [{ topic, numPartitions: 3, configEntries: [{ name: 'retention.ms', value: '86400000' }] }],
      }),
      true,
    )
    assert((await admin.listTopics()).includes(topic))
    const { topics } = await admin.fetchTopicMetadata({ topics: [topic] })
    assert.deepEqual(
      topics[0].partitions
        .map(({ partitionId, isr, replicas, leader }) => [
          partitionId,
          isr.length,
          replicas.length,
          replicas[0] === leader,
        ])
        .sort(),
      [
        [0, 1, 1, true],
        [1, 1, 1, true],
        [2, 1, 1, true],
      ],
    )
    const { resources } = await admin.describeConfigs({
      resources: [{ type: 2, name: topic, configNames: ['retention.ms', 'cleanup.policy'] }],
    })
    const config = Object.fromEntries(resources[0].configEntries.map((entry) => [entry.configName, entry]))
    assert.equal(config['retention.ms'].configValue, '86400000')
    assert.equal(config['retention.ms'].isDefault, false)
    assert.equal(config['cleanup.policy'].configValue, 'delete')
    assert.equal(config['cleanup.policy'].isDefault, true)
    assert.equal(await admin.createTopics({ topics: [{ topic }] }), false, 'creating it again returns false')

    await produce({ bootstrap, topic, messages: numbered(3) })
    await admin.deleteTopics({ topics: [topic] })
    await eventually('the topic is deleted', async () => !(await admin.listTopics()).includes(topic))
    await eventually('it can be created again', () => admin.createTopics({ topics: [{ topic, numPartitions: 2 }] }))
    const offsets = await eventually('the new topic has offsets', () => admin.fetchTopicOffsets(topic))
    assert.deepEqual(offsets.map(({ partition, low, high }) => [partition, low, high]).sort(), [
      [0, '0', '0'],
      [1, '0', '0'],
    ])
  })
})

scenario('topics: each kind of invalid request gets its own error', async ({ bootstrap, unique }) => {
  const failure = (topic) =>
    withAdmin(bootstrap, (admin) => admin.createTopics({ topics: [topic] })).then(
      () => assert.fail('was accepted'),
      (error) => error.errors?.[0]?.type ?? error.type,
    )
  assert.equal(await failure({ topic: 'no spaces please' }), 'INVALID_TOPIC_EXCEPTION')
  assert.equal(await failure({ topic: 'x'.repeat(250) }), 'INVALID_TOPIC_EXCEPTION')
  assert.equal(await failure({ topic: unique('bad'), numPartitions: 0 }), 'INVALID_PARTITIONS')
  assert.equal(await failure({ topic: unique('bad'), replicationFactor: 3 }), 'INVALID_REPLICATION_FACTOR')
  assert.equal(
    await failure({ topic: unique('bad'), configEntries: [{ name: 'retention.ms', value: 'soon' }] }),
    'INVALID_CONFIG',
  )
  const admin = connect(bootstrap, { retry: { retries: 0 } }).admin()
  await admin.connect()
  const refusal = await admin.deleteTopics({ topics: [unique('missing')] }).then(
    () => assert.fail('deleted'),
    (error) => error.cause?.type ?? error.type,
  )
  await admin.disconnect()
  assert.equal(refusal, 'UNKNOWN_TOPIC_OR_PARTITION')
})

scenario('consume: an offset out of range resets the position to the beginning', async ({ bootstrap, unique }) => {
  const topic = unique('range')
  await createTopic(bootstrap, topic)
  await produce({ bootstrap, topic, messages: numbered(5) })
  const received = await consume({ bootstrap, topic, count: 5, seek: [{ partition: 0, offset: 4711 }] })
  assert.deepEqual(values(received), ['m0', 'm1', 'm2', 'm3', 'm4'])
})

scenario('consume: a timestamp after the last record gives the end offset', async ({ bootstrap, unique }) => {
  const topic = unique('late')
  await createTopic(bootstrap, topic)
  await produce({ bootstrap, topic, messages: numbered(5) })
  assert.equal(await offsetAt(bootstrap, topic, Date.now() + 1_000_000), 5)
})

scenario('records: a header name may repeat', async ({ bootstrap, unique }) => {
  const topic = unique('repeated')
  await createTopic(bootstrap, topic)
  await produce({
    bootstrap,
    topic,
    messages: [{ value: 'v', headers: { list: ['one', 'two', 'three'], other: 'x' } }],
  })
  const [{ headers }] = await consume({ bootstrap, topic, count: 1 })
  assert.deepEqual([headers.list.map(String), String(headers.other)], [['one', 'two', 'three'], 'x'])
})

scenario(
  'groups: a member whose process is killed is removed after its session timeout',
  async ({ bootstrap, unique }) => {
    const topic = unique('silent')
    const groupId = unique('group')
    await createTopic(bootstrap, topic, 2)
    const first = await member(bootstrap, groupId, topic, [])
    await eventually('the first owns both', sharedEvenly([first], 2))
    const ghost = spawn(process.execPath, [new URL('ghost.js', import.meta.url).pathname, bootstrap, groupId, topic], {
      stdio: ['ignore', 'pipe', 'inherit'],
    })
    await once(ghost.stdout, 'data')
    await eventually('each member owns one partition', () => first.assigned().length === 1)
    ghost.kill('SIGKILL')
    await eventually('the first owns both again', sharedEvenly([first], 2), 30_000)
    await first.leave()
  },
)

scenario(
  'groups: a running consumer and producer continue after a restart',
  async ({ bootstrap, broker, unique }) => {
    const topic = unique('through')
    const groupId = unique('group')
    await createTopic(bootstrap, topic, 2)
    const received = []
    const reader = await member(bootstrap, groupId, topic, received)
    await eventually('the member owns both', sharedEvenly([reader], 2))
    const producer = connect(bootstrap).producer({ allowAutoTopicCreation: false })
    await producer.connect()
    const send = (from, count) =>
      producer.send({
        topic,
        messages: Array.from({ length: count }, (_, i) => ({ value: String(from + i), partition: i % 2 })),
      })
    await send(0, 100)
    await eventually('the first hundred are read', () => new Set(received.map((m) => m.value)).size === 100)
    await broker.restart()
    await send(100, 100)
    await eventually('the second hundred are read', () => new Set(received.map((m) => m.value)).size === 200, 45_000)
    await producer.disconnect()
    await reader.leave()
  },
  { deadlineMs: 90_000 },
)

scenario('groups: the admin client sets and resets offsets', async ({ bootstrap, unique }) => {
  const topic = unique('reset')
  const groupId = unique('group')
  await createTopic(bootstrap, topic)
  await produce({ bootstrap, topic, messages: numbered(50) })
  await withAdmin(bootstrap, async (admin) => {
    const committed = async () => (await admin.fetchOffsets({ groupId, topics: [topic] }))[0].partitions[0].offset
    assert.equal(await committed(), '-1', 'nothing is committed at first')
    await admin.setOffsets({ groupId, topic, partitions: [{ partition: 0, offset: '40' }] })
    assert.equal(await committed(), '40')
    assert.deepEqual(
      values(await consume({ bootstrap, topic, groupId, count: 10, settleMs: 200 })),
      numbered(50)
        .slice(40)
        .map((m) => m.value),
    )
    await admin.resetOffsets({ groupId, topic, earliest: true })
    assert.equal((await consume({ bootstrap, topic, groupId, count: 50, settleMs: 200 })).length, 50)
  })
})

await run('kafkajs')
