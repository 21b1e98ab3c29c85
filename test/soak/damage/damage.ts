import { programsOf } from '../apache-kafka.ts'
import { REPLICATED } from '../cluster.ts'
import { KcatLoad } from '../loads.ts'
import { COMBINED, LAYOUTS, Nodes } from '../nodes.ts'
import { Checks, type Outcome, type SoakRun, say, total, withNodes } from '../outcome.ts'
import { ALL_NODES_CASES } from './cases/all-nodes.ts'
import { CLONE_CASES } from './cases/clone.ts'
import { COMPACTED_CASES } from './cases/compacted.ts'
import { COORDINATOR_CASES } from './cases/coordinators.ts'
import { EQUALITY_CASES } from './cases/equality.ts'
import { FULL_DISK_CASES } from './cases/full-disks.ts'
import { LOSS_CASES } from './cases/losses.ts'
import { METADATA_CASES } from './cases/metadata.ts'
import { POWER_CASES } from './cases/power-failure.ts'
import { SEGMENT_CASES } from './cases/segments.ts'
import { SICK_NODE_CASES } from './cases/sick-nodes.ts'
import { UNREAD_CASES } from './cases/unread.ts'
import { type DamageCase, DamagedCluster } from './damaged-cluster.ts'
import { canUnshare, isUnshared, runUnshared } from './machine.ts'
import { checkRecovery } from './recovery.ts'
import { ADMIN_LISTENER } from './reports.ts'
import { TABLE_HEAD, tableRow } from './table.ts'

const CASES = [
  ...SEGMENT_CASES,
  ...COMPACTED_CASES,
  ...UNREAD_CASES,
  ...EQUALITY_CASES,
  ...COORDINATOR_CASES,
  ...POWER_CASES,
  ...ALL_NODES_CASES,
  ...METADATA_CASES,
  ...CLONE_CASES,
  ...LOSS_CASES,
  ...SICK_NODE_CASES,
  ...FULL_DISK_CASES,
]
const SHORT = ['zeroed-block', 'power-failure', 'two-empty-disks', 'accept-loss']
const CONFIG = {
  'log.segment.bytes': String(1 << 20),
  'broker.heartbeat.interval.ms': '500',
  'auto.leader.rebalance.enable': 'false',
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
  'group.initial.rebalance.delay.ms': '0',
}

interface Mode {
  readonly isShort: boolean
  readonly isApacheKafka: boolean
}

/**
 * Damages the disks of real processes, each case on a new cluster. Afterwards kcat and kafkajs must read every
 * acknowledged record, and every replica must have it intact. `names` selects cases.
 */
export async function damageSoak(run: SoakRun, names: readonly string[], mode: Mode): Promise<Outcome> {
  const { isShort, isApacheKafka } = mode
  const unknown = names.find((name) => !CASES.some((one) => one.name === name))
  if (unknown !== undefined)
    return refuse(`There is no case ${unknown}.\n${CASES.map(({ name, about }) => `${name}: ${about}`).join('\n')}`)
  if (!(await KcatLoad.isInstalled())) return refuse('This test needs kcat.')
  const wanted = isShort ? [...SHORT, ...names] : names
  const outcomes: Outcome[] = []
  const cases = CASES.filter(
    ({ name, compared }) => (wanted.length === 0 || wanted.includes(name)) && (compared || !isApacheKafka),
  )
  if (cases.length === 0) return refuse('These cases do not run on Apache Kafka.')
  if (!isUnshared && cases.some(({ needsRoot }) => needsRoot) && canUnshare())
    return runUnshared(run.seed, isApacheKafka)
  for (const layout of isApacheKafka ? ['combined'] : run.layouts.slice(0, isShort ? 1 : undefined)) {
    const rows: string[] = []
    for (const one of cases)
      if (!one.isSingleBroker || layout === run.layouts[0]) outcomes.push(await runCase(run, one, layout, mode, rows))
    if (rows.length > 0) say([...TABLE_HEAD, ...rows].join('\n'))
  }
  return total(outcomes)
}

function refuse(reason: string): Outcome {
  say(reason)
  return { passed: 0, failed: 1 }
}

function runCase(
  run: SoakRun,
  damageCase: DamageCase,
  layout: string,
  { isApacheKafka }: Mode,
  rows: string[],
): Promise<Outcome> {
  const { name, about, isSingleBroker, config, configOf, portKeys = [] } = damageCase
  if (damageCase.needsRoot && !isUnshared) {
    say(`skipped: ${name} needs root on Linux, iptables and strace`)
    return Promise.resolve({ passed: 0, failed: 0 })
  }
  const start = () =>
    Nodes.start({
      random: run.random,
      roles: isSingleBroker ? COMBINED.slice(0, 1) : (LAYOUTS[layout] ?? COMBINED),
      hasDynamicVoters: layout === 'dynamic',
      config: { ...CONFIG, ...(!isSingleBroker && REPLICATED), ...config },
      ...(isApacheKafka && { program: programsOf([1, 2, 3]) }),
      configOf,
      portKeys: [ADMIN_LISTENER, ...portKeys],
    })
  return withNodes(run, `${name}, ${layout}: ${about}`, start, async (nodes, checks) => {
    // Apache Kafka makes none of these promises, so its checks are printed and not counted.
    const cluster = new DamagedCluster(nodes, isApacheKafka ? new Checks() : checks, isApacheKafka)
    try {
      const failure = damageCase.run(cluster, run.random)
      await (isApacheKafka ? settle(cluster, failure) : failure.then(() => checkRecovery(cluster)))
      if (!damageCase.compared) return
      rows.push(await tableRow(name, cluster))
      checks.check(`the failure is measured: ${rows.at(-1)}`, cluster.probe !== undefined)
    } finally {
      await cluster.probe?.stop(0)
      await cluster.client.close()
    }
  })
}

/** Lets a case come as far as it can. A wait that expires ends it, and becomes a remark. */
async function settle(cluster: DamagedCluster, failure: Promise<void>): Promise<void> {
  try {
    await failure
    await cluster.ready()
    await cluster.client.waitForIsr([...cluster.acknowledged.keys()])
  } catch (error) {
    if (cluster.probe === undefined) throw error
    cluster.remarks.push((error as Error).message.split(/[;\n]/)[0]!)
  }
}
