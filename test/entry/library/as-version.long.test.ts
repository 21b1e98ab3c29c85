import t from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { KAFKA_RELEASES } from '../../../protocol/kafka-releases.ts'
import { startBroker } from '../../../src/entry/library/start-broker.ts'
import { startCluster } from '../../../src/entry/library/start-cluster.ts'
import { batchOf, rawRequest, SERVED, SOFTWARE, TestBroker, Wire } from '../../api/harness.ts'
import { kafkaFacts } from '../../fixtures/kafka/facts.ts'

async function offered(wire: Pick<Wire, 'send'>) {
  const { apiKeys, supportedFeatures, finalizedFeatures, finalizedFeaturesEpoch } = await wire.send(
    API_KEY.API_VERSIONS,
    3,
    SOFTWARE,
  )
  return {
    versions: new Map(apiKeys.map(({ apiKey, minVersion, maxVersion }) => [apiKey, [minVersion, maxVersion]])),
    supported: Object.fromEntries(supportedFeatures.map(({ name, maxVersion }) => [name, maxVersion])),
    finalized: Object.fromEntries(finalizedFeatures.map(({ name, maxVersionLevel }) => [name, maxVersionLevel])),
    epoch: finalizedFeaturesEpoch,
  }
}

t.test('with asVersion 2.8, a broker offers the API versions of Kafka 2.8 and no features', async (t) => {
  const broker = await TestBroker.start(t, { asVersion: '2.8' })
  const { versions, supported, finalized, epoch } = await offered(broker)
  t.strictSame(versions.get(API_KEY.PRODUCE), [0, 9])
  t.strictSame(versions.get(API_KEY.FETCH), [0, 12])
  t.strictSame(versions.get(API_KEY.API_VERSIONS), [0, 3])
  t.notOk(versions.has(API_KEY.DESCRIBE_TRANSACTIONS), 'new in 3.0')
  t.notOk(versions.has(API_KEY.DESCRIBE_QUORUM), 'needs KRaft')
  t.strictSame([supported, finalized, epoch], [{}, {}, 0n])
})

t.test(
  'with asVersion 4.0, a broker advertises Produce from v0 on, but disconnects a client that sends Produce v2',
  async (t) => {
    const broker = await TestBroker.start(t, { asVersion: '4.0' })
    const { versions } = await offered(broker)
    t.strictSame(versions.get(API_KEY.PRODUCE), [0, 12])
    t.strictSame(versions.get(API_KEY.FETCH), [4, 17])
    broker.wire.write(rawRequest(API_KEY.PRODUCE, 2, 1))
    await broker.wire.closed
  },
)

t.test(
  'with asVersion 4.x, a broker offers the API versions that both the named Kafka release and Odradek implement',
  async (t) => {
    type Range = { min: number; max: number; unstable?: number } | null
    const facts = kafkaFacts<{ key: number } & Record<string, Range>>('api-versions')
    for (const asVersion of KAFKA_RELEASES.filter((release) => release >= '4.0')) {
      const wanted = facts.flatMap(({ key, [asVersion]: range }) => {
        const served = SERVED[key]
        if (!range || !served) return []
        const newest = Math.min(range.unstable === undefined ? range.max : range.unstable - 1, served[1])
        return newest < range.min ? [] : [[key, [key === API_KEY.PRODUCE ? 0 : range.min, newest]]]
      })
      const { versions } = await offered(await TestBroker.start(t, { asVersion }))
      t.strictSame(Object.fromEntries(versions), Object.fromEntries(wanted), asVersion)
    }
  },
)

t.test(
  'a request is refused if its API version does not exist in the Kafka release that asVersion names',
  async (t) => {
    const broker = await TestBroker.start(t, { asVersion: '3.9' })
    const request = { topics: [], allowAutoTopicCreation: false }
    t.ok(await broker.send(API_KEY.METADATA, 12, request))
    await t.rejects(broker.send(API_KEY.METADATA, 13, request), { message: /closed the connection/ })

    const wire = await broker.connect()
    wire.write(rawRequest(API_KEY.API_VERSIONS, 5, 1, Buffer.from([0, 1, 2, 3])))
    const answer = await wire.frame()
    t.equal(answer.readInt16BE(4), ErrorCode.UNSUPPORTED_VERSION)
    t.strictSame([answer.readInt16BE(12), answer.readInt16BE(14)], [0, 4], 'the range of ApiVersions')
    t.ok(await wire.send(API_KEY.API_VERSIONS, 4, SOFTWARE), 'the connection stays open')
  },
)

t.test(
  'if the asVersion option names a Kafka release to imitate, a new cluster has the feature levels of that release and refuses higher ones',
  async (t) => {
    const levels = {
      '3.3': { 'metadata.version': 7 },
      '3.9': { 'metadata.version': 21, 'kraft.version': 1 },
      '4.0': { 'metadata.version': 25, 'kraft.version': 1, 'group.version': 1, 'transaction.version': 2 },
    }
    for (const [asVersion, wanted] of Object.entries(levels)) {
      const broker = await TestBroker.start(t, { asVersion })
      t.strictSame((await offered(broker)).finalized, wanted, asVersion)
      const level = wanted['metadata.version'] + 1
      const { errorCode } = await broker.send(API_KEY.UPDATE_FEATURES, 1, {
        featureUpdates: [{ feature: 'metadata.version', maxVersionLevel: level, upgradeType: 1 }],
      })
      t.equal(errorCode, ErrorCode.INVALID_UPDATE_VERSION, `level ${level}`)
    }
  },
)

