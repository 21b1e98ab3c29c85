import type { Argv } from 'yargs'
import type { Client } from '../../tools/client/client.ts'
import { type BrokerInfo, clusterInfo } from '../../tools/client/cluster-info.ts'
import { describeFeatures } from '../../tools/client/features.ts'
import { hasQuorum, quorumLeader } from '../../tools/client/quorum-info.ts'
import { command, type JsonArguments, onlyJson } from './common/command.ts'
import type { Outage } from './common/controller-watch.ts'
import { jsonLine, jsonOption } from './common/json.ts'
import { bootstrapServer, table } from './common/options.ts'
import { fromController, withClient } from './common/with-client.ts'
import { okToStopCommand } from './ok-to-stop.ts'
import { unregisterCommand } from './unregister.ts'

/** rpk's name for `odradek cluster`. */
const infoCommand = command('info', false, onlyJson, show)

/** `odradek cluster` describes the cluster; `odradek cluster unregister ID` removes a broker from it. */
export const clusterCommand = command(
  'cluster',
  'show id, controller, features and brokers; check a stop; unregister brokers',
  (yargs: Argv) =>
    yargs
      .options(bootstrapServer)
      .option('json', { ...jsonOption.json, global: false })
      .command([okToStopCommand, unregisterCommand, infoCommand]),
  show,
)

async function show({ bootstrapServer, json }: JsonArguments): Promise<void> {
  process.stdout.write(await withClient(bootstrapServer, (client) => describeCluster(client, json)))
}

async function describeCluster(client: Client, json: boolean): Promise<string> {
  const { clusterId, controllerId, brokers } = await clusterInfo(client)
  const { levels } = await describeFeatures(client)
  const features = [...levels].map(([name, level]) => `${name}=${level}`)
  const textOf = (controller: number | string, outage?: Outage) => {
    if (json)
      return jsonLine({
        clusterId,
        controller: typeof controller === 'number' ? controller : null,
        features: Object.fromEntries(levels),
        brokers: brokers.map(({ isFenced, ...one }) => ({ ...one, state: stateOf({ ...one, isFenced }, outage) })),
      })
    const rows = brokers.map((one) => [one.id, `${one.host}:${one.port}`, one.rack ?? '-', stateOf(one, outage)])
    return [
      `Cluster: ${clusterId}\n`,
      `Controller: ${controller}\n`,
      `Features: ${features.sort().join(', ')}\n\n`,
      table(['BROKER', 'ADDRESS', 'RACK', 'STATE'], rows),
    ].join('')
  }
  if (!hasQuorum(client)) return textOf(controllerId)
  const leader = await fromController(client, quorumLeader(client), (outage) => textOf('none', outage))
  return textOf(leader ?? 'unknown; needs DESCRIBE on the cluster')
}

function stateOf({ id, isFenced }: BrokerInfo, outage: Outage | undefined): string {
  if (isFenced) return 'fenced'
  if (outage?.down.includes(id)) return 'down'
  return outage?.silent.includes(id) ? 'no answer' : 'active'
}
