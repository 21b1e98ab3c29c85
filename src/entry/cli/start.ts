import type { Options } from 'yargs'
import { LOG_LEVELS } from '../../base/logger.ts'
import { MAX_CONTROLLERS } from '../../node/config/cluster-layout.ts'
import { brokerConfig } from '../../node/config/config.ts'
import { readNodeConfig } from '../../node/config/config-files.ts'
import { ConfigError, parseTopicSpec, type TopicToCreate } from '../../node/config/config-sources.ts'
import { DEFAULT_CONSOLE_PORT } from '../../node/config/console.ts'
import { PROFILE_KEY, PROFILES } from '../../node/config/profiles.ts'
import { DEFAULT_REGISTRY_PORT } from '../../registry/config.ts'
import { maybeOpenBackup } from '../../tools/initial-data/backup.ts'
import { imageVolume } from '../docker/container/environment.ts'
import { withVariableNames } from '../docker/container/variables.ts'
import type { ProcessOptions } from '../process/process.ts'
import { type ArgumentsOf, command } from './common/command.ts'
import { CommandError } from './common/command-error.ts'
import { keyValue } from './common/options.ts'
import { warn } from './common/progress.ts'
import { mayBeFile } from './common/usage-error.ts'
import { formatsOption, statedFormatsOf } from './formats-option.ts'

/**
 * The maximum number of brokers in one process. The brokers share one thread, so adding more would only slow them all
 * down.
 */
const MAX_BROKERS = 16
const MAX_PROCESSES = 64
const CONSOLE_KEY = 'odradek.console.listener'

type StartArguments = ArgumentsOf<typeof START_OPTIONS>

