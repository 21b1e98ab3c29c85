import t from 'tap'
import type { MetadataResponse } from '../../protocol/api/03-metadata.ts'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode, ProtocolError } from '../../protocol/errors.ts'
import { ZERO_UUID } from '../../protocol/wire/uuid.ts'
import { metadata } from '../../src/api/03-metadata.ts'
import { silentLogger } from '../../src/base/logger.ts'
import { ANONYMOUS } from '../../src/security/principal.ts'
import { clusterOf } from '../controller/harness.ts'
import { TOPIC, withTopic } from '../controller/partitions.ts'
import { TestBroker, versionsOf } from './harness.ts'

const UNKNOWN_ID = 'aaaaaaaaaaaaaaaaaaaaaA'

t.test('Metadata', async (t) => {
  const broker = await TestBroker.start(t, { topics: { known: { partitions: 3 } } })
  const { nodeId, clusterId, port } = broker.broker
  const ask = async (version: number, name: string, allowAutoTopicCreation = true) => {
    const body = { topics: [{ name }], ...(version >= 4 ? { allowAutoTopicCreation } : {}) }
    return (await broker.send(API_KEY.METADATA, version, body)).topics[0]!
  }

  t.test('every version lists brokers, controller and topics', async (t) => {
    for (const version of versionsOf(API_KEY.METADATA)) {
      const answer = await broker.send(API_KEY.METADATA, version, { topics: [{ name: 'known' }] })
      t.match(answer.brokers, [{ nodeId, host: '127.0.0.1', port, rack: null }], `v${version}`)
      t.equal(answer.controllerId, version < 1 ? -1 : nodeId)
      t.equal(answer.clusterId, version < 2 ? null : clusterId)
      t.equal(answer.errorCode, 0)
      const [topic] = answer.topics
      t.match(topic, { errorCode: 0, name: 'known', isInternal: false })
      t.strictSame(topic?.partitions.map(({ partitionIndex }) => partitionIndex).sort(), [0, 1, 2])
      for (const partition of topic!.partitions) {
        t.match(partition, { errorCode: 0, leaderId: nodeId, replicaNodes: [nodeId], isrNodes: [nodeId] })
        t.strictSame(partition.offlineReplicas, [])
        t.equal(partition.leaderEpoch, version < 7 ? -1 : 0)
      }
    }
  })

  t.test('a topic that is requested twice is returned once', async (t) => {
    const { topics } = await broker.send(API_KEY.METADATA, 9, { topics: [{ name: 'known' }, { name: 'known' }] })
    t.equal(topics.length, 1)
  })

  t.test('v11 refuses a lookup by topic id, although the v11 request has a topic id field', async (t) => {
    for (const topic of [{ name: null }, { name: 'known', topicId: UNKNOWN_ID }]) {
      const { brokers, topics } = await broker.send(API_KEY.METADATA, 11, { topics: [topic] })
      t.strictSame(brokers, [])
      t.match(topics, [{ errorCode: ErrorCode.INVALID_REQUEST, name: topic.name ?? '' }])
    }
  })

  t.test('without an authorizer, the response lists all operations as authorized (KIP-430)', async (t) => {
    const wanted = { includeTopicAuthorizedOperations: true, includeClusterAuthorizedOperations: true }
    const answer = await broker.send(API_KEY.METADATA, 10, { topics: [{ name: 'known' }], ...wanted })
    t.equal(answer.clusterAuthorizedOperations, 8096)
    t.equal(answer.topics[0]?.topicAuthorizedOperations, 3576)
    const unasked = await broker.send(API_KEY.METADATA, 10, { topics: [{ name: 'known' }] })
    t.equal(unasked.clusterAuthorizedOperations, -2147483648)
    t.equal(unasked.topics[0]?.topicAuthorizedOperations, -2147483648)
  })

  t.test('an empty topic list means all topics in v0, but from v1 on only a null list means all topics', async (t) => {
    const names = async (version: number, topics: [] | null) =>
      (await broker.send(API_KEY.METADATA, version, { topics })).topics.map(({ name }) => name)
    t.strictSame(await names(0, []), ['known'])
    t.strictSame(await names(1, []), [])
    t.strictSame(await names(1, null), ['known'])
    t.strictSame(await names(13, null), ['known'])
  })

  t.test(
    'a request for a missing topic creates the topic, and the same response names the leader of the new partition',
    async (t) => {
      for (const version of versionsOf(API_KEY.METADATA)) {
        const topic = await ask(version, `created-by-v${version}`)
        t.match(
          topic,
          { errorCode: 0, partitions: [{ errorCode: 0, partitionIndex: 0, leaderId: nodeId }] },
          `v${version}`,
        )
      }
    },
  )

  t.test('simultaneous requests for the same missing topic all get the newly created topic', async (t) => {
    const wires = await Promise.all(Array.from({ length: 5 }, () => broker.connect()))
    const answers = await Promise.all(
      wires.map((wire) => wire.send(API_KEY.METADATA, 9, { topics: [{ name: 'at-once' }] })),
    )
    for (const { topics } of answers) t.match(topics, [{ errorCode: 0, partitions: [{ leaderId: nodeId }] }])
  })

  t.test('a missing topic is not created if allowAutoTopicCreation is false, or if its name is invalid', async (t) => {
    t.match(await ask(9, 'missing', false), { errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, partitions: [] })
    for (const name of ['', '.', '..', 'with space', 'ü', 'x'.repeat(250)]) {
      t.equal((await ask(9, name)).errorCode, ErrorCode.INVALID_TOPIC_EXCEPTION, name)
    }
    const collision = await ask(9, 'created_by-v0')
    t.equal(collision.errorCode, 0, 'a dash collides with nothing')
    await ask(9, 'a.b')
    t.not((await ask(9, 'a_b')).errorCode, 0, 'a dot and an underscore collide')
  })

  t.test('topics are found by id', async (t) => {
    const { topics } = await broker.send(API_KEY.METADATA, 12, { topics: [{ name: 'known' }] })
    const { topicId } = topics[0]!
    const ofId = async (topicId: string) =>
      (await broker.send(API_KEY.METADATA, 12, { topics: [{ name: null, topicId }] })).topics[0]!
    t.match(await ofId(topicId), { errorCode: 0, name: 'known', topicId })
    t.match(await ofId(UNKNOWN_ID), { errorCode: ErrorCode.UNKNOWN_TOPIC_ID, topicId: UNKNOWN_ID })
  })

  t.test('the response marks internal topics as internal', async (t) => {
    await broker.send(API_KEY.FIND_COORDINATOR, 4, { coordinatorKeys: ['g'] })
    t.equal((await ask(9, '__consumer_offsets')).isInternal, true)
  })
})

