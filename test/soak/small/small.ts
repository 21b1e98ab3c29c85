import { shuffle } from '../../../src/controller/replica-placement.ts'
import { chosen, type Outcome, type SoakRun, say, total } from '../outcome.ts'
import { ALL_FILLERS, fillInOrder, usual } from './budgets.ts'
import { Container } from './container.ts'
import { compaction, full, health, latest, overfull, recovery, refusal, released } from './one-node.ts'
import { threeNodes } from './three-nodes.ts'
import { traffic } from './traffic.ts'

const SHORT = ['refusal', 'jobs', 'health', 'recovery']
/** These run only if they are named. */
const LONG = ['full-256', 'full-512', 'tiered']
const ORDERS = 3

/** Runs real processes under memory limits that the kernel enforces. */
export async function smallSoak(run: SoakRun, named: readonly string[], isShort: boolean): Promise<Outcome> {
  if (!(await Container.canBeMade())) {
    say('skipped: enforced memory limits need root, and the memory controller of cgroup v1 or v2')
    return { passed: 0, failed: 0 }
  }
  async function fillAll(watched?: 'from the start'): Promise<Outcome> {
    const outcomes: Outcome[] = []
    while (outcomes.length < ORDERS) outcomes.push(await fillInOrder(shuffle([...ALL_FILLERS], run.random), watched))
    return total(outcomes)
  }
  const cases: Record<string, () => Promise<Outcome>> = {
    compaction: () => compaction(4_000_000),
    recovery: () => (isShort ? recovery(100, 200) : recovery(1000, 1500)),
    refusal,
    full: () => full(128),
    overfull,
    latest,
    health,
    usual,
    traffic: () => traffic(550, 5),
    'light-traffic': () => traffic(200, 0),
    jobs: () => fillInOrder(['groups', 'producers'], 'from the start'),
    budgets: () => fillAll(),
    watched: () => fillAll('from the start'),
    'watched-later': () => fillInOrder(['groups'], 'after the restart'),
    released,
    cluster: () => threeNodes(run, 128, false),
    'full-256': () => full(256),
    'full-512': () => full(512),
    tiered: () => threeNodes(run, 256, true),
  }
  const unnamed = isShort ? SHORT : Object.keys(cases).filter((name) => !LONG.includes(name))
  say(`Node ${process.versions.node}`)
  const outcomes: Outcome[] = []
  for (const name of chosen(Object.keys(cases), named.length > 0 ? named : unnamed)) outcomes.push(await cases[name]!())
  return total(outcomes)
}
