import { counter, gauge, type Metric } from '../../base/metrics.ts'
import type { GroupCoordinator } from '../../coordinator/group/group-coordinator.ts'

const MANAGER = 'kafka_coordinator_group_groupmetadatamanager'
const COORDINATOR = 'kafka_server_group_coordinator_metrics'

const STATES = {
  classic: ['Empty', 'PreparingRebalance', 'CompletingRebalance', 'Stable'],
  consumer: ['Empty', 'Assigning', 'Reconciling', 'Stable'],
  share: ['Empty', 'Stable'],
  streams: ['Empty', 'NotReady', 'Assigning', 'Reconciling', 'Stable'],
} as const
type Served = keyof typeof STATES

/** Returns the metrics of this broker's group coordinator. */
export function groupMetrics(coordinator: GroupCoordinator): Metric[] {
  const { groups, offsets, consumerRebalances, shareRebalances, streamsRebalances } = coordinator.counts()
  const byState = (type: Served) =>
    STATES[type].map((state) => ({ labels: { state }, value: groups.get(type)?.get(state) ?? 0 }))
  const total = (type: Served) => byState(type).reduce((sum, { value }) => sum + value, 0)
  const byProtocol = (Object.keys(STATES) as Served[]).map((protocol) => ({
    labels: { protocol },
    value: total(protocol),
  }))
  return [
    gauge(`${MANAGER}_numgroups`, 'Classic groups coordinated by this broker.', total('classic')),
    gauge(`${MANAGER}_numoffsets`, 'Offsets committed by groups that this broker coordinates.', offsets),
    gauge(`${COORDINATOR}_group_count`, 'Groups coordinated by this broker, by protocol.', byProtocol),
    gauge(`${COORDINATOR}_classic_group_count`, 'Classic groups, by state.', byState('classic')),
    gauge(`${COORDINATOR}_consumer_group_count`, 'Consumer groups (KIP-848), by state.', byState('consumer')),
    counter(`${COORDINATOR}_consumer_group_rebalance_count`, 'Rebalances of consumer groups.', consumerRebalances),
    gauge(`${COORDINATOR}_share_group_count`, 'Share groups (KIP-932), by state.', byState('share')),
    counter(`${COORDINATOR}_share_group_rebalance_count`, 'Rebalances of share groups.', shareRebalances),
    gauge(`${COORDINATOR}_streams_group_count`, 'Streams groups (KIP-1071), by state.', byState('streams')),
    counter(`${COORDINATOR}_streams_group_rebalance_count`, 'Rebalances of streams groups.', streamsRebalances),
  ]
}
