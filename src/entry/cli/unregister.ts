import { clusterInfo, topicInfos, unregisterBroker, unregisterController } from '../../tools/client/cluster-info.ts'
import { idsOf, liveQuorum } from '../../tools/client/quorum-info.ts'
import { retrying } from '../../tools/client/retry.ts'
import { type ClusterArgv, command } from './common/command.ts'
import { CommandError } from './common/command-error.ts'
import { parseNodeId } from './common/node-id.ts'
import type { Bootstrap } from './common/options.ts'
import { withClient } from './common/with-client.ts'

const unregisterOptions = (yargs: ClusterArgv) =>
  yargs
    .positional('id', { type: 'string', demandOption: true, describe: 'node.id of the broker or controller' })
    .option('controller', { type: 'boolean', default: false, describe: 'unregister a controller instead of a broker' })

/**
 * Implements `odradek cluster unregister ID`, which removes a stopped node from the cluster. The node is either a
 * controller, or a broker whose replicas have been moved to other brokers.
 */
export const unregisterCommand = command(
  'unregister <id>',
  'remove a stopped broker or controller from the cluster for good',
  unregisterOptions,
  ({ bootstrapServer, controller, id }) =>
    (controller ? removeController : removeBroker)(bootstrapServer, parseNodeId(id)),
)

async function removeController(bootstrapServer: Bootstrap, id: number): Promise<void> {
  await withClient(bootstrapServer, async (client) => {
    const { caughtUp, currentVoters } = await retrying(client, () => liveQuorum(client, [id]))
    // A broker that does not vote may have given up its controller role.
    const isBroker = (await clusterInfo(client)).brokers.some((one) => one.id === id)
    if (idsOf(caughtUp).includes(id) && (!isBroker || idsOf(currentVoters).includes(id)))
      throw new CommandError(`Controller ${id} is alive, and would register again: stop it, then unregister it.`)
    await unregisterController(client, id)
  })
  process.stdout.write(`Controller ${id} is unregistered.\n`)
}

async function removeBroker(bootstrapServer: Bootstrap, id: number): Promise<void> {
  await withClient(bootstrapServer, async (client) => {
    const broker = (await clusterInfo(client)).brokers.find((one) => one.id === id)
    if (broker === undefined) throw new CommandError(`Broker ${id} is not registered.`)
    const partitions = (await topicInfos(client, null)).flatMap((topic) => topic.partitions)
    const held = partitions.filter(({ replicaNodes }) => replicaNodes.includes(id)).length
    const drain = held === 0 ? '' : `move its ${held} replicas with "${client.commands.drainBroker(id)}"`
    if (!broker.isFenced)
      throw new CommandError(`Broker ${id} is alive: ${drain === '' ? '' : `${drain}, `}stop it, then unregister it.`)
    if (held > 0) throw new CommandError(`Broker ${id} still has replicas: ${drain}, then unregister it.`)
    await unregisterBroker(client, id)
  })
  process.stdout.write(`Broker ${id} is unregistered.\n`)
}
