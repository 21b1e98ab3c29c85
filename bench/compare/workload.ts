import { execFileSync } from 'node:child_process'
import { setTimeout as sleep } from 'node:timers/promises'
import { until } from '../../test/soak/waiting.ts'
import { runLoad } from '../child.ts'
import type { LoadOptions } from '../load.ts'
import type { Settings } from '../main.ts'
import { touchPageCache } from '../throughput.ts'
import {
  batchOf,
  createTopic,
  deleteTopic,
  endOffsets,
  PRODUCE_VERSION,
  produceRequest,
  recordsInBatch,
} from '../workload.ts'
import { type Contender, type Figures, inTurns, settle } from './contender.ts'
import type { JavaLoad } from './java-load.ts'
import { RECORD_BYTES, type ValueFiles } from './values.ts'
import { levelOff, type WarmUpRound, warmUp, withJitShare } from './warm-up.ts'

/** The default of the Java producer's batch.size. */
const JAVA_BATCH_BYTES = 16 * 1024
/**
 * How long to wait for followers to start replicating a new topic. In Apache Kafka, a follower starts to fetch a new
 * partition only after its pending Fetch has returned, which takes up to 500 ms.
 */
export const FOLLOWER_START_MS = 1500
/**
 * How long the benchmark waits after deleting a topic. By then, Odradek and Apache Kafka have begun to remove the
 * topic's files.
 */
export const DELETION_MS = 150
const SERVED_WITHIN_MS = 300_000

export interface Clients {
  readonly java: JavaLoad
  readonly files: ValueFiles
  readonly settings: Settings
}

export interface Run extends Clients {
  readonly contender: Contender
  readonly topic: string
  /** A group id that no other round of the benchmark uses. */
  readonly group: string
  /** Number of bytes that the workload writes or reads in one round. */
  readonly bytes: number
  /** Further settings for the Java clients, as `key=value`. */
  readonly javaConfig: readonly string[]
}

export interface Workload {
  readonly partitions: number
  /** The nodes that have a replica of each partition. By default all nodes have a replica. */
  readonly replicas?: number[]
  /** The fraction of `--megabytes` that the workload writes or reads in one round. */
  readonly share: number
  /**
   * By default the warm-up ends when the JVM has settled. Three nodes on few cores get faster for much longer, so with
   * `level` each broker runs alone, on one topic and without a rest, until its MB/s are level. `none` measures one
   * round of cold brokers.
   */
  readonly warmUp?: 'level' | 'none'
  /**
   * Runs once for each broker before the benchmark's rounds, for example to write records that the workload reads. If a
   * workload defines `prepare`, all rounds use the same topic. Otherwise each round gets a new topic.
   */
  prepare?(run: Run): Promise<unknown>
  measure(run: Run): Promise<Figures>
}

let names = 0

/**
 * Waits until every partition's leader answers ListOffsets. Metadata alone is not enough, because Apache Kafka
 * announces a leader before the leader has created its log. If a producer starts too early, its first batch may be
 * rejected and its second batch accepted. Every retry of the first batch is then out of sequence.
 */
export async function untilServed({ bootstrap }: Contender, topic: string, partitions: number): Promise<void> {
  const ask = () => Promise.all(bootstrap.map((address) => endOffsets(address, topic, partitions)))
  const isServed = (ends: number[][]) => ends.flat().filter((end) => end >= 0).length >= partitions
  await until(SERVED_WITHIN_MS, `${topic} was not served`, ask, isServed)
}

/** Runs the rounds of a workload on one broker. */
class Rounds {
  readonly #workload: Workload
  readonly #run: Omit<Run, 'topic' | 'group'>
  #topic: string | undefined

  constructor(workload: Workload, contender: Contender, clients: Clients) {
    this.#workload = workload
    this.#run = { ...clients, contender, bytes: clients.settings.megabytes * 1e6 * workload.share, javaConfig: [] }
  }