export const START_OPTIONS = {
  port: { alias: 'p', type: 'number', describe: 'port to listen on; 0 for any free port [default: 9092]' },
  host: { type: 'string', describe: 'address to listen on [default: 127.0.0.1 and ::1]' },
  'data-dir': {
    alias: 'd',
    type: 'string',
    describe: 'directory for data [default: a temporary directory, removed at exit]',
  },
  config: { alias: 'config-file', type: 'string', describe: 'a server.properties or .env file' },
  profile: {
    choices: PROFILES,
    describe:
      'set of defaults [default: production if a controller quorum is configured, except in a lone container; else development]',
  },
  breakpoints: {
    type: 'boolean',
    describe: 'let a client that stands at a breakpoint keep its partitions and its transaction',
  },
  'as-version': {
    type: 'string',
    choices: brokerConfig['odradek.as.version'].values,
    describe:
      'release of Apache Kafka whose APIs, features and defaults clients get [default: the newest one, plus the old request versions that 4.0 removed]',
  },
  set: {
    alias: 'c',
    type: 'string',
    array: true,
    nargs: 1,
    describe: 'a configuration key, key=value; may be repeated',
  },
  topic: {
    type: 'string',
    array: true,
    nargs: 1,
    describe: 'a topic to create, name:partitions[:replication factor]; may be repeated',
  },
  topics: {
    type: 'string',
    array: true,
    nargs: 1,
    describe:
      'a JSON or YAML file of topics to create, such as {"orders":{"config":{"retention.ms":60000}}}, or that JSON',
  },
  seed: {
    type: 'string',
    array: true,
    nargs: 1,
    describe: 'topic=file with records as consume --json prints them, for a topic that never had any; may be repeated',
  },
  ...formatsOption,
  load: {
    type: 'string',
    requiresArg: true,
    describe:
      'a directory or s3://bucket/prefix from odradek dump: its records, groups and schemas get their offsets and ids',
  },
  'tiered-storage': {
    type: 'string',
    requiresArg: true,
    describe: 's3://bucket/prefix or a directory, for the older segments of topics with remote.storage.enable=true',
  },
  restore: {
    type: 'string',
    describe: 'bring the topics of tiered storage back into an empty cluster; takes an id if clusters share a bucket',
  },
  rehearse: {
    type: 'boolean',
    implies: 'restore',
    describe: 'let --restore only read remote storage, whose cluster may be running; new records stay on the disk',
  },
  'accept-loss': {
    type: 'boolean',
    implies: 'restore',
    describe: 'let --restore give up the segments that remote storage has lost',
  },
  'schema-registry': {
    type: 'string',
    describe: `also run a schema registry, at a port on 127.0.0.1 or at host:port [default port: ${DEFAULT_REGISTRY_PORT}]`,
  },
  schema: {
    type: 'string',
    array: true,
    nargs: 1,
    describe:
      'register a schema file under a subject, as in orders-value=order.avsc; starts the schema registry; may be repeated',
  },
  brokers: {
    type: 'number',
    default: 1,
    describe: 'number of nodes to run in this process as one cluster, on consecutive ports',
  },
  controllers: {
    type: 'number',
    requiresArg: true,
    describe: 'number of dedicated controllers beside the brokers, so that all brokers but one can die [default: 0]',
  },
  processes: {
    type: 'number',
    requiresArg: true,
    conflicts: ['seed', 'schema', 'controls', 'port', 'host'],
    describe: 'number of nodes of a configured cluster to run on this machine, each as a process, to use more cores',
  },
  owned: {
    type: 'boolean',
    default: false,
    describe: 'for a program that runs the broker: print one line of JSON when ready, stop when standard input closes',
  },
  tls: { type: 'boolean', describe: 'serve clients with TLS, with a new CA; prints where the files for clients are' },
  sasl: {
    type: 'string',
    array: true,
    nargs: 1,
    describe: 'ask clients to log in, such as scram-sha-256=user:password; may be repeated',
  },
  'client-dir': {
    type: 'string',
    describe: 'directory for the files of --tls and --sasl, which keeps the CA [default: a temporary directory]',
  },
  'stand-in': { type: 'string', hidden: true },
  child: { type: 'boolean', hidden: true },
  'beside-command': { type: 'boolean', hidden: true },
  metrics: {
    type: 'string',
    describe: 'port on 127.0.0.1, or host:port, that serves GET /metrics, /live, /ready and /health',
  },
  controls: {
    type: 'string',
    describe: 'port such as 9404, or host:port, that serves odradek control and the metrics',
  },
  console: {
    type: 'string',
    describe: `also serve the web console, at a port on 127.0.0.1 or at host:port [default port: ${DEFAULT_CONSOLE_PORT}]`,
  },
  'node-id': { type: 'number', describe: 'id of this node [default: 1]' },
  'log-level': { alias: 'l', choices: LOG_LEVELS, describe: 'least severe level to log [default: info]' },
  'log-format': { choices: ['text', 'json'] as const, describe: 'format of log lines [default: text]' },
} satisfies Record<string, Options>

/** Implements `odradek [start]`, which runs a broker until a signal ends the process. */
export const startCommand = command(
  ['start', '$0'],
  'run a broker or a cluster',
  (yargs) => yargs.options(START_OPTIONS),
  (args) => start(args).catch(nameVariables),
)

/**
 * Rethrows a startup error. In the Docker image, users set configs through environment variables, so the message of a
 * ConfigError is first extended with the variables' names.
 */
function nameVariables(error: unknown): never {
  if (error instanceof ConfigError && imageVolume() !== undefined)
    error.message = withVariableNames(error.message, (word) => Object.hasOwn(brokerConfig, word))
  throw error
}

/** Starts the broker from the command-line arguments, and resolves when it is ready. */
async function start(args: StartArguments): Promise<void> {
  if (args.child) return startChild()
  const options = await processOptions(args)
  if (args.processes !== undefined) return (await machineProcesses()).startProcesses(options, args.processes)
  // The broker's code is imported only here, so that the other commands start without loading it.
  const { startClusterProcess, startProcess } = await import('../process/process.ts')
  const { brokers, controllers = 0 } = args
  await (isLocalCluster(args) ? startClusterProcess({ ...options, brokers, controllers }) : startProcess(options))
}

const isLocalCluster = ({ brokers, controllers = 0 }: StartArguments): boolean => brokers > 1 || controllers > 0

