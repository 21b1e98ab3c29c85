import type { Client } from '../../../tools/client/client.ts'
import { type LedPartition, ledPartitions, namedPartitions } from '../../../tools/client/topic-partitions.ts'
import type { ArgumentsOf, ClusterArgv } from '../common/command.ts'

/**
 * Lets a command take topic names as arguments or with --topic. The names are parsed as strings, so that a name like
 * 007 keeps its zeros.
 */
export const topicNames = (yargs: ClusterArgv, describe = 'names of topics') =>
  yargs.positional('topics', { type: 'string', array: true, default: [], alias: 'topic', describe })

export const someTopics = (yargs: ClusterArgv, describe?: string) =>
  topicNames(yargs, describe).check(({ topics }) => topics.length !== 0 || 'Missing: the name of a topic', false)

/** Lets a command take topics or some of their partitions, which `chosenPartitions` then looks up. */
export const partitionNames = (yargs: ClusterArgv) =>
  topicNames(yargs, 'topics, or some partitions such as orders:0,2; all topics unless given').option('internal', {
    type: 'boolean',
    default: false,
    describe: 'include internal topics such as __consumer_offsets',
  })

export async function chosenPartitions(
  client: Client,
  { topics, internal }: ArgumentsOf<typeof partitionNames>,
): Promise<LedPartition[]> {
  if (topics.length > 0) return namedPartitions(client, topics)
  return ledPartitions((await client.topics(null)).filter(({ isInternal }) => internal || !isInternal))
}