  async next(): Promise<WarmUpRound> {
    const topic = this.#topic ?? (await this.#createTopic())
    const run = { ...this.#run, topic, group: `group-${names++}` }
    const round = await withJitShare(run.contender, () => this.#workload.measure(run))
    if (this.#workload.warmUp === 'level') return round
    // If the topic was created just for this round, delete it now. Otherwise the kernel would flush its records to disk
    // in the middle of a later measurement.
    await (this.#workload.prepare === undefined ? this.deleteTopic() : settle(run.contender))
    return round
  }

  async #createTopic(): Promise<string> {
    const { contender, bytes } = this.#run
    const { partitions, replicas, prepare } = this.#workload
    const topic = `load-${names++}`
    await createTopic(contender.bootstrap[0]!, topic, partitions, replicas ?? contender.all.length)
    this.#topic = topic
    await untilServed(contender, topic, partitions)
    if (contender.all.length > 1) await sleep(FOLLOWER_START_MS)
    if (prepare !== undefined) {
      await prepare({ ...this.#run, topic, group: topic })
      // Flush the prepared records to the disk now, so that the kernel does not write them during a measured round.
      execFileSync('sync')
    }
    await settle(contender)
    if (prepare === undefined) touchPageCache(1.5 * bytes * contender.all.length)
    return topic
  }

  async deleteTopic(): Promise<void> {
    if (this.#topic === undefined) return
    await deleteTopic(this.#run.contender.bootstrap[0]!, this.#topic)
    this.#topic = undefined
    await sleep(DELETION_MS)
    await settle(this.#run.contender)
  }
}

/**
 * Warms up each broker with a workload. Then measures `count` rounds, alternating between the brokers, and returns the
 * results.
 */
export async function measureWith(
  workload: Workload,
  contenders: readonly Contender[],
  clients: Clients,
  count = workload.warmUp === 'none' ? 1 : clients.settings.rounds,
): Promise<Figures[][]> {
  const all = contenders.map((contender) => new Rounds(workload, contender, clients))
  const kind = clients.settings.isTrial ? 'none' : workload.warmUp
  if (kind === 'level') return measureLevel(all, count)
  if (kind === undefined) {
    const shares = (await warmUp(all, (rounds) => rounds.next())).map(
      ({ jitShare }) => `${Math.round(100 * jitShare)} %`,
    )
    process.stderr.write(`# the JIT's share in each round of the warm-up: ${shares.join(', ')}\n`)
  }
  const measured = await inTurns(all, count, async (rounds) => (await rounds.next()).figures)
  for (const rounds of all) await rounds.deleteTopic()
  return measured
}

/** Each broker's rounds follow its warm-up at once, since V8 cools down while the other broker has its turn. */
async function measureLevel(all: readonly Rounds[], count: number): Promise<Figures[][]> {
  const measured: Figures[][] = Array.from({ length: count }, () => [])
  for (const rounds of all) {
    const rates = await levelOff(async () => (await rounds.next()).figures['MB/s']!)
    process.stderr.write(`# MB/s in each round of the warm-up: ${rates.map(Math.round).join(', ')}\n`)
    for (const round of measured) round.push((await rounds.next()).figures)
    await rounds.deleteTopic()
  }
  return measured
}

export async function warmUpWith(
  workload: Workload,
  contenders: readonly Contender[],
  clients: Clients,
): Promise<void> {
  await measureWith(workload, contenders, clients, clients.settings.isTrial ? 1 : 0)
}

const requestRecords = (partitions: number, batchBytes: number): number =>
  partitions * recordsInBatch(batchBytes, RECORD_BYTES)

/** Returns the number of records that `fill` writes. */
export const filledRecords = ({ bytes }: Run, partitions: number, batchBytes = JAVA_BATCH_BYTES): number =>
  Math.ceil(bytes / RECORD_BYTES / requestRecords(partitions, batchBytes)) * requestRecords(partitions, batchBytes)

/**
 * Writes at least `run.bytes` bytes to `run.topic`, by default in batches like those of a Java producer. Returns the
 * number of records written.
 */
export async function fill(run: Run, partitions: number, batchBytes = JAVA_BATCH_BYTES): Promise<number> {
  const { contender, topic } = run
  const records = filledRecords(run, partitions, batchBytes)
  const requests = records / requestRecords(partitions, batchBytes)
  await runLoad({
    address: contender.bootstrap[0]!,
    request: produceRequest(topic, partitions, batchOf(batchBytes, RECORD_BYTES)).toString('base64'),
    requests: requests - 1,
    warmUpRequests: 1,
    connections: 1,
    inFlight: 32,
    check: { apiKey: 0, version: PRODUCE_VERSION },
  } satisfies LoadOptions)
  await settle(contender)
  return records
}
