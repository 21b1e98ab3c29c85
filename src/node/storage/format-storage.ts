import { hostname } from 'node:os'
import { join } from 'node:path'
import {
  decodeMetaProperties,
  encodeMetaProperties,
  type MetaProperties,
} from '../../../protocol/checkpoint/meta-properties.ts'
import type { MetadataRecord } from '../../../protocol/metadata/index.ts'
import { isSameClusterId } from '../../../protocol/wire/uuid.ts'
import type { System } from '../../base/ports.ts'
import { randomUuid } from '../../base/random.ts'
import { readLimited } from '../../base/read-limited.ts'
import { freshFeatureRecords } from '../../controller/features.ts'
import { META_FILE } from '../../log/dirs/log-dir.ts'
import { isWildcard } from '../../net/listener.ts'
import { formatBootstrap, formatVoters, parseInitialControllers } from '../../quorum/format.ts'
import { ownEndpoints } from '../../quorum/own-endpoints.ts'
import { addressesOf } from '../../quorum/setup.ts'
import type { VoterEndpoint, VoterSet } from '../../raft/types.ts'
import { KRAFT_VERSIONS } from '../../raft/voters.ts'
import { parseScramArgument, ScramArgumentError } from '../../security/scram-argument.ts'
import { type BrokerConfig, ConfigError } from '../config/config.ts'
import { isController, nodeListeners } from '../config/listeners.ts'

/** Specifies the initial voters of a dynamic quorum, which does not use `controller.quorum.voters` (KIP-853). */
export type FirstVoters =
  { readonly kind: 'standalone' } | { readonly kind: 'none' } | { readonly kind: 'listed'; readonly voters: string }

export interface FormatOptions {
  readonly config: BrokerConfig
  readonly clusterId: string
  readonly firstVoters: FirstVoters | undefined
  /** The cluster's initial SCRAM users. Each entry has the syntax of an `--add-scram` argument (KIP-900). */
  readonly scramUsers?: readonly string[]
  /** If true, directories that are already formatted are skipped. If false, such a directory causes an error. */
  readonly ignoreFormatted: boolean
}

export interface Storage {
  readonly dir: string
  /** The content of meta.properties, or undefined if the directory is not formatted. */
  readonly meta: MetaProperties | undefined
}

export const newUuid = ({ random }: Pick<System, 'random'>): string => randomUuid(random)

/** Returns the log directories of a node, followed by the metadata directory if that is not one of them. */
export function storageDirs(config: BrokerConfig): string[] {
  const dirs = config['log.dirs'] ?? [config['log.dir']]
  return [...new Set([...dirs, metadataDir(config)].map(String))]
}

export const metadataDir = (config: BrokerConfig): string =>
  config['metadata.log.dir'] ?? String((config['log.dirs'] ?? [config['log.dir']])[0])

/** Returns the metadata records that set the initial feature levels of a new cluster. */
export const firstFeatures = (config: BrokerConfig): MetadataRecord[] =>
  freshFeatureRecords(config['odradek.as.version'])

export function storageInfo({ disk }: Pick<System, 'disk'>, config: BrokerConfig): Storage[] {
  return storageDirs(config).map((dir) => {
    const file = join(dir, META_FILE)
    return { dir, meta: disk.exists(file) ? decodeMetaProperties(readLimited(disk, file)) : undefined }
  })
}

/**
 * Formats directories as `kafka-storage format` does, and returns those that it has formatted. Each directory gets a
 * meta.properties file. The function also writes bootstrap.checkpoint, which holds the initial metadata records of the
 * cluster. If there are initial voters, a checkpoint that lists them is written to the metadata directory. Throws a
 * ConfigError if the options are invalid or conflict with a directory that is already formatted.
 */
