import { Kafka, logLevel } from 'kafkajs'
import { readRecords } from '../../../protocol/records/record.ts'
import { Program } from '../../node/broker-process.ts'
import { expect } from '../content.ts'
import type { SoakNode } from '../nodes.ts'
import { until } from '../waiting.ts'
import { type DamagedCluster, WITHIN_MS } from './damaged-cluster.ts'
import { batchesIn, filesOf } from './files.ts'

/** The values of a partition by offset. */
export type Values = Map<number, string>

const STRICT_KCAT = ['check.crcs=true', 'fetch.wait.max.ms=20', 'auto.offset.reset=error']

const endOf = (values: Values): number => Math.max(-1, ...values.keys()) + 1

/** Describes the acknowledged records that are missing or changed in `read`, or returns undefined if there are none. */
export function lacking(acknowledged: Values, read: Values): string | undefined {
  const wrong = [...acknowledged].filter(([offset, value]) => read.get(offset) !== value).map(([offset]) => offset)
  return wrong.length === 0
    ? undefined
    : `${wrong.length} records from ${wrong[0]} to ${wrong.at(-1)} are missing or changed`
}

/** Runs kcat once, up to the end of the partition or its first error. */
export async function readWithKcat(
  { nodes }: DamagedCluster,
  topic: string,
  from = 0,
  withinMs: number = WITHIN_MS,
  properties: readonly string[] = STRICT_KCAT,
) {
  const settings = properties.flatMap((one) => ['-X', one])
  const args = [
    '-C',
    '-e',
    '-u',
    '-b',
    nodes.bootstrap.join(','),
    '-t',
    topic,
    '-p',
    '0',
    '-o',
    `${from}`,
    '-f',
    '%o %s\\n',
  ]
  const kcat = new Program({ command: ['kcat'], args: [...args, ...settings] })
  const limit = setTimeout(() => kcat.signal('SIGKILL'), withinMs)
  const { code } = await kcat.exited.finally(() => clearTimeout(limit))
  const values: Values = new Map(
    Array.from(kcat.stdout.matchAll(/^(\d+) (.*)\n/gm), ([, offset, value]) => [Number(offset), value!]),
  )
  return { values, error: code === 0 ? undefined : kcat.stderr || 'kcat did not finish' }
}

/** Reads a damaged topic as an application does that restarts after each error, and checks that it misses nothing. */
export async function readAcrossDamage(cluster: DamagedCluster, topic: string, from = 0): Promise<void> {
  if (cluster.isApacheKafka) return void (await readWithKcat(cluster, topic, from))
  const wanted = new Map([...cluster.acknowledged.get(topic)!].filter(([offset]) => offset >= from))
  const read: Values = new Map()
  const resume = async () => {
    const { values, error } = await readWithKcat(cluster, topic, Math.max(from, endOf(read)))
    for (const [offset, value] of values) read.set(offset, value)
    return error ?? 'the partition ends early'
  }
  await cluster.checks.run(`kcat is not led past the damage, from offset ${from}`, async () => {
    await until(WITHIN_MS, `kcat did not reach the end of ${topic}`, resume, () => endOf(read) >= endOf(wanted))
    const problem = lacking(wanted, read)
    expect(problem === undefined, () => problem!)
  })
}

/** Reads all topics in a consumer group, each up to its last acknowledged offset. */
export async function readWithKafkaJs({ nodes, acknowledged }: DamagedCluster): Promise<Map<string, Values>> {
  const topics = [...acknowledged.keys()]
  const read = new Map(topics.map((topic): [string, Values] => [topic, new Map()]))
  const kafka = new Kafka({ brokers: nodes.bootstrap, logLevel: logLevel.NOTHING })
  const consumer = kafka.consumer({ groupId: 'readers', maxWaitTimeInMs: 100 })
  try {
    await consumer.subscribe({ topics, fromBeginning: true })
    await consumer.run({
      eachBatch: async ({ batch }) => {
        for (const { offset, value } of batch.messages) read.get(batch.topic)!.set(Number(offset), String(value))
      },
    })
    const unfinished = async () => topics.filter((topic) => endOf(read.get(topic)!) < endOf(acknowledged.get(topic)!))
    await until(WITHIN_MS, 'kafkajs did not reach the end', unfinished, ({ length }) => length === 0)
    return read
  } finally {
    await consumer.disconnect()
  }
}

/** Both clients at their defaults, with which they verify no checksums. Each reads up to the end or its first error. */
export const DEFAULT_READERS = {
  kcat: (cluster: DamagedCluster, topic: string) => readWithKcat(cluster, topic, 0, WITHIN_MS, []),
  async kafkajs({ nodes, acknowledged }: DamagedCluster, topic: string) {
    const read = { values: new Map() as Values, error: undefined as string | undefined }
    const consumer = new Kafka({ brokers: nodes.bootstrap, logLevel: logLevel.NOTHING }).consumer({
      groupId: 'defaults',
    })
    consumer.on(consumer.events.CRASH, ({ payload }) => {
      read.error = payload.error.message
    })
    try {
      await consumer.subscribe({ topic, fromBeginning: true })
      await consumer.run({
        eachMessage: async ({ message }) => void read.values.set(Number(message.offset), String(message.value)),
      })
      const hasEnded = async () => read.error !== undefined || endOf(read.values) >= endOf(acknowledged.get(topic)!)
      await until(WITHIN_MS, 'kafkajs did not reach the end', hasEnded, Boolean)
      return read
    } finally {
      await consumer.disconnect()
    }
  },
}

/** Reads segment files. @throws ProtocolError if a batch is damaged */
export function readFiles(files: readonly string[]): Values {
  const values: Values = new Map()
  for (const batch of files.flatMap(batchesIn)) {
    batch.ensureValid()
    for (const { offset, value } of readRecords(batch)) values.set(offset, String(value))
  }
  return values
}

/** Waits until the segment files of a broker have these records, and no damaged batch. */
export async function awaitCopy(node: SoakNode, topic: string, wanted: Values): Promise<void> {
  const look = async () => lacking(wanted, readFiles(filesOf(node, topic)))
  await until(WITHIN_MS, `broker ${node.id} had no intact copy of ${topic}`, look, (problem) => !problem, 500)
}
