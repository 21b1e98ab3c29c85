// Needs: bundles
import { spawn } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import t from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { startBroker } from '../../../src/entry/library/start-broker.ts'
import { batchOf, valuesOf, Wire } from '../../api/harness.ts'
import { ROOT } from '../../node/broker-process.ts'

const home = mkdtempSync(join(tmpdir(), 'odradek-start-'))
t.teardown(() => rmSync(home, { recursive: true, force: true }))

t.test('startBroker starts a broker on a free port and creates the topics given in its options', async (t) => {
  await using broker = await startBroker({
    topics: { orders: { partitions: 3 }, compacted: { config: { 'cleanup.policy': 'compact' } } },
    config: { 'num.partitions': '2' },
  })
  t.match(broker.bootstrapServers, /^127\.0\.0\.1:\d+$/)
  t.equal(broker.bootstrapServers, `127.0.0.1:${broker.port}`)
  t.equal(broker.nodeId, 1)
  t.match(broker.clusterId, /^[\w-]{22}$/)
  const wire = await Wire.open(broker.port)
  const { topics } = await wire.send(API_KEY.METADATA, 9, { topics: null })
  t.strictSame(Object.fromEntries(topics.map(({ name, partitions }) => [name, partitions.length])), {
    orders: 3,
    compacted: 2,
  })
  wire.close()
})

t.test('several brokers in one process are independent', async (t) => {
  await using one = await startBroker({ topics: { one: {} } })
  await using two = await startBroker({ topics: { two: {} } })
  t.not(one.port, two.port)
  t.not(one.clusterId, two.clusterId)
  for (const [broker, name] of [
    [one, 'one'],
    [two, 'two'],
  ] as const) {
    const wire = await Wire.open(broker.port)
    t.match((await wire.send(API_KEY.METADATA, 9, { topics: null })).topics, [{ name }])
    wire.close()
  }
})

t.test(
  'stop() releases the connections, the port and the temporary data of a broker, and can be called twice',
  async (t) => {
    const before = new Set(readdirSync(tmpdir()))
    const broker = await startBroker()
    const made = readdirSync(tmpdir()).filter((name) => !before.has(name) && name.startsWith('odradek-'))
    const wire = await Wire.open(broker.port)
    await Promise.all([broker.stop(), broker.stop()])
    await wire.closed
    await broker.stop()
    const after = new Set(readdirSync(tmpdir()))
    // The broker must remove its temporary directory when it stops. `made` may also list directories of concurrent
    // tests, so just check that at least one is gone.
    t.ok(made.some((name) => !after.has(name)))
    await t.rejects(Wire.open(broker.port), { code: 'ECONNREFUSED' })
    await using again = await startBroker({ port: broker.port })
    t.equal(again.port, broker.port)
  },
)

t.test('a start that fails releases the lock on the data directory', async (t) => {
  const badListener = { listeners: 'NOWHERE://localhost:0' }
  const unreachable = { 'controller.quorum.voters': '1@a:1,2@b:2' }
  const damaged = join(home, 'damaged')
  mkdirSync(join(damaged, '__cluster_metadata-0'), { recursive: true })
  writeFileSync(join(damaged, '__cluster_metadata-0', '00000000000000000009-0000000001.checkpoint'), 'no snapshot')
  for (const [name, config, dataDir] of [
    ['ConfigError', badListener, join(home, 'bad-listener')],
    ['ConfigError', unreachable, join(home, 'unreachable')],
    ['QuorumError', { 'odradek.profile': 'production' }, damaged],
  ] as const) {
    await t.rejects(startBroker({ dataDir, config }), { name })
    // The second start must fail with the same error as the first. If the first start had left the data directory
    // locked, the second start would fail with a DiskError instead.
    await t.rejects(startBroker({ dataDir, config }), { name })
  }
})

t.test('a restart keeps topics, records, groups, producers and the cluster id', async (t) => {
  const dataDir = join(home, 'again')
  const first = await startBroker({ dataDir, topics: { kept: { partitions: 2 } } })
  const { clusterId } = first
  let wire = await Wire.open(first.port)
  const produce = async (records: Buffer) => {
    const topicData = [{ name: 'kept', partitionData: [{ index: 1, records }] }]
    const { responses } = await wire.send(API_KEY.PRODUCE, 9, { acks: -1, timeoutMs: 10_000, topicData })
    return responses[0]!.partitionResponses[0]!
  }
  const { topics } = await wire.send(API_KEY.METADATA, 12, { topics: [{ name: 'kept' }] })
  const { topicId } = topics[0]!
  const { producerId } = await wire.send(API_KEY.INIT_PRODUCER_ID, 4, {
    transactionalId: null,
    transactionTimeoutMs: 1,
  })
  const producer = { producerId: Number(producerId), producerEpoch: 0, baseSequence: 0 }
  const sent = batchOf(['a', 'b'], producer)
  t.match(await produce(Buffer.from(sent)), { errorCode: 0, baseOffset: 0 })
  await wire.send(API_KEY.FIND_COORDINATOR, 4, { coordinatorKeys: ['g'] })
  const partitions = [{ partitionIndex: 1, committedOffset: 1, committedMetadata: 'here' }]
  const commit = { groupId: 'g', memberId: '', topics: [{ name: 'kept', partitions }] }
  t.match((await wire.send(API_KEY.OFFSET_COMMIT, 8, commit)).topics, [{ partitions: [{ errorCode: 0 }] }])
  wire.close()
  await first.stop()

  await using second = await startBroker({ dataDir })
  t.equal(second.clusterId, clusterId)
  wire = await Wire.open(second.port)
  const again = await wire.send(API_KEY.METADATA, 12, { topics: [{ name: 'kept' }] })
  t.match(again.topics, [{ errorCode: 0, topicId, partitions: [{ leaderId: 1 }, { leaderId: 1 }] }])
  const { groups } = await wire.send(API_KEY.OFFSET_FETCH, 8, { groups: [{ groupId: 'g', topics: null }] })
  t.match(groups, [{ topics: [{ name: 'kept', partitions: [{ committedOffset: 1, metadata: 'here' }] }] }])
  t.match(await produce(Buffer.from(sent)), { errorCode: 0, baseOffset: 0 }, 'the duplicate is recognized')
  t.match(await produce(batchOf(['c'], { ...producer, baseSequence: 2 })), { errorCode: 0, baseOffset: 2 })
  const asked = [{ partition: 1, fetchOffset: 0, partitionMaxBytes: 10_000 }]
  const body = { maxWaitMs: 0, minBytes: 0, topics: [{ topic: 'kept', partitions: asked }], forgottenTopicsData: [] }
  const { responses } = await wire.send(API_KEY.FETCH, 11, body)
  t.strictSame(valuesOf(responses[0]!.partitions[0]!.records), ['a', 'b', 'c'])
  const other = await wire.send(API_KEY.INIT_PRODUCER_ID, 4, { transactionalId: null, transactionTimeoutMs: 1 })
  t.ok(other.producerId > producerId, 'the id is new')
  wire.close()
})

