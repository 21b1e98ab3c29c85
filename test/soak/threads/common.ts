import { Codec } from '../../../protocol/compression/index.ts'
import { type BatchHeader, buildBatch } from '../../../protocol/records/build.ts'
import type { SeededRandom } from '../../../src/testing/seeded-random.ts'
import type { Ledger } from '../ledger.ts'

export const ADMIN_KEY = 'odradek.admin.listener'
export const WITH_THREADS = { 'odradek.codec.threads': '2' }
export const THREAD_BATCHES = 'odradek_codec_thread_batches_total'

/** Returns the first sample of a node's metrics whose line matches. */
export async function metricOf(port: string | number, series: string): Promise<number> {
  const text = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text()
  return Number(new RegExp(`^${series}\\S* (\\S+)$`, 'm').exec(text)![1])
}

export interface MixedBatch {
  readonly first: number
  readonly count: number
  readonly records: Buffer
}

/** Builds a partition's next batch. Half are too small for a thread, and would overtake the others if they could. */
export function mixedBatch(
  ledger: Ledger,
  partition: number,
  random: SeededRandom,
  producer?: BatchHeader,
): MixedBatch {
  const count = random.below(2) === 0 ? 1 + random.below(3) : 300 + random.below(900)
  const { first, values } = ledger.take(partition, count)
  const records = buildBatch({
    records: values.map((value) => ({ timestamp: Date.now(), key: null, value: Buffer.from(value) })),
    codec: random.pick([Codec.NONE, Codec.NONE, Codec.NONE, Codec.LZ4]),
    ...(producer && { ...producer, baseSequence: first }),
  })
  return { first, count, records }
}
