import type { Argv, CommandModule } from 'yargs'
import type { MetaProperties } from '../../../protocol/checkpoint/meta-properties.ts'
import { createSystem } from '../../base/system/create-system.ts'
import { type BrokerConfig, resolveConfig } from '../../node/config/config.ts'
import { readNodeConfig } from '../../node/config/config-files.ts'
import { machineNodes } from '../../node/config/machine-nodes.ts'
import { acceptStorageLoss } from '../../node/storage/accept-storage-loss.ts'
import { refuseShared } from '../../node/storage/data-dirs.ts'
import {
  type FirstVoters,
  formatStorage,
  newUuid,
  storageDirs,
  storageInfo,
} from '../../node/storage/format-storage.ts'
import { recoverStorage } from '../../node/storage/recover-storage.ts'
import { CommandError } from './common/command-error.ts'
import { withTieredCommands } from './tiered.ts'

interface DirArguments {
  config: string | undefined
  dataDir: string | undefined
  processes: number | undefined
}

interface FormatArguments extends DirArguments {
  clusterId: string
  standalone: boolean
  /**
   * The value of --initial-controllers. It is false if --no-initial-controllers was given, and undefined if neither
   * option was given.
   */
  initialControllers: string | false | undefined
  /** Set by -N, the short form of --no-initial-controllers. */
  noInitialControllers: boolean | undefined
  addScram: string[]
  ignoreFormatted: boolean
}

interface RepairArguments extends DirArguments {
  execute: boolean
}

/**
 * Defines `odradek storage format|info|random-uuid`, the equivalent of kafka-storage. `odradek start` normally formats
 * the log directories itself. Manual formatting is needed to:
 * - set up several controllers with controller.quorum.bootstrap.servers
 * - add an empty log directory to a node that already has data
 */
export const storageCommand: CommandModule = {
  command: 'storage',
  describe: 'format log directories before the first start, show their ids, and repair them',
  builder: (yargs) =>
    withTieredCommands(yargs)
      .command('random-uuid', 'print a new cluster id', {}, () => {
        process.stdout.write(`${newUuid(createSystem())}\n`)
      })
      .command('info', 'show the cluster, node and directory ids of the log directories', configOption, (args) =>
        info(args as unknown as FormatArguments),
      )
      .command('format', 'format the log directories of a node', formatOptions, (args) =>
        format(args as unknown as FormatArguments),
      )
      .command('recover', 'rebuild the metadata quorum from this stopped node', recoverOptions, (args) =>
        recover(args as unknown as RepairArguments & { from: string[] }),
      )
      .command('accept-loss', 'give up damaged records of this stopped node that no replica has', lossOptions, (args) =>
        acceptLoss(args as unknown as RepairArguments),
      )
      .demandCommand(1, 'Missing command: storage format, info, random-uuid, recover or accept-loss.'),
  handler: () => {},
}

const PROCESSES = {
  type: 'number',
  requiresArg: true,
  describe: 'as for start: use the directories of the first of the nodes of this machine',
} as const

const configOption = (yargs: Argv) =>
  yargs
    .option('config', { alias: 'c', type: 'string', requiresArg: true, describe: 'a server.properties file' })
    .option('data-dir', { alias: 'd', type: 'string', requiresArg: true, describe: 'the data directory, as for start' })
    .option('processes', PROCESSES)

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
    describe: "also read this copy of another node's __cluster_metadata-0, and what is set aside beside it",
  })

const print = (line: string): void => void process.stdout.write(`${line}\n`)

const acceptLoss = (options: RepairArguments): Promise<void> =>
  acceptStorageLoss(createSystem(), { ...options, config: settingsOf(options), print })

function recover(options: RepairArguments & { from: string[] }): void {
  recoverStorage(createSystem(), { ...options, config: settingsOf(options), print })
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

function info(options: FormatArguments): void {
  for (const { dir, meta } of storageInfo(createSystem(), configOf(options)))
    process.stdout.write(`${dir}: ${meta ? metaText(meta) : 'not formatted'}\n`)
}

export const metaText = ({ clusterId, directoryId, nodeId, version }: MetaProperties): string =>
  `{cluster.id=${clusterId}, directory.id=${directoryId}, node.id=${nodeId}, version=${version}}`

function format(options: FormatArguments): void {
  const formatted = formatStorage(createSystem(), {
    config: configOf(options),
    clusterId: options.clusterId,
    firstVoters: firstVoters(options),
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
}: Pick<FormatArguments, 'standalone' | 'initialControllers' | 'noInitialControllers'>): FirstVoters | undefined {
  const none = initialControllers === false || noInitialControllers === true
  const listed = typeof initialControllers === 'string'
  if (Number(standalone) + Number(none) + Number(listed) > 1)
    throw new CommandError('Give only one of --standalone, --initial-controllers and --no-initial-controllers.')
  if (standalone) return { kind: 'standalone' }
  if (none) return { kind: 'none' }
  return listed ? { kind: 'listed', voters: initialControllers } : undefined
}
