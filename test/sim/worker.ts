import { runCrashPoints } from './crash-points/crash-points.ts'
import type { SeedReport, SeedTask } from './pool.ts'
import { simulate } from './simulation.ts'

/**
 * This file runs as a worker process of the simulator. For each seed that the parent process sends, it runs a
 * simulation and sends back a report.
 */
process.on('message', async (task: SeedTask) => {
  const { seed } = task
  const outcome = task.crashPoints
    ? { hash: 0, simulatedMs: 0, acknowledged: 0, counts: {}, ...(await runCrashPoints(seed)) }
    : { crashPoints: 0, ...(await simulate(task)) }
  const { violation, hash, simulatedMs, acknowledged, crashPoints, counts } = outcome
  const report: SeedReport = {
    seed,
    hash,
    simulatedMs,
    acknowledged,
    crashPoints,
    counts,
    ...(violation && { violation: { kind: violation.kind, message: violation.message } }),
  }
  process.send!(report)
})
