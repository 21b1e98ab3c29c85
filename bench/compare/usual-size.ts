// Three nodes with thousands of partitions, of which few are busy. The rows share clusters that only grow.

import { setTimeout as sleep } from 'node:timers/promises'
import type { Nodes } from '../../test/soak/nodes.ts'
import { QuietCluster } from '../quiet-cluster.ts'
import { cpuSecondsOf, type Figures, inTurns, memoryOf, repeated, settle } from './contender.ts'
import type { Row, Testbed } from './testbed.ts'
import { warmUp, withJitShare } from './warm-up.ts'

/** Compiles the path of a write. Beside many partitions, Apache Kafka writes too slowly for that. */
const WARM_UP_WRITES = 15_000
/** V8 has dropped optimized code during a rest, or for the creation of topics, and compiles it again during these. */
const RECOMPILING_SECONDS = 15
/** New partitions cause work in the background for some seconds, and V8 shrinks its heap when a load has ended. */
const REST_SECONDS = 30
/** Spans each checkpoint at least once, and is long beside a full garbage collection. */
const IDLE_SECONDS = 60

interface Side {
  readonly nodes: Nodes
  readonly client: QuietCluster
}

/** In the pair `twins`, the second cluster gets no quiet partitions. */
type Pair = 'usual size' | 'twins'
type Measure = (sides: readonly Side[], testbed: Testbed) => Promise<Figures[][]>

const known = new WeakMap<readonly Nodes[], Side[]>()

async function sidesOf(testbed: Testbed, pair: Pair): Promise<Side[]> {
  const both = await testbed.contenders(pair)
  if (known.has(both)) return known.get(both)!
  const sides = both.map((nodes) => ({ nodes, client: new QuietCluster(nodes.bootstrap) }))
  for (const { client } of sides) await client.growTo(0)
  for (let i = 0; i < WARM_UP_WRITES && !testbed.settings.isTrial; i++)
    await Promise.all(sides.map(({ client }) => client.write('busy')))
  known.set(both, sides)
  return sides
}

const writes =
  (to: 'busy' | 'random'): Measure =>
  async (sides, { settings }) => {
    const round = async ({ nodes, client }: Side, seconds = settings.seconds): Promise<Figures> => {
      const { perSecond, cpuMs } = await repeated(nodes, seconds, () => client.write(to))
      return { 'writes/s': perSecond, 'CPU ms/write': cpuMs }
    }
    if (!settings.isTrial) {
      await inTurns(sides, RECOMPILING_SECONDS, (side) => round(side, 1))
      await warmUp(sides, (side) => withJitShare(side.nodes, () => round(side)))
    }
    return inTurns(sides, settings.rounds, round)
  }

const idle: Measure = async (sides) => {
  await sleep(REST_SECONDS * 1000)
  const before = sides.map(({ nodes }) => cpuSecondsOf(nodes))
  await sleep(IDLE_SECONDS * 1000)
  const figuresOf = ({ nodes }: Side, at: number): Figures => ({
    '% of a core': (100 * (cpuSecondsOf(nodes) - before[at]!)) / IDLE_SECONDS,
    'MiB/node': memoryOf(nodes).MiB! / nodes.all.length,
  })
  return [sides.map(figuresOf)]
}

/** Both times count from the start of the process, after a clean stop. */
const restart: Measure = (sides) =>
  inTurns(sides, 1, async ({ nodes, client }) => {
    client.disconnect()
    await nodes.node(3).stop()
    await client.untilAll(({ isInSync }) => !isInSync)
    await settle(nodes)
    const startMs = performance.now()
    await nodes.node(3).start()
    const readyMs = performance.now()
    await client.untilAll(({ isInSync }) => isInSync)
    const inSyncMs = performance.now()
    await settle(nodes)
    return { 's until ready': (readyMs - startMs) / 1000, 's until in sync': (inSyncMs - startMs) / 1000 }
  })

const rowsBeside = (
  partitions: number,
  measures: Readonly<Record<string, Measure>>,
  pair: Pair = 'usual size',
): Row[] =>
  Object.entries(measures).map(([name, measure]) => ({
    name: `3 nodes, ${partitions === 0 ? 'no' : partitions.toLocaleString('en-US')} quiet partitions: ${name}`,
    pair,
    async measure(testbed) {
      const sides = await sidesOf(testbed, pair)
      try {
        for (const { client } of pair === 'twins' ? sides.slice(0, 1) : sides) await client.growTo(partitions)
        await Promise.all(sides.map(({ nodes }) => settle(nodes)))
        return await measure(sides, testbed)
      } finally {
        for (const { client } of sides) client.disconnect()
      }
    },
  }))

export const USUAL_SIZE_ROWS: readonly Row[] = [
  ...rowsBeside(0, { writes: writes('busy'), idle }),
  ...rowsBeside(300, { writes: writes('busy'), idle }),
  ...rowsBeside(3000, { writes: writes('busy'), idle, 'random writes': writes('random'), restart }),
  ...rowsBeside(10_000, { writes: writes('busy') }),
  ...[3000, 10_000].flatMap((partitions) =>
    rowsBeside(partitions, { 'beside Odradek without them': writes('busy') }, 'twins'),
  ),
]
