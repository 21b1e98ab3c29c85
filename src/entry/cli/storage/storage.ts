import type { Argv } from 'yargs'
import type { MetaProperties } from '../../../../protocol/checkpoint/meta-properties.ts'
import { createSystem } from '../../../base/system/create-system.ts'
import { type BrokerConfig, resolveConfig } from '../../../node/config/config.ts'
import { readNodeConfig } from '../../../node/config/config-files.ts'
import { machineNodes } from '../../../node/config/machine-nodes.ts'
import { namesOtherControllers } from '../../../node/config/topology.ts'
import { acceptStorageLoss } from '../../../node/storage/accept-storage-loss.ts'
import { refuseShared } from '../../../node/storage/data-dirs.ts'
import {
  type FirstVoters,
  formatStorage,
  metadataDir,
  newUuid,
  storageDirs,
  storageInfo,
} from '../../../node/storage/format-storage.ts'
import { misplacedMetadata } from '../../../node/storage/other-metadata-dir.ts'
import { recoverStorage } from '../../../node/storage/recover-storage.ts'
import { type ArgumentsOf, command, commandGroup } from '../common/command.ts'
import { CommandError } from '../common/command-error.ts'
import { jsonLine, jsonOption } from '../common/json.ts'
import { keepAlive } from '../common/keep-alive.ts'
import { warn } from '../common/progress.ts'
import { resumeCleaningCommand } from './resume-cleaning.ts'
import { tieredCommands } from './tiered.ts'

type DirArguments = ArgumentsOf<typeof configOption>

export const DIR_OPTIONS = {
  config: { alias: 'c', type: 'string', requiresArg: true, describe: 'a server.properties file' },
  'data-dir': { alias: 'd', type: 'string', requiresArg: true, describe: 'the data directory, as for start' },
  processes: {
    type: 'number',
    requiresArg: true,
    describe: 'as for start: use the directories of the first of the nodes of this machine',
  },
} as const

const configOption = (yargs: Argv) => yargs.options(DIR_OPTIONS)

const infoOptions = (yargs: Argv) => configOption(yargs).options(jsonOption)

const formatOptions = (yargs: Argv) =>
  configOption(yargs)
    .option('cluster-id', {
      alias: 't',
      type: 'string',
      demandOption: true,
      describe: 'id of the cluster, such as random-uuid prints',
    })
    .option('standalone', {
      alias: 's',
      type: 'boolean',
      default: false,
      describe: 'this controller is the only voter at first; others may be added',
    })
    .option('initial-controllers', {
      alias: 'I',
      type: 'string',
      describe: 'first voters, the same on each of them: id@host:port:directoryId, comma-separated',
    })
    .option('no-initial-controllers', {
      alias: 'N',
      type: 'boolean',
      describe: 'this controller is not a voter until it is added',
    })
    .option('add-scram', {
      alias: 'S',
      type: 'string',
      array: true,
      default: [],
      describe: 'a SCRAM user to create, such as SCRAM-SHA-256=[name=alice,password=secret]',
    })
    .option('ignore-formatted', {
      alias: 'g',
      type: 'boolean',
      default: false,
      describe: 'skip directories that are already formatted',
    })

const repairOptions = (yargs: Argv) =>
  configOption(yargs).option('execute', {
    type: 'boolean',
    default: false,
    describe: 'carry out the plan; without it, nothing changes',
  })

const lossOptions = (yargs: Argv) =>
  repairOptions(yargs)
    .option('topic', { type: 'string', requiresArg: true, describe: 'only this topic' })
    .option('partition', { type: 'number', requiresArg: true, implies: 'topic', describe: 'only this partition' })
    .option('force', {
      type: 'boolean',
      describe: 'go on although a replica that may have the records has not answered',
    })

const recoverOptions = (yargs: Argv) =>
  repairOptions(yargs).option('from', {
    type: 'string',
    array: true,
    default: [],
    describe: "also read this copy of another node's __cluster_metadata-0, and the files that are set aside next to it",
  })

const print = (line: string): void => void process.stdout.write(`${line}\n`)

function acceptLoss(options: ArgumentsOf<typeof lossOptions>): Promise<void> {
  const { execute, topic, partition, force } = options
  const config = settingsOf(options)
  return acceptStorageLoss(createSystem(), { config, execute, topic, partition, force, print }).finally(keepAlive())
}

