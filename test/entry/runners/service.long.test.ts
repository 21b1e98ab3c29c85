// Needs: bundles
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readdirSync, readFileSync, realpathSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import t from 'tap'
import { processTree } from '../../../src/entry/process/process-tree.ts'
import { CommandOutput } from '../../../src/entry/runners/command-output.ts'
import { Fixture } from '../../../src/entry/runners/fixture.ts'
import type { RunningCommand } from '../../../src/entry/runners/fixture-types.ts'
import type { Running } from '../../../src/index.ts'
import { withoutSignals } from '../../platform.ts'
import { until } from '../../until.ts'
import { BROKER, node, openFixture, PATIENT, startReader } from './setup.ts'

const STAYS = 'setInterval(() => {}, 1000)'
const hasPrinted = ({ output }: RunningCommand): boolean => output.includes('\n')
const isGone = (pid: number): boolean => processTree(pid, () => false).living().length === 0

t.test('env holds from before the services to the end, in whichever order fixtures end', async (t) => {
  const before = { ...process.env }
  const services = { app: { start: () => process.env.SHOP_BROKERS } }
  await openFixture(t, { services })
  t.strictSame({ ...process.env }, before)
  const first = await openFixture(t, { services, env: (broker) => ({ SHOP_BROKERS: broker.bootstrapServers }) })
  await first.run((broker, { app }) => t.equal(app!.instance, broker.bootstrapServers))
  const second = await openFixture(t, { env: { SHOP_BROKERS: 'second' } })
  await first.fixture.close()
  t.equal(process.env.SHOP_BROKERS, 'second')
  await second.fixture.close()
  t.strictSame({ ...process.env }, before)
})

t.test('a service starts when the one before it is ready, and only once if nothing stops it', async (t) => {
  const statuses = [503, 503, 404]
  const server = createServer((_, response) => response.writeHead(statuses.shift()!).end()).listen(0, '127.0.0.1')
  t.teardown(() => void server.close())
  await once(server, 'listening')
  const ready = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  const left: number[] = []
  const services = { first: { start: () => {}, ready }, second: { start: () => left.push(statuses.length) } }
  const { run } = await openFixture(t, { services, between: 'reset' })
  t.match(await run((_, { second }) => second!.stop()), { error: { message: /has no option stop/ } })
  t.match(await run((_, { second }) => second!.kill()), { error: { message: /only a command can be killed/ } })
  t.same(left, [0])
})

t.test(
  'a command gets its folder and variables, and only an exit that the test has not asked for is a crash',
  async (t) => {
    const cwd = realpathSync(t.testdir())
    const command = node(
      `console.log(process.env.GREETING, process.env.KAFKA_BOOTSTRAP_SERVERS, process.cwd()); ${STAYS}`,
    )
    const app = { command, cwd, env: { GREETING: 'hello' }, ready: hasPrinted }
    const { run, fixture } = await openFixture(t, { services: { app } })
    const pids: number[] = []
    const end = ({ instance }: { instance: unknown }) => {
      pids.push((instance as RunningCommand).pid)
      process.kill(pids.at(-1)!, 'SIGKILL')
    }
    const crash = await run(async (broker, { app }) => {
      t.equal((app!.instance as RunningCommand).output, `hello ${broker.bootstrapServers} ${cwd}\n`)
      end(app!)
      await broker.waitForMessages('orders', 1, PATIENT)
    })
    t.match(crash, {
      error: { message: /^topic orders has 0 of 1 records: service app has (died of SIGKILL|exited)/ },
      report: /Likely cause:\n +service app has .*\nOutput of app:\n +hello/,
    })
    const expected = await run(async (broker, { app }) => {
      await broker.expectStop('app')
      end(app!)
      await until(() => isGone(pids.at(-1)!))
      await app!.start()
      pids.push((app!.instance as RunningCommand).pid)
      await app!.kill()
      await broker.waitForIdle()
    })
    t.equal(expected, undefined)
    await run((_, { app }) => pids.push((app!.instance as RunningCommand).pid))
    await fixture.close()
    t.same([...new Set(pids)].map(isGone), [true, true, true, true])
  },
)

t.test('a failed start has a report, and ends the commands before it', async (t) => {
  const cwd = t.testdir()
  const services = {
    first: {
      command: node(`fs.writeFileSync('pid', String(process.pid)); console.log(); ${STAYS}`),
      cwd,
      ready: hasPrinted,
    },
    second: { command: node(`console.error('no database'); process.exitCode = 7`), groups: ['second'] },
  }
  await t.rejects(
    openFixture(t, { services }),
    /Likely cause:\n +service second has exited with code 7\n.*no database.*no client has connected/s,
  )
  t.ok(isGone(Number(readFileSync(`${cwd}/pid`, 'utf8'))))
  await t.rejects(
    openFixture(t, { services: { app: { command: ['no-such-program'], groups: ['app'] } } }),
    /does not exist|exited/,
  )
})

