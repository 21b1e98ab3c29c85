import { asBuffer } from '../../../protocol/compression/packages.ts'
import { MIB } from '../../base/byte-size.ts'
import type { System, WorkerThread } from '../../base/ports.ts'
import type { SlabPool } from '../../base/slabs.ts'
import { CHECK_KEYS, type CheckConfig, type SentRecords } from '../../log/operations/append/record-checks.ts'
import type { ThreadJob, ThreadOutcome } from './thread-check.ts'

/** Larger records, as they were sent, stay on the event loop. */
export const MAX_JOB_BYTES: number = 4 * MIB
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
    this.#shared = new SharedArrayBuffer(MAX_JOB_BYTES)
    await this.#thread.call(null)
  }

  /** A rewritten batch comes from `slabs`, and the caller must release it. */
  async check({ sent, config: all, nowMs }: SentRecords, slabs: SlabPool): Promise<ThreadOutcome> {
    const bytes = sent[0]!.buffer.subarray(sent[0]!.start, sent.at(-1)!.end)
    const records = new Uint8Array(this.#shared!, 0, bytes.length)
    // With shared memory, `set` copies word by word, or byte by byte.
    bytes.copy(records)
    const config = Object.fromEntries(CHECK_KEYS.map((key) => [key, all[key]])) as CheckConfig
    const outcome = (await this.#thread.call({ records, config, nowMs }))!
    const { result } = outcome
    if (typeof result === 'string' || result.rewritten === undefined) return outcome
    const rewritten = slabs.take(result.rewritten.length)
    asBuffer(result.rewritten).copy(rewritten)
    return { ...outcome, result: { ...result, rewritten } }
  }

  end(): void {
    void this.#thread.end()
  }
}
