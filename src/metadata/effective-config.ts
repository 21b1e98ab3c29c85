import {
  CONFIG_TYPE,
  type ConfigKey,
  type ConfigOf,
  type ConfigTable,
  defaultsFromSynonyms,
  defaultsOf,
  parseValue,
  synonymOf,
} from '../base/config.ts'
import { LOCK_OUTS, mayBeSecret, problemOfBrokerValues, withoutListener } from './broker-values.ts'
import { clientMetricsKeys, problemOfClientMetrics } from './client-metrics.ts'
import { type GroupConfigs, groupConfigsOf, groupKeys, problemOfGroupConfig } from './group-config.ts'
import { type MetadataImage, RESOURCE } from './image.ts'
import { STORE_NOTE } from './tiered-topics.ts'

/** Source of a value, as numbered by DescribeConfigs (KIP-226). */
export const CONFIG_SOURCE = {
  DYNAMIC_TOPIC: 1,
  DYNAMIC_BROKER: 2,
  DYNAMIC_DEFAULT_BROKER: 3,
  STATIC_BROKER: 4,
  DEFAULT: 5,
  DYNAMIC_BROKER_LOGGER: 6,
  DYNAMIC_CLIENT_METRICS: 7,
  DYNAMIC_GROUP: 8,
} as const
export type ConfigSourceId = (typeof CONFIG_SOURCE)[keyof typeof CONFIG_SOURCE]

export interface ConfigSynonym {
  name: string
  value: string | null
  source: ConfigSourceId
}

/** A config entry in a DescribeConfigs response. */
export interface ConfigEntry extends ConfigSynonym {
  readOnly: boolean
  sensitive: boolean
  type: number
  documentation: string
  /** All values set for the key, in order of precedence. The first one is in force. */
  synonyms: ConfigSynonym[]
}

export interface StaticConfig {
  readonly topicTable: ConfigTable
  readonly brokerTable: ConfigTable
  /**
   * Returns the table of config keys that the broker accepts but does not act on. The broker only validates the values
   * of these keys and reports the values in DescribeConfigs. The table is built on first use.
   */
  readonly acceptedKeys?: () => ConfigTable
  /** The values that are set in the configuration file, in environment variables or by flags, as text. */
  readonly given: ReadonlyMap<string, string>
  /** The same for keys that begin with `listener.name.`. */
  readonly ofListeners?: ReadonlyMap<string, string>
  /** The keys whose values come from a config provider, and may be secrets. */
  readonly provided?: ReadonlySet<string>
  /** The parsed value of each broker config, with defaults filled in. */
  readonly values: Readonly<Record<string, unknown>>
}

/** The dynamic broker configs: those set for this broker, and the defaults set for all brokers. */
interface Overrides {
  readonly own: ReadonlyMap<string, string>
  readonly defaults: ReadonlyMap<string, string>
}

/**
 * Finds the effective value of each config key. The order of precedence is: the topic's config, this broker's dynamic
 * config, the dynamic default for all brokers, the configuration file, and the built-in default.
 */
export class EffectiveConfig {
  readonly #static: StaticConfig
  readonly #nodeId: number
  /**
   * Caches the config values shared by all topics that have no overrides. The cached object is reused until a dynamic
   * broker config changes.
   */
  readonly #topicDefaults = new WeakMap<ConfigTable, { overrides: Overrides; values: object }>()
  #broker: { overrides: Overrides; values: Readonly<Record<string, unknown>> } | undefined
  readonly #groups = new WeakMap<object, { broker: object; configs: GroupConfigs }>()
  #known: ConfigTable | undefined

  constructor(nodeId: number, statics: StaticConfig) {
    this.#nodeId = nodeId
    this.#static = statics
  }

  /**
   * Returns the effective config values of a topic, parsed with the key definitions in `table`. Dynamic values that
   * this release cannot parse are ignored.
   */
  topicValues<Table extends ConfigTable>(table: Table, image: MetadataImage, topic: string): ConfigOf<Table> {
    const defaults = this.#defaultsOfTopics(table, image)
    const own = topicOverrides(image, topic)
    if (own.size === 0) return defaults
    const values: Record<string, unknown> = { ...defaults }
    apply(table, own, values)
    return values as ConfigOf<Table>
  }

