import { KAFKA_RELEASES } from '../../../protocol/kafka-releases.ts'
import { LOG_LEVELS, type Logger } from '../../base/logger.ts'
import { createLogger } from '../../base/system/logger.ts'
import { fromTemporal } from '../../base/temporal.ts'
import { BREAKPOINTS_KEY } from '../../clients/breakpoints.ts'
import { httpUrl } from '../../http/address.ts'
import { ConfigError } from '../../node/config/config-sources.ts'
import { PROFILE_KEY, PROFILES } from '../../node/config/profiles.ts'
import { type Backup, maybeOpenBackup } from '../../tools/initial-data/backup.ts'
import type { CommonOptions } from './common.ts'
import { refuseFakedTicks } from './faked-ticks.ts'
import type { LocalSecurity, localSecurity } from './local-security.ts'
import { checkOptions, configTexts } from './option-checks.ts'
import type { Config, SchemaRegistryOptions } from './option-types.ts'
import { checkPermissions } from './permissions.ts'
import { isDefinition, topicsToCreate } from './topics-option.ts'

const MAX_PORT = 65_535

/**
 * Validates and resolves the options shared by `startBroker` and `startCluster`. Some options are converted to broker
 * configs, which have the same precedence as command-line flags. If the `load` option names a dump, also opens and
 * verifies that dump.
 * @throws ConfigError for an invalid option
 */
export async function commonSetup(options: CommonOptions) {
  refuseFakedTicks()
  checkPermissions(options)
  const { config = {}, logLevel = 'error' } = options
  checkLogLevel(logLevel)
  const waitTimeoutMs = fromTemporal('waitTimeoutMs', 'duration', options.waitTimeoutMs)
  if (waitTimeoutMs !== undefined && !(typeof waitTimeoutMs === 'number' && waitTimeoutMs > 0))
    throw new ConfigError(`waitTimeoutMs must be a number of milliseconds above 0; got ${waitTimeoutMs}`)
  const registry = await registryOf(options.schemaRegistry, config)
  const flags = {
    ...configTexts('config', config),
    ...profileSetting(options.profile),
    ...breakpointsSetting(options.breakpoints),
    ...asVersionSetting(options.asVersion),
    ...tieredStorageSetting(options.tieredStorage),
    ...controlsSettings(options.controls),
    ...registry?.flags,
    ...consoleSetting(options.console, config),
  }
  const backup = await maybeOpenBackup(options.load, restoreOf(options.restore), { flags })
  return { flags, schemas: registry?.schemas, backup, ...(await topicsOf(options)), logLevel, waitTimeoutMs }
}

/** Returns the topics to create, and what they hold. */
async function topicsOf({ topics = {}, formats: given, logLevel = 'warn' }: CommonOptions) {
  const warn = (message: string) => warnOnce([message], createLogger({ level: logLevel }))
  const formats =
    given === undefined
      ? undefined
      : (await import('../../tools/initial-data/load-formats.ts')).loadFormats(given, 'formats', warn)
  if (!Array.isArray(topics) || !topics.some(isDefinition)) return { topics: topicsToCreate(topics), formats }
  return (await import('./defined-topics.ts')).withDefinitions(topics, formats)
}

function restoreOf(option: CommonOptions['restore']): Backup['restore'] {
  if (option === undefined || option === false) return undefined
  const given = option === true ? {} : option
  if (typeof given !== 'object' || given === null || typeof (given.clusterId ?? '') !== 'string')
    throw new ConfigError("restore must be true, or an object such as { clusterId: '...', acceptLoss: true }")
  checkOptions('restore', given, ['clusterId', 'acceptLoss', 'rehearse'])
  // A value that merely looks true must not start a restore that takes the store over.
  if (typeof (given.rehearse ?? false) !== 'boolean') throw new ConfigError('restore: rehearse must be true or false')
  return { owner: given.clusterId, acceptsLoss: given.acceptLoss === true, rehearses: given.rehearse }
}

