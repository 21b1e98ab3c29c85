import { execFileSync, spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { BINARY, residentMiB, type StartedBroker, withBroker } from './child.ts'
import { buildCommit } from './commit.ts'
import { groupOffsets } from './group-offsets.ts'
import { withJest } from './jest.ts'
import type { Settings } from './main.ts'
import { median, mediansOf, round } from './numbers.ts'
import { batchOf, produceRequest, sendOnce } from './workload.ts'

const IDLE_MS = 1500
const REQUEST = produceRequest('bench', 1, batchOf(100, 80))
const TOPIC_ARGS = ['--topic', 'bench:1']
const SMALL_TEST = fileURLToPath(new URL('compare/small-test.ts', import.meta.url))
/** Prints how long a cluster takes to start in a process that has started three before. */
const WARM_CLUSTER = `(async () => {
  const { startCluster } = require(process.argv[1])
  for (let before = 0; before < 3; before++) await (await startCluster({ brokers: 3 })).stop()
  const from = performance.now()
  const cluster = await startCluster({ brokers: 3 })
  console.log(performance.now() - from)
  await cluster.stop()
})()`

/**
 * Measures how long a broker with an empty data directory takes to become ready and to acknowledge its first record.
 * The baseline is the run time of `node -e 0`. Also measures the memory of the idle broker, and the start time with
 * many committed offsets, before and after they are compacted.
 */
export async function start({ rounds, commit }: Settings): Promise<object> {
  if (commit !== null) return startAgainst(commit, rounds)
  const rows = []
  for (let round = 0; round <= rounds; round++) {
    const nodeFrom = performance.now()
    spawnSync(process.execPath, ['-e', '0'])
    const nodeMs = performance.now() - nodeFrom
    rows.push({ nodeMs, ...(await withBroker(timesOf, TOPIC_ARGS)) })
  }
  // The first round is left out of the result, because it only serves to load the program's files into the page cache.
  const { nodeMs, readyMs, firstAckMs } = mediansOf(rows.slice(1))
  return {
    nodeMs: round(nodeMs, 1),
    readyMs: round(readyMs, 1),
    firstAckMs: round(firstAckMs, 1),
    readyRatio: round(readyMs / nodeMs, 2),
    firstAckRatio: round(firstAckMs / nodeMs, 2),
    idleMiB: round(await withBroker(idleMiB, TOPIC_ARGS), 1),
    groupOffsets: await groupOffsets(),
  }
}

/**
 * Compares this build with a build of `commit`: the time until a broker is ready and until it acknowledges a first
 * record, its memory when idle, the start of a cluster in a warm process, and the time of a small test: first and
 * later in a process, and under Jest.
 */
async function startAgainst(commit: string, rounds: number): Promise<object> {
  const other = buildCommit(commit)
  try {
    const binaries = { own: BINARY, other: other.binary }
    const fewerRounds = Math.floor(rounds / 2) || 1
    const times = await paired(rounds, (build) => withBroker(timesOf, TOPIC_ARGS, binaries[build]))
    const memory = await paired(fewerRounds, async (build) => ({
      idleMiB: await withBroker(idleMiB, TOPIC_ARGS, binaries[build]),
    }))
    const cluster = await paired(fewerRounds, async (build) => ({ warmClusterMs: warmClusterMs(binaries[build]) }))
    const small = await paired(rounds, async (build) => smallTestMs(binaries[build]))
    const underJest = await withJest((projectWith) => {
      const tests = { own: projectWith(binaries.own), other: projectWith(binaries.other) }
      return paired(fewerRounds, async (build) => tests[build]())
    })
    return { commit, ...times, ...memory, ...cluster, ...small, ...underJest }
  } finally {
    other.remove()
  }
}

type Build = 'own' | 'other'
type Figures = Record<string, number>

/** Returns, for each figure, the medians of both builds and the median ratio of this build to the other. */
async function paired(rounds: number, measure: (build: Build) => Promise<Figures>): Promise<object> {
  // The first run of each build only fills caches.
  const names = Object.keys(await measure('own'))
  await measure('other')
  const pairs: Record<Build, Figures>[] = []
  for (let at = 0; at < rounds; at++) {
    const means: Record<Build, Figures> = { own: {}, other: {} }
    // Each build runs twice, in the order A, B, B, A, so that neither build has an advantage if the machine gets
    // steadily slower or faster during the round.
    for (const build of ['own', 'other', 'other', 'own'] as const) {
      const figures = await measure(build)
      for (const name of names) means[build][name] = (means[build][name] ?? 0) + figures[name]! / 2
    }
    pairs.push(means)
  }
  const compared = (name: string) => ({
    own: round(median(pairs.map(({ own }) => own[name]!)), 1),
    other: round(median(pairs.map(({ other }) => other[name]!)), 1),
    ratio: round(median(pairs.map(({ own, other }) => own[name]! / other[name]!)), 2),
  })
  return Object.fromEntries(names.map((name) => [name, compared(name)]))
}

function warmClusterMs(binary: string): number {
  const library = join(binary, '../../dist/index.cjs')
  return Number(execFileSync(process.execPath, ['-e', WARM_CLUSTER, library], { encoding: 'utf8' }))
}

function smallTestMs(binary: string): Figures {
  const env = { ...process.env, ODRADEK_LIBRARY: join(binary, '../../dist/index.cjs') }
  const printed = execFileSync(process.execPath, [SMALL_TEST, 'defaults'], { env, encoding: 'utf8', stdio: 'pipe' })
  const [firstTestMs, laterTestMs] = JSON.parse(printed)
  return { firstTestMs, laterTestMs }
}

async function timesOf({ address, readyMs, spawnedAt }: StartedBroker) {
  await sendOnce(address, REQUEST)
  return { readyMs, firstAckMs: performance.now() - spawnedAt }
}

/**
 * Returns the resident memory of a broker that has been idle since it received its first record. Returns NaN on a
 * system without /proc.
 */
async function idleMiB(broker: StartedBroker): Promise<number> {
  await timesOf(broker)
  await sleep(IDLE_MS)
  return residentMiB(broker.pid) ?? Number.NaN
}
