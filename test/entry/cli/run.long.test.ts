import { execFileSync } from 'node:child_process'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { isAlive } from '../../../src/base/system/lock-holder.ts'
import { Wire } from '../../api/harness.ts'
import { PROGRAM, Program, run, startBrokerProcess } from '../../node/broker-process.ts'
import { withoutProc, withoutSignals } from '../../platform.ts'
import { until } from '../../until.ts'

const RUN = ['run', '--port', '0']
const node = (script: string) => ['--', process.execPath, '-e', script]
const PRINT_PORT = `console.log(process.env.KAFKA_BOOTSTRAP_SERVERS.split(':')[1])`
const isClosed = (port: number) =>
  Wire.open(port).then(
    (wire) => void wire.close(),
    () => true,
  )

t.test('the command gets the cluster, standard input and output, and its exit code is returned', async (t) => {
  const script = `
    const { KAFKA_BOOTSTRAP_SERVERS: servers, SCHEMA_REGISTRY_URL: registry } = process.env
    const admin = new (require('kafkajs').Kafka)({ brokers: servers.split(',') }).admin()
    Promise.all([admin.listTopics(), fetch(registry + '/subjects')]).then(([topics, { status }]) => {
      const input = String(require('fs').readFileSync(0))
      console.log(servers.split(',').length, topics.includes('orders'), status, input, process.argv.slice(1).join())
      process.exit(7)
    })`
  const tmp = t.testdir()
  const flags = ['--brokers', '2', '--topic', 'orders:3', '--schema-registry', '0']
  const result = await run([...RUN, ...flags, ...node(script), '--', '--help', '1.0'], {
    input: 'in',
    env: { TMPDIR: tmp },
  })
  t.match(result, { code: 7 })
  t.equal(result.stdout, '2 true 200 in --help,1.0\n')
  t.same(readdirSync(tmp), [], 'the temporary data is gone')
})

t.test("odradek's own commands and Spring Boot find the broker", async (t) => {
  const script = `
    const { env, execPath } = process
    const odradek = (...args) => require('child_process').execFileSync(execPath, [${JSON.stringify(PROGRAM)}, ...args])
    const variables = [env.SPRING_KAFKA_BOOTSTRAP_SERVERS, env.ODRADEK_BOOTSTRAP_SERVER, env.ODRADEK_SCHEMA_REGISTRY_URL]
    require('assert').deepEqual(variables, [env.KAFKA_BOOTSTRAP_SERVERS, env.KAFKA_BOOTSTRAP_SERVERS, env.SCHEMA_REGISTRY_URL])
    process.stdout.write(odradek('topics', 'list'))`
  const result = await run([...RUN, '--topic', 'orders', '--schema-registry', '0', ...node(script)])
  t.match(result, { code: 0, stdout: /^orders$/m })
})

