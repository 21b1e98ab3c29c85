import { createSystem } from '../../../base/system/create-system.ts'
import { printable } from '../../../base/words.ts'
import type { ClientSecurity } from '../../../net/connector.ts'
import { readPropertiesFile } from '../../../node/config/config.ts'
import { clientSecurity } from '../../../node/connectors.ts'
import type { ClientOptions } from '../../../tools/client/client.ts'
import type { Properties } from './client-properties.ts'
import { CommandError } from './command-error.ts'
import { parseDuration } from './times.ts'

const defaultServers = (): string => process.env.ODRADEK_BOOTSTRAP_SERVER || 'localhost:9092'

/**
 * The longest timeout allowed. Timers and the protocol's timeout fields store milliseconds as an int32, which is enough
 * for only 24.8 days.
 */
const MAX_TIMEOUT_MS = 24 * 86_400_000

/** The options shared by all commands that connect to a cluster. */
export const bootstrapServer = {
  'bootstrap-server': {
    alias: ['b', 'bootstrap-servers', 'brokers'],
    type: 'string',
    default: defaultServers,
    defaultDescription: '$ODRADEK_BOOTSTRAP_SERVER, or localhost:9092',
    describe: 'host:port of one or more brokers, comma-separated',
  },
  'command-config': {
    type: 'string',
    describe: 'client properties: security.protocol, ssl.*, sasl.mechanism, sasl.jaas.config',
  },
  timeout: {
    type: 'string',
    describe: 'time limit for an answer: milliseconds, or a duration such as 5s [default: 10s to connect, then 30s]',
  },
} as const

/** Defines the command-line option that permits an operation which could damage an internal topic. */
export const allowInternalOption = {
  'allow-internal': {
    type: 'boolean',
    default: false,
    describe: 'allow this for internal topics such as __consumer_offsets and _schemas',
  },
} as const

/** The settings for connecting to a cluster: the bootstrap servers, the credentials and the time limit. */
export interface Bootstrap {
  readonly servers: string
  readonly security: ClientSecurity
  /** The client properties, such as those of --command-config. */
  readonly properties?: Properties
  /** The time limit for connecting and for each response. If it is undefined, the defaults of Client apply. */
  readonly timeoutMs: number | undefined
  readonly reach?: ClientOptions['reach']
  readonly retry?: ClientOptions['retry']
  readonly slabs?: ClientOptions['slabs']
}

/**
 * Combines --bootstrap-server, --command-config and --timeout into one object, and stores it in `args.bootstrapServer`.
 * The --command-config file is read here, so that mistakes in it are reported before connecting.
 */
export async function readBootstrap(args: Record<string, unknown>): Promise<void> {
  const { bootstrapServer: servers, commandConfig, timeout } = args
  if (typeof servers !== 'string') return
  const file = typeof commandConfig === 'string' ? commandConfig : undefined
  const properties = file === undefined ? {} : readPropertiesFile(file)
  const security = await clientSecurity(createSystem(), properties)
  const reach = { servers: servers === defaultServers() ? undefined : servers, commandConfig: file }
  args.bootstrapServer = { servers, security, properties, reach, timeoutMs: timeoutOf(timeout) } satisfies Bootstrap
}

function timeoutOf(text: unknown): number | undefined {
  if (typeof text !== 'string') return undefined
  const timeoutMs = /^\d+$/.test(text) ? Number(text) : parseDuration('timeout', text)
  if (timeoutMs < 1 || timeoutMs > MAX_TIMEOUT_MS)
    throw new CommandError(`--timeout ${text}: must be from 1 ms to 24 days.`)
  return timeoutMs
}

/**
 * Splits an option's `key=value` argument into the key and the value. Throws a CommandError if the argument is not of
 * that form.
 */
export function keyValue(option: string, pair: string): [key: string, value: string] {
  const equals = pair.indexOf('=')
  if (equals < 1) throw new CommandError(`--${option} ${pair}: write it as key=value.`)
  return [pair.slice(0, equals), pair.slice(equals + 1)]
}

type Rows = readonly (readonly (string | number)[])[]

/** Formats a header and rows as a text table with aligned columns, which both people and `awk` can read. */
export function table(header: readonly string[], rows: Rows): string {
  return padded(header, rows)
    .map((row) => `${row.join('  ').trimEnd()}\n`)
    .join('')
}

/** Formats a table with aligned columns and a tab after every cell, as some of Kafka's own tools do. */
export function tabbedTable(header: readonly string[], rows: Rows): string {
  return padded(header, rows)
    .map((row) => `${row.map((cell) => `${cell}\t`).join('')}\n`)
    .join('')
}

function padded(header: readonly string[], rows: Rows): string[][] {
  const cells = [header, ...rows.map((row) => row.map((cell) => printable(String(cell))))]
  const widths = header.map((_, column) => Math.max(...cells.map((row) => row[column]!.length)))
  return cells.map((row) => row.map((cell, column) => cell.padEnd(widths[column]!)))
}
