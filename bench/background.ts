import { spawnSync } from 'node:child_process'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { API_KEY } from '../protocol/api/index.ts'
import { buildBatch } from '../protocol/records/build.ts'
import { type Part, residentMiB, type StartedBroker, startPart, withBroker } from './child.ts'
import { Connection } from './connection.ts'
import { keepingUp } from './keeping-up.ts'
import { percentilesOf, rounded } from './latency.ts'
import type { LoadResult } from './load.ts'
import type { Settings } from './main.ts'
import { round } from './numbers.ts'
import type { ReaderOptions } from './reader.ts'
import { batchOf, createTopic, PRODUCE_VERSION, produceRequest } from './workload.ts'

const MB = 1_000_000
const RECORD_BYTES = 1000
const BATCH_RECORDS = 16
const KEY_BYTES = 16
/** Each key is written this many times, so that half of the records remain after compaction. */
const WRITES = 2
const KEYED = 'keyed'
const TOPIC_RESOURCE = 2
const SET = 0
const SAMPLE_MS = 200
/** How long to pause between measurements, so that one measurement does not affect the next. */
const SETTLE_MS = 500
const IDLE_MS = 4000
/**
 * The number of warm-up requests. After this many requests, V8 has optimized the request path in the broker and in the
 * producer.
 */
const WARM_UP_REQUESTS = 30_000
/** The bytes that a network of 1 Gbit/s carries in a second. */
const GIGABIT_BYTES = 125 * MB

/**
 * Measures how background work affects the broker's memory use and a steady producer's latency. Two kinds of work are
 * tried: serving old records to a consumer, and compaction. Also compares how well Odradek's and Apache Kafka's
 * compaction keep up with a busy producer.
 */
export async function background({ megabytes, perSecond, rounds }: Settings): Promise<object> {
  const measure = async (broker: StartedBroker, dir: string) => {
    await createTopic(broker.address, KEYED, 1)
    await createTopic(broker.address, 'latency', 1)
    const reader = startPart('reader', await fill(broker.address, megabytes))
    const load = startPart<Lap>('load', {
      address: broker.address,
      request: produceRequest('latency', 1, batchOf(1024, 900)).toString('base64'),
      requests: Number.MAX_SAFE_INTEGER,
      warmUpRequests: WARM_UP_REQUESTS,
      connections: 1,
      inFlight: 1,
      perSecond,
      check: { apiKey: 0, version: PRODUCE_VERSION },
    })
    const phases = new Phases(broker, load)
    const read = () => reader.ask(Number.MAX_VALUE)
    await sleep(IDLE_MS)
    await load.ask('lap')
    await read()
    await read()
    // Measure each phase several times. A phase's latency percentiles are computed over all rounds together.
    for (let round = 0; round < rounds; round++) {
      const isEvicted = evictFromPageCache(join(dir, `${KEYED}-0`))
      await phases.measure('idle', () => sleep(IDLE_MS))
      if (isEvicted) await phases.measure('readingDisk', read)
      await phases.measure('readingCache', read)
    }
    await phases.measure('readingGigabit', () => reader.ask(GIGABIT_BYTES))
    await phases.measure('compacting', async () => {
      await allowCompaction(broker.address)
      await untilCompacted(dir)
    })
    await Promise.all([load.stop(), reader.stop()])
    return { perSecond, megabytes, ...phases.summary() }
  }
  const latencies = await withBroker(measure, ['-c', 'log.cleaner.backoff.ms=100', '-c', 'log.segment.bytes=104857600'])
  const hasTools = ['java', 'mvn'].every((tool) => spawnSync(tool, ['--version']).status === 0)
  return { ...latencies, keepingUp: hasTools ? await keepingUp() : 'needs a JDK and Maven' }
}

type Lap = Pick<LoadResult, 'latenciesMs' | 'lateMs'>

/** Collects the producer's latencies, grouped by the kind of work that the broker does at the same time. */
class Phases {
  readonly #broker: StartedBroker
  readonly #load: Part<Lap>
  readonly #laps = new Map<string, (Lap & { seconds: number; maxMiB: number })[]>()

