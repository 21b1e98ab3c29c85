import type { Assignor } from './assignor.ts'
import { rangeAssignor } from './range.ts'
import { uniformAssignor } from './uniform.ts'

export const ASSIGNORS: ReadonlyMap<string, Assignor> = new Map([
  ['uniform', uniformAssignor],
  ['range', rangeAssignor],
])

/**
 * Converts an entry of group.consumer.assignors to the assignor's short name, such as `range`. The entry is either that
 * name or the name of the assignor's Java class in Apache Kafka.
 */
export const assignorName = (entry: string): string =>
  /^org\.apache\.kafka\.coordinator\.group\.assignor\.(\w+)Assignor$/.exec(entry)?.[1]?.toLowerCase() ?? entry

/**
 * Returns the assignors that groups may use, with the default first. Configured names that this broker does not
 * implement are dropped. If that leaves none, all built-in assignors are offered.
 */
export function offeredAssignors(configured: readonly string[]): string[] {
  const names = new Set(configured.map(assignorName).filter((name) => ASSIGNORS.has(name)))
  return [...(names.size > 0 ? names : ASSIGNORS.keys())]
}

/** Returns the assignor that most members ask for. In a tie, the assignor that comes first in `offered` wins. */
export const preferredAssignor = (offered: readonly string[], votes: ReadonlyMap<string, number>): string =>
  offered.reduce((best, name) => ((votes.get(name) ?? 0) > (votes.get(best) ?? 0) ? name : best))
