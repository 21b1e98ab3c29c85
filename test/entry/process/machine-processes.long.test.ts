import { writeFileSync } from 'node:fs'
import { hostname } from 'node:os'
import { join } from 'node:path'
import t from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { machineNodes } from '../../../src/node/config/machine-nodes.ts'
import type { Cluster, Found } from '../../../src/tools/console/answers.ts'
import { Wire } from '../../api/harness.ts'
import { Program, ready, run } from '../../node/broker-process.ts'
import { formatOnce } from '../../node/first-start.ts'
import { freePortRow } from '../../ports.ts'
import { routesAt } from '../../tools/console/routes.ts'

const CONTROLLER = `127.0.0.1:${await freePortRow(1)}`
const SETTINGS = {
  'controller.quorum.voters': `1@${CONTROLLER}`,
  'controller.listener.names': 'CONTROLLER',
  listeners: `PLAINTEXT://127.0.0.1:0,CONTROLLER://${CONTROLLER}`,
  'broker.heartbeat.interval.ms': '100',
}
const FLAGS = Object.entries(SETTINGS).flatMap(([key, value]) => ['-c', `${key}=${value}`])

function formatted(dir: string): string {
  formatOnce(join(dir, 'node-1'))
  return dir
}

const start = (dir: string) =>
  ready(new Program({ args: ['start', '-d', dir, ...FLAGS, '--processes', '3', '--topic', 'spread:3'] }))

t.test(
  'if one broker that was started with "start --processes" is killed, all brokers stop, and they still have their records after a restart',
  async (t) => {
    const dir = formatted(t.testdir())
    const first = await start(dir)
    const wire = await Wire.open(first.port)
    const { brokers, topics } = await wire.send(API_KEY.METADATA, 9, { topics: [{ name: 'spread' }] })
    wire.close()
    t.same(
      brokers.map(({ rack }) => rack),
      Array(3).fill(hostname()),
    )
    t.same(topics[0]!.partitions.map(({ leaderId }) => leaderId).sort(), [1, 1001, 2001])
    for (const partition of ['0', '1', '2'])
      await run(['produce', 'spread', '--partition', partition, '-b', first.bootstrap], { input: `${partition}\n` })
    process.kill(Number(/^node 1001: .* pid (\d+)/m.exec(first.program.stdout)![1]), 'SIGKILL')
    t.equal((await first.program.exited).code, 1)
    t.match(first.program.stderr, /node 1001 has ended .*the other nodes of this machine stop/)

    t.match(await run(['start', '-d', dir, ...FLAGS]), {
      code: 1,
      stderr: /other nodes \(node-1, node-1001, node-2001\)/,
    })

    // `kill()` kills the parent process and waits until the output pipes of the parent close. The child processes share
    // those pipes, so `kill()` also waits until the child processes have ended.
    await (await start(dir)).program.kill()

    const last = await start(dir)
    const { stdout } = await run(['consume', 'spread', '--from-beginning', '--max-messages', '3', '-b', last.bootstrap])
    t.same(stdout.trim().split('\n').sort(), ['0', '1', '2'])
    last.program.signal('SIGTERM')
    t.equal((await last.program.exited).code, 0)
  },
)

t.test('with --console, the first process serves one console for all nodes', async (t) => {
  const args = [
    'start',
    '-d',
    formatted(t.testdir()),
    ...FLAGS,
    '--processes',
    '2',
    '--topic',
    'spread:2',
    '--console',
    '0',
  ]
  const { program } = await ready(new Program({ args }))
  const urls = program.stdout.match(/(?<=^console: )\S+/gm)!
  t.equal(urls.length, 1)
  const routes = routesAt(urls[0])
  for (const partition of [0, 1]) await routes.post('topics/spread/records', { record: { value: 'x', partition } })
  t.match(await routes.get<Cluster>('cluster'), {
    written: 2,
    nodes: [1, 1001].map((id) => ({ id, isLive: true, leaders: 1 })),
  })
  t.equal((await routes.post<Found>('topics/spread/search')).records.length, 2)
  t.same(await routes.get('findings'), { findings: [], unchecked: [], refused: [] })
  program.signal('SIGTERM')
  t.equal((await program.exited).code, 0)
})

