// Gives a test the events that `odradek watch` prints. It is loaded at the first use.
import { isObject } from '../../base/json/value.ts'
import { withTopicNames } from '../../base/topic-name.ts'
import { EventBuilder } from '../../journal/event-builder.ts'
import { type ClusterEvent, fits } from '../../journal/events.ts'
import { lineOf } from '../../journal/line.ts'
import { JournalMerge } from '../../journal/merge.ts'
import { writesFirst } from '../../journal/order.ts'
import { EVENT_KINDS, textOf } from '../../journal/text.ts'
import { checkOptionNames } from '../local-cluster/waits.ts'
import type { EventSelection, SeenEvent } from './controls.ts'
import type { NodePages } from './journals.ts'

const LAST_EVENTS = 8

export function eventsOf(journals: readonly NodePages[], selection: EventSelection = {}): SeenEvent[] {
  if (!isObject(selection as unknown))
    throw new TypeError("the filter of events is an object such as { topic: 'orders' }")
  checkOptionNames(selection, ['topic', 'groupId', 'clientId', 'kind', 'withTools'])
  const { topic, groupId, clientId, kind, withTools } = withTopicNames(selection)
  if (kind !== undefined && !EVENT_KINDS.includes(kind))
    throw new TypeError(`there is no kind of event ${kind}; the kinds are ${EVENT_KINDS.join(', ')}`)
  const [topics, groupIds, clientIds] = [topic, groupId, clientId].map((name) => (name === undefined ? [] : [name]))
  return [...writesFirst(sinceClear(clusterEventsOf(journals)))]
    .filter((event) => (kind ?? event.kind) === event.kind && fits(event, { topics, groupIds, clientIds, withTools }))
    .map((event) => ({ ...event, text: textOf(event) }))
}

export function clusterEventsOf(journals: readonly NodePages[]): ClusterEvent[] {
  const merge = new JournalMerge()
  for (const { nodeId, pages } of journals) for (const page of pages) merge.add(nodeId, page)
  return new EventBuilder().tell(merge.take(true))
}

function sinceClear(events: readonly ClusterEvent[]): ClusterEvent[] {
  const marks = new Map(events.flatMap(({ kind, nodeId }, at) => (kind === 'cleared' ? [[nodeId, at]] : [])))
  return events.filter(
    (event, at) => at > (marks.get(event.nodeId) ?? -1) || (event.kind === 'gap' && event.cause === 'no traffic'),
  )
}

/** Returns the lines that end the message of a wait. They may be none. */
export function lastEvents(journals: readonly NodePages[], about: EventSelection, nowMs: number): string[] {
  const events = eventsOf(journals, about)
  if (events.every(({ kind }) => kind === 'gap')) return []
  const lines = events.slice(-LAST_EVENTS).map((event) => `  ${lineOf(event, nowMs)}`)
  const subject = about.topic === undefined ? `group ${about.groupId}` : `topic ${about.topic}`
  return [`The last events of ${subject}:`, ...lines]
}
