// Config providers (KIP-297) read config values from files or environment variables. Providers are not allowed in
// dynamic configs, because a client could then set a config that reads the node's files or environment.
import { existsSync, realpathSync } from 'node:fs'
import { basename, isAbsolute, join, relative, sep } from 'node:path'
import { parseJavaProperties } from '../../../protocol/checkpoint/java-properties.ts'
import { type ConfigKey, type ConfigTable, configTable, list } from '../../base/config.ts'
import { JavaPattern } from '../../base/patterns/java-pattern.ts'
import { readReferredFile } from './config-files.ts'
import { ConfigError } from './config-sources.ts'

export const providersConfig = configTable({
  'config.providers': list({
    default: [],
    update: 'cluster-wide',
    needsRestart: true,
    doc: "Names of the config providers that values may refer to. config.providers.<name>.class is Apache Kafka's FileConfigProvider, DirectoryConfigProvider or EnvVarConfigProvider.",
  }),
})

type Settings = ReadonlyMap<string, string>
type Environment = Readonly<Record<string, string | undefined>>

/**
 * A config provider, which resolves a placeholder of the form `${provider:path:key}`.
 * @throws Error if the value is missing. The message never quotes a value, since it may be a secret.
 */
type Provider = (
  reference: { readonly path: string; readonly key: string },
  context: { parameter(name: string): string | undefined; readonly environment: Environment },
) => string

const PACKAGE = 'org.apache.kafka.common.config.provider'
/**
 * Matches a reference to a config provider: `${provider:path:key}` or `${provider:key}`. The path may begin with a
 * Windows drive letter.
 */
const REFERENCE = /\$\{([^${}:]*):(?:((?:[A-Za-z]:[\\/])?[^}:]*):)?([^}]*)\}/g
const PROVIDER_KEY = /^config\.providers\.(.+)\.(?:class|param\.(?:allowed\.paths|allowlist\.pattern))$/

const PROVIDERS: Readonly<Record<string, Provider>> = {
  [`${PACKAGE}.FileConfigProvider`]: ({ path, key }, { parameter }) => {
    if (path === '') throw new Error('the reference needs the path of a properties file, a colon, and a key')
    const value = readAllowed(path, parameter('allowed.paths'), parseJavaProperties).get(key)
    if (value === undefined) throw new Error(`${path} has no key ${key}`)
    return value
  },
  [`${PACKAGE}.DirectoryConfigProvider`]: ({ path, key }, { parameter }) => {
    if (path === '' || key !== basename(key))
      throw new Error('the reference needs the path of a directory, a colon, and the name of a file in that directory')
    return readAllowed(join(path, key), parameter('allowed.paths'), String)
  },
  [`${PACKAGE}.EnvVarConfigProvider`]: ({ path, key }, { parameter, environment }) => {
    if (path !== '') throw new Error('the reference takes only the name of a variable')
    const allowed = parameter('allowlist.pattern')
    if (allowed !== undefined && !new JavaPattern(allowed).matches(key))
      throw new Error(`the variable ${key} does not match the provider's allowlist.pattern`)
    const value = environment[key] ?? process.env[key]
    if (typeof value !== 'string') throw new Error(`the variable ${key} is not set`)
    return value
  },
}

/**
 * Resolves config provider references, such as `${file:/path:key}`, and returns the new value of each setting that
 * contained a reference.
 * @param environment overrides for this process's environment variables
 * @throws ConfigError if a reference cannot be resolved. Apache Kafka leaves such a reference in place instead, so the
 *   placeholder text can end up being used as a password.
 */
export function providedValues(settings: Settings, environment: Environment = {}): Map<string, string> {
  const names = providerNames(settings)
  const provided = new Map<string, string>()
  for (const [setting, text] of settings) {
    if (!refersToProvider(text, names)) continue
    const value = text.replace(REFERENCE, (reference, name: string, path = '', key: string) => {
      if (!names.includes(name)) return reference
      const parameter = (own: string) => settings.get(`config.providers.${name}.param.${own}`)?.trim() || undefined
      try {
        return providerOf(settings, name)({ path, key }, { parameter, environment })
      } catch (cause) {
        throw new ConfigError(`${setting}: ${reference} cannot be resolved: ${(cause as Error).message}.`, { cause })
      }
    })
    provided.set(setting, value)
  }
  return provided
}

const providerNames = (settings: Settings): string[] =>
  (settings.get('config.providers') ?? '').split(',').flatMap((name) => name.trim() || [])

export const refersToProvider = (text: string, names: readonly string[]): boolean =>
  names.length > 0 && [...text.matchAll(REFERENCE)].some(([, name]) => names.includes(name!))

/**
 * Returns whether a setting, such as config.providers.file.class, belongs to a config provider that is both enabled and
 * supported.
 */
export function isProviderSetting(settings: Settings, setting: string): boolean {
  const name = PROVIDER_KEY.exec(setting)?.[1]
  return (
    name !== undefined && providerNames(settings).includes(name) && Object.hasOwn(PROVIDERS, classOf(settings, name))
  )
}

/**
 * Marks the settings that come from a config provider as sensitive, so that DescribeConfigs hides their values.
 * Numbers, booleans and enums stay visible, because they cannot be secrets and clients need them.
 */
export function withHiddenValues(table: ConfigTable, provided: ReadonlySet<string>): ConfigTable {
  const isFreeText = ({ type, values }: ConfigKey) => ['string', 'list', 'class'].includes(type) && values === undefined
  const hidden = [...provided].filter((name) => Object.hasOwn(table, name) && isFreeText(table[name]!))
  if (hidden.length === 0) return table
  return { ...table, ...Object.fromEntries(hidden.map((name) => [name, { ...table[name]!, sensitive: true }])) }
}

const classOf = (settings: Settings, name: string): string =>
  settings.get(`config.providers.${name}.class`)?.trim() ?? ''

function providerOf(settings: Settings, name: string): Provider {
  const className = classOf(settings, name)
  if (Object.hasOwn(PROVIDERS, className)) return PROVIDERS[className]!
  throw new Error(`config.providers.${name}.class must be one of ${Object.keys(PROVIDERS).join(', ')}`)
}

/**
 * Reads and parses a file for a config provider. Throws if the file is outside `allowedPaths`, a comma-separated list
 * of files and directories (KIP-993). If `allowedPaths` is undefined, every file is allowed.
 */
function readAllowed<T>(path: string, allowedPaths: string | undefined, parse: (text: string) => T): T {
  try {
    const text = readReferredFile(path)
    if (allowedPaths?.split(',').some((allowed) => contains(allowed.trim(), path)) !== false) return parse(text)
    throw new Error("it is outside the provider's allowed.paths")
  } catch (cause) {
    throw new Error(`${path} cannot be read: ${(cause as Error).message}`, { cause })
  }
}

/**
 * Returns whether `path` is `allowed` or lies below `allowed`. Symbolic links are resolved first, so that a link in an
 * allowed directory cannot give access to a file outside that directory.
 */
function contains(allowed: string, path: string): boolean {
  if (!existsSync(allowed)) return false
  const way = relative(realpathSync(allowed), realpathSync(path))
  return way.split(sep)[0] !== '..' && !isAbsolute(way)
}
