// Logs what an administrator changes in a group. The protocol has the same requests for consumers, which get no line.
import type { LeaveGroupRequest, LeaveGroupResponse } from '../../protocol/api/13-leave-group.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { shortened } from '../base/bounded.ts'
import { LineLimit } from '../base/line-limit.ts'
import { type ClientConnection, hasSocket } from '../base/request.ts'
import { CLI_CLIENT_ID, CONSOLE_CLIENT_ID } from '../clients/identity.ts'
import { senderOf } from './audit.ts'
import type { RequestContext } from './handler.ts'
import type { Services } from './services.ts'

const MAX_GROUPS_OF_CONNECTION = 100
/** Short jobs each commit on a new connection. This many lines still show a whole reset by an unknown tool. */
const LINES_A_MINUTE = 40

export const isAdminTool = (clientId: string): boolean =>
  clientId === CLI_CLIENT_ID || clientId === CONSOLE_CLIENT_ID || clientId.startsWith('adminclient-')

/**
 * Tells which commits from outside their group may be resets. A consumer that uses assign() commits in the same way all
 * the time, so of a client that is no known tool only a connection's first accepted commit counts.
 */
export class ResetDetector {
  readonly #seen = new WeakMap<ClientConnection, Set<string>>()
  readonly #services: Services
  readonly #lines: LineLimit

  constructor(services: Services) {
    this.#services = services
    this.#lines = new LineLimit(LINES_A_MINUTE, () =>
      services.logger.info(
        'further commits from outside a group are not logged in this minute, except those of admin tools',
      ),
    )
  }

  /** Like `offsetsAudit`, with a limit for the lines of clients that are no known tool. */
  audit(context: RequestContext, groupId: string) {
    const mayLog = () => isAdminTool(context.clientId) || this.#lines.admits(this.#services.clock.wallMs())
    return offsetsAudit(this.#services, context, groupId, 'set offsets from outside a group', mayLog)
  }

  mayBeReset({ connection, clientId }: RequestContext, groupId: string): boolean {
    if (!hasSocket(connection)) return false
    const groups = this.#seen.get(connection)
    return (
      groups === undefined || isAdminTool(clientId) || (!groups.has(groupId) && groups.size < MAX_GROUPS_OF_CONNECTION)
    )
  }

  accepted({ connection }: RequestContext, groupId: string): void {
    const groups = this.#seen.get(connection) ?? new Set()
    if (groups.size < MAX_GROUPS_OF_CONNECTION) this.#seen.set(connection, groups.add(groupId))
  }
}

/** An offset that a request has set, or without a number has deleted. */
export interface OffsetChange {
  readonly topic: string
  readonly partition: number
  readonly offset?: number | bigint | undefined
}

/**
 * Call this before a request changes offsets. It returns a function that logs, for each topic, those of the request's
 * changes that made a difference. Others may commit in the group meanwhile.
 */
export function offsetsAudit(
  { groups, logger }: Services,
  context: RequestContext,
  groupId: string,
  message: string,
  mayLog = () => true,
) {
  const before = new Map(Array.from(groups.offsetsOf(groupId), (one) => [`${one.topic} ${one.partition}`, one.offset]))
  return (changes: readonly OffsetChange[]): void => {
    const wasOf = ({ topic, partition }: OffsetChange) => before.get(`${topic} ${partition}`)
    const real = changes.filter((change) => wasOf(change) !== change.offset)
    for (const [topic, same] of Map.groupBy(real, ({ topic }) => topic)) {
      if (!mayLog()) return
      const offsets = same.map((one) => `${one.partition}:${wasOf(one) ?? 'none'}->${one.offset ?? 'none'}`).join()
      logger.info(message, { group: groupId, topic, offsets, ...senderOf(context) })
    }
  }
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
