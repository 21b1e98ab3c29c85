import { resumeCleaning } from '../../../tools/client/cleaning-holds.ts'
import { command } from '../common/command.ts'
import { bootstrapServer } from '../common/options.ts'
import { withClient } from '../common/with-client.ts'

export const resumeCleaningCommand = command(
  'resume-cleaning [topics..]',
  'end the hold that a recovery has put on retention and compaction',
  (yargs) =>
    yargs
      .positional('topics', { type: 'string', array: true, default: [], describe: 'only these topics' })
      .options(bootstrapServer),
  (args) =>
    withClient(args.bootstrapServer, async (client) => {
      const topics = await resumeCleaning(client, args.topics.length > 0 ? args.topics : null)
      const line =
        topics.length > 0 ? `Retention and compaction resume in ${topics.join(', ')}.` : 'Nothing is on hold.'
      process.stdout.write(`${line}\n`)
    }),
)
