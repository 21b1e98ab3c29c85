import type { Library } from '../../../base/request.ts'
import { groupConfig } from '../config.ts'
import type { GroupEnvironment } from '../environment.ts'

/** Returns the heartbeat interval for a member. A library that cannot take that of development gets Apache Kafka's. */
export function heartbeatIntervalMs(
  env: GroupEnvironment,
  groupId: string,
  type: 'consumer' | 'share' | 'streams',
  library: Library | undefined,
): number {
  const name = `${type}.heartbeat.interval.ms` as const
  const intervalMs = env.setting(groupId, name)
  if (env.shortcuts(`group.${name}`, library) || env.topics.configsOfGroup(groupId).own.has(name)) return intervalMs
  const usualMs = Math.min(groupConfig[`group.${name}`].default!, env.config[`group.${type}.max.heartbeat.interval.ms`])
  // The short interval has let the user choose a session that the usual one would outlast.
  const sessionMs = env.setting(groupId, `${type}.session.timeout.ms`)
  return usualMs < sessionMs ? usualMs : Math.max(intervalMs, Math.floor(sessionMs / 2))
}
