import { setTimeout } from 'node:timers/promises'
import t from 'tap'
import { startBrokerProcess } from '../../node/broker-process.ts'
import { inProduction } from '../../node/first-start.ts'

const skip = process.platform === 'win32' && 'Windows has no SIGSTOP'

t.test('in production, a process that was suspended logs the pause', { skip }, async (t) => {
  const { program } = await startBrokerProcess({ args: inProduction(t.testdir()) })
  program.signal('SIGSTOP')
  await setTimeout(2000)
  program.signal('SIGCONT')
  const [line] = await program.waitFor('the warning', ({ stderr }) => /warn +the event loop.*\n/.exec(stderr))
  t.match(line, /has paused.*durationMs=\d{4,} cpuMs=\d+/)
  program.signal('SIGTERM')
  t.equal((await program.exited).code, 0)
})
