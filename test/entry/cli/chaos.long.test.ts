import { readFileSync } from 'node:fs'
import t from 'tap'
import { isAlive } from '../../../src/base/system/lock-holder.ts'
import { Program, run } from '../../node/broker-process.ts'
import { withoutSignals } from '../../platform.ts'
import { until } from '../../until.ts'

const CHAOS = ['chaos', '--seed', '1', '--topic', 'orders:1']
const node = (script: string) => ['--', process.execPath, '-e', script]

/** This script sends one record, and prints its pid. */
const SEND = `
  const kafka = new (require('kafkajs').Kafka)({ brokers: process.env.KAFKA_BOOTSTRAP_SERVERS.split(','), logLevel: 0 })
  const producer = kafka.producer()
  const sent = producer.connect().then(() => producer.send({ topic: 'orders', messages: [{ value: 'a' }] }))
  console.log('pid', process.pid)`
const IGNORE_SIGTERM = `process.on('SIGTERM', () => {}); setInterval(() => {}, 1000)`

/** Returns the source of a Node program that starts `script` in a new process group and waits for the script to end. */
const inGrandchild = (script: string) =>
  `require('child_process').spawn(process.execPath, ['-e', ${JSON.stringify(script)}], { detached: true, stdio: 'inherit' })`

/** Resolves when the processes whose pids are in the output have ended. A zombie counts as ended. */
async function allEnded(output: string): Promise<number> {
  const pids = [...output.matchAll(/^pid (\d+)/gm)].map(([, pid]) => Number(pid))
  const isZombie = (pid: number) =>
    process.platform === 'linux' && /\) Z/.test(readFileSync(`/proc/${pid}/stat`, 'utf8'))
  await until(() => pids.every((pid) => !isAlive(pid) || isZombie(pid)))
  return pids.length
}

t.test('odradek chaos prints a clear message and exits with code 1 if the command to run does not exist', async (t) => {
  const { code, stderr } = await run([...CHAOS, '--', 'no-such-program'])
  t.equal(code, 1)
  t.match(stderr, /The command no-such-program (does not exist|ended with exit code 1)/)
})

t.test(
  '`odradek chaos` passes arguments unchanged to the application under test, and fails if the application exits without connecting to the cluster',
  async (t) => {
    const { code, stderr } = await run([
      ...CHAOS,
      ...node('console.log(process.argv.slice(1).join())'),
      '007',
      '-2h',
      '--help',
    ])
    t.equal(code, 1)
    t.match(stderr, /^007,-2h,--help$/m)
    t.match(stderr, /ended with exit code 0 before it had connected to the cluster/)
  },
)

t.test('odradek chaos terminates a command that never connects, together with its descendant processes', async (t) => {
  const script = inGrandchild(`console.log('pid', process.pid); ${IGNORE_SIGTERM}`)
  const { code, stderr } = await run([...CHAOS, '--patience', '10s', ...node(script)])
  t.equal(code, 1)
  t.match(stderr, /has not connected to the cluster within 10 s.*KAFKA_BOOTSTRAP_SERVERS/)
  t.equal(await allEnded(stderr), 1)
})

t.test(
  'odradek chaos kills a grandchild process that ignores SIGTERM, and reports that the command had to be killed',
  { skip: process.platform === 'win32' },
  async (t) => {
    const script = inGrandchild(`${SEND}; ${IGNORE_SIGTERM}`)
    const { code, stdout, stderr } = await run([...CHAOS, '--for', '1s', ...node(script)])
    t.equal(code, 3, 'its one record has met no failure, so the run has proved nothing')
    t.match(stdout, /The command was still running 10 s after SIGTERM, and was killed/)
    t.equal(await allEnded(stderr), 1)
  },
)

