import { type ConfigKey, type ConfigTable, nearestKey, parseValue, synonymOf } from '../../base/config.ts'
import { topicConfig } from '../../log/topic-config.ts'
import { parseOverrides } from '../../net/config.ts'
import { securityConfig } from '../../security/config.ts'
import { acceptedKeys, isRemovedKey } from './accepted-keys.ts'
import { keyOfVariable } from './config-sources.ts'
import { isProviderSetting } from './providers.ts'
import { isStrayLine, strayLinesWarning } from './stray-lines.ts'

type Environment = Readonly<Record<string, string | undefined>>

/**
 * An unknown config key may be intentional, for example as a setting for a plug-in. Such a key gets a "did you mean"
 * warning only if its edit distance from a known key is at most this number.
 */
const MAX_TYPO_EDITS = 2

/** Prefixes of keys that Apache Kafka passes to plug-ins. */
const PLUGIN_PREFIXES = ['config.providers.', 'rlmm.config.', 'rsm.config.']

/**
 * Matches the prefix of a per-listener config key: `listener.name.<listener>.` or
 * `listener.name.<listener>.<mechanism>.`.
 */
const OF_LISTENER = /^listener\.name\.[^.]+\.([^.]+\.)?/

const LISTENER_PREFIX = /^listener\.name\.[^.]+\./
/** Matches the keys that can be set for one listener. */
const FOR_ONE_LISTENER =
  /^(sasl\.|(odradek\.)?ssl\.|principal\.builder\.|connections\.max\.reauth\.ms$|max\.connection\.creation\.rate$)/

/**
 * Returns warnings about the settings. Each unknown key gets its own warning, which suggests the most similar known
 * key. All keys that have no effect are listed in a single warning.
 *
 * @param table the keys that have an effect
 * @param environment the environment variables, so that a warning can name the variable that set an unknown key
 */
export function settingWarnings(
  table: ConfigTable,
  settings: ReadonlyMap<string, string>,
  environment: Environment = {},
): string[] {
  const keyOf = (name: string) => ownKey(table, name) ?? ownKey(acceptedKeys(), name)
  const variables = new Map(Object.keys(environment).map((name) => [keyOfVariable(name), name]))
  const hasPlugins = [...settings].some(([name, value]) => isPluginClass(name, keyOf(name), value))
  const warnings = strayLinesWarning(settings.keys())
  const withoutEffect: string[] = []
  for (const [name, value] of [...settings].filter(
    ([name]) => !isProviderSetting(settings, name) && !isStrayLine(name),
  )) {
    warnings.push(...valueWarnings(name, value))
    const key = keyOf(name)
    if (key !== undefined || isRemovedKey(name)) {
      const hasEffect = key !== undefined && (!key.inert || isDefault(key, name, value))
      if (!hasEffect) withoutEffect.push(name)
      continue
    }
    if (isIgnoredForListener(name, value, keyOf)) {
      withoutEffect.push(name)
      continue
    }
    if (isKnownForListener(name, keyOf)) continue
    const isForPlugin = hasPlugins || PLUGIN_PREFIXES.some((prefix) => name.startsWith(prefix))
    const warning = unknownKey(table, name, variables.get(name), isForPlugin)
    if (warning !== undefined) warnings.push(warning)
    else if (isForPlugin) withoutEffect.push(name)
  }
  if (withoutEffect.length > 0) warnings.push(`these settings have no effect here: ${withoutEffect.join(', ')}`)
  return warnings
}

/**
 * Returns whether a per-listener setting (`listener.name.<listener>.<key>`) is one that the broker recognizes but
 * ignores.
 */
function isIgnoredForListener(name: string, value: string, keyOf: (name: string) => ConfigKey | undefined): boolean {
  return [LISTENER_PREFIX, OF_LISTENER].some((prefix) => {
    const own = name.replace(prefix, '')
    const key = keyOf(own)
    if (key === undefined) return false
    return key.inert ? !isDefault(key, own, value) : prefix === LISTENER_PREFIX && !FOR_ONE_LISTENER.test(own)
  })
}

const isKnownForListener = (name: string, keyOf: (name: string) => ConfigKey | undefined): boolean =>
  [LISTENER_PREFIX, OF_LISTENER].some((prefix) => keyOf(name.replace(prefix, '')) !== undefined)

const BUILDER = 'principal.builder.class'

const ISSUER_TRUST_STORE =
  "the option ssl.truststore has no effect here. Name the file of the token issuer's CA in the variable NODE_EXTRA_CA_CERTS"

const hasIssuerTrustStore = (name: string, value: string): boolean =>
  name.endsWith('sasl.jaas.config') && /OAuthBearerLoginModule.*\sssl\.truststore\./s.test(value)

export const OTHER_BUILDER =
  "has no effect here, so the listener's clients may get other principals than your ACLs name. For certificates, use ssl.principal.mapping.rules"

/** With an authorizer, or on a listener with SASL, such a setting ends the start. */
export const namesOtherBuilder = (name: string, value: string): boolean =>
  LISTENER_PREFIX.test(name) &&
  name.endsWith(`.${BUILDER}`) &&
  !isDefault(securityConfig[BUILDER] as ConfigKey, BUILDER, value)

