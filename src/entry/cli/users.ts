import { buffer } from 'node:stream/consumers'
import { decodeTextFile } from '../../base/text-file.ts'
import { SCRAM_ITERATIONS, type ScramMechanism } from '../../metadata/scram.ts'
import { ClientError } from '../../tools/client/client-error.ts'
import { credentialsOf, MECHANISMS, removePasswords, setPassword } from '../../tools/client/scram-users.ts'
import {
  type ArgumentsOf,
  type ClusterArgv,
  command,
  commandGroup,
  type JsonArguments,
  onlyJson,
} from './common/command.ts'
import { CommandError } from './common/command-error.ts'
import { bootstrapServer, table } from './common/options.ts'
import { warn } from './common/progress.ts'
import { withClient } from './common/with-client.ts'

const OPEN_CONNECTIONS =
  'Open connections stay logged in, for ever unless connections.max.reauth.ms is set. To shut them out now, add an ACL that denies the user; that needs an authorizer, and spares super users.\n'

const userOptions = (yargs: ClusterArgv) =>
  yargs.positional('name', { type: 'string', demandOption: true, describe: 'name of the user' }).option('mechanism', {
    choices: MECHANISMS,
    coerce: (name) => String(name).toUpperCase() as ScramMechanism,
    describe: 'only this mechanism [default: both]',
  })

const setOptions = (yargs: ClusterArgv) =>
  userOptions(yargs)
    .option('password', {
      type: 'string',
      nargs: 1,
      describe: 'the password [default: the first line of standard input]',
    })
    .option('iterations', { type: 'number', default: SCRAM_ITERATIONS.min, describe: 'rounds of the password hash' })

async function list({ bootstrapServer, json }: JsonArguments): Promise<void> {
  const found = await withClient(bootstrapServer, credentialsOf)
  const rows = found.map(({ user, mechanism, iterations }) => [user, mechanism, iterations])
  process.stdout.write(json ? `${JSON.stringify(found, null, 2)}\n` : table(['USER', 'MECHANISM', 'ITERATIONS'], rows))
}

async function set(args: ArgumentsOf<typeof setOptions>): Promise<void> {
  const { name, iterations } = args
  const { min, max } = SCRAM_ITERATIONS
  if (iterations < min || iterations > max)
    throw new CommandError(`--iterations ${iterations}: expected ${min} to ${max}.`)
  const password = args.password ?? (await passwordFromInput())
  if (password === '') throw new CommandError('Missing: --password, or a password on standard input.')
  if (password.includes('\r'))
    warn('the password contains a carriage return, which does not end a line. If that is a mistake, set it again.')
  else if (/\s$/.test(password))
    warn('the password ends with white space, which is part of it. If that is a mistake, set it again.')
  await withClient(args.bootstrapServer, async (client) => {
    // A user may be allowed to change passwords, and denied to list them.
    const known = await credentialsOf(client).catch((error) =>
      error instanceof ClientError ? [] : Promise.reject(error),
    )
    await setPassword(client, name, password, args.mechanism, iterations)
    process.stdout.write(`The password of ${name} is set.\n`)
    if (known.some(({ user }) => user === name)) process.stderr.write(OPEN_CONNECTIONS)
  })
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

async function remove({ bootstrapServer, name, mechanism: only }: ArgumentsOf<typeof userOptions>): Promise<void> {
  const what = only === undefined ? `User ${name}` : `The ${only} password of ${name}`
  const existed = await withClient(bootstrapServer, (client) => removePasswords(client, name, only))
  if (!existed) throw new CommandError(`${what} does not exist.`)
  process.stdout.write(`${what} is removed.\n`)
  process.stderr.write(OPEN_CONNECTIONS)
}

/**
 * Defines `odradek users list|set|remove`, which manages the SCRAM users that are stored in the cluster's metadata
 * (KIP-554).
 */
export const usersCommand = commandGroup('users', 'list, set and remove users with SCRAM passwords', bootstrapServer, [
  command('list', 'list the users and their mechanisms', onlyJson, list),
  command('set <name>', 'create a user, or change its password', setOptions, set),
  command('remove <name>', 'remove a user', userOptions, remove),
])
