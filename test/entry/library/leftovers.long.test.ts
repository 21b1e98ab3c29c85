// Needs: bundles
import { existsSync, readdirSync, readFileSync, readlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { silentLogger } from '../../../src/base/logger.ts'
import { createSystem } from '../../../src/base/system/create-system.ts'
import { Cluster } from '../../../src/entry/library/cluster.ts'
import { startBroker, startCluster } from '../../../src/index.ts'

const DESCRIPTORS = '/proc/self/fd'

const openFilesIn = (dir: string) =>
  readdirSync(DESCRIPTORS)
    .flatMap((fd) => (existsSync(join(DESCRIPTORS, fd)) ? readlinkSync(join(DESCRIPTORS, fd)) : []))
    .filter((path) => path.startsWith(dir))

t.test('a failed start leaves no file open', { skip: process.platform !== 'linux' && 'needs /proc' }, async (t) => {
  const dataDir = t.testdir()
  await t.rejects(startBroker({ dataDir, topics: { a: { partitions: 1, seed: [{ value: 'x', partition: 1 }] } } }))
  t.same(openFilesIn(dataDir), [], 'after a wrong seed')
  writeFileSync(join(dataDir, '__cluster_metadata-0', `${'0'.repeat(20)}.log`), 'no batch')
  await t.rejects(startBroker({ dataDir, profile: 'production' }), { message: /the metadata log is damaged/ })
  t.same(openFilesIn(dataDir), [], 'after a damaged metadata log')
})

t.test('a healthy cluster logs no warning when it stops', async (t) => {
  const cluster = await startCluster({ topics: { a: { partitions: 3, seed: ['x'] } }, logLevel: 'warn' })
  const written = t.capture(process.stderr, 'write', () => true)
  await cluster.stop()
  t.same(written(), [])
})

t.test(
  'the library bundle avoids the Date and timer calls that test runners mock, and avoids import(), which Jest does not support',
  async (t) => {
    // Ignore the `new Date` in jose and aws4fetch. Those calls are only fallbacks for options that the broker always
    // passes.
    const bundle = ['broker', 'features']
      .map((name) => readFileSync(`dist/program/${name}.cjs`, 'utf8'))
      .join()
      .replace(/(currentDate===\s*void 0\?|datetime\|\|)\s*new Date/g, '')
    t.notOk(/new Date(?:\(\))?[^(\w]/.test(bundle), 'write new Date(Date.now())')
    t.notOk(/[^.\w#]import\(/.test(bundle), 'Jest has no import()')
    t.equal(bundle.match(/require\("(?:node:)?timers/g)?.length, 2, 'only real-time.ts imports timers')
  },
)

t.test(
  'cluster.flushedLogs is undefined until cluster.stop() sets it to the number of logs flushed at shutdown',
  async (t) => {
    const setup = { brokers: 1, controllers: 0, port: 0, dataDir: t.testdir(), logLevel: 'error', options: {} } as const
    const cluster = new Cluster(createSystem(), setup, silentLogger, (error) => t.threw(error))
    await cluster.start([{ name: 'a', partitions: 2, replicationFactor: 1, configs: {} }])
    t.equal(cluster.flushedLogs, undefined)
    await cluster.stop()
    t.equal(cluster.flushedLogs, 2)
  },
)
