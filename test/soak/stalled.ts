import { readFileSync } from 'node:fs'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { buildBatch } from '../../protocol/records/build.ts'
import { createSystem } from '../../src/base/system/create-system.ts'
import { Peer } from '../../src/net/peer.ts'
import { REPLICATED } from './cluster.ts'
import { ClusterClient } from './cluster-client.ts'
import { COMBINED, Nodes, type SoakNode } from './nodes.ts'
import { type Checks, type Outcome, type SoakRun, total, withNodes } from './outcome.ts'

const TOPIC = 'orders'
const REQUESTS_EACH = 5
const TIMEOUT_MS = 300_000
const MAX_LEADER_MIB = 512

/** Checks that requests which wait for followers neither keep those followers out nor fill the leader's memory. */
export async function stalledSoak(run: SoakRun): Promise<Outcome> {
  const start = (config: Readonly<Record<string, string>>) => () =>
    Nodes.start({ random: run.random, roles: COMBINED, config: { ...REPLICATED, ...config } })
  const limited = { 'queued.max.request.bytes': '104857600' }
  // The follower must stay in the ISR for as long as a slow machine needs for the load.
  const patient = { 'broker.session.timeout.ms': '90000', 'replica.lag.time.max.ms': '60000' }
  return total([
    await withNodes(run, 'producers send more than queued.max.request.bytes', start(limited), overBudget),
    await withNodes(run, 'a follower in the ISR stalls', start(patient), stalledFollower),
  ])
}

async function overBudget(nodes: Nodes, checks: Checks): Promise<void> {
  const { leader } = await createTopic(nodes)
  await flood(leader, 30, checks)
}

async function stalledFollower(nodes: Nodes, checks: Checks): Promise<void> {
  const { leader, bystander } = await createTopic(nodes)
  bystander.pause()
  let peakMib = 0
  const sampler = setInterval(() => {
    const kib = /RssAnon:\s*(\d+)/.exec(readFileSync(`/proc/${leader.pid}/status`, 'utf8'))![1]
    peakMib = Math.max(peakMib, Math.round(Number(kib) / 1024))
  }, 50)
  await flood(leader, 450, checks).finally(() => clearInterval(sampler))
  checks.check(`the leader has used at most ${peakMib} MiB`, peakMib < MAX_LEADER_MIB)
}

/** Returns the leader of a new partition, and a follower that is not the active controller. */
async function createTopic(nodes: Nodes): Promise<{ leader: SoakNode; bystander: SoakNode }> {
  const client = new ClusterClient(nodes)
  await client.createTopic(TOPIC, 1, 3)
  const busy = [(await client.partition(TOPIC)).leader, (await client.controller()).leader]
  await client.close()
  return { leader: nodes.node(busy[0]!), bystander: nodes.all.find(({ id }) => !busy.includes(id))! }
}

/** Sends requests of 1 MB with acks=all on many connections, and checks that all are acknowledged. */
async function flood({ address }: SoakNode, connections: number, checks: Checks): Promise<void> {
  const system = createSystem()
  const records = buildBatch({ records: [{ timestamp: Date.now(), key: null, value: Buffer.alloc(1_000_000, 1) }] })
  const topicData = [{ name: TOPIC, partitionData: [{ index: 0, records }] }]
  const peers: Peer[] = []
  while (peers.length < connections)
    peers.push(await Peer.connect({ system, address, clientId: 'soak', requestTimeoutMs: TIMEOUT_MS }))
  const send = (peer: Peer) =>
    peer.send(API_KEY.PRODUCE, { acks: -1, timeoutMs: TIMEOUT_MS, topicData }, { version: 11 })
  const answers = await Promise.all(peers.flatMap((peer) => Array.from({ length: REQUESTS_EACH }, () => send(peer))))
  for (const peer of peers) peer.close()
  const done = answers.filter(({ responses }) => responses[0]!.partitionResponses[0]!.errorCode === ErrorCode.NONE)
  checks.check(`${done.length} of ${answers.length} requests are acknowledged`, done.length === answers.length)
}
