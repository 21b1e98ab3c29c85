import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Codec } from '../../../protocol/compression/index.ts'
import { buildBatch } from '../../../protocol/records/build.ts'
import { RESOURCE } from '../../../src/metadata/image.ts'
import { SeededRandom } from '../../../src/testing/seeded-random.ts'
import { until } from '../../../test/soak/waiting.ts'
import type { Settings } from '../../main.ts'
import { setConfig } from '../../workload.ts'
import { type Contender, cpuSecondsOf, type Figures, settle } from '../contender.ts'
import { jsonBatch, recordsIn } from './batches.ts'
import { compactionFloor } from './floor.ts'
import { PARTITIONS, type Rounds, withTopic } from './topic.ts'

const BATCH_BYTES = 64_000
const VALUE_BYTES = 100
/** With 150 MB, a partition has 250,000 possible keys. */
const KEYS_PER_RECORD = 0.8
const SEGMENT_MS = 600_000
/** Odradek compacts at full speed only while it is more than a segment behind. */
const TOPIC_CONFIG = { 'segment.ms': String(SEGMENT_MS), 'segment.bytes': String(4 * 1024 * 1024) }
const WITHIN_MS = 300_000
/** A round of the warm-up compacts this part of the batches. */
const WARM_UP_PART = 0.2

/** Returns how many partitions of the topic the cleaner's checkpoint shows as compacted up to `end`. */
function compactedPartitions({ dir }: Contender, topic: string, end: number): number {
  const lines = readFileSync(join(dir!, 'node-1/cleaner-offset-checkpoint'), 'utf8').split('\n')
  return lines.filter((line) => line.startsWith(`${topic} `) && Number(line.split(' ')[2]) >= end).length
}

function compact(contender: Contender, batches: readonly Buffer[]): Promise<Figures> {
  return withTopic(contender, TOPIC_CONFIG, async (writers, topic) => {
    // A later timestamp closes the segment.
    const last = buildBatch({
      records: [{ timestamp: Date.now() + 2 * SEGMENT_MS, key: Buffer.from('last'), value: null }],
    })
    for (const batch of [...batches, last]) await Promise.all(writers.map((writer) => writer.write(batch)))
    execFileSync('sync')
    await settle(contender)
    const [startMs, cpuBefore] = [performance.now(), cpuSecondsOf(contender)]
    await setConfig(contender.bootstrap[0]!, RESOURCE.TOPIC, topic, 'cleanup.policy', 'compact')
    const ask = async () => compactedPartitions(contender, topic, batches.length * recordsIn(BATCH_BYTES, VALUE_BYTES))
    await until(WITHIN_MS, `${topic} was not compacted`, ask, (count) => count === PARTITIONS, 20)
    return { s: (performance.now() - startMs) / 1000, 'CPU s': cpuSecondsOf(contender) - cpuBefore }
  })
}

/** A round is one compaction of an idle broker. */
export function compacting(codec: Codec, { megabytes }: Settings): Rounds {
  const random = new SeededRandom(1)
  const [count, records] = [
    Math.ceil((megabytes * 1e6) / PARTITIONS / BATCH_BYTES),
    recordsIn(BATCH_BYTES, VALUE_BYTES),
  ]
  const key = () => random.below(Math.ceil(KEYS_PER_RECORD * count * records))
  const keys = Array.from({ length: count }, () => Array.from({ length: records }, key))
  const batches = keys.map((ofBatch, at) => jsonBatch(codec, VALUE_BYTES, ofBatch, at * records))
  const keptParts = batches.map(() => 0)
  const newestBatches = new Map(keys.flatMap((ofBatch, at) => ofBatch.map((one) => [one, at] as const)))
  for (const at of newestBatches.values()) keptParts[at]! += 1 / records
  const few = batches.slice(0, Math.ceil(WARM_UP_PART * count))
  return {
    broker: (contender, isWarmUp) => compact(contender, isWarmUp ? few : batches),
    floor: async () => compactionFloor(batches, keptParts),
  }
}