async function startChild(): Promise<void> {
  if (process.send === undefined) throw new CommandError('--child is only for processes that --processes starts.')
  return (await machineProcesses()).startChildProcess()
}

/**
 * Converts the flags of `odradek start` to the options of the broker process. It validates the flags, and reads the
 * files that they name.
 */
export async function processOptions(args: StartArguments): Promise<ProcessOptions> {
  check(args)
  const { file, environment } = args.config === undefined ? { file: {}, environment: {} } : readNodeConfig(args.config)
  const given = <T>(value: T | undefined, key: string) => (value === undefined ? {} : { [key]: value })
  const plain = {
    file: { ...(args.console === '' && { [CONSOLE_KEY]: String(DEFAULT_CONSOLE_PORT) }), ...file },
    ...given(args.config, 'configFile'),
    owned: args.owned,
    isBesideCommand: args.besideCommand === true,
    environment: { ...environment, ...(args.besideCommand ? await brokerVariables() : process.env) },
    flags: {
      ...(args.standIn !== undefined && (await import('./stand-in.ts')).standInSettings(args.standIn, process.env)),
      ...settings(args.set ?? []),
      ...given(args.profile, PROFILE_KEY),
      ...(args.breakpoints && { 'odradek.breakpoints': 'on' }),
      ...given(args.asVersion, 'odradek.as.version'),
      ...given(args.tieredStorage, 'odradek.tiered.storage'),
      ...httpSettings(args),
      ...given(args.console || undefined, CONSOLE_KEY),
    },
    topics: await startTopics(args),
    ...given(args.port, 'port'),
    ...given(args.host, 'host'),
    ...given(args.dataDir, 'dataDir'),
    ...given(args.nodeId, 'nodeId'),
    ...given(args.logLevel, 'logLevel'),
    ...given(args.logFormat, 'logFormat'),
  }
  // The parser reads --rehearse=yes as false, which would take the store over.
  if (args.rehearse === false) throw new ConfigError('--rehearse takes no value: leave it out for a real restore.')
  const restore =
    args.restore === undefined
      ? undefined
      : { owner: args.restore || undefined, acceptsLoss: args.acceptLoss === true, rehearses: args.rehearse }
  const backup = await maybeOpenBackup(args.load, restore, plain)
  return secured(await withRegistry({ ...plain, backup, formats: await statedFormatsOf(args) }, args), args)
}

async function brokerVariables() {
  const { environment, notice } = (await import('../process/shared-environment.ts')).brokerShareOf(process.env)
  if (notice !== undefined) warn(notice)
  return environment
}

/**
 * Applies --schema-registry and --schema. All schema files are read here, so that a missing file is reported before the
 * broker starts.
 */
async function withRegistry(options: ProcessOptions, args: StartArguments): Promise<ProcessOptions> {
  const { schemaRegistry: address, schema: pairs = [] } = args
  if (address === undefined && pairs.length === 0) return options
  const { startSchema } = await import('../library/registry-options.ts')
  const schemas = pairs.map((pair) => {
    const [, subject, file] = /^([^=]+)=(.+)$/s.exec(pair) ?? []
    if (subject !== undefined) return startSchema(subject, file!)
    throw new CommandError(`--schema ${pair}: write it as subject=file, such as orders-value=order.avsc.`)
  })
  const key = 'odradek.schema.registry.listener'
  const file = { [key]: String(DEFAULT_REGISTRY_PORT), ...options.file }
  return { ...options, schemas, file, flags: { ...options.flags, ...(address && { [key]: address }) } }
}

/** Returns the process options with the security settings that --tls and --sasl ask for. */
async function secured(options: ProcessOptions, args: StartArguments): Promise<ProcessOptions> {
  const { tls = false, sasl = [], clientDir, processes } = args
  if (!tls && sasl.length === 0) {
    if (clientDir !== undefined) throw new CommandError('--client-dir needs --tls or --sasl.')
    return options
  }
  const { withLocalSecurity } = await import('../process/client-files.ts')
  const layout = { isLocalCluster: isLocalCluster(args), hasProcesses: processes !== undefined }
  return withLocalSecurity(options, { tls, sasl, clientDir, ...layout })
}

