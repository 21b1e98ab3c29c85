import type { Argv } from 'yargs'
import { DOCTOR_CLIENT_ID } from '../../clients/identity.ts'
import { FINDING_KINDS, paragraphOf, published, withoutContents } from '../../tools/findings/finding.ts'
import { reportText } from '../../tools/findings/report-text.ts'
import { type ArgumentsOf, command } from './common/command.ts'
import { CommandError } from './common/command-error.ts'
import { EXIT_NOT_CHECKED, EXIT_WITH_FINDINGS } from './common/exit-codes.ts'
import { jsonOption } from './common/json.ts'
import { bootstrapServer } from './common/options.ts'
import { parseDuration } from './common/times.ts'
import { withClient } from './common/with-client.ts'

/**
 * The shortest and the longest time for which `odradek doctor` may watch the cluster. The maximum is below the ten
 * minutes after which brokers close an idle connection.
 */
const WATCH_MS = { least: 1, most: 5 * 60_000 }

const doctorOptions = (yargs: Argv) =>
  yargs
    .options(bootstrapServer)
    .option('timeout', {
      describe: 'time limit for an answer: milliseconds, or a duration [default: 5s for the state of a node, else 30s]',
    })
    .options(jsonOption)
    .option('cluster-only', {
      type: 'boolean',
      default: false,
      describe: 'judge only nodes, quorum, disks and replicas, and no client, group or setting of a topic',
    })
    .option('watch', {
      type: 'string',
      describe: 'look again after this time, such as 1m, to find stuck groups on brokers other than Odradek',
    })
    .option('ignore', {
      type: 'string',
      array: true,
      nargs: 1,
      choices: FINDING_KINDS,
      default: [],
      describe: 'leave out the findings of this kind; may be repeated',
    })
    .epilogue(
      'With --json, the result has the lists findings and unchecked, and undecided, refused and notes if there are any. ' +
        'Only findings and failed checks change the exit code, and --ignore not-checked turns off the code 3.',
    )

/** `odradek doctor`: prints findings, which are the problems detected in a cluster and its clients. */
export const doctorCommand = command(
  'doctor',
  'say what goes wrong in a cluster and its clients; exits with 2 if anything does, and 3 if a check has failed',
  doctorOptions,
  doctor,
)

async function doctor({
  bootstrapServer,
  json,
  clusterOnly,
  watch,
  ignore,
}: ArgumentsOf<typeof doctorOptions>): Promise<void> {
  const watchMs = watch === undefined ? undefined : parseDuration('watch', watch)
  if (watchMs !== undefined && (watchMs < WATCH_MS.least || watchMs > WATCH_MS.most))
    throw new CommandError(`--watch ${watch}: must be above 0 and at most 5m.`)
  if (clusterOnly && watch !== undefined)
    throw new CommandError('--watch looks at groups: leave out it or --cluster-only.')
  const { examine } = await import('../../tools/findings/examine.ts')
  const report = await withClient(
    bootstrapServer,
    (client) =>
      examine(client, {
        isLikeApplications: true,
        isThorough: true,
        onlyCluster: clusterOnly,
        watchMs,
        ignore,
        timeoutMs: bootstrapServer.timeoutMs,
      }),
    DOCTOR_CLIENT_ID,
  )
  const { unchecked, failures, refused } = report
  const findings = report.findings.map(withoutContents).map(published)
  const [undecided, notes] = [report.undecided, report.notes].map((some) => some?.map(withoutContents).map(paragraphOf))
  process.stdout.write(
    json ? `${JSON.stringify({ findings, unchecked, undecided, refused, notes })}\n` : reportText(report),
  )
  if (findings.length > 0) process.exitCode = EXIT_WITH_FINDINGS
  else if (failures.length > 0 && !ignore.includes('not-checked')) process.exitCode = EXIT_NOT_CHECKED
}