  /** Returns one of `topicValues`, without parsing the others. */
  topicValue<Table extends ConfigTable, Name extends keyof Table & string>(
    table: Table,
    image: MetadataImage,
    topic: string,
    name: Name,
  ): ConfigOf<Table>[Name] {
    const text = topicOverrides(image, topic).get(name)
    const parsed = text === undefined ? undefined : parseValue(table, name, text)
    return parsed?.ok ? (parsed.value as ConfigOf<Table>[Name]) : this.#defaultsOfTopics(table, image)[name]
  }

  #defaultsOfTopics<Table extends ConfigTable>(table: Table, image: MetadataImage): ConfigOf<Table> {
    const overrides = this.#overrides(image)
    let known = this.#topicDefaults.get(table)
    if (known === undefined || !isSame(known.overrides, overrides)) {
      known = { overrides, values: defaultsFromSynonyms(table, this.brokerValues(image)) }
      this.#topicDefaults.set(table, known)
    }
    return known.values as ConfigOf<Table>
  }

  /** Returns this broker's effective config values. Settings that are read only at startup ignore dynamic overrides. */
  brokerValues(image: MetadataImage): Readonly<Record<string, unknown>> {
    const overrides = this.#overrides(image)
    if (this.#broker === undefined || !isSame(this.#broker.overrides, overrides)) {
      const values = { ...this.#static.values }
      applyOverrides(this.#static.brokerTable, overrides, values)
      this.#broker = { overrides, values }
    }
    return this.#broker.values
  }

  groupConfigs(image: MetadataImage, group: string): GroupConfigs {
    const [own, broker] = [image.configs.of(RESOURCE.GROUP, group), this.brokerValues(image)]
    let known = this.#groups.get(own)
    if (known?.broker !== broker) {
      known = { broker, configs: groupConfigsOf(own, broker) }
      this.#groups.set(own, known)
    }
    return known.configs
  }

  /** Returns the value that a broker key has with the prefix of a listener, or undefined if it is not set that way. */
  listenerValue(image: MetadataImage, listener: string, name: string): unknown {
    const { own, defaults } = this.#overrides(image)
    for (const source of [own, defaults, this.#static.ofListeners]) {
      const text = source?.get(`listener.name.${listener.toLowerCase()}.${name}`)
      const parsed = text === undefined ? undefined : parseValue(this.#static.brokerTable, name, text)
      if (parsed?.ok) return parsed.value
    }
    return undefined
  }

  /**
   * Validates a change of dynamic broker configs. Returns an error message, or undefined if it is valid.
   *
   * @param broker a broker id, or the empty string for the defaults of all brokers
   * @param wanted the values that the change sets
   * @param after all dynamic configs of `broker` after the change
   */
  problemOfBrokerValues(
    image: MetadataImage,
    broker: string,
    wanted: ReadonlyMap<string, string>,
    after: ReadonlyMap<string, string> = wanted,
  ): string | undefined {
    const level = broker === '' ? 'defaults' : 'own'
    return (
      problemOfBrokerValues(this.#allKeys(), this.#allValues(image), wanted, broker === '') ??
      this.#lockOutBy(this.#overrides(image), level, after)
    )
  }

  #lockOutBy(before: Overrides, level: keyof Overrides, after: ReadonlyMap<string, string>): string | undefined {
    const values = { ...this.#static.values }
    applyLevels(this.#static.brokerTable, { ...before, [level]: after }, values)
    const isChanged = (name: string) => after.get(name) !== before[level].get(name)
    return LOCK_OUTS.find(({ keys, holds }) => keys.some(isChanged) && holds(values) && !holds(this.#static.values))
      ?.message
  }

  /** Returns why stored limits of connections are ignored, if they are. */
  ignoredLockOuts(image: MetadataImage): string[] {
    const values = { ...this.#static.values }
    applyLevels(this.#static.brokerTable, this.#overrides(image), values)
    const effective = this.brokerValues(image)
    return LOCK_OUTS.filter(({ holds }) => holds(values) && !holds(effective)).map(({ message }) => message)
  }

  /**
   * Validates the complete set of configs of a group or a client metrics subscription. Returns an error message, or
   * undefined if the configs are valid.
   */
  problemOfOverrides(
    type: typeof RESOURCE.GROUP | typeof RESOURCE.CLIENT_METRICS,
    overrides: ReadonlyMap<string, string>,
  ): string | undefined {
    if (type === RESOURCE.CLIENT_METRICS) return problemOfClientMetrics(overrides)
    return problemOfGroupConfig(overrides, this.#staticValues())
  }

  #allKeys(): ConfigTable {
    this.#known ??= { ...this.#static.brokerTable, ...this.#static.acceptedKeys?.() }
    return this.#known
  }

  #staticValues(): Record<string, unknown> {
    const accepted = this.#static.acceptedKeys?.() ?? {}
    const values: Record<string, unknown> = { ...defaultsOf(accepted), ...this.#static.values }
    apply(accepted, this.#static.given, values)
    return values
  }

  #allValues(image: MetadataImage): Record<string, unknown> {
    const values = this.#staticValues()
    applyOverrides(this.#allKeys(), this.#overrides(image), values)
    return values
  }

  /** As in Apache Kafka, only CreateTopics gives the source of a value that a key such as `log.roll.hours` supplies. */
  describeTopic(image: MetadataImage, topic: string, api?: 'CreateTopics'): ConfigEntry[] {
    const own = topicOverrides(image, topic)
    const values = this.topicValues(this.#static.topicTable, image, topic) as Record<string, unknown>
    return shown(this.#static.topicTable, own).map(([name, key]) => {
      const keys = synonymsOf(key)
      const broker = this.#synonyms(image, api === 'CreateTopics' ? undefined : keys[0], keys)
      const value = key.format(values[name])
      const synonyms = own.has(name) ? [{ name, value, source: CONFIG_SOURCE.DYNAMIC_TOPIC }, ...broker] : broker
      return entry(name, key, value, synonyms, false)
    })
  }

  describeBroker(image: MetadataImage): ConfigEntry[] {
    const values = this.#allValues(image)
    const { own, defaults } = this.#overrides(image)
    const isSet = (name: string) => [own, defaults, this.#static.given].some((source) => source.has(name))
    // Broker keys that set the same topic key, such as log.retention.ms and log.retention.hours.
    const alternatives = Object.values(this.#static.topicTable).map(synonymsOf)
    const known = shown(this.#allKeys(), own, defaults, this.#static.given).flatMap(([name, key]) => {
      if (key.unlisted && !isSet(name)) return []
      const names = alternatives.find((keys) => keys.includes(name)) ?? [name, ...synonymsOf(key)]
      const synonyms = this.#synonyms(image, name, names)
      return [entry(name, key, key.format(values[name]), synonyms, key.update === 'read-only')]
    })
    const names = new Set([...own.keys(), ...defaults.keys(), ...(this.#static.ofListeners?.keys() ?? [])])
    const sourceOf = (name: string): ConfigSourceId => {
      if (own.has(name)) return CONFIG_SOURCE.DYNAMIC_BROKER
      return defaults.has(name) ? CONFIG_SOURCE.DYNAMIC_DEFAULT_BROKER : CONFIG_SOURCE.STATIC_BROKER
    }
    const others = [...names].flatMap((name) => this.#ofListener(image, name) ?? this.#unknown([name], sourceOf(name)))
    return [...known, ...others]
  }

  /** Returns whether the value of a broker's key must not be shown. */
  mayBeSecret(name: string): boolean {
    return mayBeSecret(this.#allKeys(), name)
  }

  /** Describes a key that is set for one listener. Apache Kafka calls all of these read-only, also those that are not. */
  #ofListener(image: MetadataImage, name: string): ConfigEntry | undefined {
    const plain = withoutListener(this.#allKeys(), name)
    if (plain === undefined || plain === name) return undefined
    const key = this.#allKeys()[plain]!
    const sensitive = key.sensitive || this.#static.provided?.has(name) === true
    const synonyms = this.#synonyms(image, name, [name, plain])
    return entry(name, { ...key, sensitive }, synonyms[0]!.value, synonyms, true)
  }

  /**
   * Describes the dynamic configs that are set as defaults for all brokers. In the protocol, they belong to the broker
   * resource whose name is empty.
   */
  describeBrokerDefaults(image: MetadataImage): ConfigEntry[] {
    const set = this.#overrides(image).defaults
    const source = CONFIG_SOURCE.DYNAMIC_DEFAULT_BROKER
    const known = shown(this.#allKeys(), set).flatMap(([name, key]) => {
      const value = set.get(name)
      return value === undefined ? [] : [entry(name, key, value, [{ name, value, source }], key.update === 'read-only')]
    })
    return [...known, ...this.#unknown(set.keys(), source)]
  }

  /** Describes the configs of a group, which need not exist. */
  describeGroup(image: MetadataImage, group: string): ConfigEntry[] {
    const own = image.configs.of(RESOURCE.GROUP, group)
    const values: Record<string, unknown> = groupConfigsOf(own, this.#allValues(image)).values
    return shown(groupKeys, own).map(([name, key]) => {
      const brokerKeys = synonymsOf(key)
      const [primary] = brokerKeys
      const defaults =
        primary === undefined
          ? [{ name, value: key.format(key.default), source: CONFIG_SOURCE.DEFAULT }]
          : this.#synonyms(image, primary, brokerKeys)
      const synonyms = [...setBy(own, name, CONFIG_SOURCE.DYNAMIC_GROUP), ...defaults]
      return entry(name, key, key.format(values[name]), synonyms, false)
    })
  }

  /**
   * Returns the configs of a client metrics subscription (KIP-714). An unknown subscription gets the default values.
   */
  describeClientMetrics(image: MetadataImage, subscription: string): ConfigEntry[] {
    const own = image.configs.of(RESOURCE.CLIENT_METRICS, subscription)
    return shown(clientMetricsKeys).map(([name, key]) => {
      const value = own.get(name) ?? key.format(key.default)
      return entry(name, key, value, setBy(own, name, CONFIG_SOURCE.DYNAMIC_CLIENT_METRICS), false)
    })
  }

  /**
   * Builds the DescribeConfigs entries for configs that this broker does not know. Their values are omitted,
   * because they may be secrets.
   */
  #unknown(names: Iterable<string>, source: ConfigSourceId): ConfigEntry[] {
    return [...names]
      .filter((name) => !Object.hasOwn(this.#allKeys(), name) && !name.startsWith(STORE_NOTE))
      .map((name) => {
        const synonyms = [{ name, value: null, source }]
        return { name, value: null, source, readOnly: true, sensitive: true, type: 0, documentation: '', synonyms }
      })
  }

  /**
   * Returns the synonyms that DescribeConfigs reports for a config, highest precedence first. A synonym is a broker
   * setting that could supply the config's value.
   *
   * @param primary the main name of the broker setting, such as `log.retention.ms`.
   * @param keys all names of that setting, such as `log.retention.ms` and `log.retention.hours`.
   */
  #synonyms(image: MetadataImage, primary: string | undefined, keys: readonly string[]): ConfigSynonym[] {
    const keysByName = this.#allKeys()
    const { own, defaults } = this.#overrides(image)
    const found: ConfigSynonym[] = []
    const add = (source: ConfigSourceId, values: ReadonlyMap<string, string>) => {
      for (const name of keys) {
        const value = values.get(name)
        if (value !== undefined) found.push({ name, value: keysByName[name]?.sensitive ? null : value, source })
      }
    }
    add(CONFIG_SOURCE.DYNAMIC_BROKER, own)
    add(CONFIG_SOURCE.DYNAMIC_DEFAULT_BROKER, defaults)
    if (this.#static.ofListeners) add(CONFIG_SOURCE.STATIC_BROKER, this.#static.ofListeners)
    add(CONFIG_SOURCE.STATIC_BROKER, this.#static.given)
    for (const name of keys) {
      const key = keysByName[name]
      const value = key?.default === undefined ? null : key.format(key.default)
      if (value !== null) found.push({ name, value, source: CONFIG_SOURCE.DEFAULT })
    }
    if (primary === undefined) return found
    // The list of synonyms must begin with the setting's main name, such as `log.retention.ms`. Drop any leading
    // entries with other names, such as `log.retention.hours`.
    const first = found.findIndex(({ name }) => name === primary)
    return first < 0 ? [] : found.slice(first)
  }

  #overrides({ configs }: MetadataImage): Overrides {
    return { own: configs.of(RESOURCE.BROKER, String(this.#nodeId)), defaults: configs.of(RESOURCE.BROKER, '') }
  }
}

function setBy(overrides: ReadonlyMap<string, string>, name: string, source: ConfigSourceId): ConfigSynonym[] {
  const value = overrides.get(name)
  return value === undefined ? [] : [{ name, value, source }]
}

const synonymsOf = (key: ConfigKey): string[] => key.synonyms.map((synonym) => synonymOf(synonym).key)

const topicOverrides = ({ configs }: MetadataImage, topic: string) => configs.of(RESOURCE.TOPIC, topic)

/** Compares the maps by identity, since consecutive metadata images share their unchanged maps. */
const isSame = (a: Overrides, b: Overrides): boolean => a.own === b.own && a.defaults === b.defaults

/** An internal key is shown once one of the sources sets it. */
const shown = (table: ConfigTable, ...sources: ReadonlyMap<string, string>[]): [string, ConfigKey][] =>
  Object.entries(table).filter(([name, key]) => !key.internal || sources.some((source) => source.has(name)))

function apply(
  table: ConfigTable,
  raw: ReadonlyMap<string, string>,
  values: Record<string, unknown>,
  counts: (key: ConfigKey) => boolean = () => true,
): void {
  for (const [name, text] of raw) {
    if (!Object.hasOwn(table, name)) continue
    const parsed = parseValue(table, name, text)
    if (parsed.ok && counts(table[name]!)) values[name] = parsed.value
  }
}

/**
 * Applies the dynamic broker configs to `values`: first the cluster-wide defaults, then this broker's own overrides.
 * Only keys that can change without a restart are applied. Per-broker keys ignore the cluster-wide defaults.
 */
function applyLevels(table: ConfigTable, { own, defaults }: Overrides, values: Record<string, unknown>): void {
  apply(table, defaults, values, ({ update, needsRestart }) => update === 'cluster-wide' && !needsRestart)
  apply(table, own, values, ({ update, needsRestart }) => update !== 'read-only' && !needsRestart)
}

/** As `applyLevels`, but skips a level whose limits would let no client connect, not even one that corrects them. */
function applyOverrides(table: ConfigTable, overrides: Overrides, values: Record<string, unknown>): void {
  const statics = { ...values }
  applyLevels(table, overrides, values)
  for (const { keys, holds } of LOCK_OUTS) {
    if (!holds(values)) continue
    const ofCluster = { ...statics }
    applyLevels(table, { ...overrides, own: new Map() }, ofCluster)
    for (const name of keys) values[name] = (holds(ofCluster) ? statics : ofCluster)[name]
  }
}

function entry(
  name: string,
  key: ConfigKey,
  value: string | null,
  synonyms: ConfigSynonym[],
  readOnly: boolean,
): ConfigEntry {
  return {
    name,
    value: key.sensitive ? null : value,
    source: synonyms[0]?.source ?? CONFIG_SOURCE.DEFAULT,
    readOnly,
    sensitive: key.sensitive,
    type: CONFIG_TYPE[key.type],
    documentation: key.doc,
    synonyms: key.sensitive ? synonyms.map((one) => ({ ...one, value: null })) : synonyms,
  }
}
