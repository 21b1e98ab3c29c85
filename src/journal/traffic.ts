import type { ClusterEvent } from './events.ts'

/** The kinds of events that a working application causes all the time. */
export const TRAFFIC_KINDS = ['wrote', 'received', 'committed', 'acknowledged', 'transaction'] as const

export type Traffic = ClusterEvent<(typeof TRAFFIC_KINDS)[number]>

export const isTraffic = (event: ClusterEvent): event is Traffic => TRAFFIC_KINDS.some((kind) => kind === event.kind)
