import { writeFileSync } from 'node:fs'
import { REPLICATED } from '../cluster.ts'
import { DamagedCluster } from '../damage/damaged-cluster.ts'
import { COMBINED, Nodes } from '../nodes.ts'
import { type Outcome, type SoakRun, withNodes } from '../outcome.ts'
import { sleep } from '../waiting.ts'

const RIGHT = [1, 2, 3]
const WRONG = [
  [1, 3, 2],
  [2, 1, 3],
  [2, 3, 1],
  [3, 1, 2],
  [3, 2, 1],
]
const WRONG_FOR_MS = 20_000
const WHOLE_WITHIN_MS = 10_000
const TOPIC = 'orders'

/** Restarts three nodes while their names lead to each other's addresses, as after Kubernetes has replaced all pods. */
export function swappedNames(run: SoakRun, hosts: string): Promise<Outcome> {
  const lead = (targets: readonly number[]) =>
    writeFileSync(hosts, targets.map((to, i) => `127.0.0.${to} node-${i + 1}\n`).join(''))
  lead(RIGHT)
  const start = () =>
    Nodes.start({
      random: run.random,
      roles: COMBINED,
      config: REPLICATED,
      host: (id) => `node-${id}`,
      hasSamePorts: true,
      configOf: (named) => ({ listeners: named.replaceAll('node-', '127.0.0.'), 'advertised.listeners': named }),
    })
  return withNodes(run, 'names lead to the wrong nodes', start, async (nodes, checks) => {
    const cluster = new DamagedCluster(nodes, checks)
    await cluster.fill(TOPIC, 100)
    for (const targets of WRONG) {
      await cluster.kill(nodes.all)
      const before = nodes.all.map(({ log }) => log.length)
      lead(targets)
      cluster.launch(nodes.all)
      await sleep(WRONG_FOR_MS)
      lead(RIGHT)
      const rightMs = performance.now()
      await cluster.ready()
      await cluster.client.waitForIsr(null)
      const tookMs = Math.round(performance.now() - rightMs)
      checks.check(
        `${targets}: all are ready and in sync ${tookMs} ms after the names are right`,
        tookMs < WHOLE_WITHIN_MS,
      )
      const lines = nodes.all.map(
        ({ log }, i) => log.slice(before[i]).match(/\S+ leads to node \d instead of node \d; looking/g) ?? [],
      )
      const isOnce = lines.flat().length > 0 && lines.every((own) => new Set(own).size === own.length)
      checks.check('each wrong name is logged once', isOnce, () => lines.join(' | '))
      await cluster.write(TOPIC, 1)
    }
    await cluster.client.close()
  })
}
