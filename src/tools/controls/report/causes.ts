// The part of the report that names what may have failed the test, the most telling first.

import { INJECTED } from '../../../api/witness/failure.ts'
import { lookAlike } from '../../../base/nearest-name.ts'
import { listed } from '../../../base/words.ts'
import { clientText } from '../../../clients/identity.ts'
import { misspeltFormats } from '../../local-cluster/cluster-records.ts'
import { findGroup, groupsWithMembers } from '../../local-cluster/groups.ts'
import type { Cause } from '../../local-cluster/waits.ts'
import { behindText, GroupProgress } from '../application/group-progress.ts'
import { readElsewhere } from '../application/misdirected.ts'
import { goneServices, goneText, stalledServices } from '../application/services.ts'
import { describeRecord } from '../application/unread.ts'
import type { SeenEvent } from '../controls.ts'
import { heldBack } from '../waits/message-waits.ts'
import { abortedRecord, splitKey } from './hidden-records.ts'
import type { TopicContent } from './records.ts'
import type { ReportSources } from './report.ts'

/** Each group costs several requests and a read of the journals. */
const MAX_GROUPS = 20
const MAX_SEARCHED_TOPICS = 20

export interface Observations {
  /** What has kept the application from its work. */
  readonly causes: string[]
  /** What a healthy application may show too. */
  readonly others: string[]
}

export async function observationsOf(
  sources: ReportSources,
  contents: readonly TopicContent[],
  events: readonly SeenEvent[],
): Promise<Observations> {
  const { view, known, coming } = sources
  const gone = await goneServices(sources)
  const groups = await laggingGroups(
    sources,
    gone.map(({ groupId }) => groupId),
  )
  const hidden = await hiddenRecords(sources, contents)
  // These explain only why the application has done nothing.
  const obstacles = [
    ...unreadInput(sources, events),
    known.describeMissingTopic(),
    ...events.filter((event) => event.kind === 'began' && event.skipped).map(({ text }) => text),
  ]
  const hasWorked = coming.writersOfTest().size > 0 || events.some(({ kind }) => kind === 'received')
  const causes = [
    view.describeRefusal(),
    ...gone.map(goneText),
    ...stalledServices(known),
    ...misdirectedWrites(sources, contents),
    ...contents.map(({ name, filled }) => (filled.length > 0 ? misspeltFormats(view, name) : undefined)),
    ...(hasWorked ? [] : obstacles),
    ...groups.causes,
    ...hidden.causes,
    ...events.filter((event) => event.kind === 'began' && event.abandoned).map(({ text }) => text),
    ...lastingRefusals(events),
  ]
  const others = [
    coming.writersOfTest().size === 0 ? sources.earlyIdle : undefined,
    ...sources.readAsText.map(
      (topic) =>
        `the test has read ${topic} as text, although it has a binary format: use topic(), or { decode: true }`,
    ),
    ...contents.flatMap(({ filled }) => filled.map(heldBack)),
    ...(hasWorked ? obstacles : []),
    ...groups.others,
    ...hidden.others,
  ]
  return { causes: distinct(causes), others: distinct(others) }
}

const distinct = (lines: readonly (string | undefined)[]): string[] => [
  ...new Set(lines.filter((line) => line !== undefined)),
]

/** A healthy application may abort a transaction, so that is a cause only where a wait misses a record. */
async function hiddenRecords({ missed }: ReportSources, contents: readonly TopicContent[]): Promise<Observations> {
  const found: Observations = { causes: [], others: [] }
  const written = contents.filter(({ filled }) => filled.length > 0)
  written.sort((one, other) => Number(missed.has(other.name)) - Number(missed.has(one.name)))
  for (const { name, filled } of written.slice(0, MAX_SEARCHED_TOPICS)) {
    const [aborted, split] = [await abortedRecord(filled), await splitKey(filled)]
    if (aborted) found[missed.has(name) ? 'causes' : 'others'].push(aborted)
    if (split) found.causes.push(split)
  }
  return found
}

/** A topic that the options do not list, beside an empty one with almost its name. */
function misdirectedWrites({ coming, listedTopics }: ReportSources, contents: readonly TopicContent[]): string[] {
  const empty = contents.flatMap(({ name, filled }) => (filled.length === 0 ? name : []))
  return [...coming.writersOfTest()].flatMap(([topic, clientId]) => {
    const meant = listedTopics.includes(topic) ? undefined : lookAlike(empty, topic)
    return meant === undefined
      ? []
      : `${clientText(clientId)} has written to ${topic}, and ${meant} is empty: is the name misspelt?`
  })
}

function unreadInput({ known }: ReportSources, events: readonly SeenEvent[]): string[] {
  const readers = known.readers()
  const wasRead = (topic: string): boolean =>
    known.all.some(({ inputs }) => inputs.has(topic)) ||
    events.some((event) => event.kind === 'began' && event.topic === topic)
  return known.topicsOfTest.flatMap((topic) => {
    if (readers.size === 0 || wasRead(topic)) return []
    const cause = readElsewhere(known, topic) ?? `the groups read only ${listed(readers.keys())}`
    return `the test has written to ${topic}, but ${cause}`
  })
}

/** Lag alone is no cause: the commit of a healthy service is often on its way when a test fails. */
async function laggingGroups(sources: ReportSources, except: readonly string[]): Promise<Observations> {
  const { view, known } = sources
  const named = known.all.flatMap(({ groupId, isNamed, inputs }) => (isNamed && inputs.size > 0 ? groupId : []))
  const running = (await groupsWithMembers(view)) ?? []
  const groupIds = [...new Set([...running, ...named.reverse()])].filter(
    (id) => !except.includes(id) && !known.isExcused(id),
  )
  const found: Observations = { causes: [], others: [] }
  for (const groupId of groupIds.slice(0, MAX_GROUPS)) {
    const progress = await GroupProgress.of(sources, groupId, await findGroup(view, groupId))
    if (progress === undefined || progress.readsNothing) continue
    const hasLeft = !running.includes(groupId)
    const cause = hasLeft
      ? await progress.crash(progress.formerInputs)
      : ((await progress.unknownTopics()) ?? (await progress.lag(progress.topics)))
    if (cause === undefined) continue
    if (hasLeft || (await progress.repeats()).unusual) found.causes.push(behindText(groupId, cause))
    else found.others.push(await pendingText(groupId, progress, cause))
  }
  return found
}

async function pendingText(groupId: string, progress: GroupProgress, cause: Cause): Promise<string> {
  const open = await progress.firstOpen(async () => true)
  return typeof open === 'object'
    ? `group ${groupId} had yet to commit ${describeRecord(open)}`
    : behindText(groupId, cause)
}

/** The refused writes after which their client has not written to that topic. */
const lastingRefusals = (events: readonly SeenEvent[]): string[] =>
  events.flatMap((event, at) => {
    if (event.kind !== 'refused' || event.api !== 'Produce' || event.message === INJECTED) return []
    const isRetry = (later: SeenEvent): boolean =>
      later.kind === 'wrote' && later.clientId === event.clientId && later.topic === event.topic
    return events.findLastIndex(isRetry) > at ? [] : event.text
  })