t.test(
  'a broker reports the feature levels of the Kafka release that asVersion names, even if the data directory was created with higher levels',
  async (t) => {
    const dataDir = t.testdir()
    const newer = await startBroker({ dataDir })
    await newer.stop()
    const broker = await TestBroker.start(t, { dataDir, asVersion: '3.9' })
    t.strictSame((await offered(broker)).finalized, { 'metadata.version': 21, 'kraft.version': 1 })
    await broker.stop()
  },
)

t.test(
  'replication and request forwarding work even if asVersion hides the necessary API versions from clients',
  async (t) => {
    for (const asVersion of ['2.8', '3.3', '3.9']) {
      const config = { 'min.insync.replicas': 3 }
      const cluster = await startCluster({ asVersion, config, topics: { orders: 1 } })
      t.teardown(() => cluster.stop())
      const wires = await Promise.all([1, 2, 3].map((id) => Wire.open(cluster.node(id).port)))
      t.teardown(() => wires.map((wire) => wire.close()))
      const { topics } = await wires[0]!.send(API_KEY.METADATA, 9, { topics: [{ name: 'orders' }] })
      const partitionData = [{ index: 0, records: batchOf(['one']) }]
      const { responses } = await wires[topics[0]!.partitions[0]!.leaderId - 1]!.send(API_KEY.PRODUCE, 9, {
        acks: -1,
        timeoutMs: 10_000,
        topicData: [{ name: 'orders', partitionData }],
      })
      t.equal(
        responses[0]!.partitionResponses[0]!.errorCode,
        ErrorCode.NONE,
        `${asVersion}: all replicas have the record`,
      )
      for (const [index, wire] of wires.entries()) {
        const topic = { name: `by-${index}`, numPartitions: 1, replicationFactor: 3, assignments: [], configs: [] }
        const created = await wire.send(API_KEY.CREATE_TOPICS, 7, { topics: [topic], timeoutMs: 10_000 })
        t.equal(created.topics[0]!.errorCode, ErrorCode.NONE, `${asVersion}: topic created through node ${index + 1}`)
      }
    }
  },
)

t.test(
  'if the asVersion option names a Kafka release to imitate, the broker uses and reports the config defaults of that release',
  async (t) => {
    const key = 'message.timestamp.after.max.ms'
    const topics = { orders: 1 }
    const inOneDay = batchOf(['early'], { timestamp: Date.now() + 86_400_000 })
    const outcome = async (options: Parameters<typeof TestBroker.start>[1]) => {
      const broker = await TestBroker.start(t, { topics, ...options })
      const { results } = await broker.send(API_KEY.DESCRIBE_CONFIGS, 4, {
        resources: [
          { resourceType: 4, resourceName: '1', configurationKeys: [`log.${key}`, 'group.coordinator.threads'] },
          { resourceType: 2, resourceName: 'orders', configurationKeys: [key] },
        ],
      })
      const { errorCode } = await broker.produce('orders', 0, inOneDay)
      return {
        configs: Object.fromEntries(results.flatMap(({ configs }) => configs.map(({ name, value }) => [name, value]))),
        errorCode,
      }
    }
    const unlimited = '9223372036854775807'
    t.strictSame(await outcome({ asVersion: '3.9' }), {
      configs: { [`log.${key}`]: unlimited, [key]: unlimited, 'group.coordinator.threads': '1' },
      errorCode: ErrorCode.NONE,
    })
    t.strictSame(await outcome({ asVersion: '4.0' }), {
      configs: { [`log.${key}`]: '3600000', [key]: '3600000', 'group.coordinator.threads': '4' },
      errorCode: ErrorCode.INVALID_TIMESTAMP,
    })
    t.strictSame(
      await outcome({ asVersion: '3.9', config: { [`log.${key}`]: 60_000 } }),
      {
        configs: { [`log.${key}`]: '60000', [key]: '60000', 'group.coordinator.threads': '1' },
        errorCode: ErrorCode.INVALID_TIMESTAMP,
      },
      'a setting precedes the default of the release',
    )
  },
)

t.test(
  'if the asVersion option names a Kafka release that the broker cannot imitate, startup fails with a list of the supported releases',
  async (t) => {
    const known = KAFKA_RELEASES.join(', ')
    await t.rejects(startBroker({ asVersion: '5.0' }), { message: `asVersion 5.0: choose one of ${known}` })
    await t.rejects(startBroker({ config: { 'odradek.as.version': '2.7' } }), {
      message: `odradek.as.version=2.7: expected one of ${known}`,
    })
  },
)
