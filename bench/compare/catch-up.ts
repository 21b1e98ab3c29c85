// Workloads in which a consumer reads a backlog, alone or while a producer writes to another topic.

import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { API_KEY } from '../../protocol/api/index.ts'
import { errorName } from '../../protocol/errors.ts'
import { Nodes } from '../../test/soak/nodes.ts'
import { Connection } from '../connection.ts'
import { percentilesOf } from '../latency.ts'
import { evictFromPageCache } from '../phases.ts'
import { touchPageCache } from '../throughput.ts'
import { batchOf, createTopic, PRODUCE_VERSION } from '../workload.ts'
import { rated } from './contender.ts'
import { kcat } from './tool-workloads.ts'
import { RECORD_BYTES } from './values.ts'
import { fill, filledRecords, type Run, untilServed, type Workload } from './workload.ts'

const PARTITIONS = 6
const PAUSE_MS = 3
const BATCH_BYTES = { '16 kB': 16 * 1024, '550 kB': 550_000, '1 MB': 1_000_000 }

type Reader = (run: Run, records: number) => Promise<{ seconds: number }>

const READERS: Readonly<Record<string, Reader>> = {
  kcat: (run, records) => kcat(run, ['-C', '-t', run.topic, '-c', String(records)]),
  Java: ({ java, contender, topic }, records) => java.run('consume', contender.bootstrap.join(), topic, 1, records),
}

const alone = (read: Reader, batchBytes: number): Workload => ({
  partitions: PARTITIONS,
  share: 1,
  prepare: (run) => fill(run, PARTITIONS, batchBytes),
  measure(run) {
    const records = filledRecords(run, PARTITIONS, batchBytes)
    return rated(run.contender, records * RECORD_BYTES, () => read(run, records))
  },
})

const liveTopic = ({ topic }: Run): string => `${topic}-live`

/** The producer sends a small record, waits for the answer, and pauses. */
const besideProducer = (workload: Workload): Workload => ({
  ...workload,
  async prepare(run) {
    await createTopic(run.contender.bootstrap[0]!, liveTopic(run), 1)
    await untilServed(run.contender, liveTopic(run), 1)
    await workload.prepare?.(run)
  },
  async measure(run) {
    const connection = await Connection.open(run.contender.bootstrap[0]!)
    const topicData = [{ name: liveTopic(run), partitionData: [{ index: 0, records: batchOf(100) }] }]
    const latenciesMs: number[] = []
    let isReading = true
    const produce = async () => {
      for (; isReading; await sleep(PAUSE_MS)) {
        const startMs = performance.now()
        const answer = await connection.call(API_KEY.PRODUCE, PRODUCE_VERSION, {
          acks: -1,
          timeoutMs: 30_000,
          topicData,
        })
        latenciesMs.push(performance.now() - startMs)
        const { errorCode } = answer.responses[0]!.partitionResponses[0]!
        if (errorCode !== 0) throw new Error(`the producer got ${errorName(errorCode)}`)
      }
    }
    const reading = workload.measure(run).finally(() => {
      isReading = false
    })
    const [figures] = await Promise.all([reading, produce().finally(() => connection.close())])
    return { ...figures, 'p99 ms of the producer': percentilesOf({ latenciesMs, lateMs: 0 }).p99 }
  },
})

const withColdCache = (workload: Workload): Workload => ({
  ...workload,
  measure(run) {
    for (let partition = 0; partition < PARTITIONS; partition++) {
      const dir = join(run.contender.dir!, 'node-1', `${run.topic}-${partition}`)
      if (!evictFromPageCache(dir)) throw new Error('a cold cache needs GNU dd')
    }
    touchPageCache(1.2 * run.bytes)
    return workload.measure(run)
  },
})

/** The page cache has the log, but the broker has not seen its bytes. */
const afterRestart = (workload: Workload): Workload => ({
  ...workload,
  async measure(run) {
    const { contender, topic } = run
    if (!(contender instanceof Nodes)) throw new Error('a restart needs a broker that the benchmark has started')
    await contender.node(1).stop()
    await contender.node(1).start()
    await untilServed(contender, topic, PARTITIONS)
    return workload.measure(run)
  },
})

export const CATCHING_UP: Readonly<Record<string, Workload>> = Object.fromEntries(
  Object.entries(READERS).flatMap(([client, read]) => [
    ...Object.entries(BATCH_BYTES).map(([size, bytes]) => [
      `Catch-up beside a producer, ${client}, batches of ${size}`,
      besideProducer(alone(read, bytes)),
    ]),
    [
      `Catch-up beside a producer, ${client}, cold cache`,
      withColdCache(besideProducer(alone(read, BATCH_BYTES['1 MB']))),
    ],
    [`Catch-up alone, ${client}, batches of 550 kB`, alone(read, BATCH_BYTES['550 kB'])],
  ]),
)

/** These must be the last rows of their brokers, which lose their compiled code and their memory. */
export const AFTER_A_RESTART: Readonly<Record<string, Workload>> = Object.fromEntries(
  Object.entries(READERS).map(([client, read]) => [
    `Catch-up after a restart, ${client}, batches of 16 kB`,
    afterRestart(alone(read, BATCH_BYTES['16 kB'])),
  ]),
)
