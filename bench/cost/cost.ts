import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { Worker } from 'node:worker_threads'
import { loadCases } from '../cases.ts'
import { residentMiB, type StartedBroker, startBroker, withBroker } from '../child.ts'
import type { Settings } from '../main.ts'
import { round } from '../numbers.ts'
import type { CostCase, Load } from './case.ts'
import type { Stall } from './other-client.ts'

const LONGEST_WAIT_MS = 250
const AFTER_RESTART_MS = 2000

interface Result extends Stall {
  readonly outcome: string
  readonly hasFailed: boolean
  readonly peakMiB: number | null
}

/**
 * Sends expensive input to brokers that have a small heap. Meanwhile, a second client measures how long it has to wait
 * for its own responses.
 */
export async function cost({ workloads, heapMb }: Settings): Promise<object> {
  process.env.NODE_OPTIONS = `${process.env.NODE_OPTIONS ?? ''} --max-old-space-size=${heapMb}`
  const rows: Record<string, string> = {}
  for (const [name, costCase] of await loadCases<CostCase>(new URL('./cases/', import.meta.url), workloads)) {
    const run = async (broker: StartedBroker, dataDir: string): Promise<void> => {
      await costCase.prepare?.(broker)
      const result = await measure(broker, costCase.load)
      rows[name] = judge(result)
      if (!costCase.restarts && !costCase.afterCrash) return
      if (costCase.afterCrash && result.isServed) process.kill(broker.pid!, 'SIGKILL')
      await broker.stop()
      const restarted = await startBroker(dataDir, costCase.flags)
      rows[`${name}.afterRestart`] = judge(
        await measure(restarted, costCase.afterCrash ?? (() => sleep(AFTER_RESTART_MS, 'idle'))),
      )
      await restarted.stop()
    }
    await withBroker(run, costCase.flags)
  }
  return rows
}

async function measure(broker: StartedBroker, load: Load): Promise<Result> {
  const workerData = { address: broker.address, pid: broker.pid }
  const otherClient = new Worker(new URL('./other-client.ts', import.meta.url), { workerData })
  await once(otherClient, 'message')
  const report = once(otherClient, 'message')
  const ending = await load(broker).then(
    (outcome) => ({ outcome, hasFailed: false }),
    (error) => ({ outcome: String(error), hasFailed: true }),
  )
  otherClient.postMessage('stop')
  const [stall] = (await report) as [Stall]
  await otherClient.terminate()
  return { ...stall, ...ending, peakMiB: round(residentMiB(broker.pid, { peak: true }), 0) }
}

/**
 * Formats the result of a case as a table row. If the case has failed, this function also sets the exit code of the
 * process to 1.
 */
function judge({ isServed, hasFailed, waitMs, cpuMs, peakMiB, outcome }: Result): string {
  const verdict = !isServed ? 'BROKER ENDED' : hasFailed ? 'LOAD FAILED' : waitMs > LONGEST_WAIT_MS ? 'STALLED' : 'ok'
  if (verdict !== 'ok') process.exitCode = 1
  return `${verdict}: wait ${waitMs} ms (CPU ${cpuMs} ms), peak ${peakMiB} MiB; ${outcome}`
}
