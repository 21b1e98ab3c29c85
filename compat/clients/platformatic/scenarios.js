import assert from 'node:assert/strict'
import { PARTITIONERS } from '../../../protocol/records/partitioner.ts'
import { commonScenarios, numbered, sharedEvenly, values } from '../../lib/node-scenarios.js'
import { eventually, run, scenario } from '../../lib/runner.js'
import { connectAdmin, consume, produce, withAdmin } from './client.js'
import * as operations from './operations.js'
import './warnings.js'

const { createTopic, endOffset, errorNames, listOffset, member } = operations

commonScenarios(operations)

scenario('cluster: the metadata has one broker, the bootstrap server', async ({ bootstrap }) => {
  const admin = connectAdmin(bootstrap)
  const metadata = await admin.metadata({ topics: [] })
  await admin.close()
  assert.equal(metadata.brokers.size, 1)
  const [[id, { host, port }]] = metadata.brokers
  assert.equal(`${host}:${port}`, bootstrap)
  assert.equal(metadata.controllerId, id)
  assert.match(metadata.id, /^[A-Za-z0-9_-]{22}$/)
})

scenario('topics: create, list, describe, delete, create again', async ({ bootstrap, unique }) => {
  const topic = unique('topics')
  const admin = connectAdmin(bootstrap)
  try {
    const [created] = await admin.createTopics({
      topics: [topic],
      partitions: 3,
      replicas: 1,
      configs: [{ name: 'retention.ms', value: '86400000' }],
    })
    assert.deepEqual([created.name, created.partitions, created.replicas], [topic, 3, 1])
    assert.equal(created.configuration['retention.ms'], '86400000')
    assert((await admin.listTopics()).includes(topic))
    const { topics } = await admin.metadata({ topics: [topic], forceUpdate: true })
    assert.equal(topics.get(topic).id, created.id)
    assert.equal(topics.get(topic).partitionsCount, 3)
    for (const { leader, replicas, isr } of topics.get(topic).partitions)
      assert.deepEqual([replicas, isr], [[leader], [leader]])
    const [described] = await admin.describeConfigs({
      resources: [{ resourceType: 2, resourceName: topic, configurationKeys: ['retention.ms', 'cleanup.policy'] }],
      includeSynonyms: true,
      includeDocumentation: true,
    })
    const config = Object.fromEntries(described.configs.map((entry) => [entry.name, entry]))
    assert.equal(config['retention.ms'].value, '86400000')
    assert.equal(config['retention.ms'].configSource, 1, 'a topic config')
    assert.equal(config['cleanup.policy'].value, 'delete')
    assert.equal(config['cleanup.policy'].configSource, 5, 'a default')
    await assert.rejects(admin.createTopics({ topics: [topic], partitions: 1, replicas: 1 }), (error) =>
      errorNames(error).includes('TOPIC_ALREADY_EXISTS'),
    )

    await produce({ bootstrap, topic, messages: numbered(3) })
    await admin.deleteTopics({ topics: [topic] })
    await eventually('the topic is deleted', async () => !(await admin.listTopics()).includes(topic))
    const [again] = await eventually('it can be created again', () =>
      admin.createTopics({ topics: [topic], partitions: 2, replicas: 1 }),
    )
    assert.notEqual(again.id, created.id, 'it has a new id')
    assert.equal(await eventually('it has offsets', async () => (await endOffset(bootstrap, topic)) === 0), true)
  } finally {
    await admin.close()
  }
})

scenario('topics: each kind of invalid request gets its own error', async ({ bootstrap, unique }) => {
  const admin = connectAdmin(bootstrap, { retries: 0 })
  const failure = (options) =>
    admin.createTopics({ partitions: 1, replicas: 1, ...options }).then(
      () => assert.fail('was accepted'),
      (error) => errorNames(error)[0],
    )
  try {
    assert.equal(await failure({ topics: ['no+plus+please'] }), 'INVALID_TOPIC_EXCEPTION')
    assert.equal(await failure({ topics: ['x'.repeat(250)] }), 'INVALID_TOPIC_EXCEPTION')
    assert.equal(await failure({ topics: [unique('bad')], partitions: 0 }), 'INVALID_PARTITIONS')
    assert.equal(await failure({ topics: [unique('bad')], replicas: 3 }), 'INVALID_REPLICATION_FACTOR')
    assert.equal(
      await failure({ topics: [unique('bad')], configs: [{ name: 'retention.ms', value: 'soon' }] }),
      'INVALID_CONFIG',
    )
    await assert.rejects(admin.deleteTopics({ topics: [unique('missing')] }), (error) =>
      errorNames(error).includes('UNKNOWN_TOPIC_OR_PARTITION'),
    )
  } finally {
    await admin.close()
  }
})

