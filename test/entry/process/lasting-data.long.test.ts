import t from 'tap'
import { startCluster } from '../../../src/index.ts'
import { run } from '../../node/broker-process.ts'

const PRODUCTION = ['--port', '0', '--profile', 'production']

t.test('a production node without a data directory is refused', async (t) => {
  const quorum = [
    'controller.quorum.voters=1@127.0.0.1:0',
    'controller.listener.names=CONTROLLER',
    'listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0',
  ].flatMap((setting) => ['-c', setting])
  for (const flags of [PRODUCTION, [...PRODUCTION, '--brokers', '3'], quorum, [...quorum, '--processes', '2']])
    t.match(await run(['start', ...flags]), { code: 1, stderr: /^odradek: .*lost at exit.*--data-dir[^\n]*\n$/ })
})

t.test('run keeps its temporary directory in production', async (t) => {
  t.match(await run(['run', ...PRODUCTION, '--', process.execPath, '-p', '6 * 7']), { code: 0, stdout: /42/ })
})

t.test('a test keeps its temporary directory in production, and its two brokers need no factor', async (t) => {
  await using cluster = await startCluster({ brokers: 2, profile: 'production', topics: { t: { seed: ['a'] } } })
  const read = await run(['consume', 't', '-G', 'g', '--from-beginning', '--exit', '-b', cluster.bootstrapServers])
  t.match(read, { code: 0, stdout: 'a\n' })
})
