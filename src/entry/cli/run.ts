import { exitBySignal } from '../process/exit-by-signal.ts'
import { type Command, command } from './common/command.ts'
import { CommandError } from './common/command-error.ts'
import { formatsVariable } from './formats-option.ts'
import { START_OPTIONS } from './start.ts'

const SUMMARY = 'start a broker, run a command such as npm test, stop, and exit with its code'
const { owned: _owned, child: _child, 'beside-command': _beside, ...OPTIONS } = START_OPTIONS

/** `odradek run [flags of start] -- COMMAND` keeps a broker or cluster running for as long as a command runs. */
export const runCommand = (words: readonly string[]): Command =>
  command(
    'run',
    SUMMARY,
    (yargs) =>
      yargs
        .usage(`$0 run [options] -- COMMAND\n\n${SUMMARY}`)
        .parserConfiguration({ 'populate--': true })
        .options(OPTIONS)
        .epilogue(
          'The command gets the variables KAFKA_BOOTSTRAP_SERVERS, SPRING_KAFKA_BOOTSTRAP_SERVERS and ODRADEK_BOOTSTRAP_SERVER. ' +
            'With the flags for them, it also gets SCHEMA_REGISTRY_URL, ODRADEK_SCHEMA_REGISTRY_URL, ODRADEK_FORMATS, ODRADEK_CONTROLS, ODRADEK_CLIENT_DIR and ODRADEK_CA_FILE. ' +
            'Processes that outlive it get SIGTERM, and SIGKILL after 5 seconds.',
        ),
    async (args) => {
      const end = words.includes('--') ? words.indexOf('--') : words.length
      const [flags, command] = [words.slice(0, end).toSpliced(words.indexOf('run'), 1), words.slice(end + 1)]
      if (!command[0])
        throw new CommandError('Missing command to run: write it after --, as in odradek run -- npm test')
      const { runWithBroker } = await import('../process/run-with-broker.ts')
      Object.assign(process.env, formatsVariable(args))
      const ending = await runWithBroker(flags, command)
      // A module that NODE_OPTIONS preloads for the command may keep this process alive.
      if (typeof ending === 'number') process.exit(ending)
      exitBySignal(ending)
    },
  )
