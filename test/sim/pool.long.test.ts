import t from 'tap'
import { parseOptions } from './options.ts'
import { runPool, type SeedReport } from './pool.ts'

t.test('a seed that exceeds its CPU time fails', async (t) => {
  const reports: SeedReport[] = []
  const tasks = [parseOptions(['--minutes', '1000'], 1)]
  await runPool({ jobs: 1, tasks, cpuSeconds: 0.1, report: (report) => reports.push(report) > 0 })
  // Windows tells no signal.
  const message = process.platform === 'win32' ? /exited/ : /after 0\.1 s of CPU time/
  t.match(reports, [{ seed: 1, violation: { kind: 'crash', message } }])
})
