import { buffer } from 'node:stream/consumers'
import type { Argv, CommandModule } from 'yargs'
import { decodeTextFile } from '../../base/text-file.ts'
import { SCRAM_ITERATIONS, type ScramMechanism } from '../../metadata/scram.ts'
import { credentialsOf, MECHANISMS, removePasswords, setPassword } from '../../tools/client/scram-users.ts'
import { CommandError } from './common/command-error.ts'
import { type BootstrapArguments, bootstrapServer, table } from './common/options.ts'
import { withClient } from './common/with-client.ts'

type UserArguments = BootstrapArguments & { name: string; mechanism?: ScramMechanism }

/**
 * Defines `odradek users list|set|remove`, which manages the SCRAM users that are stored in the cluster's metadata
 * (KIP-554).
 */
export const usersCommand: CommandModule = {
  command: 'users',
  describe: 'list, set and remove users with SCRAM passwords',
  builder: (yargs) =>
    yargs
      .options(bootstrapServer)
      .command('list', 'list the users and their mechanisms', listOptions, (args) => list(args as never))
      .command('set <name>', 'create a user, or change its password', setOptions, (args) => set(args as never))
      .command('remove <name>', 'remove a user', userOptions, (args) => remove(args as never))
      .demandCommand(1, 'Missing command: users list, set or remove.'),
  handler: () => {},
}

const listOptions = (yargs: Argv) => yargs.option('json', { type: 'boolean', describe: 'print JSON' })

const userOptions = (yargs: Argv) =>
  yargs.positional('name', { type: 'string', describe: 'name of the user' }).option('mechanism', {
    choices: MECHANISMS,
    coerce: (name) => String(name).toUpperCase(),
    describe: 'only this mechanism [default: both]',
  })

const setOptions = (yargs: Argv) =>
  userOptions(yargs)
    .option('password', {
      type: 'string',
      nargs: 1,
      describe: 'the password [default: the first line of standard input]',
    })
    .option('iterations', { type: 'number', default: SCRAM_ITERATIONS.min, describe: 'rounds of the password hash' })

async function list({ bootstrapServer, json }: BootstrapArguments & { json?: boolean }): Promise<void> {
  const found = await withClient(bootstrapServer, credentialsOf)
  const rows = found.map(({ user, mechanism, iterations }) => [user, mechanism, iterations])
  process.stdout.write(json ? `${JSON.stringify(found, null, 2)}\n` : table(['USER', 'MECHANISM', 'ITERATIONS'], rows))
}

async function set(args: UserArguments & { password?: string; iterations: number }): Promise<void> {
  const { name, iterations } = args
  const { min, max } = SCRAM_ITERATIONS
  if (iterations < min || iterations > max)
    throw new CommandError(`--iterations ${iterations}: expected ${min} to ${max}.`)
  const password = args.password ?? (await passwordFromInput())
  if (password === '') throw new CommandError('Missing: --password, or a password on standard input.')
  await withClient(args.bootstrapServer, (client) => setPassword(client, name, password, args.mechanism, iterations))
  process.stdout.write(`The password of ${name} is set.\n`)
}

async function passwordFromInput(): Promise<string> {
  if (process.stdin.isTTY) return ''
  const bytes = await buffer(process.stdin)
  try {
    return decodeTextFile(bytes).split(/\r?\n/, 1)[0]!
  } catch (error) {
    throw new CommandError(`Standard input cannot be read: ${(error as Error).message}.`)
  }
}

async function remove({ bootstrapServer, name, mechanism: only }: UserArguments): Promise<void> {
  const what = only === undefined ? `User ${name}` : `The ${only} password of ${name}`
  const existed = await withClient(bootstrapServer, (client) => removePasswords(client, name, only))
  if (!existed) throw new CommandError(`${what} does not exist.`)
  process.stdout.write(`${what} is removed.\n`)
}
