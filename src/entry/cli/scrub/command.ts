import type { Argv } from 'yargs'
import { scrubCluster } from '../../../tools/client/scrub.ts'
import { scrubStore } from '../../../tools/client/tiering.ts'
import { type ArgumentsOf, command } from '../common/command.ts'
import { EXIT_NOT_CHECKED, EXIT_WITH_FINDINGS } from '../common/exit-codes.ts'
import { bootstrapServer } from '../common/options.ts'
import { progress } from '../common/progress.ts'
import { withClient } from '../common/with-client.ts'
import { progressText, scrubReport } from './report.ts'
import { hasTieredPartitions, storeProgress, storeReport } from './store-report.ts'

const scrubOptions = (yargs: Argv) =>
  yargs.options(bootstrapServer).option('read-store', {
    type: 'boolean',
    default: false,
    describe: 'also download and verify all of tiered storage, instead of comparing only its names and sizes',
  })

export const scrubCommand = command(
  'scrub',
  'read all logs now and repair damage; exits with 2 if damage remains, and 3 if a node was not checked',
  scrubOptions,
  scrub,
)

async function scrub({ bootstrapServer, readStore: reads }: ArgumentsOf<typeof scrubOptions>): Promise<void> {
  const reports = await withClient(bootstrapServer, async (client) => {
    const ofDisks = scrubReport(await scrubCluster(client, (nodes) => progress(progressText(nodes))))
    const store = await scrubStore(client, { kind: 'scrub', reads }, (rounds) => progress(storeProgress(rounds)))
    return store !== undefined && hasTieredPartitions(store)
      ? [ofDisks, storeReport(store, reads, client.commands)]
      : [ofDisks]
  }).finally(() => progress(''))
  const lines = reports.flatMap((report) => report.lines)
  process.stdout.write(`${lines.join('\n')}\n`)
  if (reports.some(({ isDamaged }) => isDamaged)) process.exitCode = EXIT_WITH_FINDINGS
  else if (reports.some(({ isComplete }) => !isComplete)) process.exitCode = EXIT_NOT_CHECKED
}