t.test('variables for the application do not stop the broker, which names those that it takes', async (t) => {
  const dir = t.testdir({
    'preload.cjs': `console.log('loaded'); process.send?.('ready'); globalThis.timer = setInterval(() => {}, 1000)`,
  })
  const env = {
    KAFKA_COMPRESSION_TYPE: 'none',
    KAFKA_NUM_PARTITIONS: '5',
    KAFKA_GROUP_ID: 'billing',
    NODE_OPTIONS: `--require ${JSON.stringify(join(dir, 'preload.cjs'))}`,
  }
  const script = `
    const admin = new (require('kafkajs').Kafka)({ brokers: [process.env.KAFKA_BOOTSTRAP_SERVERS] }).admin()
    admin.createTopics({ topics: [{ topic: 'new' }] }).then(() => admin.fetchTopicMetadata({ topics: ['new'] })).then(({ topics }) => {
      console.log(process.env.KAFKA_COMPRESSION_TYPE, topics[0].partitions.length)
      process.exit()
    })`
  const { code, stdout, stderr } = await run([...RUN, ...node(script)], { env })
  t.equal(code, 0)
  t.match(stdout, /^none 5$/m)
  t.match(stderr, /takes KAFKA_NUM_PARTITIONS from the environment, and passes over KAFKA_COMPRESSION_TYPE \(/)
})

t.test('a port in use, a missing program and no command each give one sentence', async (t) => {
  const { program, port } = await startBrokerProcess()
  t.teardown(() => program.kill())
  for (const [args, message] of [
    [['run', '--port', String(port), ...node('console.log(1)')], /in use/],
    [[...RUN, '--', 'no-such-program'], /The command no-such-program does not exist/],
    [RUN, /Missing command/],
  ] as const) {
    const { code, stdout, stderr } = await run(args)
    t.same([code, stdout, stderr.trim().split('\n').length], [1, '', 1], stderr)
    t.match(stderr, message)
  }
})

t.test('a signal reaches the command, which can still use the broker', { skip: withoutSignals }, async (t) => {
  const script = `
    const brokers = [process.env.KAFKA_BOOTSTRAP_SERVERS]
    process.on('SIGTERM', () => new (require('kafkajs').Kafka)({ brokers }).admin().listTopics().then(() => process.exit(3)))
    setInterval(() => {}, 1000)
    ${PRINT_PORT}`
  for (const [signal, exit] of [
    ['SIGTERM', { code: 3, signal: null }],
    ['SIGINT', { code: null, signal: 'SIGINT' }],
  ] as const) {
    const program = new Program({ args: [...RUN, ...node(script)] })
    const port = await program.waitFor('the port', ({ stdout }) => Number(stdout) || undefined)
    program.signal(signal)
    t.same(await program.exited, exit)
    t.ok(await isClosed(port))
  }
})

t.test('a process that the command leaves behind is ended', { skip: withoutSignals }, async (t) => {
  const { code, stdout } = await run([...RUN, '--', 'sh', '-c', 'sleep 600 & echo $!'])
  t.equal(code, 0)
  t.ok(await until(() => !isAlive(Number(stdout))))
})

t.test('a command ignores SIGHUP under nohup, and dies by SIGPIPE', { skip: withoutProc }, async (t) => {
  const command = ['--', 'sh', '-c', 'kill -HUP $$ $PPID; echo alive; kill -PIPE $$']
  const result = await run([...RUN, ...command], { prefix: ['sh', '-c', 'exec nohup "$@" 0>/dev/null', 'sh'] })
  t.match(result, { signal: 'SIGPIPE', stdout: 'alive\n' })
})

t.test('a process is ended too if the command has made its own process group', { skip: withoutProc }, async (t) => {
  const { stdout } = await run([...RUN, '--', 'timeout', '600', 'sh', '-c', 'sleep 600 & echo $!'])
  t.ok(await until(() => !isAlive(Number(stdout))))
})

t.test(
  "the broker's end is reported after a signal that the command has survived",
  { skip: withoutProc },
  async (t) => {
    const script = `process.on('SIGHUP', () => console.log('reloaded')); setInterval(() => {}, 1000); console.log('up')`
    const program = new Program({ args: [...RUN, ...node(script)] })
    await program.waitFor('the start', ({ stdout }) => stdout.includes('up'))
    program.signal('SIGHUP')
    await program.waitFor('the reload', ({ stdout }) => stdout.includes('reloaded'))
    const listed = execFileSync('ps', ['-ww', '-o', 'pid=,args=', '--ppid', String(program.child.pid)], {
      encoding: 'utf8',
    })
    const named = listed.split('\n').filter((line) => line.replace(process.execPath, '').includes('odradek'))
    t.match(named, { length: 1 }, 'a kill by name reaches only run and the broker')
    process.kill(Number.parseInt(named[0]!, 10), 'SIGTERM')
    t.equal((await program.exited).code, 1)
    t.match(program.stderr, /The broker has ended before the command/)
  },
)

t.test('the broker ends even if odradek run is killed', async (t) => {
  const program = new Program({ args: [...RUN, ...node(`${PRINT_PORT}; process.stdin.resume()`)] })
  const port = await program.waitFor('the port', ({ stdout }) => Number(stdout) || undefined)
  program.signal('SIGKILL')
  t.ok(await until(() => isClosed(port)))
  program.child.stdin!.end()
  await program.exited
})

t.test('--topics creates topics with their configs, and refuses one that --topic names too', async (t) => {
  const file = join(t.testdir({ 'topics.yaml': 'orders:\n  config:\n    retention.ms: 60000\n' }), 'topics.yaml')
  const describe = ['--', process.execPath, PROGRAM, 'configs', 'describe', 'topic', 'orders']
  t.match(await run([...RUN, '--topics', file, ...describe]), { code: 0, stdout: /retention.ms=60000/ })
  t.match(await run(['start', '--topics', file, '--topic', 'orders']), { code: 1, stderr: /orders is also named/ })
})