function valueWarnings(name: string, value: string): string[] {
  if (name === 'max.connections.per.ip.overrides') return hostNameWarnings(name, value)
  if (namesOtherBuilder(name, value)) return [`${name} ${OTHER_BUILDER}`]
  return hasIssuerTrustStore(name, value) ? [`${name}: ${ISSUER_TRUST_STORE}`] : []
}

/** Returns the error for each value that its key does not accept. An older release may have stored it. */
export const invalidValues = (table: ConfigTable, settings: ReadonlyMap<string, string>): Map<string, string> =>
  new Map(
    [...settings].flatMap(([name, value]) => {
      const parsed = ownKey(table, name) && parseValue(table, name, value)
      return parsed?.ok === false ? [[name, parsed.error]] : []
    }),
  )

/** Given the config overrides of a topic or group, returns the keys that Odradek ignores, with the end of a warning. */
export function overridesWithoutEffect(table: ConfigTable, overrides: ReadonlyMap<string, string>): [string, string][] {
  const errors = invalidValues(table, overrides)
  return [...overrides].flatMap(([name, value]): [string, string][] => {
    const key = ownKey(table, name)
    if (errors.has(name)) return [[name, `, so its default applies (${errors.get(name)})`]]
    return key === undefined || (key.inert && !isDefault(key, name, value)) ? [[name, '']] : []
  })
}

/**
 * Returns the warning for an unknown config key. A key that may belong to a plug-in or another program gets a warning
 * only if it looks like a typo.
 * @param variable the environment variable that sets the key
 */
function unknownKey(
  table: ConfigTable,
  name: string,
  variable: string | undefined,
  isForPlugin: boolean,
): string | undefined {
  const warning = `unknown configuration key ${name}${variable === undefined ? '' : ` (${variable})`}`
  const mayBeRight = isForPlugin || variable !== undefined
  const meant = intendedKey({ ...table, ...acceptedKeys() }, name, mayBeRight ? MAX_TYPO_EDITS : undefined)
  if (meant !== undefined) return `${warning}: did you mean ${meant}?`
  // An unknown KAFKA_* environment variable may be meant for a client or another program. So warn only if the
  // variable's name begins with KAFKA_CFG_, the prefix for broker settings.
  const isForOthers = variable !== undefined && !variable.startsWith('KAFKA_CFG_')
  return isForPlugin || isForOthers || OF_LISTENER.test(name) ? undefined : warning
}

/**
 * Returns a warning for each host name in a setting that supports only IP addresses, such as
 * max.connections.per.ip.overrides.
 */
function hostNameWarnings(key: string, overrides: string): string[] {
  const names = [...(parseOverrides(overrides)?.keys() ?? [])].filter(isHostName)
  return names.map((host) => `${key}: the host name ${host} has no effect here; give its IP address`)
}

export const isHostName = (host: string): boolean => !/:|^[\d.]+$/.test(host)

const ownKey = (table: ConfigTable, name: string): ConfigKey | undefined =>
  Object.hasOwn(table, name) ? table[name] : undefined

function isDefault(key: ConfigKey, name: string, value: string): boolean {
  const parsed = parseValue({ [name]: key }, name, value)
  return parsed.ok && key.format(parsed.value) === key.format(key.default)
}

/**
 * Returns whether the setting's value is a third-party Java class. Such a plug-in may have settings of its own, which
 * would explain unknown keys in the configuration.
 */
function isPluginClass(name: string, key: ConfigKey | undefined, value: string): boolean {
  const namesClass = key?.type === 'class' || /(\.class(\.name)?|\.reporters|security\.providers)$/.test(name)
  return namesClass && value.trim() !== '' && !value.startsWith('org.apache.kafka.')
}

/**
 * Guesses which config key the user meant by the unknown key `name`.
 * @param mostEdits the largest edit distance that still counts as a typo
 */
function intendedKey(known: ConfigTable, name: string, mostEdits: number | undefined): string | undefined {
  const ofVariable = keyOfVariable(name)
  if (ofVariable !== undefined && ownKey(known, ofVariable)) return ofVariable
  const listener = OF_LISTENER.exec(name)
  if (listener !== null) return intendedKeyOfListener(known, name, listener)
  const [brokerKey] = ownKey(topicConfig, name)?.synonyms ?? []
  return brokerKey === undefined ? nearestKey(known, name, mostEdits) : synonymOf(brokerKey).key
}

function intendedKeyOfListener(
  known: ConfigTable,
  name: string,
  [prefix, mechanism = '']: RegExpExecArray,
): string | undefined {
  const starts = [prefix.length - mechanism.length, prefix.length]
  if (starts.some((start) => ownKey(known, name.slice(start)))) return undefined
  for (const start of starts) {
    const near = nearestKey(known, name.slice(start), MAX_TYPO_EDITS)
    if (near !== undefined) return name.slice(0, start) + near
  }
  return undefined
}
