// The cases that need an operator, who types the commands of docs/recovery.md.

import { once } from 'node:events'
import { appendFileSync } from 'node:fs'
import { connect } from 'node:net'
import { API_KEY } from '../../../../protocol/api/index.ts'
import { QUORUM_REMEDY } from '../../../../src/node/cluster-events.ts'
import type { SoakNode } from '../../nodes.ts'
import { until } from '../../waiting.ts'
import { BATCH_RECORDS, type DamageCase, type DamagedCluster, WITHIN_MS } from '../damaged-cluster.ts'
import { damage, dataDir, filesOf, first, METADATA, remove, zeros } from '../files.ts'
import { followManual } from '../manual.ts'
import { readWithKcat } from '../readers.ts'
import { checkFinding, checkLogged, checkMetric, checkNoElection } from '../reports.ts'

const TOPIC = 'orders'

/** Kills two voters and two brokers, which may be the same nodes, and returns them. */
async function loseTwo(cluster: DamagedCluster): Promise<SoakNode[]> {
  await cluster.fill(TOPIC, 300)
  await cluster.client.waitForIsr(null)
  const lost = [...new Set([...cluster.voters.slice(1), ...cluster.nodes.brokers.slice(1)])]
  await cluster.kill(lost)
  return lost
}

async function rebuild(cluster: DamagedCluster, lost: readonly SoakNode[]): Promise<void> {
  const { nodes, voters, client, checks } = cluster
  const [survivor] = voters
  await Promise.all(nodes.all.filter(({ isRunning }) => isRunning).map((node) => node.stop()))
  for (const node of lost) remove(dataDir(node))
  const joining = nodes.hasDynamicVoters ? lost : []
  for (const { file } of joining) appendFileSync(file, 'controller.quorum.auto.join.enable=true\n')
  await followManual(cluster, 'Two of three disks are lost', {
    'On the surviving controller': [survivor],
    'With dynamic voters only: on each controller that has a new disk': joining,
    'On all other nodes': nodes.all.filter((node) => node !== survivor && !joining.includes(node)),
  })
  await client.waitForIsr(null)
  await checks.run('the rebuilt quorum works without the survivor', async () => {
    const topics = [{ topicName: METADATA, partitions: [{ partitionIndex: 0 }] }]
    const caughtUp = async () => {
      const answer = await client.any((peer) => peer.send(API_KEY.DESCRIBE_QUORUM, { topics }))
      const { currentVoters, highWatermark } = answer.topics[0]!.partitions[0]!
      return currentVoters.filter(({ logEndOffset }) => logEndOffset >= highWatermark).length
    }
    await until(WITHIN_MS, 'the quorum did not have three voters', caughtUp, (count) => count === voters.length)
    await cluster.kill([survivor])
    await cluster.fill('payments', 50)
    await survivor.start()
  })
}

async function twoEmptyDisks(cluster: DamagedCluster): Promise<void> {
  const lost = await loseTwo(cluster)
  // A survivor that still leads would simply fill the empty disks.
  const logOf = async () => cluster.voters[0].log
  if (!cluster.isApacheKafka)
    await until(WITHIN_MS, 'the survivor kept its quorum', logOf, (log) => log.includes(QUORUM_REMEDY))
  for (const node of lost) await cluster.replaceDisk(node)
  cluster.launch(lost)
  await checkNoElection(cluster, cluster.voters.slice(1))
  await cluster.checks.run('a node without a quorum refuses clients, so that they try another', async () => {
    const knock = async () => {
      const socket = connect(cluster.nodes.node(2).address)
      const outcome = await once(socket, 'connect').then(
        () => 'connected',
        (error: NodeJS.ErrnoException) => error.code,
      )
      socket.destroy()
      return outcome
    }
    await until(WITHIN_MS, 'it did not', knock, (outcome) => outcome === 'ECONNREFUSED')
  })
  await checkFinding(cluster, 'voter-abstains')
  cluster.checks.check('the survivor keeps running', cluster.voters[0].isRunning)
  await cluster.kill(lost)
  await rebuild(cluster, lost)
}

async function acceptLoss(cluster: DamagedCluster): Promise<void> {
  const { checks } = cluster
  const node = cluster.nodes.node(1)
  const [start, end] = [1000, 1000 + BATCH_RECORDS]
  await cluster.fill(TOPIC, 3000)
  await node.stop()
  const file = damage(filesOf(node, TOPIC)[1]!, first, zeros(4096))
  await node.start()
  const { values, error = '' } = await readWithKcat(cluster, TOPIC)
  // "Invalid message" is librdkafka's text for CORRUPT_MESSAGE.
  const isStopped = values.size === start && error.includes('Broker: Invalid message')
  checks.check('kcat reads up to the damage, and fails there', isStopped, () => `${values.size} records, ${error}`)
  await checkLogged(cluster, node, file)
  await checkMetric(cluster, node, 'odradek_log_damaged_ranges')
  await checkFinding(cluster, 'log-damaged')
  const [plan = ''] = await followManual(cluster, 'No intact copy is left', { "On the partition's leader": [node] })
  checks.check('the plan names the offsets', plan.includes(`${start} to ${end - 1}`), () => plan)
  for (let offset = start; offset < end; offset++) cluster.acknowledged.get(TOPIC)!.delete(offset)
}

export const LOSS_CASES: readonly DamageCase[] = [
  { name: 'two-empty-disks', about: 'two nodes start on empty disks beside the survivor', run: twoEmptyDisks },
  {
    name: 'two-lost-disks',
    about: 'the quorum is rebuilt from one node',
    run: async (cluster) => rebuild(cluster, await loseTwo(cluster)),
  },
  { name: 'accept-loss', about: 'a single broker has no intact copy', isSingleBroker: true, run: acceptLoss },
]
