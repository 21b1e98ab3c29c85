import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { AdjustableTime, ClockShift } from '../../src/base/adjustable-time.ts'
import { createSystem } from '../../src/base/system/create-system.ts'
import { createLogger } from '../../src/base/system/logger.ts'
import { removeTemporaryDirectory } from '../../src/base/system/temporary-directory.ts'
import type { Timers } from '../../src/base/time.ts'
import { Peer } from '../../src/net/peer.ts'
import { setUp } from '../../src/node/config/options.ts'
import { Node } from '../../src/node/node.ts'
import { livePaths } from '../live-paths.ts'
import { MonthsLoad } from './months-load.ts'
import { Checks, type Outcome, type SoakRun, say } from './outcome.ts'

const MONTHS = 6
const DAYS_OF_MONTH = 30
const DAY_MS = 86_400_000
/**
 * The broker's resource usage must level off by the end of this simulated month. That leaves ample time for old data to
 * expire, which takes at most 7 days with the default settings.
 */
const SETTLED_MONTH = 2
/**
 * The test reports a leak if a resource's peak usage in the last month exceeds its peak in the early months by this
 * factor. The margin allows for the normal cycles of segment rolls, compactions and snapshots.
 */
const TOLERANCE = 1.15

const RESOURCES = ['disk kB', 'files', 'memory kB', 'descriptors', 'timers'] as const
type Usage = Record<(typeof RESOURCES)[number], number>

/**
 * Simulates half a year of broker operation by moving the clock forward a day at a time. Retention, compaction and
 * expiry keep their default settings. Checks that the use of disk, memory, file descriptors and timers levels off.
 */
export async function monthsSoak({ random }: SoakRun): Promise<Outcome> {
  const system = createSystem()
  const shift = new ClockShift()
  const time = new AdjustableTime(system, shift)
  const timers = countedTimers(time)
  const flags = { 'offsets.topic.num.partitions': '2', 'transaction.state.log.num.partitions': '2' }
  const setup = setUp({ port: 0, flags })
  const node = new Node({ ...system, clock: time, timers }, setup, createLogger({ level: 'error' }), (error) => {
    throw error
  })
  await node.start()
  const address = node.listeners[0]!.bound[0]!
  const connect = (clientId: string) => Peer.connect({ system, address, clientId })
  const load = new MonthsLoad({ random, connect, nowMs: () => time.wallMs() })
  const checks = new Checks()
  const peaks: Usage[] = []
  await checks.run('the broker serves all requests', async () => {
    await load.start()
    say(['month', ...RESOURCES].map((title) => title.padStart(13)).join(''))
    for (let month = 0; month < MONTHS; month++) {
      const usages: Usage[] = []
      for (let day = month * DAYS_OF_MONTH; day < (month + 1) * DAYS_OF_MONTH; day++) {
        await load.runDay(day)
        usages.push(usageOf(setup.dataDirs[0]!, timers.pending()))
        shift.add(DAY_MS, system.clock.wallMs())
        time.runDue()
      }
      const peak = Object.fromEntries(RESOURCES.map((name) => [name, Math.max(...usages.map((one) => one[name]))]))
      peaks.push(peak as Usage)
      say([month + 1, ...Object.values(peak)].map((value) => String(value).padStart(13)).join(''))
    }
  })
  if (checks.failed === 0) checkLevels(checks, peaks)
  await node.stop()
  await Promise.all(setup.dataDirs.map(removeTemporaryDirectory))
  return checks
}

function checkLevels(checks: Checks, peaks: readonly Usage[]): void {
  for (const name of RESOURCES) {
    const values = peaks.map((peak) => peak[name])
    const settled = Math.max(...values.slice(0, SETTLED_MONTH + 1))
    checks.check(`${name}: level`, values.at(-1)! <= settled * TOLERANCE, () => values.join(', '))
  }
}

function countedTimers(timers: Timers): Timers & { pending(): number } {
  const pending = new Set<object>()
  return {
    pending: () => pending.size,
    soon: (task) => timers.soon(task),
    after(delayMs, task) {
      const timer = timers.after(delayMs, () => {
        pending.delete(timer)
        task()
      })
      pending.add(timer)
      return {
        cancel() {
          pending.delete(timer)
          timer.cancel()
        },
      }
    },
  }
}

setFlagsFromString('--expose-gc')
const collectGarbage = runInNewContext('gc') as () => void

function usageOf(dataDir: string, timers: number): Usage {
  const files = livePaths(dataDir).flatMap((name) => statSync(join(dataDir, name), { throwIfNoEntry: false }) ?? [])
  collectGarbage()
  const { heapUsed, external } = process.memoryUsage()
  return {
    'disk kB': Math.round(files.reduce((sum, { size, blocks }) => sum + Math.min(size, blocks * 512), 0) / 1000),
    files: files.length,
    'memory kB': Math.round((heapUsed + external) / 1000),
    descriptors: readdirSync('/dev/fd').length,
    timers,
  }
}
