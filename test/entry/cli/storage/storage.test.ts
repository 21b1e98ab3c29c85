import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import t, { type Test } from 'tap'
import { silentLogger } from '../../../../src/base/logger.ts'
import { createSystem } from '../../../../src/base/system/create-system.ts'
import { startBroker } from '../../../../src/entry/library/start-broker.ts'
import { readPropertiesFile } from '../../../../src/node/config/config.ts'
import { setUp } from '../../../../src/node/config/options.ts'
import { Node } from '../../../../src/node/node.ts'
import { runCommand } from '../command.ts'

const CLUSTER_ID = 'MkU3OEVBNTcwNTJENDM2Qg'
const DIRECTORY_ID = 'AAECAwQFRgeICQoLDA0ODw'

function configFile(t: Test, change: Record<string, string> = {}): { file: string; dir: string } {
  const dir = mkdtempSync(join(tmpdir(), 'odradek-storage-'))
  t.teardown(() => rmSync(dir, { recursive: true, force: true }))
  const config = {
    'process.roles': 'broker,controller',
    'node.id': '7',
    'controller.listener.names': 'CONTROLLER',
    listeners: 'PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:19993',
    'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT',
    'log.dirs': join(dir, 'data'),
    ...change,
  }
  const file = join(dir, 'server.properties')
  writeFileSync(
    file,
    Object.entries(config)
      .map(([key, value]) => `${key}=${value.replaceAll('\\', '\\\\')}\n`)
      .join(''),
  )
  return { file, dir: join(dir, 'data') }
}

const storage = (verb: string, ...args: string[]) => runCommand(['storage', verb, ...args])
const format = (file: string, ...args: string[]) => storage('format', '-t', CLUSTER_ID, '-c', file, ...args)

t.test(
  'storage format refuses a directory that is already formatted, and storage info shows the ids of the directory',
  async (t) => {
    const { file, dir } = configFile(t)
    t.match(await storage('info', '-c', file), { code: 0, stdout: `${dir}: not formatted\n` })
    const ofSeveral = configFile(t, { 'controller.quorum.bootstrap.servers': 'a:9093,b:9093' }).file
    t.match(await format(ofSeveral), { code: 1, stderr: /--standalone, --initial-controllers or --no-initial-contr/ })
    t.match(await format(file, '--standalone'), { code: 0, stdout: `Formatted ${dir}.\n`, stderr: '' })
    t.same(readdirSync(dir).sort(), ['__cluster_metadata-0', 'bootstrap.checkpoint', 'meta.properties'])
    const info = await storage('info', '-c', file)
    t.match(info.stdout, new RegExp(`cluster\\.id=${CLUSTER_ID}, directory\\.id=.{22}, node\\.id=7, version=1`))
    t.match(await format(file, '--standalone'), { code: 1, stderr: /formatted already/ })
    t.match(await format(file, '--standalone', '-g'), { code: 0, stdout: /All of the log directories are already/ })
  },
)

t.test('a node starts with the cluster id and the voters of its formatted directory', async (t) => {
  const { file, dir } = configFile(t, { 'controller.quorum.bootstrap.servers': '127.0.0.1:19993' })
  const voters = `7@127.0.0.1:19993:${DIRECTORY_ID}`
  t.match(await format(file, '--initial-controllers', voters), { code: 0, stderr: '' })
  const setup = setUp({ file: readPropertiesFile(file) })
  const broker = new Node(createSystem(), setup, silentLogger, (error) => {
    throw error
  })
  t.teardown(() => broker.stop())
  await broker.start()
  t.equal(broker.clusterId, CLUSTER_ID)
  t.match(broker.components!.quorum.voters, [{ id: 7, directoryId: DIRECTORY_ID }])
  t.equal(broker.components!.quorum.kraftVersion, 1)
  t.equal(dir, setup.dataDirs[0])
})

t.test('storage format refuses --standalone if controller.quorum.voters already defines the voters', async (t) => {
  const { file } = configFile(t, { 'controller.quorum.voters': '7@127.0.0.1:19993' })
  t.match(await format(file, '--standalone'), {
    code: 1,
    stderr: /controller\.quorum\.voters is set, which fixes the voters/,
  })
  t.match(await format(file), { code: 0, stdout: /^Formatted / })
})

t.test('storage format rejects invalid voters and cluster ids', async (t) => {
  const { file } = configFile(t)
  const wrong: [string[], RegExp][] = [
    [['-I', 'nonsense'], /id@host:port:directoryId/],
    [['-I', `8@127.0.0.1:1:${DIRECTORY_ID}`], /does not name node 7/],
    [['-s', '-N'], /Give only one of/],
  ]
  for (const [args, stderr] of wrong) t.match(await format(file, ...args), { code: 1, stdout: '', stderr })
  t.match(await storage('format', '-t', ' ', '-c', file, '-s'), { code: 1, stderr: /cluster id is empty/ })
  t.match(await format(file, '--no-initial-controllers'), { code: 0, stdout: /^Formatted / })
})

t.test('storage random-uuid prints a cluster id', async (t) => {
  t.match(await storage('random-uuid'), { code: 0, stdout: /^[\w-]{22}\n$/ })
})

t.test('storage recover names the lost offsets of a single broker, and acts only with --execute', async (t) => {
  const { dir: dataDir } = configFile(t)
  const first = await startBroker({ dataDir, topics: { kept: { partitions: 1, seed: [{ value: 'x' }] } } })
  t.match(await storage('recover', '-d', dataDir, '--execute'), { code: 1, stderr: /in use|locked/ })
  await first.stop()
  const segment = join(dataDir, '__cluster_metadata-0', `${'0'.repeat(20)}.log`)
  const bytes = readFileSync(segment)
  // The first batches have the voters, the feature levels and the registration of the broker.
  writeFileSync(segment, bytes.fill(0, 0, bytes.indexOf('PLAINTEXT')))
  t.match(await storage('recover', '-d', dataDir), {
    code: 0,
    stdout: /Lost: the metadata at offsets 0 to .*Nothing was changed/s,
  })
  await t.rejects(startBroker({ dataDir, profile: 'production' }), { message: /odradek storage recover/ })
  t.match(await storage('recover', '-d', dataDir, '--execute'), { code: 0, stdout: /Recovered/ })
  await using second = await startBroker({ dataDir, profile: 'production' })
  const read = await runCommand(['consume', 'kept', '-b', `127.0.0.1:${second.port}`, '--exit'])
  t.match(read, { code: 0, stdout: 'x\n' })
})

t.test('storage format takes any cluster id that a start takes', async (t) => {
  const { file, dir } = configFile(t)
  t.match(await storage('format', '-t', 'prod-cluster', '-c', file, '-s'), { code: 0, stdout: `Formatted ${dir}.\n` })
  t.match((await storage('info', '-c', file)).stdout, /cluster\.id=prod-cluster,/)
})
