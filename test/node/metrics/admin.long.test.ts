import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import t, { type Test } from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { createSystem } from '../../../src/base/system/create-system.ts'
import { parseHttpAddress } from '../../../src/http/address.ts'
import { setUp } from '../../../src/node/config/options.ts'
import { Node } from '../../../src/node/node.ts'
import { batchOf, Wire } from '../../api/harness.ts'

function created(t: Test, flags: Record<string, string>) {
  const dataDir = mkdtempSync(join(tmpdir(), 'odradek-admin-'))
  const setup = setUp({
    port: 0,
    dataDir,
    flags,
    topics: [{ name: 'a', partitions: 2, replicationFactor: 1, configs: {} }],
  })
  const broker = new Node(createSystem(), setup, silentLogger, (error) => {
    throw error
  })
  t.teardown(async () => {
    await broker.stop()
    rmSync(dataDir, { recursive: true, force: true })
  })
  return broker
}

async function started(t: Test, flags: Record<string, string>) {
  const broker = created(t, flags)
  await broker.start()
  return broker
}

/** Parses the text of /metrics. Each key is the name of a series with its labels. */
async function scrape(broker: Node): Promise<Map<string, number>> {
  const response = await fetch(`http://127.0.0.1:${broker.adminAddress!.port}/metrics`)
  t.equal(response.status, 200)
  t.match(response.headers.get('content-type'), /^text\/plain; version=0\.0\.4/)
  const lines = (await response.text()).split('\n').filter((line) => line !== '' && !line.startsWith('#'))
  return new Map(lines.map((line) => [line.slice(0, line.lastIndexOf(' ')), Number(line.slice(line.lastIndexOf(' ')))]))
}

t.test('odradek.admin.listener takes host:port or a port', async (t) => {
  t.same(parseHttpAddress('9404'), { host: '127.0.0.1', port: 9404 })
  t.same(parseHttpAddress('http://0.0.0.0:9404/'), { host: '0.0.0.0', port: 9404 })
  t.same(parseHttpAddress('[::1]:0'), { host: '::1', port: 0 })
  for (const wrong of ['', 'host', 'host:port', '70000', 'a:b:1', 'ftp://a:1'])
    t.equal(parseHttpAddress(wrong), undefined)
  t.throws(() => setUp({ flags: { 'odradek.admin.listener': 'nowhere' } }), {
    message: /odradek\.admin\.listener=nowhere/,
  })
})

t.test('without odradek.admin.listener there is no server for metrics', async (t) => {
  const broker = await started(t, {})
  t.equal(broker.adminAddress, undefined)
})

