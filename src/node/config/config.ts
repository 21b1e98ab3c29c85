import { KAFKA_RELEASES } from '../../../protocol/kafka-releases.ts'
import { apiConfig } from '../../api/config.ts'
import { LEAST_MEMORY_BYTES } from '../../base/budgets/node-memory.ts'
import {
  boolean,
  type ConfigOf,
  type ConfigTable,
  configTable,
  enumeration,
  int,
  list,
  long,
  mergeTables,
  parseConfig,
  parseValue,
  password,
  string,
} from '../../base/config.ts'
import { BREAKPOINTS, BREAKPOINTS_KEY } from '../../clients/breakpoints.ts'
import { controllerConfig } from '../../controller/config.ts'
import { groupConfig } from '../../coordinator/group/config.ts'
import { shareConfig } from '../../coordinator/share/config.ts'
import { transactionConfig } from '../../coordinator/transaction/config.ts'
import { parseHttpAddress } from '../../http/address.ts'
import { logConfig } from '../../log/log-config.ts'
import { problemOfGroupBounds, withoutListener } from '../../metadata/broker-values.ts'
import { netConfig } from '../../net/config.ts'
import { quorumConfig } from '../../quorum/config.ts'
import { quotaConfig } from '../../quota/config.ts'
import { problemOfRegistry, registryConfig } from '../../registry/config.ts'
import { replicaConfig } from '../../replica/config.ts'
import { securityConfig } from '../../security/config.ts'
import type { JaasFile } from '../../security/jaas.ts'
import { tlsConfig } from '../../security/tls/config.ts'
import { tieringConfig } from '../../tiered/config.ts'
import { problemOfStoreAddress, problemOfStorePlace, storeConfig } from '../../tiered/store/config.ts'
import { problemOfControls, warningOfControls } from '../metrics/admin-server.ts'
import { acceptedKeys } from './accepted-keys.ts'
import { ConfigError, type ConfigSources, mergeSources } from './config-sources.ts'
import { consoleConfig } from './console.ts'
import { withDefaultsFor } from './defaults.ts'
import { jaasFileIn } from './jaas-file.ts'
import { keyRuleErrors, keyRuleWarnings } from './key-rules.ts'
import { PROFILES } from './profiles.ts'
import { providedValues, providersConfig } from './providers.ts'
import { ignoredRestrictions } from './restrictions.ts'
import { settingWarnings } from './setting-warnings.ts'

export { readPropertiesFile } from './config-files.ts'
export { ConfigError } from './config-sources.ts'

/** The config keys that concern the node as a whole, and not one of its components. */
const nodeConfigTable = configTable({
  'node.id': int({ default: 1, min: 0, doc: 'Id of this node, unique in its cluster.' }),
  'process.roles': list({
    default: ['broker', 'controller'],
    values: ['broker', 'controller'],
    notEmpty: true,
    doc: 'Roles of this node: broker, controller, or both.',
  }),
  'initial.broker.registration.timeout.ms': int({
    default: 60000,
    doc: 'Milliseconds after which a broker stops if no controller has registered it.',
  }),
  'odradek.admin.listener': string({
    default: null,
    doc: 'Address for GET /metrics, /live, /ready and /health: host:port, or a port on 127.0.0.1. With https://host:port it uses TLS. Off unless set.',
    validate: (text) => (parseHttpAddress(text) ? undefined : 'expected host:port, or a port on 127.0.0.1'),
  }),
  'odradek.memory.max.bytes': long({
    default: null,
    min: LEAST_MEMORY_BYTES,
    doc: "The memory that the budgets divide, if it is less than the limit of the cgroup and the machine's memory. The nodes of `--brokers` and `--processes` share it.",
  }),
  'odradek.await.load': boolean({
    default: false,
    update: 'cluster-wide',
    doc: 'Whether this broker serves no client until one node has completed its --load. Set it on all nodes of a cluster that is being restored; the load sets it to false for the cluster.',
  }),
  [BREAKPOINTS_KEY]: enumeration({
    default: 'off',
    values: BREAKPOINTS,
    doc: 'With on, a connected but silent client keeps its session until a rebalance needs it, and its transaction up to transaction.max.timeout.ms. With off it times out, and with suggest the log then names --breakpoints.',
  }),
  'odradek.clock.skip.standstill.enable': boolean({
    default: false,
    doc: "Whether timeouts leave out the time in which the broker's own process stood still, as at a breakpoint.",
  }),
  'odradek.controls.enable': boolean({
    default: false,
    doc: 'Whether tests may inject faults, set the clock and reset the broker over HTTP, at odradek.admin.listener.',
  }),
  'odradek.controls.token': password({
    default: null,
    doc: 'Token that these requests need; required unless odradek.admin.listener is a loopback address.',
  }),
  'odradek.metrics.listener': string({
    default: null,
    doc: 'Second address for GET /metrics, /live, /ready and /health, without the test controls. Needs odradek.admin.listener.',
    validate: (text) =>
      parseHttpAddress(text)?.port ? undefined : 'expected host:port or a port; the port must not be 0',
  }),
  'odradek.metrics.max.series': int({
    default: null,
    min: 0,
    doc: "Most series of groups and topics that /metrics has under kafka_exporter's names. 0 turns them off. The default is 50,000, and less in under 256 MiB for each broker.",
  }),
  'odradek.metrics.partitions': boolean({
    default: false,
    doc: 'Whether /metrics includes series for each replica.',
  }),
  'odradek.profile': enumeration({
    default: null,
    values: PROFILES,
    doc: 'Set of defaults: development or production. Unset: production if controller.quorum.voters or controller.quorum.bootstrap.servers is set, except in a container of the image that is the only node of its cluster.',
  }),
  'odradek.as.version': enumeration({
    default: null,
    values: KAFKA_RELEASES,
    doc: 'Release of Apache Kafka whose APIs, features and defaults clients get. Unset: those of the newest one, and old API versions that Apache Kafka 4.0 removed.',
  }),
  'broker.rack': string({ default: null, doc: 'Rack of this broker. Replicas are spread over racks.' }),
})

