import type { ConfigTable } from '../../base/config.ts'
import type { Logger } from '../../base/logger.ts'
import { type TopicConfig, topicConfig } from '../../log/topic-config.ts'
import type { MetadataDelta } from '../../metadata/delta.ts'
import { EffectiveConfig } from '../../metadata/effective-config.ts'
import { groupKeys } from '../../metadata/group-config.ts'
import { type MetadataImage, RESOURCE, resourceKey, resourceOf } from '../../metadata/image.ts'
import { STORE_NOTE } from '../../metadata/tiered-topics.ts'
import { acceptedKeys } from './accepted-keys.ts'
import { type BrokerConfig, brokerConfig, type ResolvedConfig } from './config.ts'
import { withDefaultsFor } from './defaults.ts'
import { refersToProvider, withHiddenValues } from './providers.ts'
import { invalidValues, overridesWithoutEffect, settingWarnings } from './setting-warnings.ts'

const NOTHING: ReadonlyMap<string, string> = new Map()

const OVERRIDABLE: Readonly<Record<number, { readonly kind: string; readonly table: ConfigTable }>> = {
  [RESOURCE.TOPIC]: { kind: 'topic', table: topicConfig },
  [RESOURCE.GROUP]: { kind: 'group', table: groupKeys },
}

/**
 * Holds the current configuration of this node. When a dynamic broker config changes (KIP-226), the `values` object is
 * updated in place, so reading a key from `values` always gives the current value.
 */
export class LiveConfig {
  readonly values: BrokerConfig
  readonly effective: EffectiveConfig
  readonly #resources: readonly string[]
  readonly #logger: Logger
  readonly #warned = new Map<string, ReadonlyMap<string, string>>()
  readonly #warnedOverrides = new Set<string>()
  readonly #listeners: (() => void)[] = []
  #ownTexts = NOTHING
  #isCurrent = false

  constructor({ values, given, ofListeners, provided }: ResolvedConfig, logger: Logger) {
    const nodeId = values['node.id']
    this.values = { ...values }
    this.effective = new EffectiveConfig(nodeId, {
      topicTable: topicConfig,
      brokerTable: withHiddenValues(withDefaultsFor(given, brokerConfig), provided),
      acceptedKeys: () => withHiddenValues(withDefaultsFor(given, acceptedKeys()), provided),
      given,
      ofListeners,
      provided,
      values,
    })
    this.#logger = logger
    this.#resources = ['', String(nodeId)].map((name) => resourceKey(RESOURCE.BROKER, name))
  }

  /** Returns one effective config of a topic in any image, also one that is not committed yet. */
  readonly topicValue = <Name extends keyof TopicConfig>(image: MetadataImage, topic: string, name: Name) =>
    this.effective.topicValue(topicConfig, image, topic, name)

  /** This node's own dynamic configs as text, from which TLS takes the keys of each listener. */
  get ownTexts(): ReadonlyMap<string, string> {
    return this.#ownTexts
  }

  /** Takes the dynamic configs that the node's own disk has, until `apply` brings the current ones. */
  assume(image: MetadataImage): void {
    this.#take(image)
  }

  /** Adds a listener that `apply` calls at its first call, and later if a value has changed. */
  onChange(listener: () => void): void {
    this.#listeners.push(listener)
  }

  /** Applies the dynamic broker configs of a metadata image, once the node has caught up. */
  apply(delta: MetadataDelta, image: MetadataImage): void {
    this.#warnOfOverrides(delta, image)
    const isFirst = !this.#isCurrent
    this.#isCurrent = true
    const touched = this.#resources.filter((resource) => isFirst || delta.configs.has(resource))
    if (touched.length === 0) return
    for (const resource of touched) this.#warn(resource, image.configs.resources.get(resource) ?? NOTHING)
    for (const reason of this.effective.ignoredLockOuts(image))
      this.#logger.warn(`a dynamic config is ignored: ${reason}`)
    const changed = this.#take(image)
    for (const name of changed) this.#logger.info(`configuration key ${name} changed`)
    if (isFirst || changed.length > 0) for (const listener of this.#listeners) listener()
  }

  /** Returns the keys whose values have changed. */
  #take(image: MetadataImage): string[] {
    this.#ownTexts = image.configs.of(RESOURCE.BROKER, String(this.values['node.id']))
    const live = this.values as Record<string, unknown>
    const wanted = this.effective.brokerValues(image)
    const text = (name: string, value: unknown) => brokerConfig[name as keyof BrokerConfig].format(value as never)
    const changed = Object.keys(wanted).filter(
      (name) => wanted[name] !== live[name] && text(name, wanted[name]) !== text(name, live[name]),
    )
    for (const name of changed) live[name] = wanted[name]
    return changed
  }

  /**
   * Warns about config keys that are set on a topic or group but have no effect in Odradek. Each key gets only one
   * warning, which names the first topic or group that was found to set the key.
   */
  #warnOfOverrides(delta: MetadataDelta, image: MetadataImage): void {
    for (const resource of delta.configs) {
      const { type, name } = resourceOf(resource)
      const { kind, table } = OVERRIDABLE[type] ?? {}
      if (table === undefined) continue
      for (const [key, reason] of overridesWithoutEffect(table, image.configs.of(type, name))) {
        if (this.#warnedOverrides.has(key)) continue
        this.#warnedOverrides.add(key)
        this.#logger.warn(`the setting ${key} of ${kind} ${name} has no effect here${reason}`)
      }
    }
  }

  /**
   * Checks the dynamic configs that are new or changed, and logs a warning for each problem, such as an unknown key.
   */
  #warn(resource: string, settings: ReadonlyMap<string, string>): void {
    const before = this.#warned.get(resource)
    this.#warned.set(resource, settings)
    const changed = new Map(
      [...settings].filter(([name, value]) => before?.get(name) !== value && !name.startsWith(STORE_NOTE)),
    )
    for (const warning of settingWarnings(brokerConfig, changed)) this.#logger.warn(warning)
    for (const error of invalidValues(brokerConfig, changed).values())
      this.#logger.warn(`a dynamic config is ignored: ${error}`)
    for (const [name, value] of changed)
      if (refersToProvider(value, this.values['config.providers']))
        this.#logger.warn(
          `the dynamic config ${name} is taken literally: only static settings can use a config provider`,
        )
  }
}
