import { execFileSync, spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { ROOT } from '../../test/node/broker-process.ts'
import { apacheKafkaJars } from '../../test/soak/apache-kafka.ts'
import { buildCommit } from '../commit.ts'
import type { Settings } from '../main.ts'
import { CASES } from './cases.ts'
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

/** Measures three nodes on volumes that are slower than their writers. Each run has a process and volumes of its own. */
export async function disks({ workloads, seconds, commit }: Settings): Promise<object> {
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
      const { volume, isCompared } = CASES[name]!
      const runs: Record<string, Run> = { odradek: { name, seconds } }
      if (other !== undefined) runs.other = { name, seconds, binary: other.binary }
      else if (isCompared) runs.apache = { name, seconds, isApache: true }
      for (const [contender, run] of Object.entries(runs)) {
        const command = [process.execPath, fileURLToPath(new URL('run.js', import.meta.url)), JSON.stringify(run)]
        const args = [join(ROOT, 'bench/disks/volumes.sh'), `${volume.mbPerSecond}`, `${volume.writeMs}`, ...command]
        const figures = execFileSync('bash', args, { env, encoding: 'utf8', stdio: ['ignore', 'pipe', 'inherit'] })
        process.stderr.write(`# ${name}, ${contender}: ${figures}`)
        result[`${name}.${contender}`] = JSON.parse(figures)
      }
    }
  } finally {
    other?.remove()
  }
  return result
}
