import type { Argv } from 'yargs'
import { ErrorCode } from '../../../protocol/errors.ts'
import { count } from '../../base/words.ts'
import { checkAll, hasSucceeded } from '../../tools/client/outcomes.ts'
import { electLeaders } from '../../tools/client/replicas.ts'
import { ledPartitions } from '../../tools/client/topic-partitions.ts'
import { type ArgumentsOf, command } from './common/command.ts'
import { CommandError } from './common/command-error.ts'
import { bootstrapServer } from './common/options.ts'
import { withClient } from './common/with-client.ts'

const electOptions = (yargs: Argv) =>
  yargs
    .options(bootstrapServer)
    .option('preferred', { type: 'boolean', default: false, describe: 'elect the first replica of each partition' })
    .option('unclean', {
      type: 'boolean',
      default: false,
      describe: 'elect a replica outside the ISR for partitions without a leader; may lose records',
    })
    .option('topic', { type: 'string', describe: 'only partitions of this topic' })
    .option('partition', {
      type: 'number',
      array: true,
      nargs: 1,
      default: [],
      describe: 'only this partition of --topic; may be repeated',
    })
    .option('all', { type: 'boolean', default: false, describe: 'partitions of all topics' })

/** `odradek elect`: elects partition leaders, as kafka-leader-election does. */
export const electCommand = command('elect', 'elect partition leaders, preferred or unclean', electOptions, elect)

async function elect({
  bootstrapServer,
  preferred,
  unclean,
  topic,
  partition,
  all,
}: ArgumentsOf<typeof electOptions>): Promise<void> {
  if (preferred === unclean) throw new CommandError('Choose one kind of election: --preferred or --unclean.')
  if ((topic === undefined) !== all) throw new CommandError('Choose the partitions: --topic NAME or --all.')
  if (all && partition.length > 0)
    throw new CommandError('--partition cannot be combined with --all: name its topic with --topic.')
  const outcomes = await withClient(bootstrapServer, async (client) => {
    const type = preferred ? 'PREFERRED' : 'UNCLEAN'
    if (topic === undefined) return electLeaders(client, type, null)
    const named = partition.map((index) => ({ topic, partition: index }))
    return electLeaders(client, type, named.length > 0 ? named : ledPartitions(await client.topics([topic])))
  })
  process.stdout.write(`${count(outcomes.filter(hasSucceeded).length, 'leader')} elected.\n`)
  checkAll(outcomes, [ErrorCode.ELECTION_NOT_NEEDED])
}
