import { API_KEY } from '../../protocol/api/index.ts'
import { RESOURCE } from '../../src/metadata/image.ts'
import { makeCertificate } from '../../src/security/tls/local-ca.ts'
import { runLoad } from '../child.ts'
import { Connection } from '../connection.ts'
import type { LoadOptions } from '../load.ts'
import type { Settings } from '../main.ts'
import { BATCH_BYTES, fillForFetch, PARTITIONS, type Row, runFetch, runProduce, touchPageCache } from '../throughput.ts'
import { batchOf, createTopic, deleteTopic, PRODUCE_VERSION, produceRequest } from '../workload.ts'
import { type Contender, type Figures, rated, settle } from './contender.ts'
import { JavaLoad } from './java-load.ts'
import { rebalanceMs } from './rebalance.ts'
import { settling } from './settling.ts'

const RECORD_BYTES = 1000
/** Default of batch.size. */
const JAVA_BATCH_BYTES = 16 * 1024
const LATENCY_SECONDS = 10

/** Of all brokers. The files of a deleted topic go at once, and not during a later measurement. */
export const CONFIG = {
  'group.initial.rebalance.delay.ms': '0',
  'group.share.heartbeat.interval.ms': '500',
  'group.share.min.heartbeat.interval.ms': '500',
  'group.share.assignment.interval.ms': '0',
  'log.segment.delete.delay.ms': '100',
  'log.initial.task.delay.ms': '0',
}

const ca = makeCertificate({ name: 'bench', isCa: true })
const { key, cert } = makeCertificate({ name: 'broker', hosts: ['127.0.0.1'] }, ca)
const inOneLine = (pem: string) => pem.replaceAll('\n', ' ')

export const TLS_CONFIG = {
  'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SSL:SSL',
  'ssl.keystore.type': 'PEM',
  'ssl.keystore.key': inOneLine(key),
  'ssl.keystore.certificate.chain': inOneLine(cert),
}

/** Returns the settings that move a Java client to the listener with TLS, if there is one. */
const securityAt = ({ tlsBootstrap }: Contender): string[] =>
  tlsBootstrap === undefined
    ? []
    : [
        `bootstrap.servers=${tlsBootstrap}`,
        'security.protocol=SSL',
        'ssl.truststore.type=PEM',
        `ssl.truststore.certificates=${inOneLine(ca.cert)}`,
      ]

interface Run {
  readonly contender: Contender
  readonly java: JavaLoad
  readonly settings: Settings
  /** A new topic with a replica on each node. */
  readonly topic: string
}

export interface Workload {
  readonly partitions: number
  measure(run: Run): Promise<Figures>
}

let topics = 0

/** Runs a workload on a topic of its own. That is deleted afterwards, so that its pages need not be written to disk. */
export async function runWorkload(workload: Workload, run: Omit<Run, 'topic'>): Promise<Figures> {
  const { contender } = run
  const topic = `load-${topics++}`
  await createTopic(contender.bootstrap[0]!, topic, workload.partitions, contender.all.length)
  await settle(contender)
  touchPageCache(run.settings.megabytes * 1.5e6)
  const figures = await workload.measure({ ...run, topic })
  await deleteTopic(contender.bootstrap[0]!, topic)
  await settle(contender)
  return figures
}

interface JavaProducer {
  readonly partitions?: number
  readonly producers?: number
  readonly recordBytes?: number
  /** Part of the megabytes of a round that are written. */
  readonly share?: number
  readonly config?: readonly string[]
}

/** Returns a workload of Java producers, by default one with the default configuration. */
function javaProduce(producer: JavaProducer = {}): Workload {
  const { partitions = 1, producers = 1, recordBytes = RECORD_BYTES, share = 1, config = [] } = producer
  return {
    partitions,
    measure({ contender, java, settings, topic }) {
      const records = Math.ceil((settings.megabytes * 1e6 * share) / recordBytes / producers) * producers
      const words = [contender.bootstrap.join(), topic, partitions, producers, records, recordBytes, 0, ...config]
      return rated(contender, records * recordBytes, () => java.run('produce', ...words, ...securityAt(contender)))
    },
  }
}

/** Writes at least this many records to a topic with one partition, in batches as a Java producer makes them. */
async function fill(contender: Contender, topic: string, records: number): Promise<void> {
  await runLoad({
    address: contender.bootstrap[0]!,
    request: produceRequest(topic, 1, batchOf(JAVA_BATCH_BYTES, RECORD_BYTES)).toString('base64'),
    requests: Math.ceil(records / Math.floor(JAVA_BATCH_BYTES / RECORD_BYTES)),
    warmUpRequests: 1,
    connections: 1,
    inFlight: 32,
    check: { apiKey: 0, version: PRODUCE_VERSION },
  } satisfies LoadOptions)
  await settle(contender)
}

/** Returns a workload of Java consumers that each read a topic from its beginning. */
const javaConsume = (consumers: number, share: number): Workload => ({
  partitions: 1,
  async measure({ contender, java, settings, topic }) {
    const records = Math.ceil((settings.megabytes * 1e6 * share) / RECORD_BYTES)
    await fill(contender, topic, records)
    return rated(contender, records * RECORD_BYTES * consumers, () =>
      java.run('consume', contender.bootstrap.join(), topic, 1, consumers, records, ...securityAt(contender)),
    )
  },
})

