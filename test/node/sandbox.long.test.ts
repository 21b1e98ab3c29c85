import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import t from 'tap'
import { runCommand } from '../entry/cli/command.ts'
import { ROOT, run, startBrokerProcess } from './broker-process.ts'

const prefix = ['python3', join(ROOT, 'test/node/hardened.py')] as const
const hardened = (...command: string[]) => spawnSync(prefix[0], [prefix[1], ...command])
const skip = hardened('true').status !== 0 && 'needs Python, libseccomp and systemd-analyze'

t.test('a broker in a hardened systemd unit serves records from its disk, and its console', { skip }, async (t) => {
  t.equal(hardened('sh', '-c', 'ulimit -c 0; exec nice true').signal, 'SIGSYS', 'the filter kills')
  const args = ['--data-dir', t.testdir(), '--console', '0']
  const lines = `${'x'.repeat(9999)}\n`.repeat(400)
  const first = await startBrokerProcess({ prefix, args })
  t.teardown(() => first.program.kill())
  t.match(await run(['produce', 'a', '-b', first.bootstrap], { prefix, input: lines }), { code: 0 })
  first.program.signal('SIGTERM')
  t.same(await first.program.exited, { code: 0, signal: null })

  const { program, bootstrap } = await startBrokerProcess({ prefix, args })
  t.teardown(() => program.kill())
  // The first read after a start may go through buffers.
  for (const round of ['first', 'second'])
    t.ok((await runCommand(['consume', 'a', '--exit', '-b', bootstrap])).stdout === lines, `the ${round} read`)
  const topics = await fetch(new URL('/api/topics', /http:\S+/.exec(program.stdout)![0]))
  t.match(await topics.text(), '"a"')
  program.signal('SIGTERM')
  t.same(await program.exited, { code: 0, signal: null })
})
