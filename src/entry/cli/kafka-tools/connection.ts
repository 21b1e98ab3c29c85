import { createSystem } from '../../../base/system/create-system.ts'
import { readPropertiesFile } from '../../../node/config/config.ts'
import { clientSecurity } from '../../../node/connectors.ts'
import type { Client } from '../../../tools/client/client.ts'
import { integerProperty, type Properties } from '../common/client-properties.ts'
import { withClient } from '../common/with-client.ts'
import type { CommandLine } from './command-line.ts'
import { printError } from './tool.ts'

/** The default of `default.api.timeout.ms` and `max.block.ms` in the Java client. */
export const PATIENCE_MS = 60_000
/**
 * Matches the listener name before an address, as in `PLAINTEXT://kafka:9092`. Java clients accept and ignore this
 * prefix.
 */
const LISTENER_NAME = /^[\w%.-]*:\/\//

export const CONNECTION_OPTIONS = {
  'bootstrap-server SERVERS': 'host:port of one or more brokers, comma-separated',
  'command-config FILE': 'client properties, such as security.protocol and sasl.jaas.config',
}
export const ALLOW_INTERNAL_OPTION = { 'allow-internal': 'allow a change that can damage an internal topic' }
export const NO_BOOTSTRAP_CONTROLLER = {
  'bootstrap-controller': 'Give --bootstrap-server with the address of a broker.',
}

export function fileProperties(line: CommandLine, option = 'command-config'): Properties {
  const file = line.text(option)
  return file === undefined ? {} : readPropertiesFile(file)
}

interface ConnectOptions {
  /** The client properties to connect with. By default they are read from the file given with --command-config. */
  readonly properties?: Properties
  /**
   * How long to keep trying to connect while no broker answers. The default is the client property
   * `default.api.timeout.ms`.
   */
  readonly patienceMs?: number | undefined
}

/**
 * Connects to the cluster that the command line names, and runs `use` with the client. If the broker is still starting,
 * this function waits for it.
 */
export async function connected<T>(
  line: CommandLine,
  use: (client: Client) => Promise<T>,
  { properties = fileProperties(line), patienceMs }: ConnectOptions = {},
): Promise<T> {
  const servers = (
    line.text('bootstrap-server') ??
    properties['bootstrap.servers'] ??
    line.required('bootstrap-server')
  )
    .split(',')
    .map((server) => server.trim().replace(LISTENER_NAME, ''))
    .filter((server) => server !== '')
  const forMs = patienceMs ?? integerProperty(properties, 'default.api.timeout.ms') ?? PATIENCE_MS
  const bootstrap = {
    servers: servers.join(),
    security: await clientSecurity(createSystem(), properties),
    properties,
    timeoutMs: integerProperty(properties, 'request.timeout.ms'),
    retry: {
      forMs,
      onFirst: (reason: string) => printError(`Waiting up to ${forMs / 1000} s for a broker: ${reason}`),
    },
  }
  return withClient(bootstrap, use)
}
