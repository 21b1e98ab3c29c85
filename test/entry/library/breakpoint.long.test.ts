// Needs: own process
// BREAKPOINT_SECONDS=75 stops for that long, also in the test's own code, and leaves all timeouts at their defaults.
import { fileURLToPath } from 'node:url'
import t from 'tap'
import { Program } from '../../node/broker-process.ts'

const PROGRAM = fileURLToPath(new URL('debugged-program.ts', import.meta.url))
const seconds = Number(process.env.BREAKPOINT_SECONDS)
const [stopMs, limitMs] = seconds ? [seconds * 1000, 0] : [10_000, 8000]

t.jobs = 6
for (const kind of ['broker', 'cluster']) {
  for (const place of ['handler', 'transaction', ...(seconds ? ['test'] : [])]) {
    t.test(`a test with a ${kind} passes after a stop at a breakpoint in a ${place}`, async (t) => {
      const program = new Program({ command: [process.execPath, PROGRAM, kind, place, `${stopMs}`, `${limitMs}`] })
      t.teardown(() => program.kill())
      t.match(await program.exited, { code: 0 }, program.stderr)
      t.notMatch(program.stderr, /quorum|fenced/)
      const once = ['before', 'during', 'after']
      t.same(JSON.parse(program.stdout), { handled: once, invoices: once, crashes: [], hasStopped: true })
    })
  }
}