scenario('offsets: ListOffsets with every special timestamp', async ({ bootstrap, unique }) => {
  const topic = unique('special')
  await createTopic(bootstrap, topic)
  const start = Date.now() - 3_600_000
  const messages = numbered(100).map((message, i) => ({ ...message, timestamp: start + i * 1000 }))
  await produce({ bootstrap, topic, messages, codec: 'zstd' })
  const at = (timestamp) => listOffset(bootstrap, topic, timestamp)
  assert.deepEqual(await at(start + 46_500), [47, start + 47_000], 'between two records')
  assert.deepEqual(await at(start + 1_000_000), [-1, -1], 'after the last')
  assert.deepEqual(await at(-1), [100, -1], 'latest')
  assert.deepEqual(await at(-2), [0, -1], 'earliest')
  assert.deepEqual(await at(-3), [99, start + 99_000], 'the record with the highest timestamp')
  assert.deepEqual(await at(-4), [0, -1], 'earliest on local disk')
  assert.deepEqual(await at(-5), [-1, -1], 'latest tiered: none')
})

scenario('groups: a restarted static member gets its partition back', async ({ bootstrap, unique }) => {
  const topic = unique('static')
  const groupId = unique('group')
  await createTopic(bootstrap, topic, 2)
  const received = []
  const stays = await member(bootstrap, groupId, topic, received, { groupInstanceId: 'stays' })
  const leaves = await member(bootstrap, groupId, topic, received, { groupInstanceId: 'leaves' })
  await eventually('each member owns one partition', sharedEvenly([stays, leaves], 2))
  const described = await withAdmin(bootstrap, (admin) => admin.describeGroups({ groups: [groupId] }))
  assert.deepEqual([...described.get(groupId).members.values()].map(({ groupInstanceId }) => groupInstanceId).sort(), [
    'leaves',
    'stays',
  ])
  const fenced = new Promise((resolve) => {
    leaves.consumer.on('consumer:heartbeat:error', ({ error }) =>
      resolve(errorNames(error).includes('FENCED_INSTANCE_ID')),
    )
    // Version 2 hides the error, and joins again. The stable group gives it no other reason to.
    leaves.consumer.once('consumer:rejoin', () => resolve(true))
  })
  const again = await member(bootstrap, groupId, topic, received, { groupInstanceId: 'leaves' })
  await eventually(
    'the new member has its partition',
    () => again.assigned().length === 1 && again.assigned()[0] !== stays.assigned()[0],
  )
  assert(await fenced, 'the old member is fenced')
  await Promise.allSettled([leaves.leave(), again.leave(), stays.leave()])
})

scenario('groups: the admin client alters and lists offsets', async ({ bootstrap, unique }) => {
  const topic = unique('alter')
  const groupId = unique('group')
  await createTopic(bootstrap, topic)
  await produce({ bootstrap, topic, messages: numbered(50) })
  const admin = connectAdmin(bootstrap)
  await admin.alterConsumerGroupOffsets({
    groupId,
    topics: [{ name: topic, partitionOffsets: [{ partition: 0, offset: 40n }] }],
  })
  const [{ topics }] = await admin.listConsumerGroupOffsets({
    groups: [{ groupId, topics: [{ name: topic, partitionIndexes: [0] }] }],
  })
  assert.equal(topics[0].partitions[0].committedOffset, 40n)
  const received = await consume({
    bootstrap,
    topic,
    count: 10,
    mode: 'committed',
    settleMs: 200,
    options: { groupId },
  })
  assert.deepEqual(
    values(received),
    numbered(50)
      .slice(40)
      .map(({ value }) => value),
  )
  await admin.close()
})

scenario('keys: the partitioner platformatic places each key as the library does', async ({ bootstrap, unique }) => {
  const topic = unique('keys')
  const admin = connectAdmin(bootstrap)
  await admin.createTopics({ topics: [topic], partitions: 3, replicas: 1 }).finally(() => admin.close())
  const messages = Array.from({ length: 300 }, (_, at) => ({ key: `${'Müller'.slice(at % 7)}${at}`, value: 'v' }))
  await produce({ bootstrap, topic, messages })
  const received = await consume({ bootstrap, topic, count: messages.length })
  for (const { key, partition } of received) assert.equal(PARTITIONERS.platformatic(Buffer.from(key), 3), partition)
})

await run('platformatic')
