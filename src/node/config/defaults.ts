import { formerDefaultsOf, KAFKA_RELEASES } from '../../../protocol/kafka-releases.ts'
import type { ConfigTable } from '../../base/config.ts'
import type { ResolvedConfig } from './config.ts'
import { defaultsOfProfile } from './profiles.ts'

/**
 * Returns the table with the defaults that the settings choose: those of the Apache Kafka release in
 * `odradek.as.version`, and above them those of the profile. An unknown release or profile counts as unset.
 */
export function withDefaultsFor<Table extends ConfigTable>(settings: ReadonlyMap<string, string>, table: Table): Table {
  const release = KAFKA_RELEASES.find((known) => known === settings.get('odradek.as.version'))
  const defaults = { ...(release && formerDefaultsOf(release)), ...defaultsOfProfile(settings) }
  const changed = Object.entries(defaults).filter(([name]) => Object.hasOwn(table, name))
  return { ...table, ...Object.fromEntries(changed.map(([name, value]) => [name, { ...table[name], default: value }])) }
}

/** A fault that a test injects lasts until the test ends it, in either profile: no broker steps back from it. */
export function withTestDefaults(config: ResolvedConfig): ResolvedConfig {
  const key = 'odradek.step.back.enable'
  return config.given.has(key) ? config : { ...config, values: { ...config.values, [key]: false } }
}
