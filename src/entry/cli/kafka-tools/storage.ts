import { existsSync } from 'node:fs'
import { inHashOrder, javaHash } from '../../../base/hash.ts'
import { createSystem } from '../../../base/system/create-system.ts'
import { FEATURE, METADATA_VERSION } from '../../../metadata/features.ts'
import type { BrokerConfig } from '../../../node/config/config.ts'
import { isController } from '../../../node/config/listeners.ts'
import {
  firstFeatures,
  formatStorage,
  metadataDir,
  newUuid,
  storageInfo,
} from '../../../node/storage/format-storage.ts'
import { CommandError } from '../common/command-error.ts'
import { configOf, firstVoters, metaText } from '../storage/storage.ts'
import type { CommandLine } from './command-line.ts'
import { commandOf, print, type Tool } from './tool.ts'

const LATEST_RELEASE = '4.4-IV2'
const SET_LEVELS_LATER = 'Leave it out, and change feature levels with "odradek features" once the cluster runs.'

export const tool: Tool = {
  about: 'The Kafka storage tool.',
  commands: {
    'random-uuid': 'print a new cluster id',
    format: 'format the log directories of a node',
    info: 'print the ids in the log directories of a node',
  },
  options: {
    'config FILE': 'the server.properties of the node (-c)',
    'cluster-id ID': 'the id of the cluster (-t)',
    'ignore-formatted': 'skip directories that are already formatted (-g)',
    'add-scram USER': 'a SCRAM user to create, such as SCRAM-SHA-256=[name=alice,password=secret] (-S)',
    standalone: 'this controller is the only voter at first (-s)',
    'initial-controllers LIST': 'the first voters: id@host:port:directoryId, comma-separated (-I)',
    'no-initial-controllers': 'this controller is not a voter until it is added (-N)',
  },
  aliases: {
    c: 'config',
    t: 'cluster-id',
    g: 'ignore-formatted',
    S: 'add-scram',
    s: 'standalone',
    I: 'initial-controllers',
    N: 'no-initial-controllers',
    r: 'release-version',
    f: 'feature',
  },
  refused: { 'release-version': SET_LEVELS_LATER, feature: SET_LEVELS_LATER },
  async run(line) {
    const command = commandOf(line, tool)
    if (command === 'info') return info(configOf({ config: line.required('config') }))
    if (command === 'format') format(line)
    else print(newUuid(createSystem()))
    return true
  },
}

function format(line: CommandLine): void {
  const clusterId = line.required('cluster-id')
  const config = configOf({ config: line.required('config') })
  const system = createSystem()
  const ignoreFormatted = line.has('ignore-formatted')
  const taken = storageInfo(system, config).find(({ meta }) => meta)
  if (taken && !ignoreFormatted)
    throw new CommandError(
      `Log directory ${taken.dir} is already formatted. Use --ignore-formatted to ignore this directory and format the others.`,
    )
  const voters = firstVoters({
    standalone: line.has('standalone'),
    initialControllers: line.text('initial-controllers'),
    noInitialControllers: line.has('no-initial-controllers'),
  })
  const scramUsers = line.all('add-scram')
  const dirs = formatStorage(system, { config, clusterId, firstVoters: voters, scramUsers, ignoreFormatted })
  if (dirs.length === 0) print('All of the log directories are already formatted.')
  else printFormatted(config, dirs, isController(config) && voters !== undefined && voters.kind !== 'none')
}

function printFormatted(config: BrokerConfig, dirs: readonly string[], isVoter: boolean): void {
  const features = firstFeatures(config)
    .flatMap((record) => (record.type === 'FeatureLevelRecord' ? [record.value] : []))
    .sort((one, other) => (one.name < other.name ? -1 : 1))
  const version = features.find(({ name }) => name === FEATURE.METADATA_VERSION)!
  const records = [version, ...features.filter((feature) => feature !== version)].map(
    ({ name, featureLevel }) =>
      `ApiMessageAndVersion(FeatureLevelRecord(name='${name}', featureLevel=${featureLevel}) at version 0)`,
  )
  const level = version.featureLevel
  print(
    `Bootstrap metadata: BootstrapMetadata(records=[${records.join(', ')}], metadataVersionLevel=${level}, source=format command)`,
  )
  const release = level === METADATA_VERSION.LATEST ? LATEST_RELEASE : level
  for (const dir of inHashOrder(dirs, javaHash)) {
    const kind = dir !== metadataDir(config) ? 'data' : isVoter ? 'dynamic metadata voter' : 'metadata'
    print(`Formatting ${kind} directory ${dir} with metadata.version ${release}.`)
  }
}

function info(config: BrokerConfig): boolean {
  const all = storageInfo(createSystem(), config).sort((one, other) => (one.dir < other.dir ? -1 : 1))
  const found = all.map(({ dir }) => dir).filter((dir) => existsSync(dir))
  const first = all.find(({ meta }) => meta)?.meta
  const problems = all.flatMap(({ dir, meta }) => {
    if (meta === undefined) return found.includes(dir) ? `${dir} is not formatted.` : `${dir} does not exist`
    if (meta.clusterId !== first?.clusterId) return 'Mismatched cluster IDs between storage directories.'
    return meta.nodeId === first?.nodeId ? [] : 'Mismatched node IDs between storage directories.'
  })
  printList('Found log directory:', 'Found log directories:', found)
  if (first) print(`Found metadata: ${metaText(first)}`, '')
  printList('Found problem:', 'Found problems:', problems)
  return problems.length === 0
}

function printList(singular: string, plural: string, items: readonly string[]): void {
  if (items.length > 0) print(items.length === 1 ? singular : plural, ...items.map((item) => `  ${item}`), '')
}
