import { asDiskError } from '../../base/disk.ts'
import { Scheduler } from '../../base/scheduling/scheduler.ts'
import type { Log } from '../log.ts'
import type { LogEnvironment } from '../shared/environment.ts'

/**
 * The number of logs that are closed in parallel at shutdown. Closing several at once keeps the thread pool busy and
 * lets the file system combine writes.
 */
const CLOSING_AT_A_TIME = 16
/** The interval between the progress messages that are logged during a slow shutdown. */
const STILL_FLUSHING_MS = 5000

/** Flushes and closes the logs at a shutdown. `progress` counts those that are done. */
export async function closeLogs(
  logs: readonly Log[],
  { timers, logger }: Pick<LogEnvironment, 'timers' | 'logger'>,
  progress: { flushed: number },
): Promise<void> {
  let next = 0
  const closeSome = async (): Promise<void> => {
    for (let log = logs[next++]; log !== undefined; log = logs[next++]) {
      await log.close().catch(asDiskError)
      progress.flushed++
    }
  }
  const waiting = new Scheduler(timers).every(STILL_FLUSHING_MS, () =>
    logger.warn('still flushing logs to disk', { flushed: progress.flushed, of: logs.length }),
  )
  await Promise.all(Array.from({ length: CLOSING_AT_A_TIME }, closeSome))
  waiting.cancel()
}
