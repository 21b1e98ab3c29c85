import type { Argv } from 'yargs'
import { chaosCommand } from './chaos.ts'
import { CLIENT_COMMANDS } from './client-commands.ts'
import type { Command } from './common/command.ts'
import { completionCommand } from './completion.ts'
import { composeCommand } from './compose/command.ts'
import { consoleCommand } from './console.ts'
import { controlCommand } from './control.ts'
import { doctorCommand } from './doctor.ts'
import { dumpCommand } from './dump/command.ts'
import { dumpLogCommand } from './dump-log/dump-log.ts'
import { arrangeHelp } from './help/help.ts'
import { imageConfigCommand } from './image-config.ts'
import { quorumCommand } from './quorum.ts'
import { reassignCommand } from './reassign/reassign.ts'
import { runCommand } from './run.ts'
import { scrubCommand } from './scrub/command.ts'
import { startCommand } from './start.ts'
import { storageCommand } from './storage/storage.ts'
import { watchCommand } from './watch/watch.ts'

export const loadCommands = async (words: readonly string[]): Promise<Command[]> => [
  startCommand,
  runCommand(words),
  ...(await Promise.all(CLIENT_COMMANDS.values().map((load) => load()))),
  watchCommand,
  quorumCommand,
  reassignCommand,
  storageCommand,
  dumpCommand,
  dumpLogCommand,
  consoleCommand,
  controlCommand,
  chaosCommand,
  composeCommand,
  doctorCommand,
  scrubCommand,
  completionCommand,
  imageConfigCommand,
]

/** Resolves with a function that adds all commands to a program. */
export async function allCommands(words: readonly string[]): Promise<(program: Argv) => void> {
  const commands = await loadCommands(words)
  return (program) => {
    for (const command of commands) program.command(command)
    arrangeHelp(program)
  }
}
