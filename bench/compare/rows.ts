// Lists the measurements that compare Odradek with other brokers.

import { Connection } from '../connection.ts'
import { BATCH_BYTES, fillForFetch, PARTITIONS, type Row as Rates, runFetch, runProduce } from '../throughput.ts'
import { batchOf, produceRequest } from '../workload.ts'
import { AFTER_A_RESTART, CATCHING_UP } from './catch-up.ts'
import { FIRST_REQUESTS_ROW, SMALL_TEST_ROWS } from './cold-starts.ts'
import { type Contender, type Figures, memoryOf } from './contender.ts'
import { inNewJvm, javaConsume, javaEndToEnd, javaLatency, javaProduce, javaShare } from './java-workloads.ts'
import { kafkajsOneBusyPartition } from './kafkajs-consumer.ts'
import { MANY_CLIENTS } from './many/many.ts'
import { newReplica } from './new-replica.ts'
import { rebalanceMs } from './rebalance.ts'
import { restartRow } from './restart.ts'
import { settling } from './settling.ts'
import type { PairName, Row } from './testbed.ts'
import { TIERED_ROWS } from './tiered.ts'
import { overTls } from './tls.ts'
import { consumerPerfTest, kafkajsSends, kcatConsume, kcatProduce, producerPerfTest } from './tool-workloads.ts'
import { USUAL_SIZE_ROWS } from './usual-size.ts'
import { measureWith, type Workload } from './workload.ts'

const besideIdleConnections = (count: number, workload: Workload): Workload => ({
  ...workload,
  async measure(run) {
    const connections = await Connection.openMany(run.contender.bootstrap[0]!, count)
    const figures = await workload.measure(run)
    for (const connection of connections) connection.close()
    return figures
  },
})

const targetOf = ({ bootstrap, all }: Contender) => ({ address: bootstrap[0]!, pid: all[0]!.pid })

const figuresOf = ({ mbPerSecond, cpuSecondsPerGb }: Rates): Figures => ({
  'MB/s': mbPerSecond,
  'CPU s/GB': cpuSecondsPerGb ?? Number.NaN,
})

const largeProduce: Workload = {
  partitions: PARTITIONS,
  share: 1,
  async measure({ contender, settings, topic }) {
    const request = produceRequest(topic, PARTITIONS, batchOf(BATCH_BYTES))
    return figuresOf(await runProduce(targetOf(contender), settings, request))
  },
}

const tailFetch: Workload = {
  partitions: PARTITIONS,
  share: 0.3,
  async measure({ contender, settings, topic }) {
    const { tailRequest, answerBytes } = await fillForFetch(targetOf(contender), topic)
    return figuresOf(await runFetch(targetOf(contender), settings, tailRequest, answerBytes))
  },
}

type Workloads = Readonly<Record<string, Workload>>

const PRODUCING: Workloads = {
  'Java producer, defaults': javaProduce({ share: 0.25 }),
  'Java producer, acks=1': javaProduce({ config: ['acks=1'] }),
  'Java producer, 100-byte records': javaProduce({ recordBytes: 100, share: 0.1 }),
  'Java producer, lz4': javaProduce({ config: ['compression.type=lz4'] }),
  'Java producer, lz4, random bytes': javaProduce({
    share: 0.15,
    data: 'random bytes',
    config: ['compression.type=lz4'],
  }),
  'Java producer, snappy': javaProduce({ config: ['compression.type=snappy'] }),
  'Java producer, zstd': javaProduce({ config: ['compression.type=zstd'] }),
  'Java producer, gzip': javaProduce({ share: 0.05, config: ['compression.type=gzip'] }),
  'Java producer, 100 partitions': javaProduce({ partitions: 100 }),
  'Java producer, 1,000 partitions': javaProduce({ partitions: 1000 }),
  'Java producer beside 1,000 idle connections': besideIdleConnections(1000, javaProduce()),
  '50 Java producers, one record a request': javaProduce({
    producers: 50,
    share: 0.03,
    config: ['batch.size=0', 'linger.ms=0'],
  }),
  'Produce, 1 MiB requests': largeProduce,
  'kcat -P': kcatProduce(),
  'kcat -P -z lz4': kcatProduce('-z', 'lz4'),
  'kafka-producer-perf-test, acks=1': producerPerfTest('1', 0.3),
  'kafkajs, one record a send': kafkajsSends,
}

