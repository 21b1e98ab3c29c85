// What a codec thread does with one batch, and the messages that it exchanges with the event loop.
import { ProtocolError } from '../../../protocol/errors.ts'
import { batches } from '../../../protocol/records/batch.ts'
import { BROKER_LIMITS } from '../../../protocol/request-limits.ts'
import type { Clock } from '../../base/time.ts'
import { type CheckConfig, type CheckedRecords, checkRecords } from '../../log/operations/append/record-checks.ts'

export interface ThreadJob {
  /** A copy of the records in shared memory, which the event loop leaves alone until the answer. */
  readonly records: Uint8Array
  readonly config: CheckConfig
  readonly nowMs: number
}

export interface ThreadOutcome {
  /** A thread gives up a `large` batch, so that it holds up no others, and needs little memory. */
  readonly result: CheckedRecords | 'large' | 'refused'
  /** The bytes that the check has read or decompressed. */
  readonly bytes: number
  readonly ms: number
}

/** @param job is null in the first call, whose answer only shows that the thread runs */
export function answerJob(job: ThreadJob | null, clock: Pick<Clock, 'monotonicMs'>): ThreadOutcome | null {
  if (job === null) return null
  const startMs = clock.monotonicMs()
  const { records, config, nowMs } = job
  const sent = [...batches(Buffer.from(records.buffer, records.byteOffset, records.length))]
  const steps = checkRecords({ sent, config, nowMs })
  let bytes = 0
  const outcomeOf = (result: ThreadOutcome['result']) => ({ result, bytes, ms: clock.monotonicMs() - startMs })
  try {
    while (bytes < BROKER_LIMITS.turnBytes) {
      const step = steps.next()
      if (step.done) return outcomeOf(inSharedMemory(step.value, records.buffer))
      bytes += step.value
    }
    return outcomeOf('large')
  } catch (error) {
    if (error instanceof ProtocolError) return outcomeOf('refused')
    throw error
  } finally {
    steps.return(undefined as never)
  }
}

/** Puts a rewritten batch in the place of the records, since a message would allocate a copy of it on the event loop. */
function inSharedMemory(checked: CheckedRecords, shared: ArrayBufferLike): CheckedRecords {
  const { maxTimestamp, rewritten } = checked
  if (rewritten === undefined || rewritten.length > shared.byteLength) return checked
  const copy = Buffer.from(shared, 0, rewritten.length)
  rewritten.copy(copy)
  return { maxTimestamp, rewritten: copy }
}
