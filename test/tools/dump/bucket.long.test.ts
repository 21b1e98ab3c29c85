import { readdirSync, readFileSync } from 'node:fs'
import t from 'tap'
import { ManualTime } from '../../../src/testing/manual-time.ts'
import { MemoryBucket } from '../../../src/testing/memory-object-store.ts'
import { BucketWriter } from '../../../src/tools/dump/bucket-writer.ts'
import { segmentKey } from '../../../src/tools/dump/manifest.ts'
import { Dump } from '../../../src/tools/dump/reader.ts'
import { FakeS3, sendError } from '../../base/system/object-stores/fake-s3.ts'
import { runCommand } from '../../entry/cli/command.ts'
import { QUICK_TIERING } from '../../soak/tiering.ts'
import { until } from '../../until.ts'
import { start } from '../controls/setup.ts'
import { batchAt, groupAt, makeDump, offsetsIn, pathsOf, positionsOf } from './setup.ts'

t.test('dump and load with a bucket', async (t) => {
  const s3 = await FakeS3.start()
  t.teardown(() => s3.stop())
  t.intercept(process, 'env', { value: { ...process.env, ...s3.environment } })
  const large = Array.from({ length: 12 }, (_, offset) => batchAt([offset], { padding: 900_000 }))
  const topics = [{ name: 'orders', partitions: [large, [batchAt([7, 9])], 4] }]
  const made = makeDump(pathsOf(t)('made'), topics, { groups: [groupAt('billing', 'orders', 9)] })
  const { broker: source } = await start(t, {}, { load: made })
  const dump = (prefix: string) => runCommand(['dump', '-b', source.bootstrapServers, '-o', `s3://bucket/${prefix}`])
  const keysOf = (prefix: string) => [...s3.objects.keys()].filter((key) => key.startsWith(prefix))
  t.afterEach(() => {
    s3.intercept = undefined
  })

  t.test('the manifest is written last, and a broker loads the same records and groups', async (t) => {
    t.same(await dump('monday'), { code: 0, stdout: '14 records, 1 group, 0 schemas\n', stderr: '' })
    t.same([keysOf('monday/orders-0/').length, keysOf('monday').at(-1)], [2, 'monday/manifest.json'])
    const { broker } = await start(t, {}, { load: 's3://bucket/monday' })
    t.ok(JSON.stringify(await broker.messages('orders')) === JSON.stringify(await source.messages('orders')))
    t.same(await positionsOf(broker.bootstrapServers, 'billing'), ['orders-0@9 note'])
  })

  t.test('a prefix that is in use is refused, and keeps its objects', async (t) => {
    const before = keysOf('')
    t.match(await dump('monday/'), { code: 1, stderr: /s3:\/\/bucket\/monday is not empty/ })
    t.same(keysOf(''), before)
  })

  t.test('a store that is full, or loses an object, fails the dump, which removes its objects', async (t) => {
    s3.intercept = ({ body }, response) => body.length > 1e6 && sendError(response, 507, 'StorageFull')
    t.match(await dump('failed'), { code: 1, stderr: /cannot write s3:\/\/bucket\/failed\/orders-0.*StorageFull/ })
    for (const lost of ['orders-1', 'manifest']) {
      s3.intercept = ({ method, key }, response) =>
        method === 'PUT' && key.includes(lost) && response.setHeader('etag', 'x').end()
      t.match(await dump('failed'), { code: 1, stderr: `failed/${lost}` })
    }
    t.same(keysOf('failed'), [])
  })

  t.test('a load names the object that is damaged, short or missing', async (t) => {
    const [key = ''] = keysOf('monday/orders-1/')
    const refused = (problem: RegExp) => t.rejects(Dump.open('s3://bucket/monday'), problem)
    s3.objects.get(key)!.fill(7, 70)
    await refused(/monday\/orders-1\/0+7.log cannot be loaded/)
    s3.objects.set(key, Buffer.alloc(3))
    await refused(/it has 3 bytes/)
    s3.objects.delete(key)
    await refused(/the object is missing/)
    s3.objects.delete('monday/manifest.json')
    await refused(/manifest.json is missing: the prefix is not a dump/)
  })
})

