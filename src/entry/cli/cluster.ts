import type { CommandModule } from 'yargs'
import type { Client } from '../../tools/client/client.ts'
import { clusterInfo } from '../../tools/client/cluster-info.ts'
import { describeFeatures } from '../../tools/client/features.ts'
import { hasQuorum, quorumLeader } from '../../tools/client/quorum-info.ts'
import { type BootstrapArguments, bootstrapServer, table } from './common/options.ts'
import { withClient } from './common/with-client.ts'
import { unregister, unregisterOptions } from './unregister.ts'

/** `odradek cluster` describes the cluster; `odradek cluster unregister ID` removes a broker from it. */
export const clusterCommand: CommandModule = {
  command: 'cluster',
  describe: 'show id, controller, features and brokers; unregister brokers',
  builder: (yargs) =>
    yargs
      .options(bootstrapServer)
      .command(
        'unregister <id>',
        'remove a stopped broker or controller from the cluster for good',
        unregisterOptions,
        unregister,
      ),
  handler: async (args) => {
    const { bootstrapServer } = args as unknown as BootstrapArguments
    process.stdout.write(await withClient(bootstrapServer, describeCluster))
  },
}

async function describeCluster(client: Client): Promise<string> {
  const { clusterId, controllerId, brokers } = await clusterInfo(client)
  const leader = hasQuorum(client) ? await quorumLeader(client) : controllerId
  const features = [...(await describeFeatures(client)).levels].map(([name, level]) => `${name}=${level}`)
  const rows = brokers.map(({ id, host, port, rack, isFenced }) => [
    id,
    `${host}:${port}`,
    rack ?? '-',
    isFenced ? 'fenced' : 'active',
  ])
  return [
    `Cluster: ${clusterId}\n`,
    `Controller: ${leader ?? 'unknown; needs DESCRIBE on the cluster'}\n`,
    `Features: ${features.sort().join(', ')}\n\n`,
    table(['BROKER', 'ADDRESS', 'RACK', 'STATE'], rows),
  ].join('')
}
