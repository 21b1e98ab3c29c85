// Three nodes with thousands of partitions, of which few are busy. The rows share one pair of clusters that only grows.

import { setTimeout as sleep } from 'node:timers/promises'
import type { Nodes } from '../../test/soak/nodes.ts'
import { median } from '../numbers.ts'
import { QuietCluster } from '../quiet-cluster.ts'
import { cpuSecondsOf, type Figures, inTurns, memoryOf, repeated, settle } from './contender.ts'
import type { Row, Testbed } from './testbed.ts'
import { warmUp, withJitShare } from './warm-up.ts'

const CPU = 'CPU ms/write'
/** V8 compiles the path of a write during these. Without them, a write alone would seem dearer than it is. */
const WARM_UP_WRITES = 15_000
/** New partitions cause work in the background for some seconds, and V8 shrinks its heap when a load has ended. */
const REST_SECONDS = 30
/** Spans each checkpoint at least once, and is long beside a full garbage collection. */
const IDLE_SECONDS = 60

interface Side {
  readonly nodes: Nodes
  readonly client: QuietCluster
  /** The rounds of writes before there were other partitions. */
  alone: Figures[]
}

type Measure = (sides: readonly Side[], testbed: Testbed) => Promise<Figures[][]>

const known = new WeakMap<readonly Nodes[], Side[]>()

async function sidesOf(testbed: Testbed): Promise<Side[]> {
  const both = await testbed.contenders('usual size')
  if (known.has(both)) return known.get(both)!
  const sides: Side[] = both.map((nodes) => ({ nodes, client: new QuietCluster(nodes.bootstrap), alone: [] }))
  for (const { client } of sides) {
    await client.growTo(0)
    for (let i = 0; i < WARM_UP_WRITES && !testbed.settings.isTrial; i++) await client.write('busy')
  }
  const rounds = await writes('busy')(sides, testbed)
  for (const [at, side] of sides.entries()) side.alone = rounds.map((round) => round[at]!)
  known.set(both, sides)
  return sides
}

const writes =
  (to: 'busy' | 'random'): Measure =>
  async (sides, { settings }) => {
    const round = async ({ nodes, client, alone }: Side): Promise<Figures> => {
      const { perSecond, cpuMs } = await repeated(nodes, settings.seconds, () => client.write(to))
      const growth = alone.length > 0 && { 'times the CPU alone': cpuMs / median(alone.map((each) => each[CPU]!)) }
      return { 'writes/s': perSecond, [CPU]: cpuMs, ...growth }
    }
    for (const side of settings.isTrial ? [] : sides) await warmUp(() => withJitShare(side.nodes, () => round(side)))
    return inTurns(sides, settings.rounds, round)
  }

const writesAlone: Measure = async (sides) => sides[0]!.alone.map((_, round) => sides.map(({ alone }) => alone[round]!))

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

const rowsBeside = (partitions: number, measures: Readonly<Record<string, Measure>>): Row[] =>
  Object.entries(measures).map(([name, measure]) => ({
    name: `3 nodes, ${partitions === 0 ? 'no' : partitions.toLocaleString('en-US')} quiet partitions: ${name}`,
    pair: 'usual size',
    async measure(testbed) {
      const sides = await sidesOf(testbed)
      try {
        for (const { client } of sides) await client.growTo(partitions)
        await Promise.all(sides.map(({ nodes }) => settle(nodes)))
        return await measure(sides, testbed)
      } finally {
        for (const { client } of sides) client.disconnect()
      }
    },
  }))

export const USUAL_SIZE_ROWS: readonly Row[] = [
  ...rowsBeside(0, { writes: writesAlone, idle }),
  ...rowsBeside(300, { writes: writes('busy'), idle }),
  ...rowsBeside(3000, { writes: writes('busy'), idle, 'random writes': writes('random'), restart }),
  ...rowsBeside(10_000, { writes: writes('busy') }),
]
