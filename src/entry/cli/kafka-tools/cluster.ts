import type { Client } from '../../../tools/client/client.ts'
import { clusterInfo, unregisterBroker } from '../../../tools/client/cluster-info.ts'
import type { CommandLine } from './command-line.ts'
import { CONNECTION_OPTIONS, connected, NO_BOOTSTRAP_CONTROLLER } from './connection.ts'
import { columns } from './java.ts'
import { commandOf, print, type Tool } from './tool.ts'

export const tool: Tool = {
  about: 'The Kafka cluster tool.',
  commands: {
    'cluster-id': 'print the id of the cluster',
    'list-endpoints': 'print the addresses of the brokers',
    unregister: 'remove the registration of a broker',
  },
  options: {
    ...CONNECTION_OPTIONS,
    'id ID': 'the broker to unregister',
    'include-fenced-brokers': 'list fenced brokers too',
  },
  aliases: {
    b: 'bootstrap-server',
    C: 'bootstrap-controller',
    c: 'command-config',
    config: 'command-config',
    i: 'id',
  },
  refused: NO_BOOTSTRAP_CONTROLLER,
  async run(line) {
    const command = commandOf(line, tool)
    line.required('bootstrap-server')
    if (command === 'unregister') line.required('id')
    if (line.hasSpelling('config'))
      print(
        'Option --config has been deprecated and will be removed in a future version. Use --command-config instead.',
      )
    await connected(line, async (client) => {
      if (command === 'cluster-id') print(`Cluster ID: ${(await clusterInfo(client)).clusterId}`)
      else if (command === 'list-endpoints') await listEndpoints(client, line)
      else await unregister(client, line.integer('id')!)
    })
    return true
  },
}

async function unregister(client: Client, id: number): Promise<void> {
  await unregisterBroker(client, id)
  print(`Broker ${id} is no longer registered.`)
}

async function listEndpoints(client: Client, line: CommandLine): Promise<void> {
  const all = (await clusterInfo(client)).brokers
  const brokers = all.filter(({ isFenced }) => !isFenced || line.has('include-fenced-brokers'))
  const racks = brokers.flatMap(({ rack }) => rack?.length ?? [])
  const hostWidth = Math.max(...brokers.map(({ host }) => host.length))
  const row = columns([10, hostWidth, 10, racks.length > 0 ? Math.max(...racks) : 10, 10, 15])
  print(row(['ID', 'HOST', 'PORT', 'RACK', 'STATE', 'ENDPOINT_TYPE']))
  for (const { id, host, port, rack, isFenced } of brokers)
    print(row([id, host, port, String(rack), isFenced ? 'fenced' : 'unfenced', 'broker']))
}
