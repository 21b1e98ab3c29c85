import { Worker } from 'node:worker_threads'
import { cpuMs } from '../planted/watchdog.ts'
import { runCrashPoints } from './crash-points/crash-points.ts'
import type { SeedReport, SeedTask } from './pool.ts'
import { simulate } from './simulation.ts'

const cpuSeconds = Number(process.argv[2])
const watchdog = new Worker(new URL('../planted/watchdog.ts', import.meta.url), { execArgv: [] })
watchdog.unref()

/**
 * This file runs as a worker process of the simulator. For each seed that the parent process sends, it runs a
 * simulation and sends back a report.
 */
process.on('message', async (task: SeedTask) => {
  const { seed } = task
  watchdog.postMessage(cpuMs() + 1000 * cpuSeconds)
  // A run that waits for a promise which nothing settles takes no CPU time. Without the channel, it ends the process.
  process.channel!.unref()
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
  process.channel!.ref()
  process.send!(report)
})
