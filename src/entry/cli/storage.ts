import type { Argv, CommandModule } from 'yargs'
import type { MetaProperties } from '../../../protocol/checkpoint/meta-properties.ts'
import { createSystem } from '../../base/system/create-system.ts'
import { type BrokerConfig, resolveConfig } from '../../node/config/config.ts'
import { readNodeConfig } from '../../node/config/config-files.ts'
import { machineNodes } from '../../node/config/machine-nodes.ts'
import { refuseShared } from '../../node/storage/data-dirs.ts'
import {
  type FirstVoters,
  formatStorage,
  newUuid,
  storageDirs,
  storageInfo,
} from '../../node/storage/format-storage.ts'
import { CommandError } from './common/command-error.ts'

interface FormatArguments {
  config: string
  processes: number | undefined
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

/**
 * Defines `odradek storage format|info|random-uuid`, the equivalent of kafka-storage. `odradek start` normally formats
 * the log directories itself. Manual formatting is needed to:
 * - set up several controllers with controller.quorum.bootstrap.servers
 * - add an empty log directory to a node that already has data
 */
export const storageCommand: CommandModule = {
  command: 'storage',
  describe: 'format log directories before the first start, and show their ids',
  builder: (yargs) =>
    yargs
      .command('random-uuid', 'print a new cluster id', {}, () => {
        process.stdout.write(`${newUuid(createSystem())}\n`)
      })
      .command('info', 'show the cluster, node and directory ids of the log directories', configOption, (args) =>
        info(args as unknown as FormatArguments),
      )
      .command('format', 'format the log directories of a node', formatOptions, (args) =>
        format(args as unknown as FormatArguments),
      )
      .demandCommand(1, 'Missing command: storage format, info or random-uuid.'),
  handler: () => {},
}

const configOption = (yargs: Argv) =>
  yargs
    .option('config', { alias: 'c', type: 'string', demandOption: true, describe: 'a server.properties file' })
    .option('processes', {
      type: 'number',
      requiresArg: true,
      describe: 'as for start: use the directories of the first of the nodes of this machine',
    })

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

export function configOf({ config, processes }: { config: string; processes?: number | undefined }): BrokerConfig {
  const sources = readNodeConfig(config)
  if (processes !== undefined) return machineNodes(sources, 1).first.config.values
  const { values } = resolveConfig(sources)
  storageDirs(values).forEach(refuseShared)
  return values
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
