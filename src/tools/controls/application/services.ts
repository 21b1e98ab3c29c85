// Judges the groups that a test has declared as its services.
import { findGroup } from '../../local-cluster/groups.ts'
import { GroupProgress, type GroupSources, ifStopped, lacksCoordinator, NO_COORDINATOR } from './group-progress.ts'
import type { KnownGroups } from './known-groups.ts'

const MAX_GONE_LINES = 3

interface GoneService {
  readonly groupId: string
  readonly cause: string
}

/** Returns the services that have no connected member, apart from those whose stop the test expects. */
export async function goneServices(sources: GroupSources): Promise<GoneService[]> {
  const { view, known } = sources
  const gone: GoneService[] = []
  for (const groupId of known.services) {
    if (known.isExcused(groupId)) continue
    const group = await findGroup(view, groupId)
    if (!lacksCoordinator(view, group) && known.goneSince(groupId, group) === undefined) continue
    const progress = await GroupProgress.of(sources, groupId, group)
    const cause = progress ? `${await progress.end()}. ${ifStopped(groupId)}` : NO_COORDINATOR
    gone.push({ groupId, cause })
  }
  return gone
}

/** Returns one of these groups that is connected, and has not committed a record that it must handle. */
export async function findBusy(sources: GroupSources, groupIds: readonly string[]): Promise<string | undefined> {
  const { view, known } = sources
  for (const groupId of groupIds) {
    if (known.isExcused(groupId) || !known.hasOpenLink(groupId)) continue
    const progress = await GroupProgress.of(sources, groupId, await findGroup(view, groupId))
    const open = await progress?.firstOpen(async (unread) => !(await progress.beganAfter(unread)))
    if (typeof open === 'object') return groupId
  }
  return undefined
}

export const busyAtClearText = (groupId: string): string =>
  `service ${groupId} has unfinished records at clear(), so its output may reach the next test. In place of clear(), these wait for it: use() in Python, Use(t) in Go, and the option services of @Odradek and of withBroker`

export const goneText = ({ groupId, cause }: GoneService): string => `service ${groupId} is gone: ${cause}`

/** Names the services that may have died during an earlier test, although their clients are still connected. */
export const stalledServices = (known: KnownGroups): string[] =>
  known.all.flatMap(({ groupId, stalledIn }) =>
    stalledIn !== undefined && known.isService(groupId) && !known.isExcused(groupId)
      ? `service ${groupId} has committed nothing since ${stalledIn}: if its handler has failed there, its log says why`
      : [],
  )

/** Returns lines on the services and the named groups that are gone or stalled, for a wait that misses their output in `topic`. */
export async function goneLines(sources: GroupSources, topic: string): Promise<string[]> {
  const { known } = sources
  const named = known.all.flatMap((group) => {
    const { groupId } = group
    if (!group.isNamed || known.isService(groupId) || known.isExcused(groupId)) return []
    const input = known.inputsOf(groupId).find((one) => one.members.size === 0 && one.topic !== topic)
    const isRelevant = input !== undefined && !known.hasNamedJoinAfter(input.changedAt, group)
    return isRelevant ? `Group ${groupId} has left, and no longer reads ${input.topic}.` : []
  })
  const services = [...stalledServices(known), ...(await goneServices(sources)).map(goneText)]
  return [...named, ...services.map((text) => `The ${text}.`)].slice(-MAX_GONE_LINES)
}
