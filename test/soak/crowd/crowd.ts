import { writeFileSync } from 'node:fs'
import { connect, type Socket } from 'node:net'
import { API_KEY } from '../../../protocol/api/index.ts'
import { REPLICATED, verify } from '../cluster.ts'
import { ClusterClient } from '../cluster-client.ts'
import { canUnshare, isUnshared, runUnshared } from '../damage/machine.ts'
import { Ledger } from '../ledger.ts'
import { COMBINED, Nodes, type NodesOptions } from '../nodes.ts'
import { type Checks, chosen, type Outcome, type SoakRun, say, total, withNodes } from '../outcome.ts'
import { Probe } from '../probe.ts'
import { sleep, until } from '../waiting.ts'
import { CLIENTS, connectCrowd, exchange, GREETING, PARTITIONS, TOPICS, WIDE_REQUESTS } from './requests.ts'
import { SERVED_MIB, stalledReaders } from './stalled-readers.ts'

type Scene = (nodes: Nodes, checks: Checks, client: ClusterClient, probe: Probe) => Promise<void>

const FEW_DESCRIPTORS = { prefix: () => ['sh', '-c', 'ulimit -n 1024; exec "$@"', 'sh'] }

/** Lets many clients compete with the cluster's own work for time, memory and file descriptors. */
export async function crowdSoak(run: SoakRun, words: readonly string[]): Promise<Outcome> {
  if (!isUnshared) {
    if (canUnshare('true')) return runUnshared(run.seed, false)
    say('This test needs root on Linux.')
    return { passed: 0, failed: 1 }
  }
  // On loopback the kernel takes megabytes for a stalled client, where a slow network leaves them to the broker.
  const letKernelTake = (bytes: number) => writeFileSync('/proc/sys/net/ipv4/tcp_wmem', `4096 16384 ${bytes}`)
  letKernelTake(128 * 1024)
  const cases: Record<string, () => Promise<Outcome>> = {
    requests: () => underWrites(run, `${CLIENTS} clients ask the active controller's node at once`, {}, askAtOnce),
    leaks: () => underWrites(run, 'clients leak connections, and a node restarts', FEW_DESCRIPTORS, leak),
    'stalled-300': () => stalledReaders(300),
    'stalled-3000': () => stalledReaders(3000),
    'stalled-nearby'() {
      letKernelTake(4 * 1024 * 1024)
      return stalledReaders(300, { connectionMiB: SERVED_MIB, atOnce: 2 }).finally(() => letKernelTake(128 * 1024))
    },
  }
  const outcomes: Outcome[] = []
  for (const name of chosen(Object.keys(cases), words)) outcomes.push(await cases[name]!())
  return total(outcomes)
}

function underWrites(run: SoakRun, title: string, options: Partial<NodesOptions>, scene: Scene): Promise<Outcome> {
  const start = () => Nodes.start({ random: run.random, roles: COMBINED, config: REPLICATED, ...options })
  return withNodes(run, title, start, async (nodes, checks) => {
    const client = new ClusterClient(nodes)
    const probe = new Probe(client, new Ledger('probe', 3, true))
    await client.createTopic('probe', 3, 3)
    probe.start()
    await scene(nodes, checks, client, probe).finally(() => probe.stop())
    await verify(client, probe.ledger, checks)
    await client.close()
  })
}

const askAtOnce: Scene = async (nodes, checks, client, probe) => {
  const shape = { numPartitions: PARTITIONS.length, replicationFactor: 3, assignments: [], configs: [] }
  const limit = { timeoutMs: 120_000 }
  const topics = TOPICS.map((name) => ({ name, ...shape }))
  await (await client.peer(1)).send(API_KEY.CREATE_TOPICS, { topics, ...limit }, limit)
  await client.waitForIsr(TOPICS)
  await probe.allWritten()
  const before = await client.controller()
  const crowd = await connectCrowd(nodes.node(before.leader).address)
  for (const [name, request] of Object.entries(WIDE_REQUESTS)) {
    const sinceMs = performance.now()
    const sizes = await Promise.all(crowd.map((socket) => exchange(socket, request)))
    const tookMs = Math.round(performance.now() - sinceMs)
    await probe.allWritten()
    say(
      `${name}: ${Math.min(...sizes)} bytes each in ${tookMs} ms; longest wait for a write: ${probe.longestWaitMs(sinceMs)} ms`,
    )
  }
  for (const socket of crowd) socket.destroy()
  const { epoch } = await client.controller()
  checks.check('there was no election', epoch === before.epoch, () => `epoch ${before.epoch} became ${epoch}`)
  checks.check('no broker was fenced', nodes.fenced.length === 0, () => `${nodes.fenced}`)
}

const leak: Scene = async (nodes, checks, client, probe) => {
  const restarted = nodes.node((await client.controller()).leader)
  const others = nodes.all.filter((node) => node !== restarted)
  const leaked = new Set<Socket>()
  let isLeaking = true
  const leaking = others.map(async (node) => {
    while (isLeaking) {
      const socket = connect(node.address).on('error', () => {})
      leaked.add(socket.on('close', () => leaked.delete(socket)))
      await exchange(socket, GREETING).catch(() => {})
      if (node.log.includes('ulimit -n')) await sleep(20)
    }
  })
  try {
    const areFull = async () => others.every(({ log }) => log.includes('ulimit -n'))
    await until(60_000, 'the clients did not use up their descriptors', areFull, Boolean)
    const sinceMs = performance.now()
    await restarted.stop()
    await restarted.start()
    await checks.run('the restarted node is in sync', () => client.waitForIsr(null))
    await checks.run('all partitions take writes', () => probe.allWritten())
    say(`longest wait for a write beside ${leaked.size} leaked connections: ${probe.longestWaitMs(sinceMs)} ms`)
    checks.check(
      'no other broker was fenced',
      nodes.fenced.every((id) => id === restarted.id),
      () => `${nodes.fenced}`,
    )
  } finally {
    isLeaking = false
    await Promise.all(leaking)
    for (const socket of leaked) socket.destroy()
  }
}
