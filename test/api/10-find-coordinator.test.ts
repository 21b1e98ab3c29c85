import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { TestBroker, versionsOf } from './harness.ts'

t.test('FindCoordinator', async (t) => {
  const broker = await TestBroker.start(t, { config: { 'offsets.topic.num.partitions': '7' } })
  const { nodeId, port } = broker.broker
  const topicConfigs = async (resourceName: string) => {
    const resources = [{ resourceType: 2, resourceName, configurationKeys: null }]
    const { results } = await broker.send(API_KEY.DESCRIBE_CONFIGS, 1, { resources })
    const own = results[0]!.configs.filter(({ configSource }) => configSource === 1)
    return Object.fromEntries(own.map(({ name, value }) => [name, value]))
  }

  t.test(
    'the first request for a group creates __consumer_offsets, with a replication factor of 1 if the cluster has only one broker',
    async (t) => {
      const { topics: before } = await broker.send(API_KEY.METADATA, 9, { topics: null })
      t.strictSame(before, [])
      const { coordinators } = await broker.send(API_KEY.FIND_COORDINATOR, 4, { coordinatorKeys: ['g'] })
      t.match(coordinators, [{ key: 'g', errorCode: 0, nodeId, host: '127.0.0.1', port }])
      const { topics } = await broker.send(API_KEY.METADATA, 9, { topics: null })
      t.match(topics, [{ name: '__consumer_offsets', isInternal: true }])
      t.equal(topics[0]?.partitions.length, 7)
      t.ok(
        topics[0]?.partitions.every(({ leaderId, replicaNodes }) => leaderId === nodeId && replicaNodes.length === 1),
      )
      t.strictSame(await topicConfigs('__consumer_offsets'), {
        'cleanup.policy': 'compact',
        'compression.type': 'producer',
        'segment.bytes': '104857600',
      })
    },
  )

  t.test('every version returns the coordinator', async (t) => {
    for (const version of versionsOf(API_KEY.FIND_COORDINATOR)) {
      const body = version < 4 ? { key: 'group' } : { coordinatorKeys: ['group', 'other'] }
      const answer = await broker.send(API_KEY.FIND_COORDINATOR, version, body)
      const found = version < 4 ? [answer] : answer.coordinators
      t.equal(found.length, version < 4 ? 1 : 2)
      for (const one of found) t.match(one, { errorCode: 0, nodeId, host: '127.0.0.1', port }, `v${version}`)
    }
  })

  t.test('the first request for a transactional id creates __transaction_state', async (t) => {
    for (const version of versionsOf(API_KEY.FIND_COORDINATOR).filter((version) => version > 0)) {
      const body = version < 4 ? { key: 'x', keyType: 1 } : { coordinatorKeys: ['x'], keyType: 1 }
      const answer = await broker.send(API_KEY.FIND_COORDINATOR, version, body)
      const found = version < 4 ? answer : answer.coordinators[0]
      t.match(found, { errorCode: 0, nodeId, host: '127.0.0.1', port }, `v${version}`)
    }
    const { topics } = await broker.send(API_KEY.METADATA, 9, { topics: [{ name: '__transaction_state' }] })
    t.match(topics, [{ errorCode: 0, isInternal: true }])
    t.equal(topics[0]?.partitions.length, 50)
    t.ok(topics[0]?.partitions.every(({ replicaNodes }) => replicaNodes.length === 1))
    t.strictSame(await topicConfigs('__transaction_state'), {
      'cleanup.policy': 'compact',
      'compression.type': 'uncompressed',
      'min.insync.replicas': '2',
      'segment.bytes': '104857600',
      'unclean.leader.election.enable': 'false',
    })
  })

  t.test(
    'a share coordinator is found only for a valid share partition key, and a request with an unknown key type fails',
    async (t) => {
      const share = 'g:aaaaaaaaaaaaaaaaaaaaaA:0'
      const { coordinators } = await broker.send(API_KEY.FIND_COORDINATOR, 6, { keyType: 2, coordinatorKeys: [share] })
      t.match(coordinators, [{ key: share, errorCode: ErrorCode.NONE, port: broker.port }])
      t.equal(
        (await broker.send(API_KEY.FIND_COORDINATOR, 1, { key: 'k', keyType: 9 })).errorCode,
        ErrorCode.INVALID_REQUEST,
      )
      for (const [version, key] of [
        [5, 'g:aaaaaaaaaaaaaaaaaaaaaA:0'],
        [6, 'no share partition'],
      ] as const) {
        const { coordinators } = await broker.send(API_KEY.FIND_COORDINATOR, version, {
          keyType: 2,
          coordinatorKeys: [key],
        })
        t.equal(coordinators[0]?.errorCode, ErrorCode.INVALID_REQUEST, `v${version}: ${key}`)
      }
    },
  )

  t.test(
    'on success, the errorMessage field is the string "NONE" in v3 and is empty in v4, as in Apache Kafka',
    async (t) => {
      t.equal((await broker.send(API_KEY.FIND_COORDINATOR, 3, { key: 'g' })).errorMessage, 'NONE')
      const { coordinators } = await broker.send(API_KEY.FIND_COORDINATOR, 4, { coordinatorKeys: ['g'] })
      t.equal(coordinators[0]?.errorMessage, '')
    },
  )
})
