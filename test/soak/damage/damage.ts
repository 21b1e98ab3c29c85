import { REPLICATED } from '../cluster.ts'
import { KcatLoad } from '../loads.ts'
import { COMBINED, LAYOUTS, Nodes } from '../nodes.ts'
import { type Outcome, type SoakRun, say, total, withNodes } from '../outcome.ts'
import { CLONE_CASES } from './cases/clone.ts'
import { COORDINATOR_CASES } from './cases/coordinators.ts'
import { LOSS_CASES } from './cases/losses.ts'
import { METADATA_CASES } from './cases/metadata.ts'
import { POWER_CASES } from './cases/power-failure.ts'
import { SEGMENT_CASES } from './cases/segments.ts'
import { type DamageCase, DamagedCluster } from './damaged-cluster.ts'
import { checkRecovery } from './recovery.ts'
import { ADMIN_LISTENER } from './reports.ts'

const CASES = [...SEGMENT_CASES, ...COORDINATOR_CASES, ...POWER_CASES, ...METADATA_CASES, ...CLONE_CASES, ...LOSS_CASES]
const SHORT = ['zeroed-block', 'power-failure', 'two-empty-disks', 'accept-loss']
const CONFIG = {
  'log.segment.bytes': String(1 << 20),
  'broker.heartbeat.interval.ms': '500',
  'auto.leader.rebalance.enable': 'false',
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
  'group.initial.rebalance.delay.ms': '0',
}

/**
 * Damages the disks of real processes, each case on a new cluster. Afterwards kcat and kafkajs must read every
 * acknowledged record, and every replica must have it intact. `names` selects cases.
 */
export async function damageSoak(run: SoakRun, names: readonly string[], isShort: boolean): Promise<Outcome> {
  const unknown = names.find((name) => !CASES.some((one) => one.name === name))
  if (unknown !== undefined)
    return refuse(`There is no case ${unknown}.\n${CASES.map(({ name, about }) => `${name}: ${about}`).join('\n')}`)
  if (!(await KcatLoad.isInstalled())) return refuse('This test needs kcat.')
  const wanted = isShort ? [...SHORT, ...names] : names
  const outcomes: Outcome[] = []
  for (const layout of isShort ? run.layouts.slice(0, 1) : run.layouts)
    for (const one of CASES.filter(({ name }) => wanted.length === 0 || wanted.includes(name)))
      if (!one.isSingleBroker || layout === run.layouts[0]) outcomes.push(await runCase(run, one, layout))
  return total(outcomes)
}

function refuse(reason: string): Outcome {
  say(reason)
  return { passed: 0, failed: 1 }
}

function runCase(run: SoakRun, damageCase: DamageCase, layout: string): Promise<Outcome> {
  const { name, about, isSingleBroker, config, portKeys = [] } = damageCase
  const start = () =>
    Nodes.start({
      random: run.random,
      roles: isSingleBroker ? COMBINED.slice(0, 1) : (LAYOUTS[layout] ?? COMBINED),
      hasDynamicVoters: layout === 'dynamic',
      config: { ...CONFIG, ...(!isSingleBroker && REPLICATED), ...config },
      portKeys: [ADMIN_LISTENER, ...portKeys],
    })
  return withNodes(run, `${name}, ${layout}: ${about}`, start, async (nodes, checks) => {
    const cluster = new DamagedCluster(nodes, checks)
    try {
      await damageCase.run(cluster, run.random)
      await checkRecovery(cluster)
    } finally {
      await cluster.client.close()
    }
  })
}
