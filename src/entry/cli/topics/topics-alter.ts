import { planFactor } from '../../../controller/balance/change-factor.ts'
import type { Client } from '../../../tools/client/client.ts'
import { topicInfos } from '../../../tools/client/cluster-info.ts'
import { guardInternalTopics } from '../../../tools/client/internal-topics.ts'
import { addPartitions } from '../../../tools/client/topics.ts'
import type { ArgumentsOf, ClusterArgv } from '../common/command.ts'
import { CommandError } from '../common/command-error.ts'
import { allowInternalOption } from '../common/options.ts'
import { withClient } from '../common/with-client.ts'
import { warnOfPausedWrites } from '../reassign/paused-writes.ts'
import { planView } from '../reassign/plan-view.ts'
import { movesInProgress, runMoves, startMoves } from '../reassign/reassignment-run.ts'
import { checkThrottle } from '../reassign/throttles.ts'
import { someTopics } from './topic-names.ts'
import { parseTopics } from './topic-specs.ts'

type AlterArguments = ArgumentsOf<typeof alterOptions>

export const alterOptions = (yargs: ClusterArgv) =>
  someTopics(yargs, 'topic names, or name:partitions[:replication factor]')
    .option('partitions', { type: 'number', describe: 'new number of partitions, more than now' })
    .option('replication-factor', { type: 'number', describe: 'new number of replicas of each partition' })
    .option('throttle', {
      type: 'number',
      describe: 'bytes per second that each broker may send, and receive, for new replicas',
    })
    .option('wait', { type: 'boolean', default: true, describe: 'wait until new replicas are in sync' })
    .options(allowInternalOption)

/** `odradek topics alter TOPIC`: adds partitions, or changes the replication factor by a reassignment. */
export async function alterTopics(args: AlterArguments): Promise<void> {
  const { bootstrapServer, topics, throttle, wait, allowInternal } = args
  const changes = parseTopics(topics, { partitions: args.partitions, replicationFactor: args.replicationFactor })
  for (const { name, partitions, replicationFactor } of changes)
    if (partitions === undefined && replicationFactor === undefined)
      throw new CommandError(`Nothing to change for topic ${name}: add --partitions N or --replication-factor N.`)
  if (throttle !== undefined && changes.some(({ replicationFactor }) => replicationFactor !== undefined)) {
    if (wait) checkThrottle({ throttle, wait })
    else process.stderr.write('--throttle has no effect with --no-wait: the new replicas are copied at full speed.\n')
  }
  const growing = changes.flatMap(({ name, partitions }) => (partitions === undefined ? [] : name))
  await withClient(bootstrapServer, async (client) => {
    // Check for internal topics before changing anything, so that the command does not stop halfway.
    guardInternalTopics('addPartitions', growing, { allowInternal })
    for (const { name: topic, partitions, replicationFactor } of changes) {
      if (partitions !== undefined) {
        await addPartitions(client, topic, partitions, { allowInternal })
        process.stdout.write(`Topic ${topic} has ${partitions} partitions.\n`)
      }
      if (replicationFactor !== undefined) await changeFactor(client, replicationFactor, { topic, throttle, wait })
    }
  })
}

async function changeFactor(
  client: Client,
  factor: number,
  { topic, throttle, wait }: Pick<AlterArguments, 'throttle' | 'wait'> & { topic: string },
): Promise<void> {
  if (factor < 1) throw new CommandError(`--replication-factor must be at least 1, got ${factor}.`)
  const [info] = await topicInfos(client, [topic])
  const inSync = new Map(info?.partitions.map(({ partitionIndex, isrNodes }) => [partitionIndex, isrNodes]))
  const view = await planView(client, { drain: [], topics: [topic] })
  const reassigning = view.partitions.filter((partition) => partition.topic === topic && partition.frozen)
  const conflicting = reassigning.find(({ replicas }) => replicas.length !== factor)
  if (conflicting !== undefined)
    throw new CommandError(
      `Partition ${topic}-${conflicting.index} is being reassigned with another replication factor. ` +
        `Wait until that has finished, or run: ${client.commands.cancelReassignment(topic)}`,
    )
  const moves = planFactor(view, topic, factor, (index, id) => inSync.get(index)?.includes(id) ?? false)
  if (moves === undefined)
    throw new CommandError(`--replication-factor ${factor}: fewer than ${factor} brokers are live.`)
  const begun = (await movesInProgress(client)).filter((move) => move.topic === topic)
  await warnOfPausedWrites(client, [...begun, ...moves])
  if (wait) await runMoves(client, moves, { maxMoves: Number.POSITIVE_INFINITY, throttle, begun })
  else if (moves.length > 0) await startMoves(client, moves)
  process.stdout.write(
    reassigning.length + moves.length === 0
      ? `Topic ${topic} has ${factor} replicas of each partition already.\n`
      : `Topic ${topic} ${wait ? 'has' : 'will have'} ${factor} replicas of each partition.\n`,
  )
}
