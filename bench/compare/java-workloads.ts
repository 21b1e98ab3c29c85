// Benchmark workloads that use Apache Kafka's Java clients. The Java side is in Load.java.
import { API_KEY } from '../../protocol/api/index.ts'
import { RESOURCE } from '../../src/metadata/image.ts'
import { Connection } from '../connection.ts'
import { rated } from './contender.ts'
import { JavaLoad } from './java-load.ts'
import { type Data, RECORD_BYTES } from './values.ts'
import { fill, filledRecords, type Workload } from './workload.ts'

interface JavaProducer {
  readonly partitions?: number
  readonly producers?: number
  readonly recordBytes?: number
  readonly data?: Data
  readonly share?: number
  readonly config?: readonly string[]
}

/** Returns a workload of Java producers. By default a single producer writes JSON with the default configuration. */
export function javaProduce(producer: JavaProducer = {}): Workload {
  const {
    partitions = 1,
    producers = 1,
    recordBytes = RECORD_BYTES,
    data = 'JSON',
    share = 0.2,
    config = [],
  } = producer
  return {
    partitions,
    share,
    measure({ contender, java, files, topic, bytes, javaConfig }) {
      const records = Math.ceil(bytes / recordBytes / producers) * producers
      const values = `values=${files.packed(data, recordBytes)}`
      const words = [topic, partitions, producers, records, recordBytes, 0, values, ...config, ...javaConfig]
      return rated(contender, records * recordBytes, () => java.run('produce', contender.bootstrap.join(), ...words))
    },
  }
}

/** Returns a workload of Java consumers that each read a topic from its beginning, each in a group of its own. */
export const javaConsume = (consumers: number, share: number): Workload => ({
  partitions: 1,
  share,
  prepare: (run) => fill(run, 1),
  async measure(run) {
    const { contender, java, topic, javaConfig } = run
    const records = filledRecords(run, 1)
    return rated(contender, records * RECORD_BYTES * consumers, () =>
      java.run('consume', contender.bootstrap.join(), topic, consumers, records, ...javaConfig),
    )
  },
})

/**
 * A warm-up workload that writes and reads records with tens of thousands of small requests. A JVM compiles a method
 * only after thousands of calls, so small requests warm up the Produce and Fetch code much sooner than large ones.
 */
export const manySmallRequests: Workload = {
  partitions: 1,
  share: 0.02,
  measure(run) {
    const { contender, java, topic, bytes } = run
    const records = Math.ceil(bytes / RECORD_BYTES)
    return rated(contender, bytes, async () => {
      const startMs = performance.now()
      await javaProduce({ config: [`batch.size=${2.5 * RECORD_BYTES}`] }).measure(run)
      await java.run('consume', contender.bootstrap.join(), topic, 1, records, 'max.partition.fetch.bytes=1')
      return { seconds: (performance.now() - startMs) / 1000 }
    })
  },
}

/**
 * Warms up the sendfile path of both brokers with thousands of small Fetch requests. Each fetch is just above the size
 * at which Odradek starts to use sendfile.
 */
export const manyOldFetches: Workload = {
  ...javaConsume(1, 0.25),
  measure: (run) => javaConsume(10, 0.25).measure({ ...run, javaConfig: ['max.partition.fetch.bytes=140000'] }),
}

/** Returns a workload of Java share consumers that together read and accept all records of a topic. */
export const javaShare = (consumers: number, share: number): Workload => ({
  partitions: 1,
  share,
  async measure(run) {
    const { contender, java, topic } = run
    await startFromEarliest(contender.bootstrap[0]!, topic)
    const records = await fill(run, 1)
    const work = () => java.run('share', contender.bootstrap.join(), topic, consumers, records)
    return rated(contender, records * RECORD_BYTES, work)
  },
})

export async function startFromEarliest(address: string, groupId: string): Promise<void> {
  const connection = await Connection.open(address)
  const configs = [{ name: 'share.auto.offset.reset', value: 'earliest' }]
  const resources = [{ resourceType: RESOURCE.GROUP, resourceName: groupId, configs }]
  await connection.call(API_KEY.ALTER_CONFIGS, 2, { resources, validateOnly: false })
  connection.close()
}

/**
 * Returns a workload that measures the latency of one Java producer at a steady send rate. `config` holds producer
 * settings. The latency includes a wait of up to linger.ms, which is 5 ms by default.
 */
export const javaLatency = (...config: string[]): Workload => ({
  partitions: 1,
  share: 0.01,
  // Defining `prepare`, even as a no-op, makes the benchmark reuse one topic for all rounds. This workload writes too
  // little to need a fresh topic each time.
  prepare: async () => {},
  async measure({ contender, java, files, settings, topic }) {
    const perSecond = 1000
    const values = `values=${files.packed('JSON', RECORD_BYTES)}`
    const words = [1, 1, Math.ceil(perSecond * settings.seconds), RECORD_BYTES, perSecond, values, ...config]
    const { p50, p99 } = await java.run('produce', contender.bootstrap.join(), topic, ...words)
    return { 'p50 ms': p50, 'p99 ms': p99 }
  },
})

/**
 * The shape of the OpenMessaging benchmark: four producers, and a group of four consumers that commit after each poll.
 * The latency is from the send to the consumer. The rate leaves room on two cores.
 */
export const javaEndToEnd = (partitions: number): Workload => ({
  partitions,
  share: 0.01,
  prepare: async () => {},
  async measure({ contender, java, settings, topic }) {
    const [clients, perSecond] = [4, 200]
    const words = [partitions, clients, Math.ceil(perSecond * settings.seconds), RECORD_BYTES, perSecond]
    const { p50, p99 } = await java.run('relay', contender.bootstrap.join(), topic, ...words)
    return { 'p50 ms': p50, 'p99 ms': p99 }
  },
})

/** Returns a workload whose clients run in a JVM that has just started, as with kafka-producer-perf-test. */
export const inNewJvm = (workload: Workload): Workload => ({
  ...workload,
  async measure(run) {
    const java = new JavaLoad()
    try {
      return await workload.measure({ ...run, java })
    } finally {
      await java.end()
    }
  },
})
