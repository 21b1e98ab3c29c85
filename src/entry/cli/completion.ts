import yargs from 'yargs'
import { command } from './common/command.ts'
import { writeOut } from './common/standard-output.ts'

const SHELLS = ['bash', 'zsh', 'fish'] as const

/** `odradek completion [SHELL]` */
export const completionCommand = command(
  'completion [shell]',
  'print a script that makes a shell complete commands and options',
  (parser) =>
    parser.positional('shell', { type: 'string', choices: SHELLS, describe: 'by default the shell of $SHELL' }),
  ({ shell = SHELLS.findLast((name) => process.env.SHELL?.includes(name)) ?? 'bash' }) =>
    writeOut(Buffer.from(`${scriptFor(shell)}\n`)),
)

/** yargs takes the shell from the environment, both for the script and for the words with which it answers the script. */
function scriptFor(shell: string): string {
  const { env } = process
  let script = ''
  process.env = { SHELL: shell }
  try {
    yargs()
      .scriptName('odradek')
      .completion()
      .parseSync(['completion'], {}, (_error, _args, output) => {
        script = output
      })
  } finally {
    process.env = env
  }
  return script
    .replace('odradek --get-yargs-completions', `SHELL=${shell} ZSH_NAME= $&`)
    .replaceAll('odradek completion', `$& ${shell}`)
}
