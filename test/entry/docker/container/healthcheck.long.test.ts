import { spawnSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import t, { type Test } from 'tap'
import { ROOT, run, startBrokerProcess } from '../../../node/broker-process.ts'

const skip =
  spawnSync('bash', ['-c', 'type nc timeout && [ $EPOCHREALTIME ]']).status !== 0 && 'needs bash 5, nc and timeout'
const HEALTHY = { code: 0, stdout: 'healthy\n' }
const check = (env: Record<string, string>) => run([], { command: [join(ROOT, 'docker/healthcheck')], env })

async function start(t: Test, ...flags: string[]) {
  const dir = t.testdir()
  // The path of a Unix socket is short.
  const env = {
    ODRADEK_CONTAINER_DATA: join(dir, 'data'),
    ODRADEK_HEALTH_FILE: join(mkdtempSync(join(tmpdir(), 'odradek-health-')), 'file'),
  }
  t.match(await check(env), { code: 1, stderr: /No broker of this container is ready/ })
  const args = ['--host', '127.0.0.1', ...flags, ...(flags.length > 0 ? ['--client-dir', join(dir, 'client')] : [])]
  const broker = await startBrokerProcess({ args, env })
  t.teardown(() => broker.program.kill().then(() => rmSync(dirname(env.ODRADEK_HEALTH_FILE), { recursive: true })))
  return { ...broker, env, dir }
}

t.test("the image's health check passes while a broker answers and has a quorum", { skip }, async (t) => {
  const { program, env, bootstrap } = await start(t)
  t.match(await check(env), HEALTHY)
  t.match(await check({ HEALTHCHECK_BOOTSTRAP: bootstrap }), HEALTHY)
  const target = JSON.parse(readFileSync(env.ODRADEK_HEALTH_FILE, 'utf8'))
  const lostIn = (ms: number) =>
    writeFileSync(env.ODRADEK_HEALTH_FILE, JSON.stringify({ ...target, quorumLostAtMs: Date.now() + ms }))
  lostIn(-1)
  t.match(await check(env), { code: 1, stderr: /^No controller answers the node of this container: \w/ })
  lostIn(600_000)
  t.match(await check(env), HEALTHY)
  t.notMatch(program.stderr, /warn|error/)
  program.signal('SIGSTOP')
  const failed = { code: 1, stderr: /^No broker answers/ }
  t.match(await Promise.all([check(env), check({ HEALTHCHECK_BOOTSTRAP: bootstrap })]), [failed, failed])
})

t.test('with --tls and --sasl the check needs a login', { skip }, async (t) => {
  const { program, env, dir } = await start(t, '--tls', '--sasl', 'plain=alice:secret')
  t.match(await check(env), HEALTHY)
  const properties = join(dir, 'client/client.properties')
  writeFileSync(properties, readFileSync(properties, 'utf8').replaceAll('"secret"', '"wrong"'))
  t.match(await check(env), { code: 1, stderr: /authenticat|log in|login/i })
  await program.kill()
  t.match(await check(env), { code: 1, stderr: /^No broker answers/ })
})

t.test('a cluster in one container starts with --tls, --sasl or both', { skip }, async (t) => {
  const sasl = ['--sasl', 'scram-sha-256=alice:secret']
  for (const flags of [['--tls'], [...sasl, '--controllers', '1'], ['--tls', ...sasl]])
    await t.test(flags.join(' '), async (t) =>
      t.match(await check((await start(t, '--brokers', '3', ...flags)).env), HEALTHY),
    )
})