  constructor(broker: StartedBroker, load: Part<Lap>) {
    this.#broker = broker
    this.#load = load
  }

  async measure(name: string, work: () => Promise<unknown>): Promise<void> {
    await sleep(SETTLE_MS)
    await this.#load.ask('lap')
    const startedAt = performance.now()
    let maxMiB = 0
    const sampling = setInterval(() => {
      maxMiB = Math.max(maxMiB, residentMiB(this.#broker.pid) ?? 0)
    }, SAMPLE_MS)
    await work()
    const lap = { ...(await this.#load.ask('lap')), seconds: (performance.now() - startedAt) / 1000, maxMiB }
    clearInterval(sampling)
    this.#laps.set(name, [...(this.#laps.get(name) ?? []), lap])
  }

  summary(): object {
    const over = (laps: readonly Lap[]) =>
      percentilesOf({
        latenciesMs: laps.flatMap((lap) => lap.latenciesMs),
        lateMs: Math.max(...laps.map((lap) => lap.lateMs)),
      })
    const idle = over(this.#laps.get('idle')!)
    return Object.fromEntries(
      [...this.#laps].map(([name, laps]) => [
        name,
        {
          seconds: laps.map(({ seconds }) => round(seconds, 1)),
          ...rounded(over(laps)),
          p99MsByRound: laps.map((lap) => round(percentilesOf(lap).p99, 2)),
          maxMiB: round(Math.max(...laps.map(({ maxMiB }) => maxMiB)), 0),
          p99Ratio: round(over(laps).p99 / idle.p99, 2),
        },
      ]),
    )
  }
}

/**
 * Writes the segments of a log to the disk and evicts them from the page cache. Returns false if that fails, for
 * example because GNU dd is not installed.
 */
function evictFromPageCache(dir: string): boolean {
  const evict = (name: string) =>
    spawnSync('dd', [`of=${join(dir, name)}`, 'oflag=nocache', 'conv=notrunc,fdatasync', 'count=0'])
  return readdirSync(dir).every((name) => !name.endsWith('.log') || evict(name).status === 0)
}

/**
 * Fills a topic with batches of equal size. The second half of the records repeats the keys of the first half. Returns
 * the options that the benchmark's consumer (reader.ts) needs to read the topic.
 */
async function fill(address: string, megabytes: number): Promise<ReaderOptions> {
  const connection = await Connection.open(address)
  const records = Math.ceil((megabytes * MB) / (RECORD_BYTES * BATCH_RECORDS)) * BATCH_RECORDS
  let batchBytes = 0
  const keys = Math.floor(records / WRITES)
  const value = Buffer.alloc(RECORD_BYTES - 40, 'value ')
  for (let first = 0; first < records; first += BATCH_RECORDS) {
    const batch = buildBatch({
      records: Array.from({ length: BATCH_RECORDS }, (_, i) => {
        return { timestamp: Date.now(), key: Buffer.from(String((first + i) % keys).padStart(KEY_BYTES, '0')), value }
      }),
    })
    batchBytes = batch.length
    await new Promise<void>((resolve, reject) => {
      connection.listen(() => resolve(), reject)
      connection.write(produceRequest(KEYED, 1, batch))
    })
  }
  connection.close()
  return { address, topic: KEYED, endOffset: records, batchBytes, batchRecords: BATCH_RECORDS }
}

async function allowCompaction(address: string): Promise<void> {
  const connection = await Connection.open(address)
  const configs = [{ name: 'cleanup.policy', configOperation: SET, value: 'compact' }]
  await connection.call(API_KEY.INCREMENTAL_ALTER_CONFIGS, 0, {
    resources: [{ resourceType: TOPIC_RESOURCE, resourceName: KEYED, configs }],
    validateOnly: false,
  })
  connection.close()
}

async function untilCompacted(dir: string): Promise<void> {
  const checkpoint = join(dir, 'cleaner-offset-checkpoint')
  while (!existsSync(checkpoint) || !readFileSync(checkpoint, 'utf8').includes(`${KEYED} 0 `)) {
    await sleep(100)
  }
}
