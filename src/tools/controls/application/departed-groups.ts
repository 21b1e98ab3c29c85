// Decides what a group that has left means for a waitForIdle, unless the test has declared it as a service. The requests
// of a crashed service, of one that the test has stopped, and of a consumer of the test itself can be the same.
import { findGroup } from '../../local-cluster/groups.ts'
import { GroupProgress, type GroupSources, ifStopped, leftWith, NO_COORDINATOR } from './group-progress.ts'
import type { Input, KnownGroup, KnownGroups } from './known-groups.ts'
import { describeRecord } from './unread.ts'

export const IF_SERVICE =
  'If it is a service, call waitForGroup with the option service, so that a crash fails the test'

/** A warning that is due if the wait resolves. */
export interface Doubt {
  readonly input: Input
  readonly text: string
}

export interface DepartureScope {
  /** Whether the wait judges this topic of the group as one that it has left. */
  counts(groupId: string, topic: string): boolean
  /** The groups that have had members during the wait. */
  readonly seen: ReadonlySet<string>
}

/** Returns the first group that counts as crashed, or else the doubts about the others. */
export async function judgeDepartures(
  sources: GroupSources,
  scope: DepartureScope,
): Promise<{ readonly groupId: string; readonly cause: string } | Doubt[]> {
  const { view, known } = sources
  const doubts: Doubt[] = []
  for (const group of known.all) {
    const { groupId } = group
    const hasRun = group.isNamed && scope.seen.has(groupId)
    const isOpen = ({ topic, departure }: Input): boolean =>
      scope.counts(groupId, topic) && !departure.isTold && (hasRun || !departure.isClean)
    if (known.isExcused(groupId) || !known.inputsOf(groupId).some(isOpen)) continue
    const progress = await GroupProgress.of(sources, groupId, await findGroup(view, groupId))
    if (progress === undefined) return { groupId, cause: NO_COORDINATOR }
    const inputs = progress.formerInputs.filter(isOpen)
    const cause = await progress.crash(inputs.filter((input) => failsWait(known, group, input)))
    if (cause !== undefined) return { groupId, cause: `${cause}. ${ifStopped(groupId)}` }
    for (const input of inputs) {
      const record = await progress.unfinished(input)
      const what =
        typeof record === 'object' ? leftWith(describeRecord(record)) : hasRun && 'it has left during the wait'
      if (what) doubts.push({ input, text: `waitForIdle has not waited for group ${groupId}: ${what}. ${IF_SERVICE}` })
    }
  }
  return doubts
}

/** The one rule for unfinished work. A later named group marks a later test, which may have a service of its own. */
const failsWait = (known: KnownGroups, group: KnownGroup, { topic, changedAt }: Input): boolean =>
  known.isService(group.groupId) ||
  (group.isNamed && known.isWrittenByTest(topic) && !known.hasNamedJoinAfter(changedAt, group))