t.test('two dumps that begin together do not share a prefix', async (t) => {
  const store = new MemoryBucket().open(new ManualTime())
  await t.rejects(Promise.all([new BucketWriter(store).begin(), new BucketWriter(store).begin()]), /not empty/)
})

t.test('many partitions wait for a slow store instead of gathering in memory', async (t) => {
  const bucket = new MemoryBucket()
  bucket.faults = () => ({ delayMs: 1000 })
  const store = bucket.open(new ManualTime())
  const writer = new BucketWriter(store)
  const batch = batchAt([0], { padding: 2 ** 20 })
  let appended = 0
  const copy = async () => {
    for (; appended < 100; appended++) {
      const partition = writer.partition('orders', appended)
      partition.append([batch])
      await partition.drained!()
    }
  }
  setImmediate(() => store.close())
  await t.rejects(copy(), /closed/)
  t.ok(appended < 32, `${appended} MiB were taken`)
})

t.test('every step after the first look at the bucket is repeated in an outage', async (t) => {
  const bucket = new MemoryBucket()
  let operations = 0
  bucket.faults = () => (operations++ % 2 === 1 ? { failure: 'unavailable' } : undefined)
  const writer = new BucketWriter(bucket.open(new ManualTime()), (step) => step().catch(step))
  await writer.begin()
  writer.partition('orders', 0).append([batchAt([0])])
  await writer.finish({ createdAt: '', topics: [], groups: [], schemas: [] })
  t.equal(bucket.objects.size, 3)
})

t.test('a broker with a store loads with its own S3 settings, and a tiered topic stays tiered', async (t) => {
  const s3 = await FakeS3.start()
  t.teardown(() => s3.stop())
  t.intercept(process, 'env', { value: { ...process.env, AWS_ENDPOINT_URL_S3: 'not a server' } })
  const configs = { 'remote.storage.enable': 'true', 'local.retention.ms': '1' }
  const path = pathsOf(t)
  makeDump(path('made'), [{ name: 'cold', configs, partitions: [[batchAt([7, 9]), batchAt([20])]] }])
  const segment = segmentKey('cold', 0, 7)
  for (const key of ['manifest.json', segment]) s3.objects.set(`monday/${key}`, readFileSync(path('made', key)))
  const options = { load: 's3://bucket/monday', dataDir: path('data'), config: { ...QUICK_TIERING, ...s3.config } }
  const { broker } = await start(t, {}, options)
  await until(() => readdirSync(path('data/cold-0')).every((name) => !/(?<!21)\.log$/.test(name)))
  t.same(await offsetsIn(broker, 'cold'), [7, 9, 20])
})

t.test('a load lifts the local retention of a read-only tiered topic together with the total one', async (t) => {
  const limits = (unit: string, value: string) => ({ [`retention.${unit}`]: value, [`local.retention.${unit}`]: value })
  const readOnly = { 'remote.storage.enable': 'true', 'remote.log.copy.disable': 'true' }
  const topics = Object.entries({ ms: '600000', bytes: '1' }).map(([name, value]) => ({
    name,
    configs: { ...readOnly, ...limits(name, value) },
    partitions: [[batchAt([7, 9], { timestamp: Date.now() - 1000 })]],
  }))
  const path = pathsOf(t)
  const options = { load: makeDump(path('made'), topics), tieredStorage: path('store'), config: QUICK_TIERING }
  const { broker } = await start(t, {}, { ...options, logLevel: 'error' })
  await broker.clock.advance('1h')
  for (const { name } of topics) t.same(await offsetsIn(broker, name), [7, 9], name)
})
