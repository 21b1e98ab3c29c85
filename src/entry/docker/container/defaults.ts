// The defaults that apply only in the Docker image. Any command-line flag, environment variable or config file
// overrides these defaults.

import { isWildcard, type ListenerSpec } from '../../../net/listener.ts'
import { type BrokerConfig, readPropertiesFile, resolveConfig } from '../../../node/config/config.ts'
import { mergeSources } from '../../../node/config/config-sources.ts'
import { nodeListeners } from '../../../node/config/listeners.ts'
import { DEFAULT_PORT, type StartOptions, setUp } from '../../../node/config/options.ts'
import { PROFILE_KEY } from '../../../node/config/profiles.ts'
import { topologyOf } from '../../../node/config/topology.ts'
import { metadataDirOf } from '../../../node/storage/data-dirs.ts'
import { imageCredentials } from './credentials.ts'
import { defaultDataDir, hasData, refuseZooKeeperData } from './data.ts'
import { imageVolume, isStartedByScript } from './environment.ts'
import { type ContainerFiles, containerFiles } from './files.ts'
import { type DerivedListeners, derivedListeners } from './listeners.ts'
import { cleanVariables, entriesOf, refuseSharedZooKeeper, type Setting, variableWarnings } from './variables.ts'

/**
 * The address that a listener advertises by default in the Docker image. Port 0 stands for the port that the listener
 * has bound.
 */
export const DEFAULT_ADDRESS = '://localhost:0'

/** The paths at which users of Apache's and Bitnami's Docker images mount a configuration file. */
const MOUNTED_CONFIGS = [
  '/mnt/shared/config/server.properties',
  '/bitnami/kafka/config/server.properties',
  '/opt/bitnami/kafka/config/server.properties',
]

export interface Container {
  readonly volume: string
  readonly isStartedByScript: boolean
  readonly files: ContainerFiles
}

type InImage<T> = T & Pick<DerivedListeners, 'extraPorts'>

function thisContainer(): Container | undefined {
  const volume = imageVolume()
  return volume === undefined ? undefined : { volume, isStartedByScript: isStartedByScript(), files: containerFiles }
}

/**
 * Adds the Docker image's defaults for all settings that no flag, variable or file has set.
 *
 * @throws ConfigError if a setting is invalid or a mounted configuration file cannot be read
 */
export function withContainerDefaults<T extends StartOptions>(
  given: T,
  isCluster: boolean,
  container: Container | undefined = thisContainer(),
): InImage<T> {
  if (container === undefined) return given
  const { files } = container
  const environment = cleanVariables(given.environment ?? {})
  const mounted = MOUNTED_CONFIGS.find(files.exists)
  const options = withFallbacks({ ...given, environment }, mounted === undefined ? {} : readPropertiesFile(mounted))
  if (!isCluster) refuseSharedZooKeeper(settingsOf(options))
  const warned = { ...options, warnings: variableWarnings(environment, settingsOf(options)) }
  const bound = withListeners(withDataDir(warned, container), isCluster)
  const profiled = withProfile(withCredentials(bound, files), files)
  return withConsoleDefault(withRegistryDefaults(withAddresses(profiled, files)))
}

function settingsOf({ flags = {}, environment = {}, file = {} }: StartOptions): Setting {
  const settings = mergeSources({ flags, environment, file })
  return (key) => settings.get(key)?.value
}

const withFallbacks = <T extends StartOptions>(options: T, settings: Readonly<Record<string, string>>): T => ({
  ...options,
  file: { ...settings, ...options.file },
})

function withDataDir<T extends StartOptions>(options: T, { volume, files, isStartedByScript }: Container): T {
  const setting = settingsOf(options)
  const given = options.dataDir ?? setting('log.dirs') ?? setting('log.dir')
  const { dataDir, warnings } = given === undefined ? defaultDataDir(volume, files) : { dataDir: given, warnings: [] }
  const dirs = entriesOf(dataDir)
  refuseZooKeeperData(dirs, files)
  // Testcontainers for Go formats the data directory with one cluster id, sets CLUSTER_ID to another, and then runs the
  // Docker image's start script. So if that script started the broker, the id on disk overrides CLUSTER_ID.
  const hasOwnId = isStartedByScript && dirs.some((dir) => hasData(dir, files))
  return {
    ...withFallbacks(options, given === undefined ? { 'log.dirs': dataDir } : {}),
    environment: { ...options.environment, ...(hasOwnId && { CLUSTER_ID: undefined }) },
    warnings: [...(options.warnings ?? []), ...warnings],
  }
}

