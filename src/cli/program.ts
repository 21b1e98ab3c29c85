import yargs, { type Argv } from 'yargs'
import { VERSION } from '../node/version.ts'
import { aclsCommand } from './acls.ts'
import { checkValues, prepareWords } from './arguments.ts'
import { clusterCommand } from './cluster.ts'
import { configsCommand } from './configs.ts'
import { consumeCommand } from './consume.ts'
import { controlCommand } from './control.ts'
import { dumpLogCommand } from './dump-log.ts'
import { electCommand } from './elect.ts'
import { featuresCommand } from './features.ts'
import { groupsCommand } from './groups.ts'
import { healthcheckCommand } from './healthcheck.ts'
import { readBootstrap } from './options.ts'
import { produceCommand } from './produce.ts'
import { quorumCommand } from './quorum.ts'
import { quotasCommand } from './quotas.ts'
import { reassignCommand } from './reassign.ts'
import { startCommand } from './start.ts'
import { storageCommand } from './storage.ts'
import { topicsCommand } from './topics.ts'
import { transactionsCommand } from './transactions.ts'
import { usageError } from './usage-error.ts'
import { usersCommand } from './users.ts'

const NAME = 'odradek'

/**
 * Returns all commands with their options. `parseAsync` runs the command in `args`, and throws CommandError for wrong
 * usage.
 */
export function createProgram(args: readonly string[]): Argv {
  const program = yargs(prepareWords(args))
    .scriptName(NAME)
    .usage('$0 <command>: a Kafka-wire-compatible broker and its tools')
    .command(startCommand)
    .command(topicsCommand)
    .command(groupsCommand)
    .command(transactionsCommand)
    .command(configsCommand)
    .command(aclsCommand)
    .command(usersCommand)
    .command(quotasCommand)
    .command(produceCommand)
    .command(consumeCommand)
    .command(clusterCommand)
    .command(quorumCommand)
    .command(featuresCommand)
    .command(reassignCommand)
    .command(electCommand)
    .command(storageCommand)
    .command(dumpLogCommand)
    .command(controlCommand)
    .command(healthcheckCommand)
    .completion('completion', 'print a script that makes bash or zsh complete commands and options')
    .alias('help', 'h')
    .version(VERSION)
    .strict()
    .check(checkValues)
    .middleware(readBootstrap)
    .fail((message, error, usage) => {
      // A YError is that of the parser, such as for an option without its value.
      if (error instanceof Error && error.name !== 'YError') throw error
      throw usageError(message, currentCommand(program, usage))
    })
  return program
}

/** The object that yargs passes to `fail`. Its types lack these methods and those below. */
interface Usage {
  getUsage(): [usage: string, description: string][]
  getCommands(): [command: string, description: string][]
}
interface ParsedProgram {
  getOptions(): { key: Readonly<Record<string, unknown>> }
  parsed: false | { argv: { _: (string | number)[] } }
}

function currentCommand(program: Argv, usage: unknown) {
  const { getUsage, getCommands } = usage as Usage
  const { parsed } = program as unknown as ParsedProgram
  const [[line] = ['$0']] = getUsage()
  return {
    usage: line.startsWith('$0 <command>') ? NAME : line.replace('$0', NAME),
    commands: getCommands(),
    options: Object.keys((program as unknown as ParsedProgram).getOptions().key),
    words: parsed === false ? [] : parsed.argv._.map(String),
  }
}
