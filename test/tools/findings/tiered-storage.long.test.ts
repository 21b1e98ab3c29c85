import { existsSync } from 'node:fs'
import t from 'tap'
import { startBroker } from '../../../src/index.ts'
import { FakeS3, sendError } from '../../base/system/object-stores/fake-s3.ts'
import { runCommand } from '../../entry/cli/command.ts'
import { QUICK_TIERING } from '../../soak/tiering.ts'
import { until } from '../../until.ts'
import { start } from '../controls/setup.ts'
import { kindsOf, onlyFinding } from './setup.ts'

t.test(
  'failing uploads and reads are findings until they succeed, and the console shows the size in the store',
  async (t) => {
    const s3 = await FakeS3.start()
    t.teardown(() => s3.stop())
    let refused = 0
    s3.intercept = ({ method, key }, response) =>
      method === 'PUT' && key.endsWith('.log') && ++refused && sendError(response, 403, 'AccessDenied')
    const cold = { seed: ['old'], config: { 'remote.storage.enable': true, 'local.retention.ms': 1 } }
    const config = { ...QUICK_TIERING, ...s3.config }
    const { broker } = await start(t, { cold, plain: {} }, { config, console: true })
    await until(() => refused > 1)
    t.same(await kindsOf(broker), [], 'the failure is young')
    await broker.clock.advance('3m')
    const finding = await onlyFinding(t, broker)
    t.match(finding, {
      kind: 'uploads-behind',
      nodeId: 1,
      evidence: [/1 segment .* of cold/, /3 minutes/, /AccessDenied/],
    })
    const { stdout } = await runCommand(['configs', 'describe', 'broker', '1', '--all', '-b', broker.bootstrapServers])
    t.match(stdout, 's3://bucket/tiered')
    t.notMatch(stdout + JSON.stringify(finding), /hush/)

    const shown = async (path: string) => (await fetch(`${broker.consoleUrl}/api/${path}`)).json()
    const { partitions } = (await shown('topics/cold')) as { partitions: { unstoredMs: number }[] }
    t.ok(partitions[0]!.unstoredMs >= 3 * 60_000, 'the console has the age of the record that the store lacks')

    s3.intercept = undefined
    await until(async () => (await kindsOf(broker)).length === 0)
    const [, { length: remoteBytes }] = [...s3.objects].find(([key]) => key.endsWith('.log'))!
    t.has(await shown('topics/cold'), { partitions: [{ remoteBytes, unstoredMs: 0 }] })
    t.hasStrict(((await shown('topics')) as object[]).slice(-2), [{ remoteBytes }, { remoteBytes: null }])

    const consume = () => runCommand(['consume', 'cold', '--from-beginning', '--exit', '-b', broker.bootstrapServers])
    s3.intercept = ({ key, headers }, response) =>
      key.endsWith('.log') && headers.range === `bytes=0-${remoteBytes - 1}` && sendError(response, 404, 'NoSuchKey')
    await until(async () => (await consume()).code === 1)
    t.match(await onlyFinding(t, broker), { kind: 'remote-read-failed', topic: 'cold', evidence: [/NoSuchKey/] })
    s3.intercept = undefined
    await until(async () => (await consume()).code === 0)
    t.same(await kindsOf(broker), [])
  },
)

t.test('a broker that has restarted without its store is a finding before anybody reads', async (t) => {
  const dir = t.testdir()
  const options = { dataDir: `${dir}/data`, config: QUICK_TIERING, logLevel: 'error' } as const
  const cold = { seed: ['old'], config: { 'remote.storage.enable': true, 'local.retention.ms': 1 } }
  const first = await startBroker({ ...options, tieredStorage: `${dir}/store`, topics: { cold } })
  await until(() => !existsSync(`${dir}/data/cold-0/${'0'.repeat(20)}.log`))
  const list = 'remote.storage.enable=false,remote.log.delete.on.disable=true'
  const { stderr } = await runCommand([
    'configs',
    'alter',
    'topic',
    'cold',
    '--add-config',
    list,
    '-b',
    first.bootstrapServers,
  ])
  t.match(stderr, 'enable=false --add-config remote.log.delete')
  await first.stop()
  const second = await startBroker(options)
  t.match(await onlyFinding(t, second), { kind: 'remote-read-failed', evidence: [/start it with --tiered-storage/] })
  await second.stop()
})