t.test('metadata.log.dir may lie outside log.dirs, with a lock and meta.properties of its own', async (t) => {
  const metadataDir = join(home, 'metadata')
  const start = (name: string) =>
    startBroker({ dataDir: join(home, name), topics: { kept: {} }, config: { 'metadata.log.dir': metadataDir } })
  const broker = await start('separate')
  const { clusterId } = broker
  t.ok(existsSync(join(metadataDir, '__cluster_metadata-0')))
  t.notOk(existsSync(join(home, 'separate', '__cluster_metadata-0')))
  const metaOf = (dir: string) => readFileSync(join(dir, 'meta.properties'), 'utf8')
  t.match(metaOf(metadataDir), `cluster.id=${clusterId}`)
  const directoryId = /directory\.id=.*/
  t.not(directoryId.exec(metaOf(metadataDir))![0], directoryId.exec(metaOf(join(home, 'separate')))![0])
  await t.rejects(start('another'), { name: 'DiskError', code: 'ELOCKED' })
  await broker.stop()

  const again = await start('separate')
  t.equal(again.clusterId, clusterId)
  await again.stop()
  await (await startBroker({ dataDir: join(home, 'foreign') })).stop()
  await t.rejects(start('foreign'), { name: 'LogDirError', message: /belongs to cluster/ })
})

t.test('if the broker cannot start, startBroker rejects with an error message', async (t) => {
  await using broker = await startBroker({ dataDir: join(home, 'locked') })
  await t.rejects(startBroker({ port: broker.port }), { name: 'NetworkError', message: /is in use/ })
  await t.rejects(startBroker({ dataDir: join(home, 'locked') }), { name: 'DiskError' })
  await t.rejects(startBroker({ config: { 'num.partitions': 'x' } }), { name: 'ConfigError' })
  for (const voter of ['localhost:9093', '-1@localhost:9093']) {
    const message = `controller.quorum.voters: expected id@host:port, got ${voter}.`
    await t.rejects(startBroker({ config: { 'controller.quorum.voters': voter } }), { name: 'ConfigError', message })
  }
  await t.rejects(startBroker({ topics: { 'a/b': {} } }), { name: 'ConfigError', message: /a\/b/ })
})

t.test('a script that uses the built package exits by itself', async (t) => {
  const use = `
    const broker = await startBroker({ topics: { t: { partitions: 2 } } })
    process.stdout.write(broker.bootstrapServers)
    await broker.stop()
  `
  const run = (file: string, text: string) =>
    new Promise<{ code: number | null; signal: string | null; stdout: string; stderr: string }>((resolve) => {
      const path = join(home, file)
      writeFileSync(path, text)
      const child = spawn(process.execPath, [path], { timeout: 60_000 })
      let [stdout, stderr] = ['', '']
      child.stdout.on('data', (data) => (stdout += data))
      child.stderr.on('data', (data) => (stderr += data))
      child.on('close', (code, signal) => resolve({ code, signal, stdout, stderr }))
    })
  const clean = { code: 0, signal: null, stdout: /^127\.0\.0\.1:\d+$/, stderr: '' }

  t.test('when it loads the package with import and stops the broker', async (t) => {
    const index = pathToFileURL(join(ROOT, 'dist/index.mjs')).href
    t.match(await run('esm.mjs', `import { startBroker } from '${index}'\n${use}`), clean)
  })

  t.test('when it loads the package with require and stops the broker', async (t) => {
    const index = JSON.stringify(join(ROOT, 'dist/index.cjs'))
    t.match(await run('cjs.cjs', `const { startBroker } = require(${index})\n;(async () => {${use}})()`), clean)
  })

  t.test('when it loads the package with import and the broker fails to start', async (t) => {
    const index = pathToFileURL(join(ROOT, 'dist/index.mjs')).href
    const text = `import { startBroker } from '${index}'
      await startBroker({ topics: { 'a/b': {} } }).catch((error) => process.stdout.write(error.name))`
    t.match(await run('failing.mjs', text), { code: 0, signal: null, stdout: 'ConfigError' })
  })
})
