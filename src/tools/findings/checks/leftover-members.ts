import { RECENT_MS } from '../../../../protocol/observations.ts'
import { clientKey } from '../../../clients/identity.ts'
import type { Member } from '../consumer-history.ts'
import type { Finding } from '../finding.ts'
import type { Group } from '../groups.ts'
import type { Survey } from '../survey.ts'

const MAX_DESCRIBED = 5

export const LEFTOVER_ADVICE =
  'A reload or an earlier test may have left the older ones connected, so that old code gets records: disconnect each ' +
  'consumer before the next is created, and restart that process.'

/**
 * Describes the members of a group that have one client id and host, and joined one after another while none left.
 * Returns undefined if there are none. Consumers that connect together belong to one start.
 */
export function leftoversOf({ consumers, judgesRepeats, nowMs }: Survey, group: Group): string | undefined {
  const membership = consumers.groups.get(group.groupId)
  if (!judgesRepeats || membership === undefined || !group.isPlain || !group.isStable) return undefined
  const sinceMs = membership.departures.at(-1)?.atMs ?? 0
  const current = new Set(group.members.map(({ memberId }) => memberId))
  const joined = [...membership.members.values()].filter(
    (one) => current.has(one.memberId) && (one.joinedMs ?? -1) >= sinceMs,
  )
  const isSeries = (same: readonly Member[]) =>
    same.at(-1)!.connectedMs > same[0]!.joinedMs! && nowMs - same.at(-1)!.joinedMs! <= RECENT_MS
  const series = [...Map.groupBy(joined, clientKey).values()].find(isSeries)
  if (series === undefined) return undefined
  const { clientId, host } = series[0]!
  return `${series.length} members ${clientId === '' ? 'without a client id' : `with the client id ${clientId}`} on ${host} joined one after another, and none left.`
}

/** Describes such groups in which all members have work. Instances that were started on purpose look the same. */
export function undecidedMembers(survey: Survey, findings: readonly Finding[]): Finding[] {
  const named = new Set(findings.filter(({ kind }) => kind === 'idle-members').map(({ groupId }) => groupId))
  const doubts = [...survey.groups.values()].flatMap((group): Finding | [] => {
    const leftovers = named.has(group.groupId) ? undefined : leftoversOf(survey, group)
    if (leftovers === undefined) return []
    return {
      kind: 'idle-members',
      severity: 'warning',
      summary: `In group ${group.groupId}, ${leftovers}`,
      evidence: [],
      advice: `They may share the work on purpose. ${LEFTOVER_ADVICE}`,
      groupId: group.groupId,
    }
  })
  return doubts.slice(0, MAX_DESCRIBED)
}
