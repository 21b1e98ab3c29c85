import { formerDefaultsOf, type KafkaRelease } from '../../../protocol/kafka-releases.ts'
import type { ConfigTable } from '../../base/config.ts'

/**
 * Returns the table of config keys with the default values of the given Apache Kafka release, which
 * `odradek.as.version` selects. A null release means the newest one.
 */
export function withDefaultsOf<Table extends ConfigTable>(release: KafkaRelease | null, table: Table): Table {
  if (release === null) return table
  const former = Object.entries(formerDefaultsOf(release)).filter(([name]) => Object.hasOwn(table, name))
  return { ...table, ...Object.fromEntries(former.map(([name, value]) => [name, { ...table[name], default: value }])) }
}
