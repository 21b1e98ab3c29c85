import { setTimeout as sleep } from 'node:timers/promises'
import { parentPort, workerData } from 'node:worker_threads'
import { API_KEY } from '../../protocol/api/index.ts'
import { cpuSeconds } from '../child.ts'
import { Connection } from '../connection.ts'

/**
 * This worker thread detects stalls of the broker, by sending ApiVersions every few milliseconds and timing the
 * responses. The benchmark's main thread cannot do this, because its own work would delay the responses and look like a
 * stall.
 */

export interface Stall {
  /** The longest response time that this client has measured. */
  readonly waitMs: number
  /**
   * The longest wait for one response, measured in CPU time of the broker's main thread. Unlike wall-clock time, this
   * does not grow when other processes keep the machine busy.
   */
  readonly cpuMs: number
  /** False if the broker closed the connection. */
  readonly isServed: boolean
}

const PAUSE_MS = 5

const { address, pid } = workerData as { address: string; pid: number }
const mainThreadMs = (): number => 1000 * (cpuSeconds(pid, { mainThread: true }) ?? 0)
const stall = { waitMs: 0, cpuMs: 0, isServed: true }
let isDone = false
parentPort!.once('message', () => {
  isDone = true
})

const [connection] = await Connection.openMany(address, 1)
parentPort!.postMessage('connected')
for (let isLast = false; !isLast && stall.isServed; await sleep(PAUSE_MS)) {
  isLast = isDone
  const [startCpuMs, startMs] = [mainThreadMs(), performance.now()]
  await connection!.call(API_KEY.API_VERSIONS, 0, {}).catch(() => {
    stall.isServed = false
  })
  stall.waitMs = Math.max(stall.waitMs, Math.round(performance.now() - startMs))
  stall.cpuMs = Math.max(stall.cpuMs, Math.round(mainThreadMs() - startCpuMs))
}
connection!.close()
parentPort!.postMessage(stall satisfies Stall)