t.test('Metadata creates no topics with auto.create.topics.enable=false', async (t) => {
  const broker = await TestBroker.start(t, { config: { 'auto.create.topics.enable': 'false' } })
  const { topics } = await broker.send(API_KEY.METADATA, 9, { topics: [{ name: 'missing' }] })
  t.equal(topics[0]?.errorCode, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
})

t.test('when a Metadata request auto-creates a topic, num.partitions sets the partition count', async (t) => {
  const broker = await TestBroker.start(t, { config: { 'num.partitions': '4' } })
  const { topics } = await broker.send(API_KEY.METADATA, 9, { topics: [{ name: 'four' }] })
  t.equal(topics[0]?.partitions.length, 4)
})

t.test('Metadata returns the advertised address of the listener that received the request', async (t) => {
  const broker = await TestBroker.start(t, {
    config: {
      listeners: 'PLAINTEXT://127.0.0.1:0,OUTSIDE://127.0.0.1:0',
      'advertised.listeners': 'PLAINTEXT://127.0.0.1:0,OUTSIDE://broker.example:19092',
      'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,OUTSIDE:PLAINTEXT',
    },
  })
  const { brokers } = await broker.send(API_KEY.METADATA, 9, { topics: [] })
  t.match(brokers, [{ host: '127.0.0.1', port: broker.port }])
})

t.test(
  'if the controller does not answer, Metadata still describes existing topics, and returns UNKNOWN_TOPIC_OR_PARTITION for a missing topic',
  async (t) => {
    const image = withTopic(clusterOf(1, 2, 3), {})
    let asked = 0
    const services = {
      image: () => image,
      config: { 'auto.create.topics.enable': true },
      logger: silentLogger,
      clusterId: 'cluster',
      controllerId: () => 1,
      fewestReplicas: () => 1,
      createTopic: async () => {
        asked++
        throw new ProtocolError(ErrorCode.REQUEST_TIMED_OUT)
      },
    }
    const context = {
      apiVersion: 13,
      clientId: '',
      connection: { listener: 'PLAINTEXT', remote: { host: '', port: 0 }, principal: ANONYMOUS },
    }
    const request = {
      topics: [
        { name: 'x', topicId: ZERO_UUID },
        { name: TOPIC.name, topicId: ZERO_UUID },
      ],
    }
    const all = { ...request, allowAutoTopicCreation: true }
    const { brokers, topics } = (await metadata(services as never).handle(all, context)) as MetadataResponse
    t.equal(asked, 1)
    t.equal(brokers.length, 3)
    t.match(topics, [
      { name: 'x', errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION },
      { name: TOPIC.name, errorCode: ErrorCode.NONE, partitions: { length: 1 } },
    ])
  },
)

t.test('a fenced broker lists itself only for librdkafka, and only if no broker is live', async (t) => {
  const listed = async (library: string | undefined, ...live: number[]) => {
    const image = clusterOf(...[1, 2, 3].map((id) => ({ id, fenced: !live.includes(id) })))
    const services = { nodeId: 2, image: () => image, config: {}, controllerId: () => 2 }
    const context = { apiVersion: 13, connection: { listener: 'PLAINTEXT', library, principal: ANONYMOUS } } as never
    const { brokers } = (await metadata(services as never).handle({ topics: [] }, context)) as MetadataResponse
    return brokers.map(({ nodeId }) => nodeId)
  }
  t.strictSame(await listed('librdkafka'), [2])
  t.strictSame(await listed('librdkafka', 3), [3])
  t.strictSame(await listed('Java'), [])
  t.strictSame(await listed(undefined), [])
})