export function formatStorage(system: Pick<System, 'clock' | 'disk' | 'random'>, options: FormatOptions): string[] {
  const { config, clusterId, ignoreFormatted } = options
  const { clock, disk } = system
  if (clusterId.trim() === '')
    throw new ConfigError('The cluster id is empty. "odradek storage random-uuid" prints a new one.')
  const voters = firstVoters(system, options)
  const users = (options.scramUsers ?? []).map((text) => scramUser(text, system))
  const formatted = storageInfo(system, config)
  const taken = formatted.find(({ meta }) => meta !== undefined)
  const foreign = formatted.find(({ meta }) => meta !== undefined && !isSameClusterId(meta.clusterId ?? '', clusterId))
  if (foreign)
    throw new ConfigError(
      `${foreign.dir} is formatted already, and belongs to cluster ${foreign.meta!.clusterId}. Only an empty directory can get another id.`,
    )
  if (taken && !ignoreFormatted) throw new ConfigError(`${taken.dir} is formatted already.`)

  const storedId = taken?.meta?.clusterId ?? clusterId
  const nowMs = clock.wallMs()
  const nodeId = config['node.id']
  const own = voters?.find(({ id }) => id === nodeId)
  const fresh = formatted.filter(({ meta }) => meta === undefined).map(({ dir }) => dir)
  for (const dir of fresh) {
    const isMetadata = dir === metadataDir(config)
    const directoryId = isMetadata && own ? own.directoryId : randomUuid(system.random)
    disk.makeDir(dir)
    formatBootstrap(disk, dir, [...firstFeatures(config), ...users], { nowMs, sync: true })
    if (isMetadata && voters) formatVoters(disk, dir, voters, { nowMs, sync: true })
    // meta.properties is written last, because a directory counts as formatted as soon as it has this file.
    const meta = encodeMetaProperties({ version: 1, clusterId: storedId, nodeId, directoryId }, nowMs)
    disk.replaceFile(join(dir, META_FILE), meta, { sync: true })
  }
  return fresh
}

function scramUser(text: string, { random }: Pick<System, 'random'>): MetadataRecord {
  try {
    return parseScramArgument(text, random)
  } catch (cause) {
    if (!(cause instanceof ScramArgumentError)) throw cause
    throw new ConfigError(`--add-scram: ${cause.message}.`, { cause })
  }
}

/**
 * Returns the initial voters to write when formatting a controller of a new dynamic quorum. Returns undefined for a
 * static quorum, for a controller that joins an existing quorum, and for a broker-only node.
 */
function firstVoters(
  system: Pick<System, 'random'>,
  { config, firstVoters: first }: FormatOptions,
): VoterSet | undefined {
  const isStatic = config['controller.quorum.voters'].length > 0
  const { controller: listener = 'CONTROLLER' } = nodeListeners(config)
  if (isStatic && first !== undefined && first.kind !== 'none')
    throw new ConfigError(
      'controller.quorum.voters is set, which fixes the voters: leave out --standalone and --initial-controllers.',
    )
  if (isStatic || !isController(config)) return undefined
  if (first === undefined)
    throw new ConfigError(
      'controller.quorum.voters is not set: add --standalone, --initial-controllers or --no-initial-controllers.',
    )
  if (first.kind === 'none') return undefined
  if (first.kind === 'listed') return listedVoters(first.voters, listener, config['node.id'])
  const endpoints = controllerEndpoints(config, '--standalone')
  const directoryId = randomUuid(system.random)
  return [{ id: config['node.id'], directoryId, endpoints, kRaftVersionFeature: KRAFT_VERSIONS }]
}

/** Returns the addresses that the controller of a configuration advertises. `purpose` is for the error message. */
export function controllerEndpoints(config: BrokerConfig, purpose: string): VoterEndpoint[] {
  const listeners = nodeListeners(config).controllers.map(({ name, host, port, advertised }) => ({
    name,
    host: advertised?.host || (isWildcard(host) ? hostname() : host),
    port: advertised?.port || port,
    isGuessed: isWildcard(host) && !advertised,
  }))
  if (listeners.length === 0 || listeners.some(({ port }) => port === 0))
    throw new ConfigError(
      `${purpose} needs a controller listener with a fixed port: set it in listeners, and name it in controller.listener.names.`,
    )
  return ownEndpoints(config['node.id'], listeners, addressesOf(config))
}

function listedVoters(text: string, listener: string, nodeId: number): VoterSet {
  const voters = parseInitialControllers(text, listener)
  if (typeof voters === 'string') throw new ConfigError(`--initial-controllers: ${voters}.`)
  if (!voters.some(({ id }) => id === nodeId))
    throw new ConfigError(`--initial-controllers does not name node ${nodeId}, the node.id of this configuration.`)
  return voters
}
