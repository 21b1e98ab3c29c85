// The part of the report that names what may have failed the test, the most telling first.

import { lookAlike } from '../../../base/nearest-name.ts'
import { listed } from '../../../base/words.ts'
import { findGroup, groupsWithMembers } from '../../local-cluster/groups.ts'
import { wordsOf } from '../../local-cluster/waits.ts'
import { GroupProgress } from '../application/group-progress.ts'
import { readElsewhere } from '../application/misdirected.ts'
import { goneServices, goneText } from '../application/services.ts'
import type { SeenEvent } from '../controls.ts'
import { heldBack } from '../waits/message-waits.ts'
import type { TopicContent } from './records.ts'
import type { ReportSources } from './report.ts'

/** Each group costs several requests and a read of the journals. */
const MAX_GROUPS = 20

export async function likelyCauses(
  sources: ReportSources,
  contents: readonly TopicContent[],
  events: readonly SeenEvent[],
): Promise<string[]> {
  const { view, known } = sources
  const gone = await goneServices(sources)
  const causes = [
    view.describeRefusal(),
    ...gone.map(goneText),
    ...misdirectedWrites(sources, contents),
    ...unreadInput(sources),
    known.describeMissingTopic(),
    ...(await laggingGroups(
      sources,
      gone.map(({ groupId }) => groupId),
    )),
    ...contents.flatMap(({ filled }) => filled.map(heldBack)),
    ...events.filter((event) => event.kind === 'began' && (event.skipped || event.abandoned)).map(({ text }) => text),
    ...lastingRefusals(events),
  ]
  return [...new Set(causes.filter((cause) => cause !== undefined))]
}

/** A topic that the options do not list, beside an empty one with almost its name. */
function misdirectedWrites({ coming, listedTopics }: ReportSources, contents: readonly TopicContent[]): string[] {
  const empty = contents.flatMap(({ name, filled }) => (filled.length === 0 ? name : []))
  return [...coming.writersOfTest()].flatMap(([topic, clientId]) => {
    const meant = listedTopics.includes(topic) ? undefined : lookAlike(empty, topic)
    return meant === undefined
      ? []
      : `client ${clientId} has written to ${topic}, and ${meant} is empty: is the name misspelt?`
  })
}

function unreadInput({ known }: ReportSources): string[] {
  const readers = known.readers()
  const wasRead = (topic: string): boolean => known.all.some(({ inputs }) => inputs.has(topic))
  return known.topicsOfTest.flatMap((topic) => {
    if (readers.size === 0 || wasRead(topic)) return []
    const cause = readElsewhere(known, topic) ?? `the groups read only ${listed(readers.keys())}`
    return `the test has written to ${topic}, but ${cause}`
  })
}

async function laggingGroups(sources: ReportSources, except: readonly string[]): Promise<string[]> {
  const { view, known } = sources
  const named = known.all.flatMap(({ groupId, isNamed, inputs }) => (isNamed && inputs.size > 0 ? groupId : []))
  const running = (await groupsWithMembers(view)) ?? []
  const groupIds = [...new Set([...running, ...named.reverse()])].filter(
    (id) => !except.includes(id) && !known.isExcused(id),
  )
  const lines: string[] = []
  for (const groupId of groupIds.slice(0, MAX_GROUPS)) {
    const progress = await GroupProgress.of(sources, groupId, await findGroup(view, groupId))
    const cause = running.includes(groupId)
      ? ((await progress?.unknownTopics()) ?? (await progress?.lag(progress.topics)))
      : await progress?.crash(progress.formerInputs)
    if (cause !== undefined) lines.push(`group ${groupId} has not caught up: ${wordsOf(cause)}`)
  }
  return lines
}

/** The refused writes after which their client has not written to that topic. */
const lastingRefusals = (events: readonly SeenEvent[]): string[] =>
  events.flatMap((event, at) => {
    if (event.kind !== 'refused' || event.api !== 'Produce') return []
    const isRetry = (later: SeenEvent): boolean =>
      later.kind === 'wrote' && later.clientId === event.clientId && later.topic === event.topic
    return events.findLastIndex(isRetry) > at ? [] : event.text
  })
