// Measures what a developer waits for, with each client at its defaults, once on Odradek and once on Apache Kafka.
import { execFile, execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { PROFILE_KEY } from '../../src/node/config/profiles.ts'
import { ROOT } from '../../test/node/broker-process.ts'
import { withBoth } from '../both-brokers.ts'
import { type OnRow, summarize } from '../compare/summary.ts'
import type { Settings } from '../main.ts'
import { installNest, secondsAfterSave } from './nest.ts'
import type { Client } from './readers.ts'
import { type Stage, withStage } from './stage.ts'

const ADDED_PARTITION_LIMIT_MS = 60_000
const BETWEEN_SAVES_MS = 4000

type Measure = (stage: Stage) => Promise<number>

/** The time includes the start of the new process. */
const restarted =
  (client: Client, saves = 1): Measure =>
  async (stage) => {
    let reader = stage.start(client)
    await stage.untilRead(reader)
    for (let save = 1; save <= saves; save++) {
      await reader.kill()
      reader = stage.start(client)
      if (save < saves) await sleep(BETWEEN_SAVES_MS)
    }
    return stage.untilRead(reader)
  }

const secondMember =
  (client: Client): Measure =>
  async (stage) => {
    await stage.untilRead(stage.start(client))
    return stage.untilRead(stage.start(client))
  }

async function timed(work: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now()
  await work()
  return (performance.now() - startMs) / 1000
}

const kafkajsTest: Measure = async (stage) => {
  await stage.write('order')
  const consumer = stage.kafka.consumer({ groupId: stage.name })
  return timed(async () => {
    await consumer.subscribe({ topic: stage.name, fromBeginning: true })
    await new Promise((resolve, reject) => consumer.run({ eachMessage: async (one) => resolve(one) }).catch(reject))
    await sleep(200)
    await consumer.disconnect()
  })
}

const kcatToEnd: Measure = async (stage) => {
  await stage.write('order')
  return timed(() => promisify(execFile)('kcat', ['-b', stage.bootstrap, '-C', '-e', '-t', stage.name]))
}

const addedPartition: Measure = async (stage) => {
  const reader = stage.start('confluent-kafka')
  await stage.untilRead(reader)
  await stage.addPartition()
  return stage.secondsUntilRead(reader, ADDED_PARTITION_LIMIT_MS)
}

const ROWS: readonly [name: string, measure: Measure, partitions?: number][] = [
  ['a kafkajs test reads and disconnects', kafkajsTest],
  ['kcat -C -e', kcatToEnd],
  ['restart: kafkajs', restarted('kafkajs')],
  ['restart: kcat -G', restarted('kcat')],
  ['restart: librdkafka, KIP-848', restarted('KIP-848')],
  ['restart: Java consumer', restarted('Java')],
  ['restart: Kafka Streams', restarted('Streams')],
  ['restart: Kafka Streams, KIP-1071', restarted('KIP-1071')],
  ['restart: share consumer', restarted('share')],
  ['restart: NestJS under its watcher', secondsAfterSave],
  ['restart: kafkajs, the last of four', restarted('kafkajs', 4)],
  ['second member: KIP-848', secondMember('KIP-848'), 2],
  ['second member: kafkajs', secondMember('kafkajs'), 2],
  ['librdkafka reads an added partition', addedPartition],
]

const shown = (seconds: number): string =>
  (seconds === Infinity ? `over ${ADDED_PARTITION_LIMIT_MS / 1000}` : seconds.toFixed(2)).padStart(12)

export function waits({ workloads }: Settings): Promise<object> {
  const names = ROWS.map(([name]) => name)
  return measureWaits(names.filter((name) => workloads.length === 0 || workloads.some((part) => name.includes(part))))
}

export async function measureWaits(names: readonly string[], onRow?: OnRow): Promise<object> {
  const rows = ROWS.filter(([name]) => names.includes(name))
  execFileSync(join(ROOT, 'compat/features/waits/install.sh'), { stdio: ['ignore', 2, 2] })
  if (rows.some(([, measure]) => measure === secondsAfterSave)) installNest()
  const result: Record<string, string[]> = { seconds: ['     Odradek', 'Apache Kafka'] }
  await withBoth({ count: 1, config: { [PROFILE_KEY]: 'development' } }, async (brokers) => {
    const addresses = brokers.map(({ bootstrap }) => bootstrap[0]!)
    // The first group of a broker also waits for the topic of the offsets to be created.
    await Promise.all(addresses.map((address) => withStage(address, 1, kafkajsTest)))
    for (const [name, measure, partitions = 1] of rows) {
      const figures: { s: number }[] = []
      for (const address of addresses) figures.push({ s: await withStage(address, partitions, measure) })
      onRow?.(name, summarize([figures]))
      const seconds = figures.map(({ s }) => shown(s))
      process.stderr.write(`${name}: ${seconds.join('')}\n`)
      result[name] = seconds
    }
  })
  return result
}