export const brokerConfig = mergeTables(
  nodeConfigTable,
  netConfig,
  logConfig,
  replicaConfig,
  groupConfig,
  shareConfig,
  transactionConfig,
  controllerConfig,
  quorumConfig,
  apiConfig,
  quotaConfig,
  securityConfig,
  tlsConfig,
  registryConfig,
  consoleConfig,
  tieringConfig,
  storeConfig,
  providersConfig,
)
export type BrokerConfig = ConfigOf<typeof brokerConfig>

export interface ResolvedConfig {
  readonly values: BrokerConfig
  /**
   * The unparsed settings from the properties file, the environment and the flags. DescribeConfigs shows them as static
   * broker configs.
   */
  readonly given: ReadonlyMap<string, string>
  /** True if the profile among `given` is not the user's choice. */
  readonly isProfileImplied?: boolean | undefined
  /**
   * The unparsed settings for individual listeners, which have the prefix `listener.name.`. They may contain secrets.
   */
  readonly ofListeners: ReadonlyMap<string, string>
  /** For tiered storage: the `rsm.config.` settings without that prefix, and the `AWS_*` variables. Both have secrets. */
  readonly ofStore: { readonly settings: Record<string, string>; readonly environment: ConfigSources['environment'] }
  /** The `rlmm.config.` settings without that prefix. */
  readonly ofRemoteMetadata: Record<string, string>
  /** Keys whose values come from a config provider. These values may be secrets. */
  readonly provided: ReadonlySet<string>
  /** The JAAS file that KAFKA_OPTS names. */
  readonly jaasFile: JaasFile | undefined
  /** Warnings for the user, one sentence each. */
  readonly warnings: readonly string[]
}

/** Former name of node.id, which Apache Kafka still reads and shows. */
const FORMER_NODE_ID = 'broker.id'
const TIERING = 'remote.log.storage.system.enable'

/**
 * Computes the node's configuration. Flags take precedence, then environment variables, then the file, then the
 * defaults. Throws a ConfigError for invalid values.
 */