/** Throws a ConfigError unless `level` is a known log level. */
function checkLogLevel(level: string): void {
  if (!LOG_LEVELS.some((known) => known === level))
    throw new ConfigError(`logLevel ${level}: choose one of ${LOG_LEVELS.join(', ')}`)
}

function profileSetting(profile: string | undefined): Record<string, string> {
  if (profile === undefined) return {}
  if (PROFILES.some((known) => known === profile)) return { [PROFILE_KEY]: profile }
  throw new ConfigError(`profile ${profile}: choose one of ${PROFILES.join(', ')}`)
}

function breakpointsSetting(isOn: boolean | undefined): Record<string, string> {
  if (typeof (isOn ?? false) !== 'boolean') throw new ConfigError(`breakpoints must be true or false; got ${isOn}`)
  return isOn ? { [BREAKPOINTS_KEY]: 'on' } : {}
}

/**
 * Converts the `asVersion` option to a broker setting. Throws a ConfigError if the option's value is not a known Kafka
 * release.
 */
function asVersionSetting(release: string | undefined): Record<string, string> {
  if (release === undefined) return {}
  if (typeof release !== 'string') throw new ConfigError("asVersion must be a string, such as '3.9'")
  if (!KAFKA_RELEASES.some((known) => known === release))
    throw new ConfigError(`asVersion ${release}: choose one of ${KAFKA_RELEASES.join(', ')}`)
  return { 'odradek.as.version': release }
}

function tieredStorageSetting(store: string | undefined): Record<string, string> {
  if (store === undefined) return {}
  if (typeof store !== 'string') throw new ConfigError("tieredStorage must be a directory, or 's3://bucket/prefix'")
  return { 'odradek.tiered.storage': store }
}

/** Converts the `controls` option to broker settings. Throws a ConfigError if the option is not a port number. */
function controlsSettings(port: number | undefined): Record<string, string> {
  if (port === undefined) return {}
  if (!(Number.isInteger(port) && port >= 0 && port <= MAX_PORT))
    throw new ConfigError(`controls must be a port number, or 0 for a free port; got ${port}`)
  return { 'odradek.admin.listener': String(port), 'odradek.controls.enable': 'true' }
}

/**
 * Converts the `console` option to a broker setting. Throws a ConfigError if the option is neither a boolean nor a port
 * number.
 */
function consoleSetting(option: boolean | number | undefined, config: Config): Record<string, string> {
  const key = 'odradek.console.listener'
  if (option === undefined || option === false) return {}
  if (option === true) return { [key]: String(config[key] ?? 0) }
  if (Number.isInteger(option) && option >= 0 && option <= MAX_PORT) return { [key]: String(option) }
  throw new ConfigError(`console must be true, or a port; got ${option}`)
}

/**
 * Returns the broker settings for the options `tls` and `sasl`, or undefined if neither option is set. Throws a
 * ConfigError if one of them is invalid.
 */
export async function securityOf(
  ...[options, sources]: Parameters<typeof localSecurity>
): Promise<LocalSecurity | undefined> {
  if (!options.tls && options.sasl === undefined) return undefined
  return (await import('./local-security.ts')).localSecurity(options, sources)
}

/**
 * Returns the broker settings and the schemas for the option `schemaRegistry`, or undefined if the option is not set.
 * Throws a ConfigError if the option is invalid.
 */
async function registryOf(option: boolean | SchemaRegistryOptions | undefined, config: Config) {
  if (option === undefined || option === false || option === null) return undefined
  return (await import('./registry-options.ts')).registrySetup(option, config)
}

export const controlsUrlOf = (address: { readonly host: string; readonly port: number } | undefined) =>
  address && httpUrl(address)

const logged = new Set<string>()

/** Logs the warnings, except those that this process has logged before. */
export function warnOnce(warnings: readonly string[], logger: Logger): void {
  for (const warning of warnings) {
    if (logged.has(warning)) continue
    logged.add(warning)
    logger.warn(warning)
  }
}
