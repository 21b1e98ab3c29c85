import { type Fault, remedyFor } from '../../clients/settings.ts'
import type { Survey } from './survey.ts'

/** Returns the library of the clients with this id, or undefined if that is in doubt. */
export function libraryOf({ clients }: Survey, clientId: string | undefined): string | undefined {
  const [library, other] = new Set(clients.flatMap((client) => (client.clientId === clientId && client.library) || []))
  return other === undefined ? library : undefined
}

/** Words a setting for the library of the clients with this id. */
export const settingFor = (survey: Survey, clientId: string | undefined, fault: Fault): string =>
  remedyFor(fault, { clientId: clientId ?? '', library: libraryOf(survey, clientId) })

/** Names the setting that limits the time of a handler, for the member that has last left a group, or else a present one. */
export function handlerLimitOf(survey: Survey, groupId: string): string {
  const member = survey.chronicle.groups.get(groupId)?.departures.at(-1) ?? survey.groups.get(groupId)?.members[0]
  return settingFor(survey, member?.clientId, 'handlerLimit')
}
