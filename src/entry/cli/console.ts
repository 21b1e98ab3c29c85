import { randomBytes } from 'node:crypto'
import type { Argv } from 'yargs'
import { isLoopback, loopbackHost } from '../../base/loopback.ts'
import { createSystem } from '../../base/system/create-system.ts'
import { DEFAULT_CONSOLE_PORT } from '../../node/config/console.ts'
import { type Registry, remoteRegistry } from '../../tools/console/registry.ts'
import { type ArgumentsOf, command } from './common/command.ts'
import { CommandError } from './common/command-error.ts'
import { keepAlive } from './common/keep-alive.ts'
import { bootstrapServer } from './common/options.ts'
import { stopSignal } from './common/stop-signal.ts'
import { parseServers, withClient } from './common/with-client.ts'
import { formatsOption, statedFormatsOf } from './formats-option.ts'
import { type RegistryArguments, registryClient, registryOptions } from './registry-options.ts'

const PASSWORD = 'ODRADEK_CONSOLE_PASSWORD'

const options = (yargs: Argv) =>
  yargs
    .options(bootstrapServer)
    .option('port', {
      type: 'number',
      default: DEFAULT_CONSOLE_PORT,
      describe: 'port to listen on; 0 for any free port',
    })
    .option('host', {
      type: 'string',
      describe: `address to listen on; any but loopback needs --login or $${PASSWORD} [default: 127.0.0.1]`,
    })
    .option('login', {
      choices: ['PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512'],
      coerce: (name) => String(name).toUpperCase(),
      describe: 'each user logs in to the cluster with this mechanism, so that its ACLs hold',
    })
    .option('read-only', { type: 'boolean', default: false, describe: 'refuse all changes' })
    .options(formatsOption)
    .options(registryOptions)
    .option('schema-registry', {
      ...registryOptions['schema-registry'],
      defaultDescription: '$ODRADEK_SCHEMA_REGISTRY_URL, or none',
    })

/** Implements `odradek console`, which serves the web console for a cluster until a signal ends the process. */
export const consoleCommand = command('console', 'serve the web console for any Kafka cluster', options, serve)

async function serve(args: ArgumentsOf<typeof options>): Promise<void> {
  const { bootstrapServer: bootstrap, port, host = loopbackHost(), login, readOnly } = args
  const password = process.env[PASSWORD] || null
  if (!(Number.isInteger(port) && port >= 0 && port <= 65_535))
    throw new CommandError(`--port must be from 0 to 65535, got ${port}.`)
  if (login === undefined && password === null && !isLoopback(host))
    throw new CommandError(`--host ${host}: others reach the console there, so it needs --login or $${PASSWORD}.`)
  const { openConsole } = await import('../../tools/console/server.ts')
  const { servers, security, timeoutMs } = bootstrap
  const registry = registryAt(args)
  const formats = await statedFormatsOf(args)
  const holdsCredentials =
    security.login !== undefined ||
    security.tls?.context().key !== undefined ||
    (registry !== undefined && registryClient(args).hasLogin)
  const token =
    holdsCredentials && login === undefined && password === null ? randomBytes(24).toString('hex') : undefined
  const stop = stopSignal()
  const { url, close } = await openConsole({
    at: { host, port },
    key: 'the console at',
    target: {
      system: createSystem(),
      servers: parseServers(servers),
      security,
      mechanisms: login ? [login] : [],
      timeoutMs,
    },
    password,
    token,
    isReadOnly: readOnly,
    registry,
    registryUrl: registry && registryClient(args).shownUrl,
    formats,
    controlled: undefined,
  })
  process.stdout.write(`console: ${url}${token ? `/#/?token=${token}` : ''}\n`)
  const release = keepAlive()
  // Try to reach the cluster once. A failure is only a warning, because under Docker Compose the cluster may start
  // later than the console. With --login, skip this check, because there are no credentials until a user logs in.
  if (login === undefined)
    withClient(bootstrap, (client) => client.topics([])).catch((error: Error) =>
      process.stderr.write(`${error.message}\nThe console keeps trying.\n`),
    )
  await stop.received
  release()
  await close()
}

function registryAt(args: RegistryArguments): (() => Registry) | undefined {
  if (args.schemaRegistry === undefined && !process.env.ODRADEK_SCHEMA_REGISTRY_URL) return undefined
  const open = () => remoteRegistry(registryClient(args))
  // Creates a schema registry client now and discards it, so that an invalid URL or an unreadable CA certificate file
  // is reported at startup.
  open()
  return open
}
