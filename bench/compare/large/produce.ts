import { setTimeout as sleep } from 'node:timers/promises'
import { Codec, type CompressionType, codecOf, decompress } from '../../../protocol/compression/index.ts'
import { BatchView } from '../../../protocol/records/batch.ts'
import type { Settings } from '../../main.ts'
import { percentile } from '../../numbers.ts'
import { touchPageCache } from '../../throughput.ts'
import { type Contender, cpuSecondsOf, type Processes } from '../contender.ts'
import { jsonBatch, recordsIn } from './batches.ts'
import { withFloor } from './floor.ts'
import { newTopic, type Rounds, type Sink, withTopic } from './topic.ts'

const BYSTANDER_EVERY_MS = 10
/** V8 drops optimized code while the other brokers have their turns, and codec threads end. */
const LEAD_IN_SECONDS = 1

const bystanders = new WeakMap<Contender, Sink>()

export interface ProduceLoad {
  readonly batchBytes: number
  readonly codec?: Codec
  readonly valueBytes?: number
  /** The topic's compression.type. */
  readonly stored?: CompressionType
  readonly nodes?: number
}

/** Each writer sends the batch again and again, while the bystander sends small ones. */
async function writeFor(
  seconds: number,
  contender: Processes,
  writers: readonly Sink[],
  bystander: Sink,
  batch: Buffer,
) {
  const small = jsonBatch(Codec.NONE, 100, [0])
  const { codec, recordBytes } = BatchView.at(batch)
  const plainBytes = decompress(codec, recordBytes).length
  const [startMs, cpuBefore] = [performance.now(), cpuSecondsOf(contender)]
  const isOver = () => performance.now() > startMs + 1000 * seconds
  const latenciesMs: number[] = []
  let batches = 0
  const write = async (writer: Sink) => {
    for (; !isOver(); batches++) await writer.write(batch)
  }
  const standBy = async () => {
    while (!isOver()) {
      const sentMs = performance.now()
      await bystander.write(small)
      latenciesMs.push(performance.now() - sentMs)
      await sleep(Math.max(0, BYSTANDER_EVERY_MS - latenciesMs.at(-1)!))
    }
  }
  await Promise.all([...writers.map(write), standBy()])
  const megabytes = (batches * plainBytes) / 1e6
  const rates = {
    'MB/s': (1000 * megabytes) / (performance.now() - startMs),
    'CPU s/GB': (1000 * (cpuSecondsOf(contender) - cpuBefore)) / megabytes,
  }
  return { rates, p99Ms: percentile(latenciesMs, 99), sentBytes: batches * batch.length }
}

/** A round of the warm-up is only the lead-in. */
export function producing(
  { batchBytes, codec = Codec.NONE, valueBytes = 500, stored, nodes = 1 }: ProduceLoad,
  { seconds }: Settings,
): Rounds {
  const batch = jsonBatch(codec, valueBytes, [...Array(recordsIn(batchBytes, valueBytes)).keys()])
  const configs = { 'compression.type': stored ?? 'producer', 'max.message.bytes': '10000000' }
  const round = async (servers: Processes, writers: readonly Sink[], bystander: Sink, isWarmUp = false) => {
    const run = (forSeconds: number) => writeFor(forSeconds, servers, writers, bystander, batch)
    const leadIn = await run(LEAD_IN_SECONDS)
    if (isWarmUp) return leadIn.rates
    touchPageCache((1.2 * leadIn.sentBytes * nodes * seconds) / LEAD_IN_SECONDS)
    const { rates, p99Ms } = await run(seconds)
    return { ...rates, 'p99 ms': p99Ms }
  }
  return {
    async broker(contender, isWarmUp) {
      if (!bystanders.has(contender)) bystanders.set(contender, (await newTopic(contender, 1)).writers[0]!)
      return withTopic(contender, configs, (writers) => round(contender, writers, bystanders.get(contender)!, isWarmUp))
    },
    floor: () => withFloor({ nodes, maxBytes: batch.length, stored: stored ? codecOf(stored) : codec }, round),
  }
}
