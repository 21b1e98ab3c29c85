import { readdirSync } from 'node:fs'
import t from 'tap'
import { isAlive } from '../../../src/base/system/lock-holder.ts'
import { Wire } from '../../api/harness.ts'
import { Program, run, startBrokerProcess } from '../../node/broker-process.ts'
import { withoutSignals } from '../../platform.ts'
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
  for (const [signal, code] of [
    ['SIGTERM', 3],
    ['SIGINT', 130],
  ] as const) {
    const program = new Program({ args: [...RUN, ...node(script)] })
    const port = await program.waitFor('the port', ({ stdout }) => Number(stdout) || undefined)
    program.signal(signal)
    t.same(await program.exited, { code, signal: null })
    t.ok(await isClosed(port))
  }
})

t.test('a process that the command leaves behind is ended', { skip: withoutSignals }, async (t) => {
  const { code, stdout } = await run([...RUN, '--', 'sh', '-c', 'sleep 600 & echo $!'])
  t.equal(code, 0)
  t.ok(await until(() => !isAlive(Number(stdout))))
})

t.test('the broker ends even if odradek run is killed', async (t) => {
  const program = new Program({ args: [...RUN, ...node(`${PRINT_PORT}; process.stdin.resume()`)] })
  const port = await program.waitFor('the port', ({ stdout }) => Number(stdout) || undefined)
  program.signal('SIGKILL')
  t.ok(await until(() => isClosed(port)))
  program.child.stdin!.end()
  await program.exited
})
