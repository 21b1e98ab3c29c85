import { join } from 'node:path'
import { run as odradek } from '../../node/broker-process.ts'
import { REPLICATED } from '../cluster.ts'
import { ClusterClient } from '../cluster-client.ts'
import { expect } from '../content.ts'
import { canUnshare, isUnshared, runUnshared } from '../damage/machine.ts'
import { COMBINED, Nodes } from '../nodes.ts'
import { type Checks, chosen, type Outcome, type SoakRun, say, total, withNodes } from '../outcome.ts'
import { type FileSystem, LoopVolume } from './volume.ts'
import { Workload } from './workload.ts'

interface Case {
  readonly fileSystem: FileSystem
  readonly profile: string
  readonly nodes: number
}

/** The first three have each file system, profile and size. */
const CASES: Readonly<Record<string, Case>> = {
  'development-ext4': { fileSystem: 'ext4', profile: 'development', nodes: 1 },
  'production-xfs': { fileSystem: 'xfs', profile: 'production', nodes: 1 },
  'cluster-ext4': { fileSystem: 'ext4', profile: 'production', nodes: 3 },
  'development-xfs': { fileSystem: 'xfs', profile: 'development', nodes: 1 },
  'production-ext4': { fileSystem: 'ext4', profile: 'production', nodes: 1 },
  'cluster-xfs': { fileSystem: 'xfs', profile: 'production', nodes: 3 },
}

const CONFIG = {
  'log.flush.interval.messages': '1',
  'log.cleaner.backoff.ms': '100',
  'log.initial.task.delay.ms': '0',
  'log.retention.check.interval.ms': '200',
  'offsets.topic.num.partitions': '2',
  'offsets.topic.replication.factor': '1',
}

const ALARM =
  /on hold|rebuilt the metadata|no metadata is left|unclean election|are (damaged|missing|lost)|gave up records|may have been committed|not an integer/
const FINDINGS = /"(cleaning-held|records-lost|records-set-aside|[\w-]*damage[\w-]*)"/

/** Cuts the power of all nodes `count` times, in equal shares for the cases. */
export async function powerSoak(run: SoakRun, count: number, named: readonly string[]): Promise<Outcome> {
  const names = chosen(Object.keys(CASES), named)
  if (!isUnshared && canUnshare('xfs_io -V')) return runUnshared(run.seed, false)
  const outcomes: Outcome[] = []
  for (const [at, name] of names.slice(0, count).entries()) {
    const obstacle = isUnshared ? whyNoVolume(CASES[name]!.fileSystem) : 'it needs xfsprogs, and root on Linux'
    if (obstacle !== undefined) say(`# SKIPPED ${name}: ${obstacle}`)
    else outcomes.push(await runCase(run, name, Math.ceil((count - at) / names.length)))
  }
  return total(outcomes)
}

function whyNoVolume(fileSystem: FileSystem): string | undefined {
  try {
    new LoopVolume(fileSystem).remove()
    return undefined
  } catch (error) {
    return `it needs ${fileSystem} on a loop device: ${(error as Error).message}`
  }
}

async function runCase(run: SoakRun, name: string, count: number): Promise<Outcome> {
  const { fileSystem, profile, nodes: size } = CASES[name]!
  const volumes = Array.from({ length: size }, () => new LoopVolume(fileSystem))
  const start = () =>
    Nodes.start({
      random: run.random,
      roles: COMBINED.slice(0, size),
      config: { ...CONFIG, ...(size > 1 && REPLICATED), 'odradek.profile': profile },
      configOf: (_, id) => ({ 'log.dirs': join(volumes[id - 1]!.dir, 'data') }),
    })
  try {
    return await withNodes(run, name, start, (nodes, checks) => cutRepeatedly(run, { nodes, volumes, checks }, count))
  } finally {
    for (const volume of volumes) volume.remove()
  }
}

interface Scene {
  readonly nodes: Nodes
  readonly volumes: readonly LoopVolume[]
  readonly checks: Checks
}

async function cutRepeatedly({ random }: SoakRun, scene: Scene, count: number): Promise<void> {
  const { nodes, checks } = scene
  const client = new ClusterClient(nodes)
  const workload = new Workload(client, nodes.all.length)
  await workload.createTopics()
  for (let cut = 1; cut <= count && checks.failed === 0; cut++) {
    await workload.runInto(1 + random.below(30), () => cutPower(scene))
    await Promise.all(nodes.all.map((node) => node.start()))
    await client.waitForIsr(null)
    const title = `cut ${cut}, after ${workload.ledger.acknowledged} records: what was synced is there, without an alarm`
    await checks.run(title, async () => {
      await workload.verify()
      await expectNoAlarm(nodes)
    })
  }
  await client.close()
}

async function cutPower({ nodes, volumes }: Scene): Promise<void> {
  // A node that outlived its disk would report that to the others.
  for (const node of nodes.all) node.pause()
  for (const volume of volumes) volume.cutPower()
  await Promise.all(nodes.all.map((node) => node.kill()))
  for (const volume of volumes) volume.restorePower()
}

async function expectNoAlarm(nodes: Nodes): Promise<void> {
  const { stdout, stderr } = await odradek(['doctor', '--json', '-b', nodes.bootstrap.join()])
  const alarms = nodes.all.flatMap(({ log }) => log.split('\n').filter((line) => ALARM.test(line)))
  expect(alarms.length === 0, () => alarms.join('\n'))
  expect(stdout !== '' && !FINDINGS.test(stdout), () => `doctor: ${stdout}${stderr}`)
}
