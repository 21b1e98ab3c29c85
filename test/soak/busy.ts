import { Program } from '../node/broker-process.ts'
import { REPLICATED, verify } from './cluster.ts'
import { ClusterClient } from './cluster-client.ts'
import { Ledger } from './ledger.ts'
import { KafkaJsLoad } from './loads.ts'
import { COMBINED, Nodes } from './nodes.ts'
import { type Checks, type Outcome, type SoakRun, say, withNodes } from './outcome.ts'
import { sleep } from './waiting.ts'

const BUSY_PROCESSES = 8
const PARTITIONS = 6
/** The loop ends by itself if the soak is killed. */
const BUSY_LOOP = 'while kill -0 $PPID; do :; done'

/** Runs a cluster with default settings beside busy processes, and then restarts each node. No node may step back. */
export function busySoak(run: SoakRun): Promise<Outcome> {
  const start = () => Nodes.start({ random: run.random, roles: COMBINED, config: REPLICATED })
  return withNodes(run, `load beside ${BUSY_PROCESSES} busy processes`, start, async (nodes, checks) => {
    const busy = Array.from({ length: BUSY_PROCESSES }, () => new Program({ command: ['sh', '-c', BUSY_LOOP] }))
    try {
      await loadAndRestart(run, nodes, checks)
      checks.check(
        'the busy processes have run throughout',
        busy.every(({ exit }) => exit === undefined),
      )
    } finally {
      await Promise.all(busy.map((one) => one.kill()))
    }
    const logged = (words: RegExp) => nodes.all.flatMap(({ log }) => log.split('\n').filter((line) => words.test(line)))
    say(`reports of a slow disk: ${logged(/the disk is (slow|stuck)/).length}`)
    const alarms = logged(/has stepped back|hands its partitions over/)
    checks.check('no node has stepped back', alarms.length === 0, () => alarms.join('\n'))
  })
}

async function loadAndRestart(run: SoakRun, nodes: Nodes, checks: Checks): Promise<void> {
  const client = new ClusterClient(nodes)
  const ledger = new Ledger('orders', PARTITIONS, true)
  const load = new KafkaJsLoad(nodes.bootstrap, ledger, run.random.fork(), { pauseMs: 200, patient: true })
  await client.createTopic(ledger.topic, PARTITIONS, 3)
  await load.start()
  await sleep(run.minutes * 60_000)
  for (const node of nodes.all) {
    await node.stop()
    await node.start()
    await client.waitForIsr(null)
  }
  await load.stop()
  say(`${ledger.acknowledged} records acknowledged`)
  await verify(client, ledger, checks)
  await client.close()
}
