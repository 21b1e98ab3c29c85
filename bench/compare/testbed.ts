import { PROGRAM } from '../../test/node/broker-process.ts'
import { type Started, startBoth } from '../both-brokers.ts'
import { type BuiltCommit, buildCommit } from '../commit.ts'
import type { Settings } from '../main.ts'
import type { Contender, Figures } from './contender.ts'
import { JavaLoad } from './java-load.ts'
import { manyOldFetches, manySmallRequests } from './java-workloads.ts'
import { startBesideKfake } from './kfake.ts'
import { TLS_CONFIG } from './tls.ts'
import { ValueFiles } from './values.ts'
import { type Clients, type Workload, warmUpWith } from './workload.ts'

/**
 * Broker settings for both Odradek and Apache Kafka. The two `log.*` settings make a broker remove a deleted topic's
 * files almost at once, so that the removal does not disturb a later measurement.
 */
export const CONFIG = {
  'group.initial.rebalance.delay.ms': '0',
  'group.share.heartbeat.interval.ms': '500',
  'group.share.min.heartbeat.interval.ms': '500',
  'group.share.assignment.interval.ms': '0',
  'log.segment.delete.delay.ms': '100',
  'log.initial.task.delay.ms': '0',
}

/** Its weekly round begins five minutes after a start, and would pass for the cost of whichever row runs then. */
export const WITHOUT_SCRUBBER = { 'odradek.scrub.interval.ms': '0' }

const REPLICATED_STATE = {
  'offsets.topic.replication.factor': '3',
  'share.coordinator.state.topic.replication.factor': '3',
  'transaction.state.log.replication.factor': '3',
}

/**
 * The setups that measurements run on, each with a function that starts it. A setup is called a pair, because it runs
 * two Kafka implementations side by side: Odradek, and Apache Kafka, kfake (the fake broker of franz-go) or Odradek.
 */
const PAIRS = {
  'one node': (other?: string) => startBoth({ count: 1, config: { ...CONFIG, ...TLS_CONFIG }, hasTls: true, other }),
  'three nodes': (other?: string) => startBoth({ count: 3, config: CONFIG, other }),
  'three new nodes': (other?: string) => startBoth({ count: 3, config: CONFIG, other }),
  'replicated offsets': (other?: string) =>
    startBoth({ count: 3, config: { ...CONFIG, 'offsets.topic.replication.factor': '3' }, other }),
  'usual size': (other?: string) => startBoth({ count: 3, config: WITHOUT_SCRUBBER, other }),
  'many clients': (other?: string) =>
    startBoth({ count: 3, config: { ...CONFIG, ...WITHOUT_SCRUBBER, ...REPLICATED_STATE }, other }),
  twins: () => startBoth({ count: 3, config: WITHOUT_SCRUBBER, other: PROGRAM }),
  restarts: (other?: string) => startBoth({ count: 1, other }),
  kfake: () => startBesideKfake(Object.entries(CONFIG).flatMap(([key, value]) => ['-c', `${key}=${value}`])),
}
export type PairName = keyof typeof PAIRS
type ContendersOf<Name extends PairName> = Awaited<ReturnType<(typeof PAIRS)[Name]>>['contenders']

/**
 * The warm-up workloads for each benchmark setup. They run before the first measurement, so that the JVM and V8 have
 * compiled the hot code.
 */
const WARM_UPS: Partial<Record<PairName, readonly Workload[]>> = {
  'one node': [manySmallRequests, manyOldFetches],
  'three nodes': [manySmallRequests],
  'many clients': [manySmallRequests],
}
/**
 * After this many failed attempts to start a pair of brokers, the benchmark stops trying, because each attempt can take
 * minutes. The remaining measurements on that pair then fail immediately.
 */
const MAX_FAILED_STARTS = 2

/** One measurement of Odradek and another broker. Its results form one row of the comparison table. */
export interface Row {
  readonly name: string
  /**
   * Names the shared pair of brokers that this measurement runs on. It is undefined if the measurement starts its own
   * brokers.
   */
  readonly pair?: PairName
  /** Returns a pair of results for each round: [Odradek, the other broker]. */
  measure(testbed: Testbed): Promise<Figures[][]>
}

/**
 * Owns the brokers and clients that the measurements share. Each is started at its first use and keeps running, so that
 * later measurements find it warmed up.
 */
export class Testbed {
  readonly settings: Settings
  readonly #files = new ValueFiles()
  readonly #pairs = new Map<PairName, Started<Contender>>()
  readonly #failedStarts: PairName[] = []
  /** The build that takes Apache Kafka's place. */
  readonly #other: BuiltCommit | undefined
  #java: JavaLoad | undefined

  constructor(settings: Settings) {
    this.settings = settings
    this.#other = settings.commit === null ? undefined : buildCommit(settings.commit)
  }

  get clients(): Clients {
    this.#java ??= new JavaLoad()
    return { java: this.#java, files: this.#files, settings: this.settings }
  }

  async contenders<Name extends PairName>(name: Name): Promise<ContendersOf<Name>> {
    if (!this.#pairs.has(name)) {
      const pair = await this.#start(name)
      this.#pairs.set(name, pair)
      for (const workload of WARM_UPS[name] ?? []) await warmUpWith(workload, pair.contenders, this.clients)
    }
    return this.#pairs.get(name)!.contenders as ContendersOf<Name>
  }

  async #start(name: PairName): Promise<Started<Contender>> {
    if (this.#failedStarts.filter((each) => each === name).length === MAX_FAILED_STARTS)
      throw new Error(`the brokers for "${name}" have failed to start ${MAX_FAILED_STARTS} times`)
    try {
      return await PAIRS[name](this.#other?.binary)
    } catch (error) {
      this.#failedStarts.push(name)
      throw error
    }
  }

  /** Stops every pair except the pairs in `needed`. A pair consists of the two systems that are being compared. */
  async keepOnly(needed: readonly (PairName | undefined)[]): Promise<void> {
    for (const [name, pair] of this.#pairs) {
      if (needed.includes(name)) continue
      this.#pairs.delete(name)
      await pair.stop()
    }
  }

  /**
   * Stops the Java clients and the brokers after a measurement has failed, since the clients may still be sending
   * requests. Later measurements restart the clients and brokers as needed.
   */
  async discard(pair: PairName | undefined): Promise<void> {
    await this.#java?.end()
    this.#java = undefined
    await this.keepOnly([...this.#pairs.keys()].filter((name) => name !== pair))
  }

  async end(): Promise<void> {
    await this.#java?.end()
    await this.keepOnly([])
    this.#files.remove()
    this.#other?.remove()
  }
}
