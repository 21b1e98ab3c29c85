import { type Fault, limitsHandler, remedyFor } from '../../clients/settings.ts'
import type { Survey } from './survey.ts'

/** Returns the library of the clients with this id, or undefined if that is in doubt. */
export function libraryOf({ clients }: Survey, clientId: string | undefined): string | undefined {
  const [library, other] = new Set(clients.flatMap((client) => (client.clientId === clientId && client.library) || []))
  return other === undefined ? library : undefined
}

/** Words a setting for the library of the clients with this id. */
export const settingFor = (survey: Survey, clientId: string | undefined, fault: Fault): string =>
  remedyFor(fault, { clientId: clientId ?? '', library: libraryOf(survey, clientId) })

/**
 * Names the setting that limits the time of a handler, for the member that has last left a group, or else a present one.
 * Returns undefined if its library has no such limit.
 */
export function handlerLimitOf(survey: Survey, groupId: string): string | undefined {
  const member = survey.consumers.groups.get(groupId)?.departures.at(-1) ?? survey.groups.get(groupId)?.members[0]
  const clientId = member?.clientId
  return limitsHandler(libraryOf(survey, clientId)) ? settingFor(survey, clientId, 'handlerLimit') : undefined
}

const WITHOUT_LIMIT =
  'A slow handler does not cause that in this library. Look for members that restart, and for pauses of the process or the network.'

/** Advises a group whose members lose their places. `withLimit` words the advice for a slow handler. */
export function adviceOnDropouts(survey: Survey, groupId: string, withLimit: (limit: string) => string): string {
  const limit = handlerLimitOf(survey, groupId)
  return limit === undefined ? WITHOUT_LIMIT : withLimit(limit)
}
