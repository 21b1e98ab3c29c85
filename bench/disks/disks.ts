import { execFileSync, spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { ROOT } from '../../test/node/broker-process.ts'
import { apacheKafkaJars } from '../../test/soak/apache-kafka.ts'
import { buildCommit } from '../commit.ts'
import { type Summary, summarize } from '../compare/summary.ts'
import type { Settings } from '../main.ts'
import { mediansOf, round } from '../numbers.ts'
import { CASES } from './cases.ts'
import type { Run } from './run.ts'

const PROGRAMS = ['nbdkit', 'nbdfuse', 'fusermount3', 'losetup', 'mkfs.ext4', 'ip', 'unshare', 'kcat', 'java']
const NEEDS = `bench disks needs Linux, root for its loop devices, and these packages of Debian:
  apt-get install nbdkit libnbd-bin fuse3 iproute2 e2fsprogs kcat default-jdk-headless maven
`

export function ensureEquipped(): void {
  const missing = PROGRAMS.filter((name) => spawnSync('sh', ['-c', 'command -v "$0"', name]).status !== 0)
  if (process.getuid?.() !== 0) missing.unshift('root')
  if (missing.length === 0) return
  process.stderr.write(`${NEEDS}Missing here: ${missing.join(', ')}\n`)
  process.exit(1)
}

/** Measures nodes on volumes of a limited speed. Each run has a process and volumes of its own. */
export async function disks({ workloads, seconds, rounds, commit }: Settings): Promise<object> {
  const names = workloads.length > 0 ? workloads : Object.keys(CASES)
  const unknown = names.find((name) => !(name in CASES))
  if (unknown !== undefined) throw new Error(`no case ${unknown}: ${Object.keys(CASES).join(', ')}`)
  ensureEquipped()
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
      const figures = inTurns(runs, volume === undefined ? rounds : 1)
      for (const [contender, own] of figures) result[`${name}.${contender}`] = own
      const unpaced = figures.get('unpaced')?.mbPerSecond
      if (unpaced) result[`${name}.ofUnpaced`] = round(figures.get('odradek')!.mbPerSecond! / unpaced, 2)
    }
  } finally {
    other?.remove()
  }
  return result
}

type Figures = Record<string, number | null>

/** Runs the case `backfill` on Odradek and on Apache Kafka. */
export function measureBackfill(seconds: number): Summary {
  const run = { name: 'backfill', seconds }
  const both = [...inTurns({ odradek: run, apache: { ...run, isApache: true } }, 1).values()]
  return summarize([both.map((figures) => ({ 'p99 ms': figures.smallWriteP99Ms!, 'MB/s': figures.mbPerSecond! }))])
}

/** Returns each contender's medians. Each round reverses the order of the last. */
function inTurns(runs: Record<string, Run>, rounds: number): Map<string, Figures> {
  const contenders = Object.entries(runs).map(([name, run]) => ({ name, run, rows: [] as Figures[] }))
  for (let count = 0; count < rounds; count++)
    for (const { name, run, rows } of count % 2 === 0 ? contenders : [...contenders].reverse()) {
      rows.push(measure(run))
      process.stderr.write(`# ${run.name}, ${name}: ${JSON.stringify(rows.at(-1))}\n`)
    }
  return new Map(contenders.map(({ name, rows }) => [name, rounds === 1 ? rows[0]! : mediansOf(rows)]))
}

function measure(run: Run): Figures {
  const { volume } = CASES[run.name]!
  // Maven reaches nothing from the network namespace of a run.
  const env = { ...process.env, APACHE_KAFKA_JARS: apacheKafkaJars() }
  const [command, ...args] = [
    ...(volume ? ['bash', join(ROOT, 'bench/disks/volumes.sh'), `${volume.mbPerSecond}`, `${volume.writeMs}`] : []),
    process.execPath,
    fileURLToPath(new URL('run.ts', import.meta.url)),
    JSON.stringify(run),
  ]
  const variables = { ...env, QUEUE: `${volume?.queue ?? ''}`, OVERLAY: `${volume?.isOverlay}` }
  return JSON.parse(
    execFileSync(command!, args, { env: variables, encoding: 'utf8', stdio: ['ignore', 'pipe', 'inherit'] }),
  )
}
