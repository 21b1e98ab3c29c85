import type { Argv } from 'yargs'
import type { UnknownTopic } from '../../../../protocol/store-observations.ts'
import { byteSize } from '../../../base/byte-size.ts'
import type { Client } from '../../../tools/client/client.ts'
import { askStore, scrubStore } from '../../../tools/client/tiering.ts'
import { type ArgumentsOf, command } from '../common/command.ts'
import { CommandError } from '../common/command-error.ts'
import { bootstrapServer } from '../common/options.ts'
import { progress } from '../common/progress.ts'
import { withClient } from '../common/with-client.ts'
import { hasTieredPartitions, keeperOf, lossesIn, lossLine, storeProgress } from '../scrub/store-report.ts'

const NO_STORE = 'No broker of this cluster has tiered storage, or they run another Kafka or an earlier release.'

const PURGE_POLL_MS = 100

const print = (line: string): void => void process.stdout.write(`${line}\n`)

const lossOptions = (yargs: Argv) =>
  yargs
    .positional('topic', { type: 'string', describe: 'a tiered topic' })
    .demandOption('topic')
    .requiresArg('topic')
    .options(bootstrapServer)
    .option('partition', { type: 'number', requiresArg: true, describe: 'only this partition' })
    .option('execute', { type: 'boolean', default: false, describe: 'carry out the plan; without it, nothing changes' })

/** The commands of `odradek storage` that ask a running cluster about its tiered storage. */
export const tieredCommands = [
  command(
    'take-over',
    'make a running copy of a cluster the owner of its tiered storage, in place of the other copy',
    (yargs) => yargs.options(bootstrapServer),
    (args) => withClient(args.bootstrapServer, takeOver),
  ),
  command(
    'purge',
    'list the topics that only tiered storage still has, or delete one of them',
    (yargs) =>
      yargs.options(bootstrapServer).option('topic-id', {
        type: 'string',
        requiresArg: true,
        describe: 'delete the objects of this topic for good; without it, nothing changes',
      }),
    (args) => withClient(args.bootstrapServer, (client) => purge(client, args.topicId)),
  ),
  command(
    'give-up [topic]',
    'give up the records of a topic that tiered storage has lost or damaged',
    lossOptions,
    (args) => withClient(args.bootstrapServer, (client) => acceptLoss(client, args)).finally(() => progress('')),
  ),
]

async function takeOver(client: Client): Promise<void> {
  await client.topics([])
  for (const nodeId of client.brokers.keys()) {
    const answer = await askStore(client, nodeId, { kind: 'take-over' })
    if (!answer) continue
    if (answer.failure !== undefined) throw new CommandError(`${answer.name} is not taken over: ${answer.failure}.`)
    return print(`This cluster now owns ${answer.name}.`)
  }
  throw new CommandError(NO_STORE)
}

async function purge(client: Client, topicId: string | undefined): Promise<void> {
  const { name, unknown } = await askToPurge(client, topicId)
  if (topicId === undefined) {
    if (unknown.length === 0) print(`${name} has no topic that this cluster has forgotten.`)
    for (const { topic, topicId: id, bytes } of unknown)
      print(`${topic} has ${byteSize(bytes)} in ${name}. To delete them for good: ${client.commands.purgeStored(id)}`)
    return
  }
  const isWanted = (one: UnknownTopic) => one.topicId === topicId
  const purged = unknown.find(isWanted)
  if (purged === undefined)
    throw new CommandError(`${name} has no forgotten topic with the id ${topicId}: leave out --topic-id to list them.`)
  while ((await askToPurge(client, topicId)).unknown.some(isWanted)) await client.pause(PURGE_POLL_MS)
  print(`Deleted ${byteSize(purged.bytes)} of ${purged.topic} from ${name}.`)
}

/** Prefers the broker with the lowest id, which has all listed segments in memory anyway. */
async function askToPurge(client: Client, topicId: string | undefined) {
  await client.topics([])
  for (const nodeId of [...client.brokers.keys()].sort((one, other) => one - other)) {
    const answer = await askStore(client, nodeId, { kind: 'purge', topicId })
    if (answer?.failure !== undefined) throw new CommandError(`${answer.name} is not purged: ${answer.failure}.`)
    if (answer?.unknown) return { name: answer.name, unknown: answer.unknown }
  }
  throw new CommandError(NO_STORE)
}

async function acceptLoss(
  client: Client,
  { topic, partition, execute }: ArgumentsOf<typeof lossOptions>,
): Promise<void> {
  const run = async (kind: 'scrub' | 'accept-loss') => {
    // The first run has shown the brokers which segments are damaged.
    const task = { kind, reads: kind === 'scrub', topic, partition }
    const scrub = await scrubStore(client, task, (rounds) => progress(storeProgress(rounds)))
    progress('')
    if (scrub === undefined) throw new CommandError(NO_STORE)
    if (scrub.unchecked.length > 0) throw new CommandError(`Not checked: ${scrub.unchecked[0]}`)
    if (hasTieredPartitions(scrub)) return scrub
    throw new CommandError(
      `There is no tiered ${partition === undefined ? `topic ${topic}` : `partition ${topic}-${partition}`}.`,
    )
  }
  const plan = await run('scrub')
  if (lossesIn(plan).length === 0) return print(`No records of ${topic} are lost or damaged in ${plan.name}.`)
  const kept = lossesIn(plan).find((loss) => keeperOf(plan, loss) !== undefined)
  if (kept !== undefined && execute) throw new CommandError(`Nothing is given up. ${lossLine(plan, kept)}.`)
  const done = execute ? await run('accept-loss') : plan
  for (const loss of lossesIn(done)) print(lossLine(done, loss))
  print(
    execute ? 'Readers now pass over these offsets.' : 'Nothing has changed: add --execute to give up these records.',
  )
}
