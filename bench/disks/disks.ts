import { execFileSync, spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { ROOT } from '../../test/node/broker-process.ts'
import { apacheKafkaJars } from '../../test/soak/apache-kafka.ts'
import { buildCommit } from '../commit.ts'
import type { Settings } from '../main.ts'
import { mediansOf, round } from '../numbers.ts'
import { BESIDE_BACKFILL } from '../results/headlines.ts'
import { ResultTable } from '../results/result-table.ts'
import { summarize } from '../results/summary.ts'
import { CASES, type Case } from './cases.ts'
import type { Run } from './run.ts'

const PROGRAMS = ['nbdkit', 'nbdfuse', 'fusermount3', 'losetup', 'mkfs.ext4', 'ip', 'unshare', 'kcat', 'java']
const NEEDS = `bench disks needs Linux, root for its loop devices, and these packages of Debian:
  apt-get install nbdkit libnbd-bin fuse3 iproute2 e2fsprogs kcat default-jdk-headless maven
`

function ensureEquipped(): void {
  const missing = PROGRAMS.filter((name) => spawnSync('sh', ['-c', 'command -v "$0"', name]).status !== 0)
  if (process.getuid?.() !== 0) missing.unshift('root')
  if (missing.length === 0) return
  process.stderr.write(`${NEEDS}Missing here: ${missing.join(', ')}\n`)
  process.exit(1)
}

/** Measures nodes on volumes of a limited speed. Each run has a process and volumes of its own. */
export async function disks({ workloads, seconds, rounds, commit, merges }: Settings): Promise<object> {
  const names = workloads.length > 0 ? workloads : Object.keys(CASES)
  const unknown = names.find((name) => !(name in CASES))
  if (unknown !== undefined) throw new Error(`no case ${unknown}: ${Object.keys(CASES).join(', ')}`)
  ensureEquipped()
  // Maven reaches nothing from the network namespace of a run.
  const env = { ...process.env, APACHE_KAFKA_JARS: apacheKafkaJars() }
  const other = commit === null ? undefined : buildCommit(commit)
  const result: Record<string, unknown> = {}
  try {
    for (const name of names) {
      const { volume, comparedWith } = CASES[name]!
      const runs: Record<string, Run> = { odradek: { name, seconds } }
      if (other !== undefined) runs.other = { name, seconds, binary: other.binary }
      else if (comparedWith === 'apache') runs.apache = { name, seconds, isApache: true }
      else if (comparedWith === 'unpaced') runs.unpaced = { name, seconds, isUnpaced: true }
      // Only the runs on the machine's own disk are short, and depend on what else the machine does.
      const figures = inTurns(runs, volume === undefined ? rounds : 1, (run) => measure(run, volume, env))
      for (const [contender, own] of figures) result[`${name}.${contender}`] = own
      if (merges && name === 'backfill' && other === undefined) writeBackfill([...figures.values()], seconds)
      const unpaced = figures.get('unpaced')?.mbPerSecond
      if (unpaced) result[`${name}.ofUnpaced`] = round(figures.get('odradek')!.mbPerSecond! / unpaced, 2)
    }
  } finally {
    other?.remove()
  }
  return result
}

type Figures = Record<string, number | null>

function writeBackfill(both: readonly Figures[], seconds: number): void {
  const pair = both.map((figures) => ({
    'p50 ms': figures.smallWriteP50Ms!,
    'p99 ms': figures.smallWriteP99Ms!,
    'ms, longest silence of a node': figures.longestSilenceMs!,
    'MB/s of the backfill': figures.mbPerSecond!,
  }))
  new ResultTable(`disks backfill --seconds ${seconds}`).write(BESIDE_BACKFILL, summarize([pair]))
}

/** Returns each contender's medians. Each round reverses the order of the last. */
function inTurns(runs: Record<string, Run>, rounds: number, measure: (run: Run) => Figures): Map<string, Figures> {
  const contenders = Object.entries(runs).map(([name, run]) => ({ name, run, rows: [] as Figures[] }))
  for (let count = 0; count < rounds; count++)
    for (const { name, run, rows } of count % 2 === 0 ? contenders : [...contenders].reverse()) {
      rows.push(measure(run))
      process.stderr.write(`# ${run.name}, ${name}: ${JSON.stringify(rows.at(-1))}\n`)
    }
  return new Map(contenders.map(({ name, rows }) => [name, rounds === 1 ? rows[0]! : mediansOf(rows)]))
}

function measure(run: Run, volume: Case['volume'], env: NodeJS.ProcessEnv): Figures {
  const [command, ...args] = [
    ...(volume ? ['bash', join(ROOT, 'bench/disks/volumes.sh'), `${volume.mbPerSecond}`, `${volume.writeMs}`] : []),
    process.execPath,
    fileURLToPath(new URL('run.js', import.meta.url)),
    JSON.stringify(run),
  ]
  const variables = { ...env, QUEUE: `${volume?.queue ?? ''}`, OVERLAY: `${volume?.isOverlay}` }
  return JSON.parse(
    execFileSync(command!, args, { env: variables, encoding: 'utf8', stdio: ['ignore', 'pipe', 'inherit'] }),
  )
}