/** Returns a workload of Java share consumers that together read and accept all records of a topic. */
const javaShare = (consumers: number, share: number): Workload => ({
  partitions: 1,
  async measure({ contender, java, settings, topic }) {
    const records = Math.ceil((settings.megabytes * 1e6 * share) / RECORD_BYTES)
    await startFromEarliest(contender.bootstrap[0]!, topic)
    await fill(contender, topic, records)
    const work = () => java.run('share', contender.bootstrap.join(), topic, consumers, records)
    return rated(contender, records * RECORD_BYTES, work)
  },
})

async function startFromEarliest(address: string, groupId: string): Promise<void> {
  const connection = await Connection.open(address)
  const configs = [{ name: 'share.auto.offset.reset', value: 'earliest' }]
  const resources = [{ resourceType: RESOURCE.GROUP, resourceName: groupId, configs }]
  await connection.call(API_KEY.ALTER_CONFIGS, 2, { resources, validateOnly: false })
  connection.close()
}

/** Returns a workload of one Java producer at a steady rate. By default a record waits for up to 5 ms in the client. */
const javaLatency = (...config: string[]): Workload => ({
  partitions: 1,
  async measure({ contender, java, topic }) {
    const perSecond = 1000
    const words = [1, 1, perSecond * LATENCY_SECONDS, RECORD_BYTES, perSecond, ...config]
    const { p50, p99 } = await java.run('produce', contender.bootstrap.join(), topic, ...words)
    return { 'p50 ms': p50, 'p99 ms': p99 }
  },
})

/** Returns a workload whose clients run in a JVM that has just started, as with kafka-producer-perf-test. */
const inNewJvm = (workload: Workload): Workload => ({
  partitions: workload.partitions,
  async measure(run) {
    const java = new JavaLoad()
    try {
      return await workload.measure({ ...run, java })
    } finally {
      await java.end()
    }
  },
})

const besideIdleConnections = (count: number, workload: Workload): Workload => ({
  partitions: workload.partitions,
  async measure(run) {
    const connections = await Connection.openMany(run.contender.bootstrap[0]!, count)
    const figures = await workload.measure(run)
    for (const connection of connections) connection.close()
    return figures
  },
})

const targetOf = ({ bootstrap, all }: Contender) => ({ address: bootstrap[0]!, pid: all[0]!.pid })

const figuresOf = ({ mbPerSecond, cpuSecondsPerGb }: Row): Figures => ({
  'MB/s': mbPerSecond,
  'CPU s/GB': cpuSecondsPerGb ?? Number.NaN,
})

const largeProduce: Workload = {
  partitions: PARTITIONS,
  async measure({ contender, settings, topic }) {
    const request = produceRequest(topic, PARTITIONS, batchOf(BATCH_BYTES))
    return figuresOf(await runProduce(targetOf(contender), settings, request))
  },
}

const tailFetch: Workload = {
  partitions: PARTITIONS,
  async measure({ contender, settings, topic }) {
    const { tailRequest, answerBytes } = await fillForFetch(targetOf(contender), topic)
    return figuresOf(await runFetch(targetOf(contender), settings, tailRequest, answerBytes))
  },
}

export type Workloads = Readonly<Record<string, Workload>>

export const ONE_NODE: Workloads = {
  'Produce, 1 MiB requests': largeProduce,
  'Fetch at the tail, 1 MiB answers': tailFetch,
  'Java producer, defaults': javaProduce(),
  'Java producer, acks=1': javaProduce({ config: ['acks=1'] }),
  'Java producer, 100-byte records': javaProduce({ recordBytes: 100, share: 0.3 }),
  'Java producer, lz4': javaProduce({ share: 0.3, config: ['compression.type=lz4'] }),
  'Java producer, snappy': javaProduce({ share: 0.3, config: ['compression.type=snappy'] }),
  'Java producer, zstd': javaProduce({ share: 0.3, config: ['compression.type=zstd'] }),
  'Java producer, 100 partitions': javaProduce({ partitions: 100, share: 0.5 }),
  'Java producer, 1,000 partitions': javaProduce({ partitions: 1000, share: 0.3 }),
  'Java producer beside 1,000 idle connections': besideIdleConnections(1000, javaProduce({ share: 0.5 })),
  '50 Java producers, one record a request': javaProduce({
    producers: 50,
    share: 0.05,
    config: ['batch.size=0', 'linger.ms=0'],
  }),
  'Java consumer, old records': javaConsume(1, 1),
  '10 Java consumers, old records': javaConsume(10, 0.2),
  '10 Java share consumers, one partition': javaShare(10, 0.2),
  'Rebalance of 100 members': {
    partitions: 1,
    measure: async ({ contender, topic }) => ({ ms: await rebalanceMs(contender.bootstrap[0]!, topic, 100) }),
  },
  '1,000 members of KIP-848 settle': {
    partitions: 1000,
    measure: ({ contender, topic }) => settling(contender, topic, 1000),
  },
}

export const WITH_TLS: Workloads = {
  'TLS, Java producer': javaProduce({ share: 0.5 }),
  'TLS, Java consumer, old records': javaConsume(1, 0.5),
}

export const THREE_NODES: Workloads = {
  '3 nodes, Java producer, defaults': javaProduce({ share: 0.5 }),
  '3 nodes, 1,000 records a second': javaLatency(),
  '3 nodes, 1,000 records a second, linger.ms=0': javaLatency('linger.ms=0'),
  '3 nodes, 1,000 records a second, client just started': inNewJvm(javaLatency()),
}

export const BESIDE_KFAKE: Workloads = {
  'Beside kfake: produce, 1 MiB requests': largeProduce,
  'Beside kfake: fetch, 1 MiB answers': tailFetch,
}
