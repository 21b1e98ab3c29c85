import { MIB } from '../../src/base/byte-size.ts'
import { SeededRandom } from '../../src/testing/seeded-random.ts'
import { PROGRAM, Program, ready } from '../../test/node/broker-process.ts'
import { COMBINED, Nodes } from '../../test/soak/nodes.ts'
import { buildCommit } from '../commit.ts'
import type { Settings } from '../main.ts'
import { QuietCluster } from '../quiet-cluster.ts'
import type { Counts } from './probe.ts'

const WRITES = { warmUp: 20_000, counted: 40_000, profiled: 4000 }
const RECORD_BYTES = 1000
const TOP_FUNCTIONS = 10
const PROBE = new URL('probe.ts', import.meta.url).href

/** Counts what three nodes together allocate for one record with acks=all, written to one of six partitions. */
export async function garbage({ commit, isTrial }: Settings): Promise<object> {
  const part = isTrial ? 1 / 5 : 1
  const own = await measure(PROGRAM, part)
  if (commit === null) return own
  const other = buildCommit(commit)
  return { ...own, other: await measure(other.binary, part).finally(other.remove) }
}

async function measure(binary: string, part: number): Promise<object> {
  const programs: Program[] = []
  const start = (file: string): Program => {
    const args = ['start', '--profile', 'production', '--config', file]
    programs.push(new Program({ command: [process.execPath, '--import', PROBE, binary], args }))
    return programs.at(-1)!
  }
  const nodes = await Nodes.start({
    random: new SeededRandom(process.pid),
    roles: COMBINED,
    config: {},
    program: () => ({ start, ready }),
  })
  const cluster = new QuietCluster(nodes.bootstrap, RECORD_BYTES)
  const write = async (count: number): Promise<void> => {
    for (let done = 0; done < count; done++) await cluster.write('random')
  }
  const probed = async <Result>(writes: number): Promise<Result[]> => {
    await Promise.all(programs.map(askProbe))
    await write(writes)
    return Promise.all(programs.map(askProbe<Result>))
  }
  try {
    await cluster.growTo(6)
    await write(part * WRITES.warmUp)
    const [counted, profiled] = [part * WRITES.counted, part * WRITES.profiled]
    const counts = summaryOf(await probed<Counts>(counted), counted)
    return { ...counts, bytesOf: topOf((await probed<[string, number][]>(profiled)).flat(), profiled) }
  } finally {
    cluster.disconnect()
    await Promise.all(programs.map((program) => program.kill()))
    nodes.remove()
  }
}

async function askProbe<Result>(program: Program): Promise<Result> {
  const from = program.stdout.length
  program.signal('SIGUSR2')
  return JSON.parse(await program.waitFor('the probe', ({ stdout }) => /^probe (.*)\n/m.exec(stdout.slice(from))?.[1]))
}

function summaryOf(nodes: readonly Counts[], writes: number): object {
  const sumOf = (name: keyof Counts) => nodes.reduce((sum, counts) => sum + counts[name], 0)
  return {
    writes,
    bytesPerWrite: Math.round(sumOf('allocatedBytes') / writes),
    promotedBytesPerWrite: Math.round(sumOf('promotedBytes') / writes),
    cpuMicrosPerWrite: Math.round(sumOf('cpuMicros') / writes),
    fullCollections: sumOf('fullCollections'),
    mibPerNode: Math.round(sumOf('residentBytes') / nodes.length / MIB),
  }
}

function topOf(samples: readonly [string, number][], writes: number): object {
  const sums = Array.from(
    Map.groupBy(samples, ([name]) => name),
    ([name, own]) => [name, Math.round(own.reduce((sum, [, bytes]) => sum + bytes, 0) / writes)] as const,
  )
  return Object.fromEntries(sums.sort(([, one], [, other]) => other - one).slice(0, TOP_FUNCTIONS))
}
