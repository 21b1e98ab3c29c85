import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import t, { type Test } from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { rawRequest, Wire } from '../../api/harness.ts'
import { Program, ready, run, startBrokerProcess } from '../../node/broker-process.ts'

const home = mkdtempSync(join(tmpdir(), 'odradek-process-'))
t.teardown(() => rmSync(home, { recursive: true, force: true }))
let directories = 0
const newDir = () => join(home, `${directories++}`)

/**
 * Checks that the process exited with code 1 and wrote nothing to standard output. Standard error must match `text` and
 * contain no stack trace.
 */
function isRefused(t: Test, result: { code: number | null; stdout: string; stderr: string }, text: RegExp): void {
  t.equal(result.code, 1)
  t.equal(result.stdout, '')
  t.match(result.stderr, text)
  t.match(result.stderr, /^odradek: ./m)
  t.notMatch(result.stderr, /^ +at /m, 'no stack')
}

t.test('the summary that a node prints at startup', async (t) => {
  t.test('shows the bootstrap address, the listeners, the data directory and how long the start took', async (t) => {
    const dataDir = newDir()
    const { program, host, port } = await startBrokerProcess({ args: ['--data-dir', dataDir] })
    t.match(program.stdout, /^odradek \d+\.\d+\.\d+ {2}node 1 {2}cluster [\w-]{22}$/m)
    t.match(program.stdout, new RegExp(`^bootstrap: ${host}:${port}$`, 'm'))
    t.match(program.stdout, new RegExp(`^listening PLAINTEXT .*:${port}.* -> advertised as ${host}:${port}$`, 'm'))
    t.ok(program.stdout.includes(`data: ${dataDir}`))
    t.match(program.stdout, /^profile: development/m)
    t.match(program.stdout, /^ready in \d+ ms\n$/m)
    t.ok(port > 0)
    t.equal(program.stderr, '', 'no warnings')

    const wire = await Wire.open(port)
    const { brokers } = await wire.send(API_KEY.METADATA, 9, { topics: [] })
    t.match(brokers, [{ nodeId: 1, host, port }], 'the port that --port 0 chose is advertised')
    wire.close()
    program.signal('SIGTERM')
    t.strictSame(await program.exited, { code: 0, signal: null })
  })

  t.test('says that the default data directory is temporary and will be removed at exit', async (t) => {
    const tmp = newDir()
    mkdirSync(tmp)
    for (const signal of ['SIGTERM', 'SIGINT'] as const) {
      const { program } = await startBrokerProcess({ env: { TMPDIR: tmp } })
      t.match(program.stdout, /^data: a temporary directory, removed at exit/m)
      t.equal(readdirSync(tmp).length, 1)
      program.signal(signal)
      t.strictSame(await program.exited, { code: 0, signal: null }, signal)
      t.strictSame(readdirSync(tmp), [])
    }
  })

  t.test('shows a controller address instead of a bootstrap address on a controller-only node', async (t) => {
    const settings = {
      'process.roles': 'controller',
      'controller.listener.names': 'CONTROLLER',
      listeners: 'CONTROLLER://localhost:0',
      'controller.quorum.bootstrap.servers': 'localhost:1',
      'log.dirs': t.testdir(),
    }
    const args = Object.entries(settings).flatMap(([key, value]) => ['-c', `${key}=${value}`])
    const { program } = await ready(new Program({ args: ['start', ...args] }))
    t.match(program.stdout, /^controller: localhost:\d+$/m)
    t.notMatch(program.stdout, /^bootstrap:/m)
    t.match(program.stderr, /does not vote until it is added .*storage format --initial-controllers or --standalone/)
    await program.kill()
  })
})

