import { fileURLToPath } from 'node:url'
import { SeededRandom } from '../../src/testing/seeded-random.ts'
import { Program } from '../../test/node/broker-process.ts'
import { type NodeProgram, Nodes, ODRADEK } from '../../test/soak/nodes.ts'
import { cpuSeconds, runLoad } from '../child.ts'
import { type Figures, inTurns, rated } from '../compare/contender.ts'
import { withSpread } from '../compare/report.ts'
import type { LoadOptions, LoadResult } from '../load.ts'
import type { Settings } from '../main.ts'
import { batchOf, createTopicOn, PRODUCE_VERSION, produceRequest } from '../workload.ts'

const THREADED_NODE = fileURLToPath(new URL('./threaded-node.js', import.meta.url))
const PRODUCERS = 2
/** As of a Java producer with its defaults. */
const REQUESTS = { batchBytes: 16 * 1024, inFlight: 5 }

interface Layout {
  /** For each node, in the notation of taskset. */
  readonly cpus: readonly string[]
  readonly program: NodeProgram
}

const threaded = (what: 'sockets' | 'disk'): NodeProgram => ({
  ...ODRADEK,
  start: (file, prefix) => new Program({ prefix, command: [process.execPath, THREADED_NODE], args: [what, file] }),
})

const LAYOUTS: Readonly<Record<string, Layout>> = {
  oneNode: { cpus: ['0'], program: ODRADEK },
  socketThread: { cpus: ['0,1'], program: threaded('sockets') },
  diskThreads: { cpus: ['0,1'], program: threaded('disk') },
  twoNodes: { cpus: ['0', '1'], program: ODRADEK },
}

/**
 * Measures ways to use a second processor (ADR 12). The producers are not pinned. If they have no processors of their
 * own, the CPU time of the busiest event loop tells more than the throughput: a layout cannot be faster than that allows.
 */
export async function cores({ rounds, megabytes }: Settings): Promise<object> {
  const measured = await inTurns(Object.values(LAYOUTS), rounds, (layout) => measure(layout, megabytes * 1e6))
  const summary = (at: number) =>
    Object.keys(measured[0]![at]!).map((unit) => [unit, withSpread(measured.map((round) => round[at]![unit]!))])
  return Object.fromEntries(Object.keys(LAYOUTS).map((name, at) => [name, Object.fromEntries(summary(at))]))
}

async function measure({ cpus, program }: Layout, bytes: number): Promise<Figures> {
  const nodes = await Nodes.start({
    random: new SeededRandom(Date.now()),
    roles: cpus.map((_, at) => (at === 0 ? ['broker', 'controller'] : ['broker'])),
    config: { 'broker.rack': 'this-machine' },
    prefix: (id) => ['taskset', '-c', cpus[id - 1]!],
    program: () => program,
  })
  try {
    await produce(nodes, 'warm-up', bytes)
    const ofEventLoops = () => nodes.all.map(({ pid }) => cpuSeconds(pid, { mainThread: true })!)
    const before = ofEventLoops()
    const figures = await rated(nodes, bytes, () => produce(nodes, 'load', bytes))
    const busiest = Math.max(...ofEventLoops().map((seconds, at) => seconds - before[at]!))
    return { ...figures, 'busiest event loop s/GB': busiest / (bytes / 1e9) }
  } finally {
    nodes.end()
    nodes.remove()
  }
}

async function produce({ bootstrap }: Nodes, name: string, bytes: number): Promise<{ seconds: number }> {
  const producer = async (_: unknown, at: number) => {
    const address = bootstrap[at % bootstrap.length]!
    await createTopicOn(address, `${name}-${at}`, 1 + (at % bootstrap.length))
    const request = produceRequest(`${name}-${at}`, 1, batchOf(REQUESTS.batchBytes))
    return runLoad<LoadResult>({
      address,
      request: request.toString('base64'),
      requests: Math.ceil(bytes / PRODUCERS / request.length),
      warmUpRequests: 1,
      connections: 1,
      inFlight: REQUESTS.inFlight,
      check: { apiKey: 0, version: PRODUCE_VERSION },
    } satisfies LoadOptions)
  }
  const results = await Promise.all(Array.from({ length: PRODUCERS }, producer))
  return { seconds: Math.max(...results.map(({ seconds }) => seconds)) }
}
