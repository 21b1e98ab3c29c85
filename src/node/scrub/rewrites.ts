import { ProtocolError } from '../../../protocol/errors.ts'
import { DiskError } from '../../base/disk.ts'
import { Scheduler } from '../../base/scheduling/scheduler.ts'
import type { Timers } from '../../base/time.ts'
import type { Log } from '../../log/log.ts'
import type { Segment } from '../../log/segment/segment.ts'

const RETRY_MS = 60_000

/** Writes segments with wrong indexes anew. What fails, as on a full disk, must not wait a week for the next round. */
export class Rewrites {
  readonly #tasks: Scheduler
  readonly #waiting = new WeakSet<Segment>()

  constructor(timers: Timers) {
    this.#tasks = new Scheduler(timers)
  }

  /** Rejects if the first attempt fails. `onLateEnd` is then called once the segment has left its log. */
  async run(log: Log, segment: Segment, onLateEnd: () => void): Promise<void> {
    try {
      await log.repair.rewrite(segment)
    } catch (error) {
      if (!this.#waiting.has(segment)) this.#retry(log, segment, onLateEnd, RETRY_MS)
      this.#waiting.add(segment)
      throw error
    }
  }

  #retry(log: Log, segment: Segment, onEnd: () => void, delayMs: number): void {
    this.#tasks.after(delayMs, () =>
      log.repair.rewrite(segment).then(onEnd, (error: unknown) => {
        if (!(error instanceof DiskError || error instanceof ProtocolError)) throw error
        if (!log.isClosed) this.#retry(log, segment, onEnd, Math.min(2 * delayMs, 60 * RETRY_MS))
      }),
    )
  }

  close(): void {
    this.#tasks.stop()
  }
}