t.test('settings come from flags, the environment and a file', async (t) => {
  const file = join(home, 'server.properties')
  writeFileSync(file, 'num.partitions=3\nbroker.id=5\nlog.retention.hour=3\n')
  const { program, port } = await startBrokerProcess({
    args: ['--config', file, '-c', 'broker.rack=east', '--topic', 'one:2', '--topic', 'two', '--data-dir', newDir()],
    env: { KAFKA_NUM_PARTITIONS: '4', KAFKA_CREATE_TOPICS: 'three:1' },
  })
  const wire = await Wire.open(port)
  const { brokers, topics } = await wire.send(API_KEY.METADATA, 9, {
    topics: [{ name: 'made' }, ...named('one', 'two', 'three')],
  })
  t.match(brokers, [{ nodeId: 5, rack: 'east' }])
  t.strictSame(Object.fromEntries(topics.map(({ name, partitions }) => [name, partitions.length])), {
    made: 4,
    one: 2,
    two: 1,
    three: 1,
  })
  t.match(program.stderr, /log\.retention\.hour\b.*log\.retention\.hours/, 'the warning of an unknown key')
  wire.close()
  program.signal('SIGTERM')
  await program.exited
})

t.test('a start fails with a message if', async (t) => {
  t.test('the port is in use', async (t) => {
    const server = createServer()
    const port = await new Promise<number>((resolve) =>
      server.listen(0, '127.0.0.1', () => resolve((server.address() as { port: number }).port)),
    )
    const result = await run(['start', '--port', String(port), '--host', '127.0.0.1'])
    isRefused(t, result, new RegExp(`port ${port} on 127.0.0.1 is in use`))
    server.close()
  })

  t.test('the data directory is in use', async (t) => {
    const dataDir = newDir()
    const { program } = await startBrokerProcess({ args: ['--data-dir', dataDir] })
    isRefused(t, await run(['start', '--port', '0', '--data-dir', dataDir]), /in use|locked|another/i)
    program.signal('SIGTERM')
    t.equal((await program.exited).code, 0)
  })

  t.test('the data directory belongs to another node', async (t) => {
    const dataDir = newDir()
    const { program } = await startBrokerProcess({ args: ['--data-dir', dataDir] })
    program.signal('SIGTERM')
    await program.exited
    isRefused(t, await run(['start', '--port', '0', '--data-dir', dataDir, '--node-id', '9']), /node.*1.*9|9.*1/s)
  })

  t.test('the data directory is a file', async (t) => {
    const path = join(home, 'a-file')
    writeFileSync(path, '')
    isRefused(t, await run(['start', '--port', '0', '--data-dir', path]), /a-file/)
  })

  t.test('the configuration is invalid', async (t) => {
    isRefused(t, await run(['start', '-c', 'num.partitions=many']), /num\.partitions/)
    isRefused(t, await run(['start', '-c', 'num.partitions']), /key=value/)
    isRefused(t, await run(['start', '--config', '/nowhere.properties']), /\/nowhere\.properties does not exist/)
    isRefused(t, await run(['start', '--topic', 'a:b']), /a:b/)
    isRefused(t, await run(['start', '-c', 'listeners=nonsense']), /listeners|nonsense/)
    isRefused(t, await run(['start', '--port', '0', '-c', 'advertised.listeners=OTHER://x:1']), /OTHER/)
  })

  t.test('the host is not an address of this machine, or cannot be resolved', async (t) => {
    isRefused(t, await run(['start', '--port', '0', '--host', '203.0.113.7']), /203\.0\.113\.7/)
    isRefused(t, await run(['start', '--port', '0', '--host', 'no-such-host.invalid']), /no-such-host\.invalid/)
  })

  t.test('a topic cannot be created', async (t) => {
    isRefused(t, await run(['start', '--port', '0', '--topic', 'a/b:1']), /a\/b/)
    isRefused(t, await run(['start', '--port', '0', '--topic', 'wide:1:3']), /wide/)
  })

  t.test('an option or command does not exist', async (t) => {
    isRefused(t, await run(['start', '--prot', '1']), /prot/)
    isRefused(t, await run(['dance']), /dance/)
  })
})

t.test('an advertised host that cannot be resolved causes a warning', async (t) => {
  const { program, host } = await startBrokerProcess({
    args: ['--data-dir', newDir(), '-c', 'advertised.listeners=PLAINTEXT://no-such-host.invalid:0'],
  })
  t.equal(host, 'no-such-host.invalid', 'the banner has the advertised host')
  await program.waitFor('the warning', ({ stderr }) =>
    /cannot resolve the advertised host no-such-host\.invalid/.test(stderr),
  )
  await program.kill()
})