t.test('if a child process cannot start, all processes exit', async (t) => {
  const dir = formatted(t.testdir({ 'node-1001': 'not a directory' }))
  t.match(await run(['start', '-d', dir, ...FLAGS, '--processes', '2']), {
    code: 1,
    stdout: /^$/,
    stderr: /node-1001.*node 1001 has ended \(exit code 1\)/s,
  })
})

t.test(
  'after "storage format --processes 2" has given a node its own subdirectory, formatting the same data directory without --processes is refused',
  async (t) => {
    const dir = t.testdir()
    const config = join(dir, 'server.properties')
    const settings = { ...SETTINGS, 'log.dirs': dir.replaceAll('\\', '/') }
    writeFileSync(
      config,
      Object.entries(settings)
        .map((pair) => pair.join('='))
        .join('\n'),
    )
    const format = ['storage', 'format', '-t', '4L6g3nShT-eMCtK--X86sw', '-c', config]
    t.match(await run([...format, '--processes', '2']), { code: 0, stdout: /^Formatted .*node-1\./ })
    t.match(await run(format), { code: 1, stderr: /other nodes \(node-1\): give --processes/ })
  },
)

t.test(
  'if the number of processes is reduced, machineNodes() lists the directories of the dropped nodes as unused',
  async (t) => {
    const formatted = () => ({ 'meta.properties': '' })
    const dataDir = t.testdir({ 'node-1': formatted(), 'node-1001': formatted(), 'node-2001': formatted() })
    t.same(machineNodes({ file: SETTINGS, dataDir }, 2).unused, ['node-2001'])
  },
)

t.test('--processes without a number is a usage error', async (t) => {
  t.match(await run(['start', '--processes']), { code: 1, stderr: /^odradek: Not enough arguments.*\nUsage/ })
})

t.test(
  'with --processes, each node that runs in a child process gets its own node id, ports and directories',
  async (t) => {
    const [one, two, metadata] = ['one', 'two', 'metadata'].map((name) => join(t.testdirName, name))
    const file = {
      ...SETTINGS,
      listeners: `PLAINTEXT://:9092,CONTROLLER://${CONTROLLER}`,
      'advertised.listeners': `PLAINTEXT://[::1]:7000,CONTROLLER://${CONTROLLER}`,
      'odradek.admin.listener': '9404',
      'log.dirs': `${one},${two}`,
      'cordoned.log.dirs': two!,
      'metadata.log.dir': metadata!,
      'broker.rack': 'east',
      'odradek.memory.max.bytes': '3000000000',
    }
    const { nodeId, flags } = machineNodes({ file }, 3).others[1]!
    t.equal(nodeId, 2001)
    t.strictSame(flags, {
      'process.roles': 'broker',
      'broker.id': '2001',
      listeners: 'PLAINTEXT://:9292',
      'advertised.listeners': 'PLAINTEXT://[::1]:7200',
      'odradek.admin.listener': '127.0.0.1:9604',
      'log.dirs': `${join(one!, 'node-2001')},${join(two!, 'node-2001')}`,
      'cordoned.log.dirs': join(two!, 'node-2001'),
      'metadata.log.dir': join(metadata!, 'node-2001'),
      'broker.rack': 'east',
      'odradek.memory.max.bytes': '1000000000',
    })
  },
)

t.test('a configuration that cannot be used with --processes is refused, and the error gives the reason', async (t) => {
  const dir = t.testdir({ used: { 'meta.properties': '' } })
  for (const [changed, message] of [
    [{ 'controller.quorum.voters': '' }, /needs controller.quorum.voters/],
    [{ 'process.roles': 'controller' }, /process.roles lacks broker/],
    [{ 'node.id': '1000' }, /node.id below 1000/],
    [{ 'log.dirs': join(dir, 'used') }, /move its content to .*node-1\./],
    [{ listeners: `PLAINTEXT://:65500,CONTROLLER://${CONTROLLER}` }, /65600/],
  ] as const) {
    t.throws(() => machineNodes({ file: { ...SETTINGS, 'log.dirs': dir, ...changed } }, 2), message)
  }
})

t.test(
  'machineNodes() copies the warnings from its options into the config of the first node that it returns',
  async (t) => {
    const options = { file: SETTINGS, dataDir: t.testdir(), warnings: ['the volume is not writable'] }
    t.same(machineNodes(options, 2).first.config.warnings, options.warnings)
  },
)
