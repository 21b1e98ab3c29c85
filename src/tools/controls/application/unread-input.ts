// Finds a record of `produce` that no group will read, so that a wait for the groups would prove nothing.
import type { ComingWrites } from '../../../api/activity/coming-writes.ts'
import type { GroupSources } from './group-progress.ts'
import type { Checked } from './idle-warnings.ts'
import { readElsewhere } from './misdirected.ts'
import { describeRecord, firstUnread, unreadFrom } from './unread.ts'

interface Sources extends GroupSources {
  readonly coming: ComingWrites
  readonly isStrict: boolean
}

/**
 * While other groups read other topics, the record may only prepare an output or a table. That is a doubt, which stops
 * only a strict test, and only if no client has touched the topic.
 *
 * @param written the topics that `produce` has written since the last wait
 */
export async function unreadInput(
  sources: Sources,
  { groups, ignored }: Checked,
  written: readonly string[],
): Promise<string | undefined> {
  const { view, known, isStrict } = sources
  if (groups.size > 0 && !isStrict) return undefined
  const read = new Set([...groups.values()].flat())
  for (const topic of written) {
    if (read.has(topic) || ignored.has(topic) || view.findTopic(topic) === undefined) continue
    const former = known.all.flatMap(({ groupId, inputs }) =>
      inputs.has(topic) ? { groupId, ...inputs.get(topic)! } : [],
    )
    if (former.some(({ groupId }) => known.isExcused(groupId))) continue
    // What a group has left behind is judged with its departure.
    const from = (index: number): number =>
      Math.max(0, ...former.map(({ departure: { ends } }) => (ends ? (ends[index] ?? 0) : Infinity)))
    const unread = await firstUnread(view, topic, (leader) => unreadFrom(leader, from(leader.index)))
    if (typeof unread !== 'object' || (groups.size > 0 && (await isTouched(sources, topic)))) continue
    const left = former.at(-1) && `group ${former.at(-1)!.groupId} has left`
    const cause =
      left ?? readElsewhere(known, topic) ?? known.describeMissingTopic() ?? 'its service may not have started'
    const remedy = groups.size === 0 ? 'give the wait groups: [], or ' : ''
    return `no group reads ${topic}, so ${describeRecord(unread)} is unread: ${cause}. If its consumer has no group, or none is expected, ${remedy}list ${topic} in ignoreTopics`
  }
  return undefined
}

async function isTouched({ coming, journals }: Sources, topic: string): Promise<boolean> {
  return coming.writersOfTest().has(topic) || (await import('./deliveries.ts')).wasFetched(journals, topic)
}
