import { SeededRandom } from '../src/testing/seeded-random.ts'
import { programsOf } from '../test/soak/apache-kafka.ts'
import { Nodes, ODRADEK } from '../test/soak/nodes.ts'

/** Those of Apache Kafka's start script. */
const JVM_FLAGS = [
  '-Xmx1G',
  '-Xms1G',
  '-server',
  '-XX:+UseG1GC',
  '-XX:MaxGCPauseMillis=20',
  '-XX:InitiatingHeapOccupancyPercent=35',
]
const CONFIG = {
  'offsets.topic.replication.factor': '1',
  'transaction.state.log.replication.factor': '1',
  'transaction.state.log.min.isr': '1',
}

export interface BothOptions {
  /** Number of nodes of each cluster. */
  readonly count: number
  readonly config?: Readonly<Record<string, string>>
}

/** Runs `work` with a cluster of this broker and one of Apache Kafka, in this order. */
export async function withBoth<T>(
  { count, config = {} }: BothOptions,
  work: (clusters: readonly Nodes[]) => Promise<T>,
): Promise<T> {
  const roles = Array.from({ length: count }, () => ['broker', 'controller'] as const)
  const apacheKafka = programsOf(
    roles.map((_, index) => index + 1),
    JVM_FLAGS,
  )
  const started: Nodes[] = []
  try {
    for (const program of [() => ODRADEK, apacheKafka]) {
      const random = new SeededRandom(Date.now() + started.length)
      started.push(await Nodes.start({ random, roles, config: { ...CONFIG, ...config }, program }))
    }
    return await work(started)
  } finally {
    for (const nodes of started) {
      nodes.end()
      nodes.remove()
    }
  }
}
