// The entry of a bundle without the broker, for the commands that scripts call again and again (ADR 1).
import type { Command } from './common/command.ts'
import { reportingErrors, runMain } from './common/run-main.ts'
import { createProgram } from './program.ts'

const COMMANDS = new Map<string | undefined, () => Promise<Command>>([
  ['acls', async () => (await import('./acls.ts')).aclsCommand],
  ['cluster', async () => (await import('./cluster.ts')).clusterCommand],
  ['configs', async () => (await import('./configs.ts')).configsCommand],
  ['consume', async () => (await import('./consume/consume.ts')).consumeCommand],
  ['elect', async () => (await import('./elect.ts')).electCommand],
  ['features', async () => (await import('./features.ts')).featuresCommand],
  ['groups', async () => (await import('./groups/groups.ts')).groupsCommand],
  ['healthcheck', async () => (await import('./healthcheck.ts')).healthcheckCommand],
  ['produce', async () => (await import('./produce/produce.ts')).produceCommand],
  ['quotas', async () => (await import('./quotas.ts')).quotasCommand],
  ['schemas', async () => (await import('./schemas.ts')).schemasCommand],
  ['topics', async () => (await import('./topics/topics.ts')).topicsCommand],
  ['trace', async () => (await import('./watch/trace.ts')).traceCommand],
  ['transactions', async () => (await import('./transactions/transactions.ts')).transactionsCommand],
  ['users', async () => (await import('./users.ts')).usersCommand],
])

/** Help and completion need all commands. */
const NEEDS_ALL = /^(help$|-[a-zA-Z]*h|--help|--get-yargs-completions)/

/** Returns false if the command line is one for the whole program. */
export function maybeRun(args: readonly string[]): boolean {
  const load = COMMANDS.get(args[0])
  if (load === undefined || args.some((word) => NEEDS_ALL.test(word))) return false
  const run = async (): Promise<boolean> => {
    const command = await load()
    await createProgram(args, (program) => void program.command(command)).parseAsync()
    return true
  }
  runMain(() => reportingErrors(run))
  return true
}
