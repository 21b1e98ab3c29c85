import { SeededRandom } from '../src/testing/seeded-random.ts'
import { Program } from '../test/node/broker-process.ts'
import { programsOf } from '../test/soak/apache-kafka.ts'
import { freePorts, type NodeProgram, Nodes, type NodesOptions, ODRADEK } from '../test/soak/nodes.ts'

/** The JVM flags of Apache Kafka's start script. */
export const JVM_FLAGS = [
  '-Xmx1G',
  '-Xms1G',
  '-server',
  '-XX:+UseG1GC',
  '-XX:MaxGCPauseMillis=20',
  '-XX:InitiatingHeapOccupancyPercent=35',
  // Keeps the JIT compiler threads alive, so that the benchmark can tell from their CPU time when the JVM is warm.
  // Apache Kafka's start script does not set this flag.
  '-XX:-UseDynamicNumberOfCompilerThreads',
]
const CONFIG = {
  'offsets.topic.replication.factor': '1',
  'share.coordinator.state.topic.replication.factor': '1',
  'share.coordinator.state.topic.min.isr': '1',
  'transaction.state.log.replication.factor': '1',
  'transaction.state.log.min.isr': '1',
}

export interface BothOptions {
  /** Number of nodes of each cluster. */
  readonly count: number
  readonly config?: Readonly<Record<string, string>>
  /** If true, the node gets an additional listener named SSL. This option works only if there is a single node. */
  readonly hasTls?: boolean
  readonly configOf?: NodesOptions['configOf']
  /** The bin/odradek.js of another build, which takes Apache Kafka's place. */
  readonly other?: string | undefined
}

export const buildAt = (binary: string): NodeProgram => ({
  ...ODRADEK,
  start: (file) => new Program({ command: [process.execPath, binary], args: ['start', '--config', file] }),
})

type BenchNodes = Nodes & { readonly tlsBootstrap: string | undefined }

/** Holds the running brokers or clusters that a benchmark compares. Odradek is always the first of them. */
export interface Started<T> {
  readonly contenders: readonly T[]
  stop(): Promise<void>
}

/** Starts a cluster of Odradek and a cluster of Apache Kafka, and passes both to `work`, Odradek first. */
export async function withBoth<T>(
  options: BothOptions,
  work: (clusters: readonly BenchNodes[]) => Promise<T>,
): Promise<T> {
  const { contenders, stop } = await startBoth(options)
  return work(contenders).finally(stop)
}

export const apacheKafkaOf = (count: number): ((id: number) => NodeProgram) =>
  programsOf(
    Array.from({ length: count }, (_, index) => index + 1),
    JVM_FLAGS,
  )

let clusters = 0

/** Starts a cluster whose nodes are brokers and controllers. */
export async function startNodes(
  count: number,
  program: (id: number) => NodeProgram,
  { config, hasTls, configOf }: Omit<BothOptions, 'count' | 'other'>,
): Promise<BenchNodes> {
  const roles = Array.from({ length: count }, () => ['broker', 'controller'] as const)
  const random = new SeededRandom(Date.now() + clusters++)
  const tlsBootstrap = hasTls ? `127.0.0.1:${(await freePorts(random, 1))[0]}` : undefined
  const listener = tlsBootstrap && `SSL://${tlsBootstrap}`
  const nodes = await Nodes.start({ random, roles, config: { ...CONFIG, ...config }, program, listener, configOf })
  return Object.assign(nodes, { tlsBootstrap })
}

export async function startBoth({ count, other, ...options }: BothOptions): Promise<Started<BenchNodes>> {
  const theirs = other === undefined ? apacheKafkaOf(count) : () => buildAt(other)
  const started: BenchNodes[] = []
  const stop = async () => {
    for (const nodes of started) {
      nodes.end()
      nodes.remove()
    }
  }
  try {
    for (const program of [() => ODRADEK, theirs]) started.push(await startNodes(count, program, options))
  } catch (error) {
    await stop()
    throw error
  }
  return { contenders: started, stop }
}
