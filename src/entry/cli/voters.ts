// `odradek quorum add-controller` and `remove-controller` change the voters, as kafka-metadata-quorum does (KIP-853).
import { ErrorCode } from '../../../protocol/errors.ts'
import { isSameClusterId, ZERO_UUID } from '../../../protocol/wire/uuid.ts'
import { createSystem } from '../../base/system/create-system.ts'
import { listed } from '../../base/words.ts'
import { formatHostPort } from '../../net/listener.ts'
import { isController } from '../../node/config/listeners.ts'
import { controllerEndpoints, metadataDir, storageInfo } from '../../node/storage/format-storage.ts'
import type { Client } from '../../tools/client/client.ts'
import { clusterInfo } from '../../tools/client/cluster-info.ts'
import { damageReports } from '../../tools/client/damage.ts'
import {
  addVoter,
  idsOf,
  liveQuorum,
  type QuorumReplica,
  quorumInfo,
  removeVoter,
} from '../../tools/client/quorum-info.ts'
import { errorCodeOf, retrying } from '../../tools/client/retry.ts'
import { known } from '../../tools/findings/nodes.ts'
import { majorityOf } from '../../tools/findings/ok-to-stop/judge.ts'
import { type ArgumentsOf, type ClusterArgv, command } from './common/command.ts'
import { CommandError } from './common/command-error.ts'
import { parseNodeId } from './common/node-id.ts'
import { withClient } from './common/with-client.ts'
import { configOf, DIR_OPTIONS } from './storage/storage.ts'

/** A controller with auto-join asks to be added once in each fetch timeout, by default 2 seconds. */
const REJOIN = { withinMs: 6000, pollMs: 200 }

const DRY_RUN = { 'dry-run': { type: 'boolean', default: false, describe: 'only show what would change' } } as const

const addOptions = (yargs: ClusterArgv) => yargs.options(DIR_OPTIONS).options(DRY_RUN)

const removeOptions = (yargs: ClusterArgv) =>
  yargs
    .positional('id', { type: 'string', demandOption: true, describe: 'node.id of the voter' })
    .option('controller-directory-id', {
      type: 'string',
      nargs: 1,
      describe: 'remove the voter only if it has this directory id',
    })
    .options(DRY_RUN)

export const voterCommands = [
  command(
    'add-controller',
    'make the running controller of a configuration a voter; run it on its machine',
    addOptions,
    add,
  ),
  command('remove-controller <id>', 'remove a controller from the voters', removeOptions, remove),
]

async function add({ bootstrapServer, dryRun, ...files }: ArgumentsOf<typeof addOptions>): Promise<void> {
  const config = configOf(files)
  const [id, dir] = [config['node.id'], metadataDir(config)]
  if (!isController(config)) throw new CommandError(`Node ${id} cannot vote: its process.roles lacks controller.`)
  const listeners = controllerEndpoints(config, 'add-controller')
  const { clusterId, directoryId, nodeId } =
    storageInfo(createSystem(), config).find((one) => one.dir === dir)?.meta ?? {}
  if (!clusterId || !directoryId || nodeId !== id)
    throw new CommandError(
      `${dir} is not formatted for node ${id}: run this command on the machine of that controller.`,
    )
  await withClient(bootstrapServer, async (client) => {
    const actual = (await clusterInfo(client)).clusterId
    if (!isSameClusterId(actual, clusterId))
      throw new CommandError(`${dir} belongs to cluster ${clusterId}, and the brokers to cluster ${actual}.`)
    const voterNow = async () => (await dynamicVoters(client)).find(({ replicaId }) => replicaId === id)
    const before = await voterNow()
    const ensureOwn = (voter: QuorumReplica | undefined) => {
      if (voter?.replicaDirectoryId !== directoryId)
        throw new CommandError(
          `Voter ${id} has another directory id. First run: ${client.commands.ofWords(['quorum', 'remove-controller', String(id)])}`,
        )
    }
    if (before !== undefined) ensureOwn(before)
    if (!dryRun) {
      await change(client, () => addVoter(client, { id, directoryId, listeners }), ErrorCode.DUPLICATE_VOTER)
      ensureOwn(await voterNow())
    }
    const endpoints = listeners.map((one) => `${one.name}://${formatHostPort(one)}`).join(', ')
    const added = `${dryRun ? 'Would add' : 'Added'} controller ${id} with directory id ${directoryId} and endpoints: ${endpoints}`
    process.stdout.write(`${before ? `Controller ${id} is a voter already.` : added}\n`)
  })
}