function recover(options: ArgumentsOf<typeof recoverOptions>): void {
  const { execute, from } = options
  recoverStorage(createSystem(), { config: settingsOf(options), execute, from, print })
}

function settingsOf({ config, dataDir, processes }: Partial<DirArguments>): BrokerConfig {
  if (config === undefined && dataDir === undefined) throw new CommandError('Give --config FILE or --data-dir DIR.')
  const given = config === undefined ? { file: {}, environment: process.env } : readNodeConfig(config)
  const sources = { ...given, flags: dataDir === undefined ? {} : { 'log.dirs': dataDir } }
  return processes === undefined ? resolveConfig(sources).values : machineNodes(sources, 1).first.config.values
}

/** Returns the configuration of one node. */
export function configOf(options: Partial<DirArguments>): BrokerConfig {
  const config = settingsOf(options)
  storageDirs(config).forEach(refuseShared)
  return config
}

function info(options: ArgumentsOf<typeof infoOptions>): void {
  const dirs = storageInfo(createSystem(), configOf(options))
  if (options.json) process.stdout.write(jsonLine(dirs.map(({ dir, meta }) => ({ dir, formatted: !!meta, ...meta }))))
  else for (const { dir, meta } of dirs) print(`${dir}: ${meta ? metaText(meta) : 'not formatted'}`)
}

export const metaText = ({ clusterId, directoryId, nodeId, version }: MetaProperties): string =>
  `{cluster.id=${clusterId}, directory.id=${directoryId}, node.id=${nodeId}, version=${version}}`

function format(options: ArgumentsOf<typeof formatOptions>): void {
  const [system, config] = [createSystem(), configOf(options)]
  const misplaced = misplacedMetadata(system.disk, storageDirs(config), metadataDir(config))
  if (misplaced !== undefined) warn(misplaced)
  const formatted = formatStorage(system, {
    config,
    clusterId: options.clusterId,
    // A controller that knows no other one makes itself the voter at its first start.
    firstVoters: firstVoters(options) ?? (namesOtherControllers(config) ? undefined : { kind: 'none' }),
    scramUsers: options.addScram,
    ignoreFormatted: options.ignoreFormatted,
  })
  for (const dir of formatted) process.stdout.write(`Formatted ${dir}.\n`)
  if (formatted.length === 0) process.stdout.write('All of the log directories are already formatted.\n')
}

export function firstVoters({
  standalone,
  initialControllers,
  noInitialControllers,
}: {
  standalone: boolean
  /** False if --no-initial-controllers was given. */
  initialControllers: string | false | undefined
  /** Set by -N, the short form of --no-initial-controllers. */
  noInitialControllers: boolean | undefined
}): FirstVoters | undefined {
  const none = initialControllers === false || noInitialControllers === true
  const listed = typeof initialControllers === 'string'
  if (Number(standalone) + Number(none) + Number(listed) > 1)
    throw new CommandError('Give only one of --standalone, --initial-controllers and --no-initial-controllers.')
  if (standalone) return { kind: 'standalone' }
  if (none) return { kind: 'none' }
  return listed ? { kind: 'listed', voters: initialControllers } : undefined
}

/**
 * Defines `odradek storage format|info|random-uuid`, the equivalent of kafka-storage. `odradek start` normally formats
 * the log directories itself. Manual formatting is needed to:
 * - begin a production cluster that has a single voter
 * - set up several controllers with controller.quorum.bootstrap.servers
 * - add an empty log directory to a node that already has data
 */
export const storageCommand = commandGroup(
  'storage',
  'format log directories before the first start, show their ids, and repair them',
  {},
  [
    command(
      'random-uuid',
      'print a new cluster id',
      (yargs) => yargs,
      () => print(newUuid(createSystem())),
    ),
    command('info', 'show the cluster, node and directory ids of the log directories', infoOptions, info),
    command('format', 'format the log directories of a node', formatOptions, format),
    command('recover', 'rebuild the metadata quorum from this stopped node', recoverOptions, recover),
    command('accept-loss', 'give up damaged records of this node that no replica has', lossOptions, acceptLoss),
    resumeCleaningCommand,
    ...tieredCommands,
  ],
)
