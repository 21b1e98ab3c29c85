import type { GroupRequestContext } from '../coordinator/group/group-coordinator.ts'
import { FEATURE } from '../metadata/features.ts'
import type { RequestContext } from './handler.ts'
import type { Services } from './services.ts'

/** The host has a leading slash, as in Apache Kafka, where Java's InetAddress prints it so. */
export function groupContext(
  { clock }: Services,
  { apiVersion, clientId, connection }: RequestContext,
): GroupRequestContext {
  return { apiVersion, clientId, clientHost: `/${connection.remote.host}`, now: clock.wallMs() }
}

/** Returns why consumer groups (KIP-848) are switched off, and what to do; undefined if they are on. */
export function whyNoConsumerGroups({ config, image }: Services): string | undefined {
  if (!config['group.coordinator.rebalance.protocols'].includes('consumer')) {
    return 'The consumer protocol is switched off: add consumer to group.coordinator.rebalance.protocols.'
  }
  if (image().features.levels.has(FEATURE.GROUP_VERSION)) return undefined
  return 'The consumer protocol is switched off in this cluster: run `odradek features set group.version=1`.'
}