async function remove({
  bootstrapServer,
  id: given,
  controllerDirectoryId,
  dryRun,
}: ArgumentsOf<typeof removeOptions>): Promise<void> {
  const id = parseNodeId(given)
  await withClient(bootstrapServer, async (client) => {
    const voters = await dynamicVoters(client)
    const directoryId = voters.find(({ replicaId }) => replicaId === id)?.replicaDirectoryId
    if (directoryId === undefined)
      throw new CommandError(`Node ${id} is not a voter. The voters are ${listed(idsOf(voters))}.`)
    if (directoryId !== (controllerDirectoryId ?? directoryId))
      throw new CommandError(`Voter ${id} has the directory id ${directoryId}, not ${controllerDirectoryId}.`)
    if (voters.length === 1) throw new CommandError(`Controller ${id} is the only voter: add another one first.`)
    const { mayRejoin } = await ensureRemovable(client, id)
    if (!dryRun) {
      await change(client, () => removeVoter(client, { id, directoryId }), ErrorCode.VOTER_NOT_FOUND)
      if (await votesWithin(client, directoryId, mayRejoin ? REJOIN.withinMs : 0)) throw rejoins(id)
    }
    process.stdout.write(`${dryRun ? 'Would remove' : 'Removed'} controller ${id} with directory id ${directoryId}.\n`)
  })
}

const rejoins = (id: number): CommandError =>
  new CommandError(
    `Controller ${id} adds itself again: stop it, or restart it without controller.quorum.auto.join.enable.`,
  )

async function votesWithin(client: Client, directoryId: string, withinMs: number): Promise<boolean> {
  const { clock } = client.system
  for (const endMs = clock.monotonicMs() + withinMs; ; await client.pause(REJOIN.pollMs)) {
    if ((await dynamicVoters(client)).some((one) => one.replicaDirectoryId === directoryId)) return true
    if (clock.monotonicMs() >= endMs) return false
  }
}

/**
 * The new voters must commit the change themselves, so without their majority it would end the quorum. A controller may
 * rejoin if it runs, and does not tell whether it has auto-join, as one of Apache Kafka.
 */
async function ensureRemovable(client: Client, id: number): Promise<{ mayRejoin: boolean }> {
  const { currentVoters, caughtUp } = await retrying(client, () => liveQuorum(client))
  const absent = idsOf(currentVoters.filter((voter) => !caughtUp.includes(voter)))
  const others = idsOf(currentVoters).filter((other) => other !== id)
  const missing = others.filter((other) => absent.includes(other))
  if (others.length - missing.length < majorityOf(others.length))
    throw new CommandError(
      `Without controller ${id} the quorum would have no majority. First start or remove the voters that are down or behind: ${listed(missing)}.`,
    )
  if (absent.includes(id)) return { mayRejoin: false }
  await client.topics([])
  const brokers = [...client.brokers.keys()].filter((broker) => !absent.includes(broker)).slice(0, 1)
  const setup = known((await damageReports(client, { brokers, voters: [id] })).get(id))?.setup
  if (setup?.autoJoins) throw rejoins(id)
  return { mayRejoin: setup === undefined }
}

async function dynamicVoters(client: Client): Promise<readonly QuorumReplica[]> {
  const { currentVoters } = await retrying(client, () => quorumInfo(client))
  if (currentVoters.every(({ replicaDirectoryId }) => replicaDirectoryId !== ZERO_UUID)) return currentVoters
  throw new CommandError(
    `controller.quorum.voters fixes the voters. First run: ${client.commands.setFeature('kraft.version', 1)}`,
  )
}

/** The leader answers with `ifDone` when an earlier attempt has timed out, and was committed after all. */
async function change(client: Client, send: () => Promise<void>, ifDone: ErrorCode): Promise<void> {
  await retrying(client, send).catch((error: unknown) => {
    if (errorCodeOf(error) !== ifDone) throw error
  })
}
