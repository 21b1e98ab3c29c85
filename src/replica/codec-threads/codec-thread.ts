import { MIB } from '../../base/byte-size.ts'
import type { System, WorkerThread } from '../../base/ports.ts'
import type { SlabPool } from '../../base/slabs.ts'
import { CHECK_KEYS, type CheckConfig, type SentRecords } from '../../log/operations/append/record-checks.ts'
import type { ThreadJob, ThreadOutcome } from './thread-check.ts'

/** Larger records, as they were sent, stay on the event loop. */
export const MAX_JOB_BYTES: number = 4 * MIB
const WORD_BYTES = 8
const PROGRAM = { name: 'codec', unbundled: 'node/broker/codec-thread-main.ts' }

/** One codec thread, which checks one batch at a time. Its calls reject if it has died. */
export class CodecThread {
  readonly #thread: WorkerThread<ThreadJob | null, ThreadOutcome | null>
  /** Spares each batch an allocation. Its pages take memory only once they are used. */
  #shared: SharedArrayBuffer | undefined

  constructor(openThread: NonNullable<System['openThread']>) {
    this.#thread = openThread(PROGRAM)
  }

  async start(): Promise<void> {
    this.#shared = new SharedArrayBuffer(MAX_JOB_BYTES + WORD_BYTES)
    await this.#thread.call(null)
  }

  /** A rewritten batch comes from `slabs`, and the caller must release it. */
  async check({ sent, config: all, nowMs }: SentRecords, slabs: SlabPool): Promise<ThreadOutcome> {
    const bytes = sent[0]!.buffer.subarray(sent[0]!.start, sent.at(-1)!.end)
    // V8 copies into shared memory byte by byte, unless both sides have the same alignment.
    const records = new Uint8Array(this.#shared!, bytes.byteOffset % WORD_BYTES, bytes.length)
    records.set(bytes)
    const config = Object.fromEntries(CHECK_KEYS.map((key) => [key, all[key]])) as CheckConfig
    const outcome = (await this.#thread.call({ records, config, nowMs }))!
    const { result } = outcome
    if (typeof result === 'string' || result.rewritten === undefined) return outcome
    const rewritten = slabs.take(result.rewritten.length)
    rewritten.set(result.rewritten)
    return { ...outcome, result: { ...result, rewritten } }
  }

  end(): void {
    void this.#thread.end()
  }
}
