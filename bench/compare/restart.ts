import type { Nodes } from '../../test/soak/nodes.ts'
import { createTopic } from '../workload.ts'
import { type Figures, inTurns, memoryOf, settle } from './contender.ts'
import type { Row } from './testbed.ts'
import { untilServed } from './workload.ts'

const TOPIC_PARTITIONS = 1000

/** The number of topics that earlier restart measurements have already created on each broker. */
const created = new WeakMap<Nodes, number>()

const topicsOf = (partitions: number): string[] =>
  Array.from({ length: partitions / TOPIC_PARTITIONS }, (_, at) => `idle-${at}`)

/**
 * Defines a benchmark that measures how long a node with `partitions` empty partitions takes to restart. All restart
 * benchmarks use the same nodes, and partitions are never removed, so the benchmarks must run from smallest to largest.
 * @param maxRounds caps the number of restarts, for sizes at which Apache Kafka is slow to start
 */
export const restartRow = (name: string, partitions: number, maxRounds = Number.POSITIVE_INFINITY): Row => ({
  name,
  pair: 'restarts',
  async measure(testbed) {
    const both = await testbed.contenders('restarts')
    await Promise.all(both.map((nodes) => createPartitions(nodes, partitions)))
    return inTurns(both, Math.min(testbed.settings.rounds, maxRounds), (nodes) => restart(nodes, partitions))
  },
})

async function createPartitions(nodes: Nodes, partitions: number): Promise<void> {
  const topics = topicsOf(partitions)
  for (const topic of topics.slice(created.get(nodes))) await createTopic(nodes.bootstrap[0]!, topic, TOPIC_PARTITIONS)
  created.set(nodes, topics.length)
  await untilAllServed(nodes, partitions)
  await settle(nodes)
}

/**
 * Restarts a single node after a clean stop. Returns the time from its start until all partitions answer ListOffsets,
 * and the memory that it uses once it is idle.
 */
async function restart(nodes: Nodes, partitions: number): Promise<Figures> {
  await nodes.node(1).stop()
  const startedMs = performance.now()
  await nodes.node(1).start()
  await untilAllServed(nodes, partitions)
  const s = (performance.now() - startedMs) / 1000
  await settle(nodes)
  return { s, ...memoryOf(nodes) }
}

async function untilAllServed(nodes: Nodes, partitions: number): Promise<void> {
  for (const topic of topicsOf(partitions)) await untilServed(nodes, topic, TOPIC_PARTITIONS)
}
