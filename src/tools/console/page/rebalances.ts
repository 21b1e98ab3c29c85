import type { Group, GroupEvents } from '../answers.ts'

type Events = GroupEvents['events']

/**
 * Matches `member <client id>-<UUID>`, which is how event texts refer to a member of a classic group. Captures the
 * client id.
 */
const CLASSIC_MEMBER = /\bmember (.+?)-[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}\b/g

/**
 * Prepares a group's join and rebalance events for display. A join and the rebalance that it caused are listed as one
 * event. Member ids are replaced by client ids where those are known.
 */
export function rebalanceLines(events: Events, members: Group['members']): Events {
  const clients = new Map(members.map(({ id, clientId }) => [id, clientId]))
  const reworded = (reason: string) =>
    reason
      .replace(/^left: (member [^\s,]+)$/, '$1 left')
      .replace(/^left: (member \S+)([:;]? \(?[^,]*)$/, '$1 left$2')
      .replace(/^left: /, 'these members left: ')
      .replace(CLASSIC_MEMBER, 'client $1')
      .replace(/\bmember ([^\s,]+)/g, (whole, id) => (clients.get(id) ? `client ${clients.get(id)}` : whole))
      .replace(/^./, (first) => first.toUpperCase())
  return events
    .filter(
      ({ event, reason }, at) =>
        event !== 'join' || !(events[at + 1]?.event === 'rebalance' && events[at + 1]!.reason.startsWith(reason)),
    )
    .map((each) => ({ ...each, reason: reworded(each.reason) }))
}
