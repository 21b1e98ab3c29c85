// Asks the journals what a group was sent. It is loaded at the first use.
import type { Offsets } from '../../../../protocol/offsets.ts'
import { type ClusterEvent, groupIdsOf } from '../../../journal/events.ts'
import { clusterEventsOf } from '../events.ts'
import type { Journals } from '../journals.ts'

export interface Delivery extends Offsets {
  readonly times: number
}

export interface Deliveries {
  /** By partition, the offsets that were sent to a reader that may be of the group. */
  readonly received: Delivery[][]
  /** By partition, where the group last began. */
  readonly starts: number[]
  /** False if a delivery may be missing. */
  readonly isWhole: boolean
}

export function deliveriesOf(journals: Journals, groupId: string, topic: string): Deliveries {
  const events = clusterEventsOf(journals.read())
  const since = (isMark: (event: ClusterEvent) => boolean) => events.slice(events.findLastIndex(isMark) + 1)
  const received: Delivery[][] = []
  const starts: number[] = []
  const commits: number[] = []
  for (const event of since((one) => one.kind === 'topic-deleted' && one.topic === topic)) {
    if (!('partition' in event && event.topic === topic && groupIdsOf(event).includes(groupId))) continue
    const { partition } = event
    received[partition] ??= []
    if (event.kind === 'began') starts[partition] = event.offset
    if (event.kind === 'received' || event.kind === 'repeated')
      received[partition].push({
        start: event.start,
        end: event.end,
        times: event.kind === 'repeated' ? event.count : 1,
      })
    if (event.kind !== 'committed') continue
    // A rewind makes no finished record unfinished. The admin client of kafkajs joins the group for it.
    if (event.offset < (commits[partition] ?? -Infinity)) received[partition] = []
    commits[partition] = event.offset
  }
  const lacksTraffic = events.some((one) => one.kind === 'gap' && one.cause === 'no traffic')
  const hasForgotten = since(({ kind }) => kind === 'cleared').some(
    (one) => one.kind === 'gap' && one.cause === 'forgotten',
  )
  return { received, starts, isWhole: !lacksTraffic && !hasForgotten }
}

/** Returns the last records that were sent to a reader that may be of the group. */
export const lastDeliveryOf = (journals: Journals, groupId: string): ClusterEvent<'received'> | undefined =>
  clusterEventsOf(journals.read()).findLast(
    (event): event is ClusterEvent<'received'> => event.kind === 'received' && event.groupIds.includes(groupId),
  )

/** Whether the last that has happened to the members of a group is a removal by the coordinator. */
export function wasExpelled(journals: Journals, groupId: string): boolean {
  const last = clusterEventsOf(journals.read()).findLast(
    (event) => (event.kind === 'departed' || event.kind === 'assigned') && event.groupId === groupId,
  )
  return last?.kind === 'departed' && last.how === 'expelled'
}

/** Whether any client has begun to read a topic, with or without a group. */
export const wasFetched = (journals: Journals, topic: string): boolean =>
  clusterEventsOf(journals.read()).some(
    (event) => (event.kind === 'began' || event.kind === 'received') && event.topic === topic,
  )
