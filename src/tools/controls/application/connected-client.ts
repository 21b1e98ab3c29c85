import { clientText } from '../../../clients/identity.ts'
import type { GroupSources } from './group-progress.ts'

/** Names a group of the application that has a connected member, or else any of its connected clients. */
export function connectedClient({ view, known }: GroupSources): string | undefined {
  if (!view.hasBroker) return undefined
  const group = known.all.find(({ groupId }) => known.hasOpenLink(groupId))
  if (group !== undefined) return `group ${group.groupId}`
  const link = view.brokers
    .flatMap(({ server, witness }) => Array.from(server.connections, (connection) => witness.linkOf(connection)))
    .find((one) => one?.role === 'application' && !one.connection.isEndedByClient)
  return link && clientText(link.clientId)
}