for (const signal of ['SIGINT', 'SIGKILL'] as const)
  t.test(
    `no command and no data outlive a test process that dies of ${signal}`,
    { skip: withoutSignals },
    async (t) => {
      const TMPDIR = t.testdir()
      const [program, ...args] = node(`
      const detaches = 'console.log(child_process.spawn("sleep", ["600"], { detached: true }).pid + "")'
      const env = { NODE: process.execPath, DETACHES: detaches }
      const app = { command: 'trap "" TERM; sleep 600 & "$NODE" -e "$DETACHES"', env, ready: ({ output }) => output }
      require('./dist/runners/node-test.cjs').withBroker({ services: { app } }).started()
        .then(({ services }) => process.send(services.app.instance))`)
      const child = spawn(program!, args, {
        env: { ...process.env, TMPDIR },
        stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
      })
      const [{ pid, output }] = await once(child, 'message')
      const hasData = () => readdirSync(TMPDIR).some((name) => name.startsWith('odradek-'))
      t.same([isGone(pid), isGone(Number(output)), hasData()], [false, false, true])
      child.kill(signal)
      await until(() => isGone(pid) && isGone(Number(output)) && !hasData(), 100)
    },
  )

t.test('a command does not start while another process answers at its URL', async (t) => {
  const server = createServer((_, response) => response.end()).listen(0, '127.0.0.1')
  t.teardown(() => void server.close())
  await once(server, 'listening')
  const ready = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  const command = node(STAYS)
  await t.rejects(openFixture(t, { services: { app: { command, ready } } }), /app.ready: .* answers before the command/)
  await t.resolves(openFixture(t, { services: { app: { command, ready: () => fetch(ready) } } }))
})

t.test(
  'a test reads all that a command has printed during it, and nothing else',
  { skip: withoutSignals },
  async (t) => {
    const command = node(`process.on('SIGUSR2', () => console.log('€'.repeat(50000))); console.log('up'); ${STAYS}`)
    const { run } = await openFixture(t, { services: { app: { command, ready: hasPrinted } } })
    const line = `${'€'.repeat(50_000)}\n`
    for (const [before, isPlain] of [false, true, true, false].entries()) {
      const failure = await run(
        async (_, { app }) => {
          const instance = app!.instance as RunningCommand
          process.kill(instance.pid, 'SIGUSR2')
          await until(() => instance.testOutput.endsWith('\n'))
          t.ok(instance.testOutput === line && instance.output === `up\n${line.repeat(before + 1)}`)
        },
        { isPlain },
      )
      t.equal(failure, undefined)
    }
  },
)

t.test('endless output is cut with one warning, and the part of the test stays', async (t) => {
  let cuts = 0
  const output = new CommandOutput(() => cuts++)
  for (let test = 0; test < 10; test++) {
    output.beginTest()
    output.add(String(test).repeat(3e6))
    t.ok(output.ofTest === String(test).repeat(3e6) && output.all.length <= 16e6)
  }
  t.equal(cuts, 1)
})

t.test('the report has the message of a crash that many lines follow', async (t) => {
  const command = node(`throw Object.assign(new Error('no ' + 'database'), Array(30).fill('a field'))`)
  await t.rejects(
    openFixture(t, { services: { app: { command, groups: ['app'] } } }),
    /Output of app:\n +Error: no database/,
  )
})

t.test('a service without groups stops after those below it, and those with groups stop together', async (t) => {
  const log: string[] = []
  const logged = (name: string, stop?: () => unknown) => async () => {
    log.push(`${name} begins`)
    await stop?.()
    log.push('ends')
  }
  const consuming = (name: string) => async (broker: Running) => logged(name, await startReader(broker, name))
  const services = { database: { start: () => {}, stop: logged('database') }, a: consuming('a'), b: consuming('b') }
  await (await openFixture(t, { services })).fixture.close()
  t.same(log, ['a begins', 'b begins', 'ends', 'ends', 'database begins', 'ends'])
})

t.test('a server that waits for a client listed above it still stops, with a warning', async (t) => {
  let leave = () => {}
  const hasLeft = new Promise<void>((resolve) => {
    leave = resolve
  })
  const services = { client: { start: () => {}, stop: leave }, server: { start: () => {}, stop: () => hasLeft } }
  const { fixture, stderr } = await openFixture(t, { services })
  await t.resolves(fixture.close())
  t.match(stderr(), /service client stops although those below it still run/)
})

t.test('a wrong service is refused, with its name and the option', async (t) => {
  const start = () => {}
  for (const [app, message] of [
    [{}, /services.app must be a function .* either start or command/],
    [{ start, command: 'a' }, /either start or command/],
    [{ start, group: ['a'] }, /services.app: .*group.*groups/],
    [{ start, groups: 'a' }, /services.app.groups must be a list/],
    [{ start, ready: 'localhost:3000' }, /services.app.ready must be a URL/],
    [{ command: [] }, /services.app.command must be a line/],
    [{ command: 'a', env: 'A=1' }, /services.app.env must be an object/],
  ] as const)
    t.throws(() => new Fixture(BROKER, { services: { app: app as never } }), message)
})
