import { createMemorySystem } from '../../../src/testing/memory-system.ts'
import { Client } from '../../../src/tools/client/client.ts'
import { judgeStop, type StopAnswer, type StopFacts } from '../../../src/tools/findings/ok-to-stop/judge.ts'
import { lookBeforeStop } from '../../../src/tools/findings/ok-to-stop/look.ts'
import { CLIENT_PORT, type ScenarioCluster } from '../../scenarios/cluster.ts'

/** Runs the client of the commands against a simulated cluster. */
export function withClientOf<T>(c: ScenarioCluster, use: (client: Client) => Promise<T>): Promise<T> {
  const { time, network, nodes } = c.world
  const system = { ...createMemorySystem(1), clock: time, timers: time, network: network.host('operator') }
  const servers = nodes
    .filter(({ state, isPaused }) => state === 'up' && !isPaused)
    .map(({ host }) => ({ host, port: CLIENT_PORT }))
  const options = { clientId: 'test', software: { name: 'test', version: '1' }, security: {} }
  return c.outcome(Client.connect(system, servers, options).then((client) => use(client).finally(() => client.close())))
}

export const factsOf = (c: ScenarioCluster, ids: number[]): Promise<StopFacts> =>
  withClientOf(c, (client) => lookBeforeStop(client, ids, 8000))

export const okToStop = async (c: ScenarioCluster, ...ids: number[]): Promise<StopAnswer> =>
  judgeStop(await factsOf(c, ids), ids, false)