t.test('a node serves its metrics under the names that Kafka dashboards expect', async (t) => {
  const broker = await started(t, { 'odradek.admin.listener': '127.0.0.1:0', 'odradek.metrics.partitions': 'true' })
  const wire = await Wire.open(broker.listeners[0]!.advertised.port)
  t.teardown(() => wire.close())
  const records = batchOf(['one', 'two', 'three'])
  const { length } = records
  const topicData = [
    { name: 'a', partitionData: [{ index: 1, records }] },
    { name: 'none', partitionData: [{ index: 0, records }] },
  ]
  await wire.send(API_KEY.PRODUCE, 9, { acks: -1, timeoutMs: 1000, topicData })
  await wire.send(API_KEY.FETCH, 11, {
    maxWaitMs: 0,
    minBytes: 0,
    topics: [{ topic: 'a', partitions: [{ partition: 1, fetchOffset: 0, partitionMaxBytes: 1000 }] }],
    forgottenTopicsData: [],
  })
  const metrics = await scrape(broker)
  const expected: Record<string, number> = {
    kafka_server_replicamanager_leadercount: 2,
    kafka_server_replicamanager_partitioncount: 2,
    kafka_server_replicamanager_underreplicatedpartitions: 0,
    kafka_server_replicamanager_underminisrpartitioncount: 0,
    kafka_server_replicamanager_atminisrpartitioncount: 2,
    kafka_server_replicamanager_offlinereplicacount: 0,
    kafka_server_replicamanager_isrshrinks_total: 0,
    kafka_server_replicamanager_isrexpands_total: 0,
    kafka_server_replicamanager_failedisrupdates_total: 0,
    'kafka_server_replicafetchermanager_maxlag{clientId="Replica"}': 0,
    kafka_controller_kafkacontroller_activecontrollercount: 1,
    kafka_controller_kafkacontroller_activebrokercount: 1,
    kafka_controller_kafkacontroller_fencedbrokercount: 0,
    kafka_controller_kafkacontroller_globaltopiccount: 1,
    kafka_controller_kafkacontroller_globalpartitioncount: 2,
    kafka_controller_kafkacontroller_offlinepartitionscount: 0,
    kafka_controller_kafkacontroller_preferredreplicaimbalancecount: 0,
    kafka_controller_kafkacontroller_newactivecontrollerscount: 1,
    kafka_controller_controllerstats_uncleanleaderelections_total: 0,
    kafka_server_raftmetrics_current_leader: 1,
    kafka_server_raftmetrics_current_epoch: 1,
    kafka_server_brokermetadatametrics_last_applied_record_lag: 0,
    kafka_log_logmanager_offlinelogdirectorycount: 0,
    kafka_server_brokertopicmetrics_messagesin_total: 3,
    'kafka_server_brokertopicmetrics_messagesin_total{topic="a"}': 3,
    'kafka_server_brokertopicmetrics_bytesin_total{topic="a"}': length,
    'kafka_server_brokertopicmetrics_bytesout_total{topic="a"}': length,
    kafka_server_brokertopicmetrics_totalproducerequests_total: 2,
    kafka_server_brokertopicmetrics_failedproducerequests_total: 1,
    kafka_server_brokertopicmetrics_totalfetchrequests_total: 1,
    'kafka_network_requestmetrics_requests_total{request="Produce",version="9"}': 1,
    'kafka_network_requestmetrics_requests_total{request="FetchConsumer",version="11"}': 1,
    'kafka_network_requestmetrics_totaltimems_count{request="Fetch"}': 1,
    'kafka_server_socket_server_metrics_connection_count{listener="PLAINTEXT",networkProcessor="0"}': 1,
    'kafka_server_delayedoperationpurgatory_purgatorysize{delayedOperation="Produce"}': 0,
    'kafka_log_log_size{topic="a",partition="1"}': length,
    'kafka_log_log_logendoffset{topic="a",partition="1"}': 3,
    'kafka_cluster_partition_insyncreplicascount{topic="a",partition="0"}': 1,
    kafka_brokers: 1,
    odradek_ready: 1,
    kafka_server_kafkaserver_brokerstate: 3,
    'kafka_server_raftmetrics_current_state{current_state="leader"}': 1,
    kafka_server_raftmetrics_current_vote: 1,
    'kafka_server_brokertopicmetrics_totalproducerequests_total{topic="a"}': 1,
    'kafka_server_brokertopicmetrics_totalfetchrequests_total{topic="a"}': 1,
    'kafka_server_sharegroupmetrics_recordacknowledgements_total{ackType="Accept"}': 0,
    'kafka_topic_partition_current_offset{topic="a",partition="1"}': 3,
  }
  for (const [name, value] of Object.entries(expected)) t.equal(metrics.get(name), value, name)
  t.equal(
    metrics.get('kafka_server_raftmetrics_log_end_offset'),
    metrics.get('kafka_server_raftmetrics_high_watermark'),
    'everything is committed',
  )
  t.ok(metrics.get('kafka_server_raftmetrics_commit_latency_max')! > 0)
  for (const quantile of ['0.50', '0.99'])
    t.ok(metrics.get(`kafka_network_requestmetrics_totaltimems{request="Produce",quantile="${quantile}"}`)! > 0)
  for (const kind of ['read', 'write'])
    t.equal(metrics.has(`kafka_server_kafkaserver_linux_disk_${kind}_bytes`), existsSync('/proc/self/io'))
  t.ok(metrics.get('nodejs_heap_size_used_bytes')! > 0)
  t.ok(metrics.get('process_resident_memory_bytes')! > 0)
  await wire.send(API_KEY.METADATA, 9, { topics: [] })
  t.equal((await scrape(broker)).get('kafka_network_requestmetrics_requests_total{request="Metadata",version="9"}'), 1)
})

t.test('errors are counted by code and by topic, and an unknown topic gets no series', async (t) => {
  const broker = await started(t, { 'odradek.admin.listener': '0', 'message.max.bytes': '200' })
  const wire = await Wire.open(broker.listeners[0]!.advertised.port)
  t.teardown(() => wire.close())
  const partitionData = ['small', 'large'.repeat(100)].map((value, index) => ({ index, records: batchOf([value]) }))
  const topicData = ['a', 'none'].map((name) => ({ name, partitionData }))
  await wire.send(API_KEY.PRODUCE, 9, { acks: -1, timeoutMs: 1000, topicData })
  const topics = [{ topic: 'a', partitions: [{ partition: 1, fetchOffset: 99, partitionMaxBytes: 1000 }] }]
  await wire.send(API_KEY.FETCH, 11, { maxWaitMs: 0, minBytes: 0, topics, forgottenTopicsData: [] })
  const metrics = await scrape(broker)
  t.has(Object.fromEntries(metrics), {
    'kafka_network_requestmetrics_errors_total{request="Produce",error="NONE"}': 1,
    'kafka_network_requestmetrics_errors_total{request="Produce",error="MESSAGE_TOO_LARGE"}': 1,
    'kafka_network_requestmetrics_errors_total{request="Produce",error="UNKNOWN_TOPIC_OR_PARTITION"}': 2,
    'kafka_network_requestmetrics_errors_total{request="Fetch",error="OFFSET_OUT_OF_RANGE"}': 1,
    'kafka_server_brokertopicmetrics_failedproducerequests_total{topic="a"}': 1,
    'kafka_server_brokertopicmetrics_failedfetchrequests_total{topic="a"}': 1,
  })
  t.notMatch([...metrics.keys()].join(), 'topic="none"')
})

