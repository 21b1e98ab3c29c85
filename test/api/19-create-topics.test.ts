import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { batchOf, configEntries, TestBroker, versionsOf } from './harness.ts'

t.test('CreateTopics', async (t) => {
  const broker = await TestBroker.start(t, { config: { 'num.partitions': '2' } })
  const { nodeId } = broker.broker
  interface Topic {
    name: string
    numPartitions?: number
    replicationFactor?: number
    assignments?: { partitionIndex: number; brokerIds: number[] }[]
    configs?: { name: string; value: string | null }[]
  }
  const create = async (version: number, topics: Topic[], validateOnly = false) => {
    const all = topics.map((topic) => ({
      numPartitions: 1,
      replicationFactor: 1,
      assignments: [],
      configs: [],
      ...topic,
    }))
    const body = { topics: all, timeoutMs: 10_000, ...(version > 0 ? { validateOnly } : {}) }
    return (await broker.send(API_KEY.CREATE_TOPICS, version, body)).topics
  }
  const codeOf = async (topic: Topic) => (await create(7, [topic]))[0]!.errorCode

  t.test('every version creates a topic that accepts records immediately', async (t) => {
    for (const version of versionsOf(API_KEY.CREATE_TOPICS)) {
      const name = `created-${version}`
      const configs = configEntries({ 'max.message.bytes': '5000' })
      const [topic] = await create(version, [{ name, numPartitions: 3, configs }])
      t.match(topic, { name, errorCode: 0 }, `v${version}`)
      t.equal((await broker.produce(name, 2, batchOf(['v']))).errorCode, 0)
      if (version < 5) continue
      t.match(topic, { numPartitions: 3, replicationFactor: 1 })
      const names = topic!.configs!.map(({ name }) => name)
      t.strictSame(names, [...names].sort())
      t.match(
        topic!.configs!.find(({ name }) => name === 'max.message.bytes'),
        { value: '5000', configSource: 1 },
      )
      t.match(
        topic!.configs!.find(({ name }) => name === 'retention.ms'),
        { value: '604800000', configSource: 5 },
      )
      if (version >= 7) t.match(topic!.topicId, /^[\w-]{22}$/)
    }
  })

  t.test('a partition count or replication factor of -1 selects the default of the broker', async (t) => {
    const [topic] = await create(7, [{ name: 'defaults', numPartitions: -1, replicationFactor: -1 }])
    t.match(topic, { errorCode: 0, numPartitions: 2, replicationFactor: 1 })
  })

  t.test(
    'a topic name is refused if it is invalid, is reserved, or differs from an existing name only in dots and underscores',
    async (t) => {
      for (const name of ['', '.', '..', 'a b', 'ä', 'a/b', 'x'.repeat(250)]) {
        t.equal(await codeOf({ name }), ErrorCode.INVALID_TOPIC_EXCEPTION, name)
      }
      t.equal(await codeOf({ name: 'x'.repeat(249) }), ErrorCode.NONE)
      t.equal(await codeOf({ name: 'with.dot' }), ErrorCode.NONE)
      t.equal(await codeOf({ name: 'with_dot' }), ErrorCode.INVALID_TOPIC_EXCEPTION)
      t.equal(await codeOf({ name: '__cluster_metadata' }), ErrorCode.INVALID_REQUEST)
    },
  )

  t.test('creating a topic fails if the topic exists, or if the request names it twice', async (t) => {
    t.equal(await codeOf({ name: 'defaults' }), ErrorCode.TOPIC_ALREADY_EXISTS)
    const twice = await create(7, [{ name: 'twice' }, { name: 'twice' }, { name: 'once' }])
    t.ok(twice.filter(({ name }) => name === 'twice').every(({ errorCode }) => errorCode === ErrorCode.INVALID_REQUEST))
    t.equal(twice.find(({ name }) => name === 'once')?.errorCode, ErrorCode.NONE)
  })

  t.test('an invalid partition count or replication factor is refused', async (t) => {
    for (const replicationFactor of [0, -2, 2]) {
      t.equal(await codeOf({ name: 'n', replicationFactor }), ErrorCode.INVALID_REPLICATION_FACTOR)
    }
    for (const numPartitions of [0, -2]) {
      t.equal(await codeOf({ name: 'n', numPartitions }), ErrorCode.INVALID_PARTITIONS)
    }
    t.equal(await codeOf({ name: 'n', numPartitions: 0, replicationFactor: 0 }), ErrorCode.INVALID_REPLICATION_FACTOR)
  })

  t.test(
    'a manual replica assignment is refused if it skips a partition, if it lists a broker twice for one partition, or if the request also sets a partition count',
    async (t) => {
      const manual = { name: 'manual', numPartitions: -1, replicationFactor: -1 }
      const assigned = (...ids: number[][]) => ids.map((brokerIds, partitionIndex) => ({ partitionIndex, brokerIds }))
      t.equal(await codeOf({ name: 'manual', assignments: assigned([nodeId]) }), ErrorCode.INVALID_REQUEST)
      const { INVALID_REPLICA_ASSIGNMENT } = ErrorCode
      t.equal(await codeOf({ ...manual, assignments: assigned([]) }), INVALID_REPLICA_ASSIGNMENT)
      t.equal(await codeOf({ ...manual, assignments: assigned([nodeId, nodeId]) }), INVALID_REPLICA_ASSIGNMENT)
      const gap = [{ partitionIndex: 1, brokerIds: [nodeId] }]
      t.equal(await codeOf({ ...manual, assignments: gap }), INVALID_REPLICA_ASSIGNMENT)
      t.equal(await codeOf({ ...manual, assignments: assigned([nodeId], [nodeId]) }), ErrorCode.NONE)
    },
  )

  t.test('unknown config keys and invalid config values are refused', async (t) => {
    const of = (name: string, value: string | null) => codeOf({ name: 'configured', configs: [{ name, value }] })
    t.equal(await of('no.such.config', '1'), ErrorCode.INVALID_CONFIG)
    const [unknown] = await create(7, [{ name: 'hint', configs: [{ name: 'retension.ms', value: '1' }] }])
    t.equal(unknown?.errorMessage, 'Unknown topic config name: retension.ms; did you mean retention.ms?')
    t.equal(await of('retention.ms', null), ErrorCode.INVALID_CONFIG)
    t.equal(await of('retention.ms', 'soon'), ErrorCode.INVALID_CONFIG)
    t.equal(await of('cleanup.policy', 'shred'), ErrorCode.INVALID_CONFIG)
  })

  t.test('validateOnly checks the request and creates nothing', async (t) => {
    const [topic] = await create(7, [{ name: 'dry', numPartitions: 5 }], true)
    t.match(topic, { errorCode: 0, numPartitions: 5 })
    const [bad] = await create(7, [{ name: 'dry', numPartitions: 0 }], true)
    t.equal(bad?.errorCode, ErrorCode.INVALID_PARTITIONS)
    const { topics } = await broker.send(API_KEY.METADATA, 9, {
      topics: [{ name: 'dry' }],
      allowAutoTopicCreation: false,
    })
    t.equal(topics[0]?.errorCode, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
  })

  t.test('an error response includes an error message from v1 on', async (t) => {
    for (const version of [1, 7]) t.ok((await create(version, [{ name: '..' }]))[0]?.errorMessage)
  })
})

t.test("CreateTopics names the source of a value that comes from a broker's key in other units", async (t) => {
  const broker = await TestBroker.start(t, { config: { 'log.roll.hours': 2 } })
  const topic = { name: 't', numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }
  const { topics } = await broker.send(API_KEY.CREATE_TOPICS, 7, { topics: [topic], timeoutMs: 60_000 })
  t.match(
    topics[0]!.configs!.find(({ name }) => name === 'segment.ms'),
    { value: '7200000', configSource: 4 },
  )
})