const READING_OLD_RECORDS: Workloads = {
  'Java consumer, old records': javaConsume(1, 1),
  '10 Java consumers, old records': javaConsume(10, 0.15),
  'kcat -C': kcatConsume(({ topic }) => ['-C', '-t', topic]),
  'kcat -G': kcatConsume(({ topic, group }) => ['-X', 'auto.offset.reset=earliest', '-G', group, topic]),
  'kafka-consumer-perf-test': consumerPerfTest,
}

const REPLICATION: Workloads = {
  '3 nodes, Java producer, defaults': { ...javaProduce({ share: 0.4 }), warmUp: 'level' },
  '3 nodes, kafka-producer-perf-test, acks=all': producerPerfTest('all', 0.25),
  '3 nodes, a new replica catches up': newReplica,
}

/** It runs after the other rows on three nodes, so its client is warm. */
const FIRST_SECONDS: Workloads = {
  '3 nodes, Java producer, the first seconds': { ...javaProduce({ share: 0.2 }), warmUp: 'none' },
}

const LATENCY: Workloads = {
  '3 nodes, 1,000 records a second': javaLatency(),
  '3 nodes, 1,000 records a second, linger.ms=0': javaLatency('linger.ms=0'),
  '3 nodes, 1,000 records a second, client just started': inNewJvm(javaLatency()),
}

const END_TO_END: Workloads = {
  '3 nodes, end to end, 100 partitions': javaEndToEnd(100),
  '3 nodes, end to end, 1,000 partitions': javaEndToEnd(1000),
}

const OTHER_WORK: Workloads = {
  'kafkajs consumer, one of 300 partitions busy': kafkajsOneBusyPartition,
  'TLS, Java producer': overTls(javaProduce({ share: 0.15 })),
  'TLS, Java consumer, old records': overTls(javaConsume(1, 0.5)),
  'Fetch at the tail, 1 MiB answers': tailFetch,
  '10 Java share consumers, one partition': javaShare(10, 0.15),
  'Rebalance of 100 members': {
    partitions: 1,
    share: 0,
    prepare: async () => {},
    measure: async ({ contender, group }) => ({ ms: await rebalanceMs(contender.bootstrap[0]!, group, 100) }),
  },
  '1,000 members of KIP-848 settle': {
    partitions: 1000,
    share: 0,
    prepare: async () => {},
    measure: ({ contender, topic, group }) => settling(contender, topic, group, 1000),
  },
}

const BESIDE_KFAKE: Workloads = {
  'Beside kfake: produce, 1 MiB requests': largeProduce,
  'Beside kfake: fetch, 1 MiB answers': tailFetch,
}

const rowsOn = (pair: PairName, workloads: Workloads): Row[] =>
  Object.entries(workloads).map(([name, workload]) => ({
    name,
    pair,
    measure: async (testbed) => measureWith(workload, await testbed.contenders(pair), testbed.clients),
  }))

const memoryRow = (name: string, pair: PairName): Row => ({
  name,
  pair,
  measure: async (testbed) => [(await testbed.contenders(pair)).map(memoryOf)],
})

/**
 * All benchmarks, one for each row of the comparison, in the order in which they run. The most important ones come
 * first, in case a run is cut short.
 */
export const ROWS: readonly Row[] = [
  ...SMALL_TEST_ROWS,
  ...rowsOn('one node', PRODUCING),
  ...rowsOn('one node', READING_OLD_RECORDS),
  ...rowsOn('one node', CATCHING_UP),
  memoryRow('Memory after load', 'one node'),
  ...rowsOn('three nodes', REPLICATION),
  ...rowsOn('three nodes', LATENCY),
  memoryRow('3 nodes, memory after load', 'three nodes'),
  ...rowsOn('three new nodes', FIRST_SECONDS),
  ...rowsOn('one node', OTHER_WORK),
  ...rowsOn('one node', AFTER_A_RESTART),
  ...rowsOn('kfake', BESIDE_KFAKE),
  ...rowsOn('replicated offsets', END_TO_END),
  ...rowsOn('many clients', MANY_CLIENTS),
  ...USUAL_SIZE_ROWS,
  ...TIERED_ROWS,
  FIRST_REQUESTS_ROW,
  restartRow('Start without topics', 0),
  restartRow('Start with 1,000 partitions', 1000, 3),
  restartRow('Start with 10,000 partitions', 10_000, 1),
]
