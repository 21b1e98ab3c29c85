// Logs what an administrator changes in a group. The protocol has the same requests for consumers, which get no line.
import type { LeaveGroupRequest, LeaveGroupResponse } from '../../protocol/api/13-leave-group.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { BoundedMap, shortened } from '../base/bounded.ts'
import { type ClientConnection, hasSocket } from '../base/request.ts'
import { CLI_CLIENT_ID, CONSOLE_CLIENT_ID } from '../clients/identity.ts'
import { senderOf } from './audit.ts'
import type { RequestContext } from './handler.ts'
import type { Services } from './services.ts'

const MAX_GROUPS_OF_CONNECTION = 100

const isAdminTool = (clientId: string): boolean =>
  clientId === CLI_CLIENT_ID || clientId === CONSOLE_CLIENT_ID || clientId.startsWith('adminclient-')

/**
 * Returns a function that says whether a commit from outside its group may be a reset. A consumer that uses assign()
 * commits in the same way all the time, so of a client that is no known tool only a connection's first commit counts.
 */
export function resetDetector(): (context: RequestContext, groupId: string) => boolean {
  const seen = new WeakMap<ClientConnection, BoundedMap<string, true>>()
  return ({ connection, clientId }, groupId) => {
    const groups = seen.get(connection)
    if (groups?.has(groupId) && !isAdminTool(clientId)) return false
    seen.set(connection, (groups ?? new BoundedMap(MAX_GROUPS_OF_CONNECTION)).set(groupId, true))
    return hasSocket(connection)
  }
}

/** Runs `change`, and logs for each topic which committed offsets differ afterwards. */
export async function auditedOffsets<Response>(
  { groups, logger }: Services,
  context: RequestContext,
  groupId: string,
  message: string,
  change: () => Promise<Response>,
): Promise<Response> {
  const read = () => new Map(Array.from(groups.offsetsOf(groupId), (one) => [`${one.topic} ${one.partition}`, one]))
  const before = read()
  const response = await change()
  const after = read()
  const byTopic = new Map<string, string[]>()
  for (const [key, { topic, partition }] of new Map([...before, ...after])) {
    const [was = 'none', now = 'none'] = [before, after].map((offsets) => offsets.get(key)?.offset)
    if (was === now) continue
    if (!byTopic.has(topic)) byTopic.set(topic, [])
    byTopic.get(topic)!.push(`${partition}:${was}->${now}`)
  }
  for (const [topic, changes] of byTopic)
    logger.info(message, { group: groupId, topic, offsets: changes.join(), ...senderOf(context) })
  return response
}

/** Logs the members that have not left by themselves. Java's admin client gives a reason, or only an instance id. */
export function logRemovedMembers(
  { logger }: Services,
  context: RequestContext,
  { groupId, members }: LeaveGroupRequest,
  response: typeof LeaveGroupResponse.Input,
): void {
  for (const [at, { memberId, groupInstanceId, reason }] of members.entries()) {
    const isRemoval = memberId === '' || reason?.includes('admin') || context.clientId.startsWith('adminclient-')
    if (!isRemoval || response.members?.[at]?.errorCode !== ErrorCode.NONE) continue
    const member = shortened(groupInstanceId ?? memberId)
    logger.info('removed a member of a group', { group: groupId, member, ...senderOf(context) })
  }
}