export function resolveConfig(sources: {
  flags?: Readonly<Record<string, string>>
  environment?: Readonly<Record<string, string | undefined>>
  file?: Readonly<Record<string, string>>
  isProfileImplied?: boolean | undefined
}): ResolvedConfig {
  const { flags = {}, environment = {}, file = {} } = sources
  const settings = new Map<string, string>()
  for (const [key, { value }] of mergeSources({ flags, environment, file })) settings.set(key, value)
  const provided = resolveReferences(settings, environment)
  const nodeId = settings.get('node.id') ?? settings.get(FORMER_NODE_ID)
  if (nodeId !== undefined) settings.set('node.id', nodeId)
  if (settings.has('odradek.tiered.storage')) settings.set(TIERING, 'true')

  const table = withDefaultsFor(settings, brokerConfig)
  const { values, errors, unknown } = parseConfig(table, Object.fromEntries(settings))
  const accepted = unknown.filter((key) => Object.hasOwn(acceptedKeys(), key))
  for (const key of accepted) {
    const parsed = parseValue(acceptedKeys(), key, settings.get(key)!)
    if (!parsed.ok) errors.push(parsed.error)
  }
  // Combinations of settings are checked only if each value is valid. `parseConfig` replaces an invalid value with the
  // key's default, so the check could report a conflict with a value that the user never set.
  if (errors.length === 0)
    errors.push(...invalidCombinations(values), ...ignoredRestrictions(values, settings, environment))
  if (errors.length > 0) throw new ConfigError(errors.join('\n'))
  const brokenRules = keyRuleWarnings(values, settings)
  const given = new Map([...settings].filter(([key]) => !unknown.includes(key) || accepted.includes(key)))
  const jaasFile = jaasFileIn(environment.KAFKA_OPTS)
  const ofStore = takeStoreSettings(settings, values['remote.log.storage.manager.impl.prefix'], environment)
  const logDirs = values['log.dirs'] ?? (given.has('log.dir') ? values['log.dir'] : [])
  const store = values['odradek.tiered.storage'] ?? ofStore.settings.dir ?? ofStore.settings['storage.root']
  const misplaced = problemOfStorePlace(store, logDirs)
  if (misplaced !== undefined) throw new ConfigError(`Tiered storage: ${misplaced}.`)
  const ofRemoteMetadata = takeStoreSettings(settings, values['remote.log.metadata.manager.impl.prefix'], {}).settings
  const warnings = [
    ...settingWarnings(brokerConfig, settings, environment),
    ...brokenRules,
    jaasFile?.problem,
    warningOfControls(values),
  ]
  return {
    values,
    given: given.set(FORMER_NODE_ID, String(values['node.id'])),
    ofListeners: new Map([...settings].filter(([key]) => key.startsWith('listener.name.'))),
    isProfileImplied: sources.isProfileImplied,
    ofStore,
    ofRemoteMetadata,
    provided,
    jaasFile,
    warnings: warnings.filter((warning) => warning !== undefined),
  }
}

/** If tiered storage is on, moves the store's keys out of `settings`: the store checks them when it is opened. */
function takeStoreSettings(
  settings: Map<string, string>,
  prefix: string,
  environment: ConfigSources['environment'],
): ResolvedConfig['ofStore'] {
  if (settings.get(TIERING)?.trim().toLowerCase() !== 'true') return { settings: {}, environment: {} }
  const taken = [...settings].filter(([key]) => key.startsWith(prefix))
  for (const [key] of taken) settings.delete(key)
  return {
    settings: Object.fromEntries(taken.map(([key, value]) => [key.slice(prefix.length), value])),
    environment: Object.fromEntries(Object.entries(environment).filter(([name]) => name.startsWith('AWS_'))),
  }
}

/** Replaces references to config providers by their values. Returns the keys that had a reference. */
function resolveReferences(settings: Map<string, string>, environment: ConfigSources['environment']): Set<string> {
  const provided = providedValues(settings, environment)
  for (const [name, value] of provided) {
    const table: ConfigTable = { ...acceptedKeys(), ...brokerConfig }
    const own = withoutListener(table, name)
    // A value from a config provider may be a secret, which the usual validation error would reveal. So reject an
    // invalid value here, with a message that leaves the value out.
    if (own !== undefined && !parseValue(table, own, value).ok)
      throw new ConfigError(`${name}: the value that the config provider gives is not valid for this key.`)
    settings.set(name, value)
  }
  return new Set(provided.keys())
}

/** Returns an error message for each conflict between settings whose values are individually valid. */
function invalidCombinations(values: BrokerConfig): string[] {
  const problems: string[] = []
  for (const problem of [problemOfGroupBounds(values), problemOfControls(values), problemOfRegistry(values)])
    if (problem !== undefined) problems.push(problem)
  problems.push(...keyRuleErrors(values))
  const ofStore = problemOfStoreAddress(values['odradek.tiered.storage'])
  if (ofStore !== undefined) problems.push(`odradek.tiered.storage: ${ofStore}`)
  if (values['max.connections.per.ip'] === 0 && values['max.connections.per.ip.overrides'] === '')
    problems.push(
      'max.connections.per.ip=0 lets no client connect: name exceptions in max.connections.per.ip.overrides',
    )
  return problems
}
