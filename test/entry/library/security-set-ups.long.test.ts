// Needs: bundles, own process
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { promisify } from 'node:util'
import t, { type Test } from 'tap'
import { freePortRow } from '../../ports.ts'
import { testCa } from '../../security/tls/certificates.ts'

const PROGRAM = 'bin/odradek.js'
const SLOW = { timeout: 120_000 }
t.setTimeout(4 * SLOW.timeout)

const blocksIn = (page: string, heading: string): string[] => {
  const section = readFileSync(page, 'utf8').split(`## ${heading}\n`)[1]!.split('\n## ')[0]!
  return [...section.matchAll(/^```\w*\n(.*?)^```/gms)].map(([, block]) => block!)
}

async function run(args: string[], input = '', env = {}): Promise<string> {
  const running = promisify(execFile)(process.execPath, [PROGRAM, ...args], { env: { ...process.env, ...env } })
  running.child.stdin!.end(input)
  return (await running).stdout
}

/**
 * Starts a broker process, and returns the details that the broker prints once it is ready. The process is killed at
 * the end of the test.
 */
async function start(t: Test, args: string[]) {
  const child = spawn(process.execPath, [PROGRAM, 'start', '--owned', '--log-level', 'error', ...args])
  const ended = once(child, 'exit')
  child.stderr.on('data', (text) => t.comment(String(text)))
  t.teardown(() => void child.kill('SIGKILL'))
  const [line] = await Promise.race([once(child.stdout, 'data'), ended])
  return { ...(JSON.parse(String(line)) as { bootstrap: string; clientDir: string; controls: string }), child, ended }
}

async function roundTrip(t: Test, client: string[]): Promise<void> {
  t.equal(await run(['healthcheck', ...client]), 'healthy\n')
  await run(['topics', 'create', 'orders', ...client])
  await run(['produce', 'orders', ...client], 'hello\n')
  t.equal(await run(['consume', 'orders', '--from-beginning', '--max-messages', '1', ...client]), 'hello\n')
}

const [base] = blocksIn('docs/cluster.md', 'Several processes')
const blocks = blocksIn('docs/security.md', 'Set-ups for three nodes')
t.equal(blocks.length, 6, 'each set-up has a block for nodes and a block for clients')

for (let at = 0; at < blocks.length; at += 2) {
  t.test(
    `a three-node cluster serves clients with the security set-up in the docs: ${blocks[at]!.split('\n')[0]}`,
    SLOW,
    async (t) => {
      const dir = t.testdir().replaceAll('\\', '/')
      const ca = testCa(dir)
      ca.keyStore('node.pem')
      ca.keyStore('admin.pem', { name: 'admin' })
      const firstPort = await freePortRow(6)
      const here = (text: string) =>
        text
          .replace(/\/(etc|var\/lib)\/odradek/g, dir)
          .replace(/:(1?)909(\d)/g, (_, controller, id) => `:${firstPort + Number(id) + (controller ? 2 : -1)}`)
      const starting = [1, 2, 3].map(async (id) => {
        const listeners = `PLAINTEXT://localhost:909${id},CONTROLLER://localhost:1909${id}`
        const own = `${base}node.id=${id}\nlisteners=${listeners}\nlog.dirs=/var/lib/odradek/${id}\n`
        const file = ca.write(`${id}.properties`, here(own + blocks[at]))
        const admin = 'SCRAM-SHA-256=[name=admin,password=...]'
        await run(['storage', 'format', '-t', 'AAAAAAAAAAAAAAAAAAAAAg', '-c', file, '--add-scram', admin])
        return start(t, ['--config', file])
      })
      const nodes = await Promise.all(starting)
      await roundTrip(t, ['-b', nodes[0]!.bootstrap, '--command-config', ca.write('client', here(blocks[at + 1]!))])
      // Running nodes keep writing, which would make the removal of their directories fail.
      await Promise.all(nodes.map(({ child, ended }) => child.kill('SIGKILL') && ended))
    },
  )
}

t.test(
  '--tls and --sasl write a properties file for clients, and a later start reuses the CA in --client-dir',
  SLOW,
  async (t) => {
    const dir = t.testdir()
    const flags = ['--port', '0', '--tls', '--sasl', 'scram-sha-512=alice:a "b\\ é', '--client-dir', dir]
    const { bootstrap, clientDir, controls } = await start(t, [...flags, '--controls', 'https://127.0.0.1:0'])
    await roundTrip(t, ['-b', bootstrap, '--command-config', `${clientDir}/client.properties`])
    t.match(
      await run(['control', 'messages', 'orders', '--at', controls], '', { NODE_EXTRA_CA_CERTS: `${dir}/ca.pem` }),
      /hello/,
    )
    await t.rejects(run(['healthcheck', '-b', bootstrap]), /uses TLS|closed/)
    const ca = readFileSync(`${dir}/ca.pem`, 'utf8')
    const cluster = await start(t, [...flags, '--brokers', '2'])
    t.equal(readFileSync(`${dir}/ca.pem`, 'utf8'), ca)
    await roundTrip(t, ['-b', cluster.bootstrap, '--command-config', `${dir}/client.properties`])
  },
)

for (const security of [
  ['--tls', '--sasl', 'scram-sha-256=alice:secret'],
  ['--sasl', 'scram-sha-512=alice:secret'],
]) {
  t.test(`a multi-process cluster serves clients when started with ${security.join(' ')}`, SLOW, async (t) => {
    const port = await freePortRow(1)
    const settings = (voters: string) =>
      [
        `controller.quorum.voters=${voters}`,
        `listeners=PLAINTEXT://localhost:0,CONTROLLER://127.0.0.1:${port}`,
        'controller.listener.names=CONTROLLER',
      ].flatMap((one) => ['-c', one])
    const flags = [...security, '--processes', '2', '--topic', 'both:2:2']
    await t.rejects(
      run(['start', ...flags, ...settings(`1@127.0.0.1:${port},2@127.0.0.1:1`)]),
      /for this machine alone/,
    )
    const { bootstrap, clientDir, child, ended } = await start(t, [...flags, ...settings(`1@127.0.0.1:${port}`)])
    const client = ['-b', bootstrap.split(',')[1]!, '--command-config', `${clientDir}/client.properties`]
    for (const partition of ['0', '1']) await run(['produce', 'both', '--partition', partition, ...client], 'x\n')
    const commands = {
      'consume both --from-beginning --max-messages 2 --group readers': /^x\nx\n$/,
      'topics describe both': /1001/,
      'groups describe readers': /both/,
      'transactions list': /^/,
      'configs describe broker 1001': /^/,
      'users list': /^/,
      'quotas set --client-id a producer_byte_rate=5': /^/,
      cluster: /1001/,
      'quorum status': /1001/,
      'features list': /metadata\.version/,
      'reassign status': /^/,
      'elect --preferred --all': /^/,
    }
    for (const [command, output] of security[0] === '--tls' ? Object.entries(commands) : [])
      t.match(await run([...command.split(' '), ...client]), output, command)
    child.stdin.end()
    t.same(await ended, [0, null])
  })
}