t.test(
  'a request with an unsupported version causes a warning that names the client and the supported versions',
  async (t) => {
    const { program, port } = await startBrokerProcess({ args: ['--data-dir', newDir()] })
    const wire = await Wire.open(port)
    wire.write(rawRequest(API_KEY.METADATA, 99, 1, Buffer.alloc(20)))
    await wire.closed
    await program.waitFor('the warning', ({ stderr }) => stderr.includes('\n'))
    t.match(program.stderr, /\braw\b.*Metadata.* v99.*0 to 13/)
    await program.kill()
  },
)

t.test('signals', async (t) => {
  t.test(
    'SIGTERM stops a broker with exit code 0, even while clients are connected and a fetch is waiting',
    async (t) => {
      const { program, port } = await startBrokerProcess({ args: ['--topic', 't:1', '--data-dir', newDir()] })
      const [idle, waiting] = await Promise.all([Wire.open(port), Wire.open(port)])
      const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1000 }]
      const body = { maxWaitMs: 600_000, minBytes: 1, topics: [{ topic: 't', partitions }], forgottenTopicsData: [] }
      const answer = waiting.send(API_KEY.FETCH, 11, body).then(
        () => 'answered',
        () => 'closed',
      )
      // This request on another connection serves as a barrier: once it is answered, the broker has also read the
      // earlier Fetch request.
      await idle.send(API_KEY.METADATA, 9, { topics: [] })
      program.signal('SIGTERM')
      t.strictSame(await program.exited, { code: 0, signal: null })
      await Promise.all([idle.closed, waiting.closed])
      t.ok(await answer)
    },
  )

  t.test(
    'a broker that gets SIGTERM while it is still starting exits with code 0 and removes its temporary directory',
    async (t) => {
      const tmp = newDir()
      mkdirSync(tmp)
      const program = new Program({ args: ['start', '--port', '0', '-l', 'debug'], env: { TMPDIR: tmp } })
      // Waits until the broker's temporary directory appears. At that moment the broker has installed its signal
      // handlers, but is still far from ready.
      await new Promise<void>((resolve) => {
        const look = () => (readdirSync(tmp).length > 0 ? resolve() : setImmediate(look))
        look()
      })
      program.signal('SIGTERM')
      t.equal((await program.exited).code, 0)
      t.notMatch(program.stderr, /^odradek: |^ +at /m)
      t.strictSame(readdirSync(tmp), [])
    },
  )

  t.test(
    'a broker that gets SIGINT right after SIGTERM ends with an exit code instead of being killed by a signal',
    async (t) => {
      const { program } = await startBrokerProcess({ args: ['--data-dir', newDir()] })
      program.signal('SIGTERM')
      program.signal('SIGINT')
      const { code, signal } = await program.exited
      t.ok(code === 0 || code === 1, `ended with ${code ?? signal}`)
    },
  )
})

t.test('the port of a broker refuses connections after SIGTERM has stopped the broker', async (t) => {
  const { program, port } = await startBrokerProcess({ args: ['--data-dir', newDir()] })
  program.signal('SIGTERM')
  await program.exited
  await t.rejects(Wire.open(port), { code: 'ECONNREFUSED' })
})

t.test('a broker that is killed and restarted still has the same cluster id and the same topics', async (t) => {
  const dataDir = newDir()
  const clusterIdOf = (stdout: string) => /cluster ([\w-]{22})/.exec(stdout)?.[1]
  const first = await startBrokerProcess({ args: ['--data-dir', dataDir, '--topic', 'kept:2'] })
  await first.program.kill()
  const second = await startBrokerProcess({ args: ['--data-dir', dataDir, '--topic', 'kept:2'] })
  t.equal(clusterIdOf(second.program.stdout), clusterIdOf(first.program.stdout))
  const wire = await Wire.open(second.port)
  const { topics } = await wire.send(API_KEY.METADATA, 9, { topics: null })
  t.match(topics, [{ name: 'kept', partitions: [{}, {}] }])
  wire.close()
  await second.program.kill()
  t.ok(existsSync(dataDir))
})

function named(...names: string[]) {
  return names.map((name) => ({ name }))
}
