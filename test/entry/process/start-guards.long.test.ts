import { execFileSync } from 'node:child_process'
import { existsSync, renameSync, rmSync } from 'node:fs'
import { get } from 'node:http'
import { join } from 'node:path'
import t from 'tap'
import { startCluster } from '../../../src/index.ts'
import { PROGRAM, Program, ready, run, startBrokerProcess } from '../../node/broker-process.ts'
import { freePortRow } from '../../ports.ts'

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

const CONTROLLER = `127.0.0.1:${await freePortRow(1)}`
const set = (...settings: string[]) => settings.flatMap((setting) => ['-c', setting])
const LISTENERS = set('controller.listener.names=C', `listeners=PLAINTEXT://127.0.0.1:0,C://${CONTROLLER}`)
const SOLE_VOTERS: Record<string, (dir: string) => string[]> = {
  'without a quorum configuration': () => PRODUCTION,
  'with an id and a metadata directory of its own': (dir) => [
    ...LISTENERS,
    ...set(`controller.quorum.voters=7@${CONTROLLER}`, 'node.id=7', `metadata.log.dir=${dir}/meta data`),
  ],
  'that is its own bootstrap server': () => [...LISTENERS, ...set(`controller.quorum.bootstrap.servers=${CONTROLLER}`)],
  'with --processes': () => [...LISTENERS, ...set(`controller.quorum.voters=1@${CONTROLLER}`), '--processes', '2'],
  'that is no broker': () =>
    set(
      'process.roles=controller',
      'controller.listener.names=C',
      `listeners=C://${CONTROLLER}`,
      `controller.quorum.voters=1@${CONTROLLER}`,
    ),
}

for (const [name, flagsOf] of Object.entries(SOLE_VOTERS))
  t.test(
    `a sole voter ${name} starts only on a formatted volume`,
    { skip: process.platform === 'win32' },
    async (t) => {
      const volume = join(t.testdir(), 'volume')
      const args = ['start', '-d', join(volume, 'data'), ...flagsOf(volume)]
      const refusal = async () => {
        const program = new Program({ args })
        await ready(program).then(() => program.kill(), String)
        t.match(program.stderr, /^odradek: .* is not formatted.*mount its volume.*odradek storage format [^\n]*\n$/)
        t.same([program.exit?.code, existsSync(volume)], [1, false])
        return program.stderr.split("as the node's user: ")[1] ?? 'false'
      }
      const odradek = `odradek() { "${process.execPath}" "${PROGRAM}" "$@"; }`
      execFileSync('bash', ['-c', `${odradek}; ${await refusal()}`])
      const { program } = await ready(new Program({ args }))
      program.signal('SIGTERM')
      t.equal((await program.exited).code, 0)
      renameSync(volume, `${volume} away`)
      await refusal()
    },
  )

t.test(
  'the image formats by itself, and a directory that has only lost meta.properties is not taken for a new one',
  async (t) => {
    const dir = t.testdir()
    const args = ['--profile', 'production', '--host', '127.0.0.1', '-d', dir, '--topic', 'orders:1']
    const env = { ODRADEK_CONTAINER_DATA: dir, ODRADEK_HEALTH_FILE: join(dir, 'health') }
    await (await startBrokerProcess({ args, env })).program.kill()
    rmSync(join(dir, 'meta.properties'))
    const again = new Program({ args: ['start', '--port', '0', ...args] })
    await ready(again).then(() => again.kill(), String)
    t.notMatch(again.stderr, /not formatted/)
  },
)

t.test('run keeps its temporary directory in production', async (t) => {
  t.match(await run(['run', ...PRODUCTION, '--', process.execPath, '-p', '6 * 7']), { code: 0, stdout: /42/ })
})

t.test('a test keeps its temporary directory in production, and its two brokers need no factor', async (t) => {
  await using cluster = await startCluster({ brokers: 2, profile: 'production', topics: { t: { seed: ['a'] } } })
  const read = await run(['consume', 't', '-G', 'g', '--from-beginning', '--exit', '-b', cluster.bootstrapServers])
  t.match(read, { code: 0, stdout: 'a\n' })
})

t.test('controls need a token where they would bypass ACLs, or the logins of a production node', async (t) => {
  const acls = ['-c', 'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer']
  const logins = ['--sasl', 'plain=ann:secret']
  for (const flags of [acls, [...acls, '--brokers', '2'], [...logins, '--profile', 'production', '-d', t.testdir()]])
    t.match(await run(['start', '--port', '0', '--controls', '0', ...flags]), {
      code: 1,
      stderr: /set odradek.controls.token/,
    })
  for (const flags of [
    [...acls, '-c', 'odradek.controls.token=secret'],
    [...acls, '-c', 'super.users=User:ANONYMOUS'],
    logins,
  ])
    await (await startBrokerProcess({ args: ['--controls', '0', ...flags] })).program.kill()
  t.match(await run(['run', '--port', '0', '--controls', '0', ...acls, '--', process.execPath, '-p', '1']), { code: 0 })
})

t.test('the metrics on loopback are refused to a web page under another name, and to no scraper', async (t) => {
  const { program } = await startBrokerProcess({ args: ['--metrics', '0'] })
  const url = /^metrics: (\S+)/m.exec(program.stdout)![1]!
  const statusOf = (headers: Record<string, string>) =>
    new Promise((resolve) => get(url, { headers, agent: false }, (answer) => resolve(answer.resume().statusCode)))
  const browser = { 'accept-language': 'en' }
  t.equal(await statusOf({ ...browser, host: 'rebound.example' }), 403)
  t.same([await statusOf(browser), await statusOf({ host: 'host.docker.internal' })], [200, 200])
  const ofFetch = { 'accept-language': '*', 'sec-fetch-mode': 'cors', host: 'host.docker.internal' }
  t.equal(await statusOf(ofFetch), 200, "Node's fetch")
  t.equal(await statusOf({ ...ofFetch, 'sec-fetch-site': 'same-origin' }), 403, 'a page with TLS')
  t.equal(await statusOf({ 'accept-language': '*', host: 'rebound.example' }), 403, 'a page that sets the language')
  await program.kill()
})