function withListeners<T extends StartOptions>(options: T, isCluster: boolean): InImage<T> {
  if (isCluster || options.port !== undefined || options.host !== undefined)
    return { ...withFallbacks(options, { listeners: `PLAINTEXT://:${DEFAULT_PORT}` }), host: options.host ?? '' }
  const { settings, ...ports } = derivedListeners(settingsOf(options))
  return { ...withFallbacks(options, settings), ...ports }
}

function withCredentials<T extends StartOptions>(options: T, files: ContainerFiles): T {
  const { settings, environment, scramUsers } = imageCredentials(options.environment ?? {}, settingsOf(options), files)
  return {
    ...withFallbacks(options, settings),
    environment: { ...options.environment, ...environment },
    scramUsers: options.scramUsers ?? scramUsers,
  }
}

/** A cluster in one process gets its listener for nodes only later, so `listeners` may still lack it. */
const clientListeners = (values: BrokerConfig): readonly ListenerSpec[] =>
  nodeListeners({ ...values, 'inter.broker.listener.name': null }).clients

const hasOthers = (options: StartOptions, values: BrokerConfig, files: ContainerFiles): boolean =>
  topologyOf(values, () => files.storedVoters(metadataDirOf(setUp(options)))) === 'has-others'

/** Compose files give even a single container a quorum configuration, since Apache Kafka needs one. */
function withProfile<T extends StartOptions>(options: T, files: ContainerFiles): T {
  const { values, given } = resolveConfig(options)
  // The first node of a dynamic quorum may name only itself.
  const isMember = values['controller.quorum.auto.join.enable'] || hasOthers(options, values, files)
  if (isMember || given.has(PROFILE_KEY)) return options
  return { ...withFallbacks(options, { [PROFILE_KEY]: 'development' }), isProfileImplied: true }
}

/**
 * Sets the default of advertised.listeners in the Docker image. If the cluster spans several containers, there is no
 * default, so that the node advertises its host name as Apache Kafka does.
 */
function withAddresses<T extends StartOptions>(options: T, files: ContainerFiles): T {
  if (settingsOf(options)('advertised.listeners') !== undefined) return options
  const { values } = setUp(options).config
  if (hasOthers(options, values, files)) return options
  const onAllInterfaces = clientListeners(values).filter(({ host }) => isWildcard(host))
  const advertised = onAllInterfaces.map(({ name }) => `${name}${DEFAULT_ADDRESS}`).join()
  return advertised === '' ? options : withFallbacks(options, { 'advertised.listeners': advertised })
}

/**
 * If the web console has a port but no host, binds the console to all network interfaces, because Docker does not
 * forward published ports to the loopback interface. The console then requires a login.
 */
function withConsoleDefault<T extends StartOptions>(options: T): T {
  const key = 'odradek.console.listener'
  const port = resolveConfig(options).values[key] ?? ''
  return /^\d+$/.test(port) ? { ...options, flags: { ...options.flags, [key]: `0.0.0.0:${port}` } } : options
}

/**
 * If the schema registry is configured with a port but no host, binds the registry to all network interfaces. Docker
 * does not forward published ports to the container's loopback interface.
 */
function withRegistryDefaults<T extends StartOptions>(options: T): T {
  const key = 'odradek.schema.registry.listener'
  const { values } = resolveConfig(options)
  if (!/^\d+$/.test(values[key] ?? '')) return options
  // If Kafka accepts anonymous writes, the registry requires no login by default. A login would not protect the
  // schemas, because anyone could change them directly in the `_schemas` topic.
  const isOpen =
    values['authorizer.class.name'] === '' &&
    isWildcard(options.host ?? '') &&
    clientListeners(values).some(({ host, securityProtocol }) => isWildcard(host) && securityProtocol === 'PLAINTEXT')
  return {
    ...options,
    flags: { ...options.flags, [key]: `0.0.0.0:${values[key]}` },
    file: { 'odradek.schema.registry.unprotected': String(isOpen), ...options.file },
  }
}
