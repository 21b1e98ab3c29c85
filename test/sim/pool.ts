import { type ChildProcess, fork } from 'node:child_process'
import { fileURLToPath } from 'node:url'

export interface SeedTask {
  readonly seed: number
  readonly minutes: number
  readonly brokers: number | undefined
  readonly transactions: boolean
  readonly cleanup: boolean
  readonly groups: boolean
  readonly diskCrashes: boolean
  readonly diskDamage: boolean
  readonly tiered: boolean
  readonly crashPoints: boolean
}

export interface SeedReport {
  readonly seed: number
  readonly hash: number
  readonly simulatedMs: number
  readonly acknowledged: number
  /** How many simulated crashes a crash-recovery run has tested. It is 0 for a simulation of a whole cluster. */
  readonly crashPoints: number
  readonly counts: Readonly<Record<string, number>>
  readonly violation?: { readonly kind: string; readonly message: string }
}

export interface PoolOptions {
  readonly jobs: number
  readonly tasks: Iterable<SeedTask>
  /** The path of the compiled script that each worker runs. */
  readonly worker?: string
  /** A worker kills itself when one seed has taken this much CPU time. A busy machine therefore fails no seed. */
  readonly cpuSeconds?: number
  /**
   * Called when the simulation run for a seed has finished. If this callback returns true, no further runs are started.
   */
  report(report: SeedReport): boolean
}

const MAX_CPU_SECONDS = 120

/**
 * The Node.js flags for the worker processes. Stack traces are off, since faults cause thousands of errors. To get
 * stack traces, run the simulator for a single seed. A large young generation makes garbage collection cheaper.
 */
const WORKER_FLAGS = [
  '--stack-trace-limit=0',
  '--min-semi-space-size=32',
  '--max-semi-space-size=32',
  '--no-flush-bytecode',
  '--single-threaded-gc',
]

const WORKER = fileURLToPath(new URL('./worker.ts', import.meta.url))

/**
 * Distributes simulation runs, one for each seed, over several worker processes. Each worker does one run at a time.
 */
export async function runPool({
  jobs,
  tasks,
  worker = WORKER,
  cpuSeconds = MAX_CPU_SECONDS,
  report,
}: PoolOptions): Promise<void> {
  const queue = tasks[Symbol.iterator]()
  let stopped = false
  const next = () => (stopped ? undefined : queue.next().value) as SeedTask | undefined
  const one = async () => {
    let child: ChildProcess | undefined
    for (let task = next(); task !== undefined; task = next()) {
      child ??= fork(worker, [String(cpuSeconds)], {
        execArgv: WORKER_FLAGS,
        stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
      })
      const outcome = await run(child, task, cpuSeconds)
      if (outcome.violation?.kind === 'crash') {
        child.kill('SIGKILL')
        child = undefined
      }
      if (report(outcome)) stopped = true
    }
    // A worker that exits by itself writes its coverage, if NODE_V8_COVERAGE is set.
    child?.disconnect()
  }
  await Promise.all(Array.from({ length: jobs }, one))
}

function run(child: ChildProcess, task: SeedTask, cpuSeconds: number): Promise<SeedReport> {
  return new Promise((resolve) => {
    const settle = (report: SeedReport) => {
      child.removeAllListeners()
      resolve(report)
    }
    const lost = (message: string) =>
      settle({
        seed: task.seed,
        hash: 0,
        simulatedMs: 0,
        acknowledged: 0,
        crashPoints: 0,
        counts: {},
        violation: { kind: 'crash', message },
      })
    child.once('exit', (code, signal) =>
      lost(
        signal === 'SIGKILL'
          ? `the worker was killed, as it is after ${cpuSeconds} s of CPU time`
          : `the worker exited with code ${code ?? signal}`,
      ),
    )
    child.once('message', settle)
    child.send(task)
  })
}
