import { TcpProxy } from '../tcp-proxy.ts'
import { REPLICATED, verify } from './cluster.ts'
import { ClusterClient } from './cluster-client.ts'
import { Ledger } from './ledger.ts'
import { COMBINED, freePorts, Nodes, type Role, separate } from './nodes.ts'
import { type Checks, chosen, type Outcome, type SoakRun, say, total, withNodes } from './outcome.ts'
import { Probe } from './probe.ts'
import { sleep, until } from './waiting.ts'

const PARTITIONS = 3
const AWAY_MS = [1000, 50, 300]
/** A broker that has sent no heartbeat between several outages would be fenced rightly. */
const BETWEEN_MS = 2500

const CASES: Readonly<Record<string, readonly (readonly Role[])[]>> = {
  'one-voter': [['broker', 'controller'], ['broker'], ['broker']],
  'three-voters': COMBINED,
  'own-controller': separate(1),
}

/** Restarts the proxies through which the nodes reach each other `count` times, while a client writes with acks=1. */
export async function proxiesSoak(run: SoakRun, count: number, named: readonly string[]): Promise<Outcome> {
  const outcomes: Outcome[] = []
  for (const name of chosen(Object.keys(CASES), named)) {
    const roles = CASES[name]!
    const ports = await freePorts(run.random, 4 * roles.length)
    const next = () => new TcpProxy(ports.pop()!, ports.pop()!)
    const routes = roles.map((own) => ({ roles: own, broker: next(), controller: next() }))
    const proxies = await Promise.all(routes.flatMap(({ broker, controller }) => [broker.start(), controller.start()]))
    const configOf = (listeners: string, id: number) => configBehind(routes, id, listeners.split(',')[0]!)
    const start = () => Nodes.start({ random: run.random, roles, config: REPLICATED, configOf })
    outcomes.push(await withNodes(run, name, start, (nodes, checks) => restartProxies(nodes, proxies, checks, count)))
    for (const proxy of proxies) proxy.stop()
  }
  return total(outcomes)
}

interface Route extends Record<Role, TcpProxy> {
  readonly roles: readonly Role[]
}

function configBehind(routes: readonly Route[], id: number, forClients: string): Record<string, string> {
  const route = routes[id - 1]!
  const listeners = (side: 'port' | 'target') => [
    ...(route.roles.includes('broker') ? [forClients] : []),
    ...route.roles.map((role) => `${role.toUpperCase()}://127.0.0.1:${route[role][side]}`),
  ]
  const voters = routes.flatMap(({ roles, controller }, at) =>
    roles.includes('controller') ? `${at + 1}@127.0.0.1:${controller.port}` : [],
  )
  return {
    listeners: listeners('target').join(),
    'advertised.listeners': listeners('port').join(),
    'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,BROKER:PLAINTEXT,CONTROLLER:PLAINTEXT',
    'inter.broker.listener.name': 'BROKER',
    'controller.quorum.voters': voters.join(),
    'odradek.profile': 'production',
  }
}

async function restartProxies(
  nodes: Nodes,
  proxies: readonly TcpProxy[],
  checks: Checks,
  count: number,
): Promise<void> {
  const client = new ClusterClient(nodes)
  const ledger = new Ledger('probe', PARTITIONS, false)
  const probe = new Probe(client, ledger, { acks: 1 })
  const quorum = () =>
    until(
      60_000,
      'there was no controller',
      () => client.controller(),
      ({ leader }) => leader >= 0,
    )
  await client.createTopic(ledger.topic, PARTITIONS, 3)
  const before = await quorum()
  probe.start()
  for (let restart = 0; restart < count; restart++) {
    await probe.allWritten()
    for (const proxy of proxies) proxy.stop()
    await sleep(AWAY_MS[restart % AWAY_MS.length]!)
    await Promise.all(proxies.map((proxy) => proxy.start()))
    await sleep(BETWEEN_MS)
  }
  await probe.stop()
  // Readers get the last records only when the followers have them.
  const last = new Probe(client, ledger)
  last.start()
  await last.allWritten()
  await last.stop()
  const elections = (await quorum()).epoch - before.epoch
  say(`${count} restarts, ${ledger.acknowledged} records acknowledged, ${elections} elections of a controller`)
  checks.check('no broker was fenced', nodes.fenced.length === 0, () => nodes.fenced.join())
  await verify(client, ledger, checks)
  await client.close()
}
