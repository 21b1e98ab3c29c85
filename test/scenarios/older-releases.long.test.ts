import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import type { MetadataRecordType } from '../../protocol/metadata/index.ts'
import { type ScenarioCluster, scenario } from './cluster.ts'

/** The level of metadata.version that each version of a record needs. Other records have one version, at all levels. */
const LEVELS: Partial<Record<MetadataRecordType, readonly number[]>> = {
  RegisterBrokerRecord: [1, 7, 8, 17, 30],
  BrokerRegistrationChangeRecord: [1, 7, 17, 30],
  PartitionRecord: [1, 17, 23],
  PartitionChangeRecord: [1, 17, 23],
  BeginTransactionRecord: [13],
  EndTransactionRecord: [13],
  RegisterControllerRecord: [15],
  ClearElrRecord: [23],
}

const reassign = (c: ScenarioCluster, allowReplicationFactorChange = true) => {
  const topics = [{ name: 't', partitions: [{ partitionIndex: 0, replicas: [2, 3] }] }]
  return c.ask(1, API_KEY.ALTER_PARTITION_REASSIGNMENTS, { topics, allowReplicationFactorChange })
}

for (const [release, level] of Object.entries({ '3.3': 7, '3.6': 14, '3.9': 21, '4.2': 29 })) {
  t.test(`a cluster at the levels of Apache Kafka ${release} writes no record that they lack`, async (t) => {
    const c = await scenario(t, { config: { 'odradek.as.version': release, 'log.dirs': '/data,/more' } })
    t.equal(c.image.features.metadataVersion, level)
    t.not(await c.configure(4, '1', { 'cordoned.log.dirs': '/more' }), ErrorCode.NONE)
    await c.configure(2, 't', { 'min.insync.replicas': '3' })
    await c.stop(3)
    c.node(3).flags = { ...c.node(3).flags, 'cordoned.log.dirs': '/more' }
    await c.boot(3)
    await reassign(c)
    await c.allInSync()
    const records = c.metadataLog(1).flatMap((batch) => (batch.control ? [] : batch.records))
    t.ok(records.some(({ type }) => type === 'PartitionChangeRecord'))
    const tooNew = records.filter(({ type, version }) => !((LEVELS[type] ?? [1])[version]! <= level))
    t.same(tooNew, [])
  })
}

t.test('a broker forwards a request in the version of an older controller', async (t) => {
  const c = await scenario(t, { controllers: 1 })
  const newest: Record<number, number> = { [API_KEY.ALTER_PARTITION_REASSIGNMENTS]: 0, [API_KEY.UPDATE_FEATURES]: 1 }
  const { client } = c.components(1)
  const forward = client.forward.bind(client)
  client.forward = async (frame, connection) =>
    frame.readInt16BE(2) > newest[frame.readInt16BE(0)]! ? ErrorCode.UNSUPPORTED_VERSION : forward(frame, connection)

  await t.rejects(reassign(c, false), { code: 'ECLOSED' }, 'an option of the new version is not dropped')
  t.same(c.partition().replicas, [1, 2, 3])
  t.match(await reassign(c), { responses: [{ partitions: [{ errorCode: ErrorCode.NONE }] }] })
  t.same(c.partition().replicas, [2, 3])
  const featureUpdates = [{ feature: 'group.version', maxVersionLevel: 9 }]
  t.match(await c.ask(1, API_KEY.UPDATE_FEATURES, { featureUpdates }), { errorCode: ErrorCode.INVALID_UPDATE_VERSION })
})