t.test('a wrong password counts as a failed login, and a right one or a mere connection does not', async (t) => {
  const broker = await started(t, {
    'odradek.admin.listener': '0',
    'listener.security.protocol.map': 'PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT',
    'sasl.enabled.mechanisms': 'PLAIN',
    'listener.name.plaintext.plain.sasl.jaas.config':
      'org.apache.kafka.common.security.plain.PlainLoginModule required user_app="right";',
  })
  const failuresAfter = async (password?: string) => {
    const wire = await Wire.open(broker.listeners[0]!.advertised.port)
    if (password !== undefined) {
      await wire.send(API_KEY.SASL_HANDSHAKE, 1, { mechanism: 'PLAIN' })
      await wire.send(API_KEY.SASL_AUTHENTICATE, 1, { authBytes: Buffer.from(`\0app\0${password}`) })
    }
    wire.close()
    const labels = '{listener="PLAINTEXT",networkProcessor="0"}'
    return (await scrape(broker)).get(`kafka_server_socket_server_metrics_failed_authentication_total${labels}`)
  }
  t.same([await failuresAfter(), await failuresAfter('right'), await failuresAfter('wrong')], [0, 0, 1])
})

t.test('the metrics report the numbers of consumer groups, committed offsets and log flushes', async (t) => {
  const broker = await started(t, { 'odradek.admin.listener': '0', 'offsets.topic.num.partitions': '1' })
  const wire = await Wire.open(broker.listeners[0]!.advertised.port)
  t.teardown(() => wire.close())
  await wire.send(API_KEY.FIND_COORDINATOR, 4, { coordinatorKeys: ['g'] })
  const partitions = [0, 1].map((partitionIndex) => ({ partitionIndex, committedOffset: 1, committedMetadata: '' }))
  const topics = [{ name: 'a', partitions }]
  await wire.send(API_KEY.OFFSET_COMMIT, 8, { groupId: 'g', generationIdOrMemberEpoch: -1, memberId: '', topics })
  const metrics = await scrape(broker)
  t.equal(metrics.get('kafka_coordinator_group_groupmetadatamanager_numgroups'), 1)
  t.equal(metrics.get('kafka_coordinator_group_groupmetadatamanager_numoffsets'), 2)
  t.ok(metrics.get('kafka_log_logflushstats_logflushrateandtimems_count')! > 0, 'the metadata log was flushed')
  t.ok(metrics.get('kafka_log_logflushstats_logflushrateandtimems{quantile="0.99"}')! > 0)
})

t.test('the admin server answers /health, and refuses unknown paths and unsupported methods', async (t) => {
  const broker = await started(t, { 'odradek.admin.listener': '0' })
  const { port } = broker.adminAddress!
  const get = (path: string, options = {}) => fetch(`http://127.0.0.1:${port}${path}`, options)
  const health = await get('/health?x=1')
  t.equal(health.status, 200)
  t.same(await health.json(), { status: 'ok', nodeId: 1, roles: ['broker', 'controller'], controllerId: 1 })
  for (const status of ['live', 'ready']) {
    const probe = await get(`/${status}`)
    t.same([probe.status, await probe.json()], [200, { status }])
  }
  t.equal((await get('/')).status, 404)
  t.equal((await get('/metrics', { method: 'POST' })).status, 405)
  await broker.stop()
  await t.rejects(get('/health'), 'the server stops with the node')
})

t.test('a node that has not joined its cluster yet is live, but neither ready nor healthy', async (t) => {
  const node = created(t, { 'odradek.admin.listener': '0' })
  await node.bind()
  const statusOf = async (path: string) => (await fetch(`http://127.0.0.1:${node.adminAddress!.port}${path}`)).status
  t.same(await Promise.all(['/live', '/ready', '/health', '/metrics'].map(statusOf)), [200, 503, 503, 200])
})

t.test('if the port of the admin listener is in use, the error names the address', async (t) => {
  const broker = await started(t, { 'odradek.admin.listener': '0' })
  const taken = `127.0.0.1:${broker.adminAddress!.port}`
  await t.rejects(started(t, { 'odradek.admin.listener': taken }), { code: 'EADDRINUSE', message: new RegExp(taken) })
})

t.test(
  'a node serves the log cleaner metrics that Apache Kafka defines, and also odradek_log_cleaner_dirty_bytes',
  async (t) => {
    const names = [...(await scrape(await started(t, { 'odradek.admin.listener': '0' }))).keys()].map(
      (name) => name.split('{')[0],
    )
    const ofManager = ['uncleanable_partitions_count', 'uncleanable_bytes', 'max_dirty_percent']
    for (const name of [
      ...ofManager.map((end) => `kafka_log_logcleanermanager_${end}`),
      'odradek_log_cleaner_dirty_bytes',
    ])
      t.ok(names.includes(name), name)
  },
)