const machineProcesses = () => import('../process/machine-processes.ts')

/**
 * Returns the topics to create at startup, as given with --topic, --topics and --seed. The record files of --seed are read here,
 * so that an invalid file is reported before the broker starts.
 */
async function startTopics(args: StartArguments): Promise<TopicToCreate[]> {
  const { topic: specs = [], topics: files = [], seed: seeds = [] } = args
  const topics = specs.map(parseTopicSpec)
  for (const file of files)
    for (const topic of (await import('./topics-file.ts')).readTopicsFile(file)) {
      if (topics.some(({ name }) => name === topic.name))
        throw new CommandError(`--topics: the topic ${topic.name} is also named by --topic or another file.`)
      if ('seed' in topic && args.processes !== undefined)
        throw new CommandError(`--topics: the seed of ${topic.name} cannot be combined with --processes.`)
      topics.push(topic)
    }
  for (const pair of seeds) {
    const [, name, file] = /^([^=:]+)=(.+)$/s.exec(pair) ?? []
    if (/^\d+$/.test(pair))
      throw new CommandError(
        `--seed ${pair}: a number chooses the failures of odradek chaos. Here --seed gives a topic its first records: write it as topic=file.`,
      )
    if (name === undefined)
      throw new CommandError(`--seed ${pair}: write it as topic=file, such as orders=orders.jsonl.`)
    const { seededTopic } = await import('../../tools/initial-data/seeds.ts')
    const at = topics.findIndex((topic) => topic.name === name)
    if (at < 0) topics.push(seededTopic({ name, partitions: -1, replicationFactor: -1, configs: {} }, file!))
    else topics[at] = seededTopic(topics[at]!, file!)
  }
  return topics
}

/**
 * Returns the broker configs for the HTTP servers that --metrics and --controls start. The --controls server lets tests
 * control the broker, and also serves metrics.
 */
function httpSettings({ metrics, controls }: StartArguments): Record<string, string> {
  if (controls === undefined) return metrics === undefined ? {} : { 'odradek.admin.listener': metrics }
  // The HTTP server that --controls starts also serves metrics. A second server is needed only if --metrics asks for a
  // different address. `--metrics 0` accepts any port, so it needs no second server.
  const isSeparate = metrics !== undefined && metrics !== controls && metrics !== '0'
  return {
    'odradek.admin.listener': controls,
    'odradek.controls.enable': 'true',
    ...(isSeparate ? { 'odradek.metrics.listener': metrics } : {}),
  }
}

function check(args: StartArguments): void {
  const { port, brokers, controllers, processes, nodeId, dataDir } = args
  if (dataDir === '') throw new CommandError('--data-dir is empty: name a directory, or . for the current one.')
  checkRange('port', port, 0, 65_535)
  checkRange('brokers', brokers, 1, MAX_BROKERS)
  checkRange('processes', processes, 1, MAX_PROCESSES)
  checkRange('controllers', controllers, 0, MAX_CONTROLLERS)
  if (!isLocalCluster(args)) return
  const flag = brokers > 1 ? '--brokers' : '--controllers'
  if (nodeId !== undefined) throw new CommandError(`--node-id cannot be combined with ${flag}: leave out --node-id.`)
  if (processes !== undefined)
    throw new CommandError(`--processes cannot be combined with ${flag}: leave out one of them.`)
}

function checkRange(option: string, value: number | undefined, least: number, most: number): void {
  if (value !== undefined && !(Number.isInteger(value) && value >= least && value <= most))
    throw new CommandError(`--${option} must be from ${least} to ${most}, got ${value}.`)
}

function settings(pairs: readonly string[]): Record<string, string> {
  return Object.fromEntries(
    pairs.map((pair) => {
      if (!pair.includes('=') && mayBeFile(pair))
        throw new CommandError(`--set ${pair}: write it as key=value. For a file, write --config ${pair}.`)
      const [key, value] = keyValue('set', pair)
      return [key.trim(), value.trim()]
    }),
  )
}
