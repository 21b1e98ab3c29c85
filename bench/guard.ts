import { Codec } from '../protocol/compression/index.ts'
import { buildBatch } from '../protocol/records/build.ts'
import { type Target, withBroker } from './child.ts'
import { buildCommit } from './commit.ts'
import { valuesOf } from './compare/values.ts'
import type { Settings } from './main.ts'
import { median, round } from './numbers.ts'
import { BATCH_BYTES, fillForFetch, PARTITIONS, type Row, runFetch, runProduce } from './throughput.ts'
import { batchOf, createTopic, produceRequest } from './workload.ts'

const MAX_LOSS = 0.1
const TOPIC = 'guard'
const SMALL_RECORD_BYTES = 1024
/**
 * Scales down the amount of data for the workload with small requests, which would otherwise take too long. One small
 * request takes about as long as sending 100 KB in bulk.
 */
const SMALL_SHARE = 0.01
/**
 * The batch size and the number of batches per request that imitate a Java producer. By default, a Java producer sends
 * batches of 16 KiB in requests of at most 1 MiB.
 */
const JAVA = { batchBytes: 16 * 1024, batches: 50 }

type Workload = (broker: Target, settings: Settings) => Promise<Row>

const WORKLOADS: Readonly<Record<string, Workload>> = {
  produceLarge: (broker, settings) => produce(broker, settings, PARTITIONS, batchOf(BATCH_BYTES)),
  produceSmall: (broker, settings) =>
    produce(
      broker,
      { ...settings, megabytes: settings.megabytes * SMALL_SHARE },
      1,
      batchOf(SMALL_RECORD_BYTES, SMALL_RECORD_BYTES - 100),
    ),
  produceLz4: (broker, settings) => produceJson(broker, settings, Codec.LZ4),
  produceSnappy: (broker, settings) => produceJson(broker, settings, Codec.SNAPPY),
  produceTo100: (broker, settings) => produceToMany(broker, settings, 100),
  produceTo2000: (broker, settings) => produceToMany(broker, settings, 2000),
  fetchTail: async (broker, settings) => {
    const { tailRequest, answerBytes } = await filled(broker)
    return runFetch(broker, settings, tailRequest, answerBytes)
  },
  fetchOld: async (broker, settings) => {
    const { oldRequest, oldAnswerBytes } = await filled(broker)
    return runFetch(broker, settings, oldRequest, oldAnswerBytes)
  },
}

async function produce(broker: Target, settings: Settings, partitions: number, batch: Buffer): Promise<Row> {
  await createTopic(broker.address, TOPIC, partitions)
  return runProduce(broker, settings, produceRequest(TOPIC, partitions, batch))
}

/**
 * Measures Produce requests that carry compressed JSON records. The amount of data sent is counted in compressed bytes.
 */
function produceJson(broker: Target, settings: Settings, codec: Codec): Promise<Row> {
  const values = valuesOf('JSON').slice(0, 100)
  const batch = buildBatch({ codec, records: values.map((value) => ({ timestamp: Date.now(), key: null, value })) })
  return produce(broker, { ...settings, megabytes: settings.megabytes / 2 }, PARTITIONS, batch)
}

async function produceToMany(broker: Target, settings: Settings, partitions: number): Promise<Row> {
  await createTopic(broker.address, TOPIC, partitions)
  const batch = batchOf(JAVA.batchBytes)
  const request = (_: unknown, at: number) => produceRequest(TOPIC, JAVA.batches, batch, at * JAVA.batches)
  return runProduce(broker, settings, ...Array.from({ length: partitions / JAVA.batches }, request))
}

async function filled(broker: Target): ReturnType<typeof fillForFetch> {
  await createTopic(broker.address, TOPIC, PARTITIONS)
  return fillForFetch(broker, TOPIC)
}

/** The results of one round, which has two runs of this build and two runs of the other commit. */
interface Round {
  readonly own: readonly Row[]
  readonly other: readonly Row[]
}

/**
 * Compares this build with another commit. Each round runs both builds twice, and the difference between two runs of
 * one build measures the machine's noise. Exits with 1 if a workload got worse by more than 10 % plus that noise.
 */
export async function guard(settings: Settings): Promise<object> {
  if (settings.commit === null) throw new Error('guard needs a commit to compare with: npm run bench -- guard COMMIT')
  const workloads = chosen(settings.workloads)
  const other = buildCommit(settings.commit)
  const flags = settings.profile === null ? [] : ['--profile', settings.profile]
  const result: Record<string, object> = {}
  const lost: string[] = []
  try {
    for (const [name, workload] of workloads) {
      const rounds: Round[] = []
      for (let at = 0; at < settings.rounds; at++) {
        const round: { own: Row[]; other: Row[] } = { own: [], other: [] }
        // The order alternates between rounds, so that neither build always runs after the other.
        const [outer, inner] = at % 2 === 0 ? (['other', 'own'] as const) : (['own', 'other'] as const)
        for (const version of [outer, inner, inner, outer])
          round[version].push(
            await withBroker(
              (broker) => workload(broker, settings),
              flags,
              version === 'own' ? undefined : other.binary,
            ),
          )
        rounds.push(round)
      }
      const speed = compare(rounds, (row) => row.mbPerSecond)
      const cpu = compare(rounds, (row) => row.cpuSecondsPerGb ?? Number.NaN)
      if (speed.ratio < 1 - MAX_LOSS - speed.noise) lost.push(`${name}: throughput`)
      if (cpu.ratio > 1 + MAX_LOSS + cpu.noise) lost.push(`${name}: CPU time`)
      result[name] = { throughput: rounded(speed), cpuTime: rounded(cpu) }
      process.stderr.write(`# ${name} after ${Math.round(process.uptime())} s: ${JSON.stringify(result[name])}\n`)
    }
  } finally {
    other.remove()
  }
  if (lost.length > 0) process.exitCode = 1
  return { commit: settings.commit, ...result, lost: lost.join(', ') || 'nothing' }
}

function chosen(names: readonly string[]): (readonly [string, Workload])[] {
  if (names.length === 0) return Object.entries(WORKLOADS)
  return names.map((name) => {
    const workload = WORKLOADS[name]
    if (workload === undefined) throw new Error(`no workload ${name}: ${Object.keys(WORKLOADS).join(', ')}`)
    return [name, workload]
  })
}

interface Comparison {
  /** This build's benchmark result divided by the result of the commit that it is compared with. */
  readonly ratio: number
  /** The relative difference between two runs of the same build. */
  readonly noise: number
}

function compare(rounds: readonly Round[], figure: (row: Row) => number): Comparison {
  const sum = (rows: readonly Row[]) => rows.map(figure).reduce((one, next) => one + next, 0)
  const difference = (rows: readonly Row[]) => (2 * Math.abs(figure(rows[0]!) - figure(rows[1]!))) / sum(rows)
  return {
    ratio: median(rounds.map(({ own, other }) => sum(own) / sum(other))),
    noise: median(rounds.flatMap(({ own, other }) => [difference(own), difference(other)])),
  }
}

const rounded = ({ ratio, noise }: Comparison) => ({ ratio: round(ratio, 2), noise: round(noise, 2) })
