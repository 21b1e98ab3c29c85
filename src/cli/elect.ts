import type { CommandModule } from 'yargs'
import { ELECTION_TYPE } from '../../protocol/api/43-elect-leaders.ts'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { check, errorText } from '../client/client.ts'
import { CommandError } from './command-error.ts'
import { type BootstrapArguments, bootstrapServer } from './options.ts'
import { withClient } from './with-client.ts'

interface ElectArguments extends BootstrapArguments {
  preferred: boolean
  unclean: boolean
  topic: string | undefined
  partition: number[]
  all: boolean
}

/** `odradek elect`: elects partition leaders, as kafka-leader-election does. */
export const electCommand: CommandModule = {
  command: 'elect',
  describe: 'elect partition leaders, preferred or unclean',
  builder: (yargs) =>
    yargs
      .options(bootstrapServer)
      .option('preferred', { type: 'boolean', default: false, describe: 'elect the first replica of each partition' })
      .option('unclean', {
        type: 'boolean',
        default: false,
        describe: 'elect any live replica of partitions without a leader; may lose records',
      })
      .option('topic', { type: 'string', describe: 'only partitions of this topic' })
      .option('partition', {
        type: 'number',
        array: true,
        nargs: 1,
        default: [],
        describe: 'only this partition of --topic; may be repeated',
      })
      .option('all', { type: 'boolean', default: false, describe: 'partitions of all topics' }),
  handler: (args) => elect(args as unknown as ElectArguments),
}

async function elect({ bootstrapServer, preferred, unclean, topic, partition, all }: ElectArguments): Promise<void> {
  if (preferred === unclean) throw new CommandError('Choose one kind of election: --preferred or --unclean.')
  if ((topic === undefined) !== all) throw new CommandError('Choose the partitions: --topic NAME or --all.')
  const results = await withClient(bootstrapServer, async (client) => {
    const whole = async () => (await client.topics([topic!]))[0]!.partitions.map(({ partitionIndex }) => partitionIndex)
    const topicPartitions = all
      ? null
      : [{ topic: topic!, partitions: partition.length > 0 ? partition : await whole() }]
    const request = {
      electionType: preferred ? ELECTION_TYPE.PREFERRED : ELECTION_TYPE.UNCLEAN,
      topicPartitions,
      timeoutMs: client.timeoutMs,
    }
    const response = await client.send(API_KEY.ELECT_LEADERS, request)
    check(response.errorCode, 'Election')
    return response.replicaElectionResults
  })
  const failed = results.flatMap(({ topic, partitionResult }) =>
    partitionResult.filter(({ errorCode }) => !isDone(errorCode)).map((result) => ({ topic, ...result })),
  )
  const elected = results.flatMap(({ partitionResult }) => partitionResult).filter(({ errorCode }) => errorCode === 0)
  process.stdout.write(`${elected.length} leaders elected.\n`)
  if (failed.length > 0)
    throw new CommandError(
      failed
        .map(({ topic, partitionId, errorCode, errorMessage }) =>
          errorText(`Topic ${topic}, partition ${partitionId}`, errorCode, errorMessage),
        )
        .join('\n'),
    )
}

/** ELECTION_NOT_NEEDED means that the partition already has the right leader. */
const isDone = (errorCode: number): boolean =>
  errorCode === ErrorCode.NONE || errorCode === ErrorCode.ELECTION_NOT_NEEDED
