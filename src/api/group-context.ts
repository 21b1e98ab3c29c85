import { clusterCommands } from '../base/advice.ts'
import { hasSocket } from '../base/request.ts'
import { claimedRole } from '../clients/identity.ts'
import type { GroupRequestContext } from '../coordinator/group/group-coordinator.ts'
import { FEATURE } from '../metadata/features.ts'
import type { RequestContext } from './handler.ts'
import type { Services } from './services.ts'

/**
 * Returns the client's details for the group coordinator. `clientHost` starts with a slash, because Apache Kafka
 * reports the host in Java's address format, such as `/127.0.0.1`.
 */
export function groupContext(
  { clock }: Services,
  { apiVersion, clientId, connection }: RequestContext,
): GroupRequestContext {
  return { apiVersion, clientId, clientHost: `/${connection.remote.host}`, now: clock.wallMs(), connection }
}

const FEATURE_OF = { consumer: FEATURE.GROUP_VERSION, streams: FEATURE.STREAMS_VERSION } as const

/** Returns a message that says why a group protocol is disabled and how to enable it; undefined if it is enabled. */
export function whyNoGroups({ config, image }: Services, protocol: keyof typeof FEATURE_OF): string | undefined {
  if (!config['group.coordinator.rebalance.protocols'].includes(protocol)) {
    return `The ${protocol} protocol is switched off: add ${protocol} to group.coordinator.rebalance.protocols.`
  }
  const feature = FEATURE_OF[protocol]
  if (image().features.levels.has(feature)) return undefined
  return `The ${protocol} protocol is switched off in this cluster: run \`${clusterCommands().setFeature(feature, 1)}\`.`
}

/**
 * Removes the members that are gone from groups that a client is about to reset or delete, or describes (ADR 29). What
 * Odradek's own tools look at stays as it is.
 */
export async function removeGoneMembers(
  { groups }: Services,
  { clientId, connection }: RequestContext,
  kind: 'description' | 'change',
  groupIds: readonly string[],
): Promise<void> {
  const isOwn = !hasSocket(connection) || connection.library === 'Odradek' || claimedRole(clientId) === 'tool'
  if (kind === 'description' && isOwn) return
  await Promise.all(groupIds.flatMap((groupId) => groups.departures.makeWay(groupId, { kind }) ?? []))
}