t.test('odradek chaos lets a supervisor stop its worker', { skip: withoutSignals }, async (t) => {
  const worker = `${SEND}; process.on('message', () => process.exit(0))`
  const script = `
    const worker = require('child_process').spawn(process.execPath, ['-e', ${JSON.stringify(worker)}], { stdio: [0, 1, 2, 'ipc'] })
    process.once('SIGTERM', () => worker.send('stop', () => {}))
    worker.on('exit', (code, signal) => console.log('worker ended', code, signal))`
  const env = { KAFKA_COMPRESSION_TYPE: 'none' }
  const { code, stderr } = await run([...CHAOS, '--no-strict', '--for', '1s', ...node(script)], { env })
  t.equal(code, 0)
  t.match(stderr, /passes over KAFKA_COMPRESSION_TYPE.*worker ended 0 null/s)
})

t.test(
  'on Ctrl+C, `odradek chaos` terminates all processes of the application under test, and reports neither a pass nor a failure',
  async (t) => {
    const program = new Program({ args: [...CHAOS, ...node(inGrandchild(`${SEND}; setInterval(() => {}, 1000)`))] })
    await program.waitFor('the first failure', ({ stdout }) => / s {2}/.test(stdout))
    program.signal('SIGINT')
    t.match(await program.exited, withoutSignals ? { code: 130 } : { signal: 'SIGINT' })
    t.match(program.stderr, /The run was interrupted, so there is no verdict/)
    t.notMatch(program.stdout, /Repeat with/)
    t.equal(await allEnded(program.stderr), 1)
  },
)

t.test(
  'odradek chaos --seeds tries consecutive seeds, and stops with exit code 2 at the first seed with which it finds a problem',
  async (t) => {
    const reportsOf = async (exitCode: number) => {
      const script = `${SEND}; sent.then(() => process.exit(${exitCode}))`
      const { code, stdout } = await run([...CHAOS, '--no-strict', '--seeds', '2', '--json', ...node(script)])
      const reports = stdout
        .trim()
        .split('\n')
        .map((line) => JSON.parse(line))
      return [
        code,
        ...reports.map(({ seed, verdicts }) => [seed, ...verdicts.map(({ kind }: { kind: string }) => kind)]),
      ]
    }
    t.same(await reportsOf(0), [0, [1], [2]])
    t.same(await reportsOf(3), [2, [1, 'exited']])
  },
)

t.test('odradek chaos --tls gives the command the CA, and names a failed handshake', async (t) => {
  const script = `console.log(require('fs').readFileSync(process.env.ODRADEK_CA_FILE, 'utf8'))
    const [host, port] = process.env.KAFKA_BOOTSTRAP_SERVERS.split(/[:,]/)
    require('net').connect(port, host).on('error', () => {}).resume().write(Buffer.from('0000000a00120000000000010000', 'hex'))`
  const { code, stdout, stderr } = await run([...CHAOS, '--tls', ...node(script)])
  t.equal(code, 1)
  t.match(stdout, /The files for clients are in /)
  t.match(stderr, /BEGIN CERTIFICATE.*TLS handshake failed/s)
})

t.test(
  'the schema registry of odradek chaos outlives node 1, and a strict run without proof exits with 3',
  async (t) => {
    const script = `${SEND}
    const { ODRADEK_CONTROLS, SCHEMA_REGISTRY_URL } = process.env
    const post = (url, body) => fetch(url, { method: 'POST', headers: { 'content-type': 'application/json' }, body })
    sent.then(async () => {
      await producer.disconnect()
      console.log('stop', (await post(ODRADEK_CONTROLS + '/nodes/1/stop')).status)
      console.log(await (await post(SCHEMA_REGISTRY_URL + '/subjects/a/versions', JSON.stringify({ schema: '"int"' }))).text())
    })`
    const { code, stdout, stderr } = await run([
      ...CHAOS,
      '--schema-registry',
      '--strict',
      '--expect',
      'orders:invoices',
      ...node(script),
    ])
    t.match(stderr, /stop 200\n.*"id":1/)
    t.match(stdout, /Not proved: 0 records of orders, read by no consumer.* 0 delivered/s)
    t.notMatch(stdout, /Consumers ran before/)
    t.equal(code, 3)
  },
)
