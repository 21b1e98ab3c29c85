import type { Argv } from 'yargs'
import { aclsCommand } from './acls.ts'
import { chaosCommand } from './chaos.ts'
import { clusterCommand } from './cluster.ts'
import type { Command } from './common/command.ts'
import { completionCommand } from './completion.ts'
import { composeCommand } from './compose/command.ts'
import { configsCommand } from './configs.ts'
import { consoleCommand } from './console.ts'
import { consumeCommand } from './consume/consume.ts'
import { controlCommand } from './control.ts'
import { doctorCommand } from './doctor.ts'
import { dumpCommand } from './dump/command.ts'
import { dumpLogCommand } from './dump-log/dump-log.ts'
import { electCommand } from './elect.ts'
import { featuresCommand } from './features.ts'
import { groupsCommand } from './groups/groups.ts'
import { healthcheckCommand } from './healthcheck.ts'
import { arrangeHelp } from './help/help.ts'
import { imageConfigCommand } from './image-config.ts'
import { produceCommand } from './produce/produce.ts'
import { quorumCommand } from './quorum.ts'
import { quotasCommand } from './quotas.ts'
import { reassignCommand } from './reassign/reassign.ts'
import { runCommand } from './run.ts'
import { schemasCommand } from './schemas.ts'
import { scrubCommand } from './scrub/command.ts'
import { startCommand } from './start.ts'
import { storageCommand } from './storage/storage.ts'
import { topicsCommand } from './topics/topics.ts'
import { transactionsCommand } from './transactions/transactions.ts'
import { usersCommand } from './users.ts'
import { traceCommand } from './watch/trace.ts'
import { watchCommand } from './watch/watch.ts'

/** Returns all commands except `start`. */
export const toolCommands = (words: readonly string[]): Command[] => [
  runCommand(words),
  topicsCommand,
  groupsCommand,
  transactionsCommand,
  configsCommand,
  aclsCommand,
  usersCommand,
  quotasCommand,
  produceCommand,
  consumeCommand,
  watchCommand,
  traceCommand,
  schemasCommand,
  clusterCommand,
  quorumCommand,
  featuresCommand,
  reassignCommand,
  electCommand,
  storageCommand,
  dumpCommand,
  dumpLogCommand,
  consoleCommand,
  controlCommand,
  chaosCommand,
  composeCommand,
  doctorCommand,
  scrubCommand,
  healthcheckCommand,
  completionCommand,
  imageConfigCommand,
]

export function addAllCommands(program: Argv, words: readonly string[]): void {
  for (const command of [startCommand, ...toolCommands(words)]) program.command(command)
  arrangeHelp(program)
}
